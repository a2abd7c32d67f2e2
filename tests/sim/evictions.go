package sim

import (
	"math/rand/v2"

	"github.com/paxoskv/paxoskv/internal/node/disk/disktest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// EvictionStats counts the reads of values, those that a later vote has overtaken, and the replies
// and results with stubs.
type EvictionStats struct{ Reads, Overtaken, StubReplies, StubResults int }

// drawEvictions draws a schedule of another profile, gives it disks, and a cache for no value, one,
// or a few.
func drawEvictions(seed uint64, r *rand.Rand) Options {
	profiles := [...]Profile{Main, Rounds, Fast, Merges, Disk, Recovery, Watches, Rollbacks, Names, Swaps, Swaps, Locks, Growth,
		Wide, Wide, Downgrades, Transactions, Conditional, Surveys, Surveys, Repairs, Repairs, Repairs, OneDisk, Owners, Renewals}
	o := Draw(profiles[r.IntN(len(profiles))], seed)
	o.CacheBytes = [...]int{1, 1, 700, 2000}[r.IntN(4)]
	if o.Disks == 0 && !o.Fair && o.Surge == 0 {
		o.Disks, o.Sync, o.Stall = 1, 1+r.Int64N(4), 0
	}
	return o
}

func (o *Options) evicts() bool { return o.CacheBytes > 0 }

// hasStubs reports whether the host has paxos.CapStubs. In every third schedule, one lacks it.
func (h *host) hasStubs() bool {
	return h.w.opt.evicts() && !h.released && (h.index != 1 || h.w.opt.Seed%3 != 0)
}

// omitsValue reports whether the operation with an ID has paxos.Request.WithoutValue.
func (o *Options) omitsValue(id paxos.OpID) bool {
	return o.evicts() && paxos.Mix(o.Seed+uint64(id))%4 == 0
}

// readValues reads after one delay, and passes the result to the node after another one. Writes can
// overtake it in both.
func (l *incarnation) readValues(r paxos.ValueRead) {
	w, longest := l.w, (l.w.opt.Sync+1)/2
	if w.opt.Stall > 0 && w.faulty && w.dsk.IntN(30) == 0 {
		longest = maxHang
	}
	l.after(between(w.dsk, 0, longest), func() {
		values := disktest.ReadValues(l.disk.writes, r.Refs)
		w.tracef("%s reads %v as %q", l.id, r.Refs, values)
		w.stats.Evictions.Reads++
		if values[0] == "" {
			w.stats.Evictions.Overtaken++
		}
		l.after(between(w.dsk, 0, longest), func() {
			l.do(func(out *paxos.Output) { l.n.ValuesRead(l.clockNow(), r.ID, values, out) })
		})
	})
}

// checkStubs checks that a message has stubs only where the codec allows them, and only for a node
// that can decode them. to may be a relay that was selected while the message waited for the disk.
func (w *world) checkStubs(to *host, e paxos.Envelope) {
	for _, entry := range storableEntriesOf(e.Body) {
		if entry.IsStub() && !(entry.IsLost() && w.opt.damages()) {
			w.fail("an entry without its value", "%s sends %s", e.From, showBody(w, e))
		}
	}
	if paxos.HasStubs(e.Body) {
		w.stats.Evictions.StubReplies++
	}
	if paxos.Requires(e.Body) == paxos.CapStubs && !to.hasStubs() && to.name == e.To.Name && w.opt.Downgrades == 0 {
		w.fail("stubs for an older node", "%s sends %s to %s", e.From, showBody(w, e), to.name)
	}
}

// storableEntriesOf returns the entries of a message that its receiver may store. Some may be nil.
func storableEntriesOf(b paxos.Body) (entries []*paxos.Entry) {
	switch m := b.(type) {
	case paxos.Prepare:
		entries = append(entries, m.Entry)
	case paxos.Accept:
		entries = append(entries, m.Entry)
	case paxos.Fetched:
		for _, h := range m.Held {
			entries = append(entries, h.Entry)
		}
	case paxos.MergeState:
		for _, s := range m.States {
			for _, r := range s.Records {
				entries = append(entries, r.Held.Entry)
			}
		}
	}
	return entries
}

// wholeResult checks that the entry in the result of an operation is a stub only if that was
// allowed, and returns it with the value that was proposed.
func (w *world) wholeResult(key paxos.Key, e *paxos.Entry, withoutValue bool) *paxos.Entry {
	if !e.IsStub() {
		return e
	}
	w.stats.Evictions.StubResults++
	if !withoutValue {
		w.fail("an entry without its value", "a result has %s of %s", e, key)
	}
	return w.witness.whole(key, e)
}

// whole returns a stub with the value that was proposed for its rev, if the lengths agree. It
// returns any other entry unchanged.
func (x *witness) whole(key paxos.Key, e *paxos.Entry) *paxos.Entry {
	if !e.IsStub() {
		return e
	}
	proposed := x.entries[keyBallot{key, e.Rev}]
	if proposed.ValueBytes() != e.ValueBytes() {
		x.w.fail("a stub of another entry", "%s of %s has %d bytes, proposed was %s", e, key, e.ValueBytes(), proposed)
		return e
	}
	return e.WithValue(proposed.Value)
}

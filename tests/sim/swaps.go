package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the clients that swap and delete entries, and the witness's checks of those
// changes.

// drawSwaps adds swaps to a schedule, mostly of one contended key.
func (o *Options) drawSwaps(r *rand.Rand) {
	o.Swaps, o.Puts, o.Tied, o.Calls = 0.3+0.5*r.Float64(), 0.7, 1, o.Calls+4
	if r.IntN(2) == 0 {
		o.Keys, o.Clients, o.Duration = 1, 3+r.IntN(4), o.Duration/2
	}
	if r.IntN(4) == 0 {
		o.Watchers, o.HasHolders = r.IntN(4), true
	}
}

// drawSwapTies returns the ties of a put in a schedule with swaps: many entries last until they are
// deleted, and holders also have a deadline.
func (w *world) drawSwapTies(l *incarnation, ties []paxos.Tie) []paxos.Tie {
	switch n := w.cli.IntN(20); {
	case w.opt.Damage.Permanent && n < 14:
		return nil
	case w.opt.Silence > 0 && n < 14:
		ties = slices.DeleteFunc(ties, isDeadline)
		return append(ties, deadlineTie(l.clockNow()+between(w.cli, 200, 1500)))
	case w.opt.Silence == 0 && n < 8, len(ties) == 0 && n < 19:
		return []paxos.Tie{paxos.Mutable}
	case n == 19 && w.cli.IntN(4) == 0:
		return nil
	}
	return ties
}

func isDeadline(g paxos.Tie) bool { return g.Kind == paxos.TieTime }

// drawSwap returns a swap or a delete of an entry that some client has seen recently, or nil.
func (c *client) drawSwap(l *incarnation) *call {
	w := c.w
	if w.opt.Swaps == 0 || w.cli.Float64() >= w.opt.Swaps {
		return nil
	}
	over := w.lastFound(c.key, max(0, w.cli.IntN(8)-5))
	if over == nil {
		return nil
	}
	k := &call{w: w, client: c, key: c.key, on: l, over: over}
	n := w.cli.IntN(12)
	if n == 0 || w.opt.Damage.Permanent && n < 8 {
		return k
	}
	k.put, k.value = true, paxos.Value(fmt.Sprintf("v%d", len(w.calls)))
	w.puts[k.value] = k
	switch {
	case n == 1:
		k.ties = w.drawTies(c.key)
	case n == 2:
		k.ties = []paxos.Tie{paxos.Mutable}
	case n == 3 || n > 5 && w.opt.Silence > 0:
		k.ties = []paxos.Tie{deadlineTie(l.clockNow() + between(w.cli, 100, 2000))}
	}
	if w.cli.IntN(6) == 0 {
		l.keepPermit(c.key, between(w.cli, 1, 200))
	}
	return k
}

// lastFound returns the last call that found an entry of a key, after skipping some, or nil.
func (w *world) lastFound(key paxos.Key, skip int) *call {
	for _, c := range slices.Backward(w.calls) {
		if c.outcome != found || c.key != key {
			continue
		}
		skip--
		if skip < 0 {
			return c
		}
	}
	return nil
}

// keepPermit requests a permit on a key, and returns or withdraws it after ms milliseconds.
func (l *incarnation) keepPermit(key paxos.Key, ms int64) {
	op := l.startUnawaited(paxos.Request{Kind: paxos.TakePermit, Key: key})
	l.after(ms, func() {
		if l.releases[op] {
			delete(l.releases, op)
			l.do(func(out *paxos.Output) { l.n.Cancel(l.clockNow(), op, out) })
		}
		l.startUnawaited(paxos.Request{Kind: paxos.EndPermit, Key: key})
	})
}

// startUnawaited starts an operation for whose result no client waits.
func (l *incarnation) startUnawaited(r paxos.Request) paxos.OpID {
	l.nextOp++
	op := l.nextOp
	l.releases[op] = true
	l.do(func(out *paxos.Output) { l.n.Start(l.clockNow(), op, r, out) })
	return op
}

// writes reports whether the call is a put, a swap or a delete.
func (c *call) writes() bool { return c.put || c.over != nil }

// request returns the request of the call.
func (c *call) request() paxos.Request {
	r := paxos.Request{Kind: paxos.Get, Key: c.key, Value: c.value, Ties: c.ties, Window: c.window, Earlier: c.earlier}
	r.WithoutValue = c.w.opt.omitsValue(c.op) && !c.needsValue
	switch {
	case c.over != nil && c.put:
		r.Kind, r.Rev = paxos.Swap, c.over.rev
	case c.over != nil:
		r.Kind, r.Rev = paxos.Delete, c.over.rev
	case c.put:
		r.Kind = paxos.Put
	}
	c.classify(&r)
	return r
}

// onSwapped checks the entry that a swap or a delete returned. The holders on its node now know of
// a renewal.
func (c *call) onSwapped(e *paxos.Entry) {
	w := c.w
	if !c.mine {
		if e.Rev == c.over.rev && len(e.Ties) > 0 {
			w.fail("a swap of the current rev was refused", "%s", c)
		}
		return
	}
	w.stats.Swaps++
	if e.Since() != c.since() {
		w.fail("a wrong tenure", "%s reports a tenure since %s, not %s", c, e.Since(), c.since())
	}
	for _, o := range w.holders {
		if o.on == c.on && o.Key == c.key && !o.notified && w.witness.since(o.Key, o.Rev) == c.since() && paxos.Deadline(o.ties) < paxos.Deadline(e.Ties) {
			o.ties = e.Ties
			w.stats.Renewals++
		}
	}
}

// since returns the first rev of the tenure of the entry that the call found.
func (c *call) since() paxos.Rev { return c.w.witness.since(c.key, c.rev) }

// since returns the first rev of the tenure that an entry belongs to.
func (x *witness) since(key paxos.Key, rev paxos.Rev) paxos.Rev {
	if first, ok := x.tenures[keyBallot{key, rev}]; ok {
		return first
	}
	return rev
}

// supersedes reports whether the entry with rev by ends the tenure of rev, once it is chosen.
func (x *witness) supersedes(key paxos.Key, by, rev paxos.Rev) bool {
	return rev.Less(x.since(key, by))
}

// checkSwap checks that a client has requested e in place of old, and records the resulting
// tenure.
func (x *witness) checkSwap(key paxos.Key, e, old *paxos.Entry) {
	w := x.w
	requested := func(c *call) bool { return c.key == key && c.over != nil && c.over.rev == e.Prev && c.value == e.Value }
	byGoroutine := w.txns != nil && w.txns.requested[requestedSwap{key, e.Prev, e.Value}]
	if !old.Live() || len(old.Ties) == 0 && !(e.Tombstone && w.opt.damages()) || !byGoroutine && !slices.ContainsFunc(w.calls, requested) {
		w.fail("a swap that nobody requested", "%s is proposed in place of %s", e, old)
		return
	}
	first := x.since(key, old.Rev)
	if e.Tombstone {
		x.markErasable(keyBallot{key, old.Rev})
	} else {
		x.swaps = append(x.swaps, keyBallot{key, e.Rev})
	}
	if e.Tombstone || !keepsTies(old.Ties, e.Ties) {
		x.revoked[keyBallot{key, first}] = true
	} else {
		x.tenures[keyBallot{key, e.Rev}] = first
	}
}

// keepsTies reports whether two lists have the same ties, apart from a deadline that is not earlier
// in next.
func keepsTies(old, next []paxos.Tie) bool {
	for _, g := range slices.Concat(old, next) {
		if !isDeadline(g) && slices.Contains(old, g) != slices.Contains(next, g) {
			return false
		}
	}
	before, _, _ := earliestDeadline(old)
	after, _, _ := earliestDeadline(next)
	return after >= min(before, paxos.Forever)
}

// markErasable records that a justified erasure or replacement of an entry was proposed.
func (x *witness) markErasable(entry keyBallot) {
	if _, ok := x.erasable[entry]; !ok {
		x.erasable[entry] = x.w.now
	}
}

// erasableAt returns from when the value of an entry may be gone without a known swap. That
// includes its replacement by a swap whose value no client has seen, and that was erased in turn.
func (x *witness) erasableAt(entry keyBallot, seen map[paxos.Value]paxos.Rev) int64 {
	at := x.w.anyGoneSince(x.entries[entry].Ties)
	if t, ok := x.erasable[entry]; ok {
		at = min(at, t)
	}
	for _, k := range x.swaps {
		if e := x.entries[k]; k.key == entry.key && e.Prev == entry.ballot && seen[e.Value].IsZero() {
			at = min(at, x.erasableAt(k, seen))
		}
	}
	return at
}

// releasesOf returns the releases on l that name an entry, by its rev or by the first rev of its
// tenure.
func (x *witness) releasesOf(l *incarnation, entry keyBallot) (all []*release) {
	for _, rev := range slices.Compact([]paxos.Rev{entry.ballot, x.since(entry.key, entry.ballot)}) {
		if r := x.released[releaseBy{l.number, keyBallot{entry.key, rev}}]; r != nil {
			all = append(all, r)
		}
	}
	return all
}

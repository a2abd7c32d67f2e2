package sim

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// bound is how long anything may take once all has healed, in simulated
// milliseconds: some thousand message delays.
const bound = 30_000

// await lets time pass until ok returns true, for at most ms milliseconds.
func (w *world) await(ms int64, ok func() bool) bool {
	for end := w.now + ms; w.now < end && w.violation == nil; {
		if ok() {
			return true
		}
		w.runUntil(w.now + 10)
	}
	return false
}

// heal ends the faults: every connection is open, every node runs, and no more messages
// are lost. Clocks stay as they are.
func (w *world) heal() {
	w.tracef("all heals")
	w.faulty = false
	for i, h := range w.hosts {
		for j := range w.hosts {
			w.open[i][j] = true
		}
		switch l := h.life; {
		case l == nil:
			w.restart(h, 0)
		case l.paused:
			l.resume()
		}
	}
}

// demandProgress waits for everything that has to happen now.
func (w *world) demandProgress() {
	began := w.now
	if !w.opt.Bound {
		w.restartStrangers()
	}
	var undone reason
	done := func() bool {
		undone = w.undone()
		return undone == nil
	}
	ok := w.await(bound, done)
	if !ok && !w.opt.Bound && w.clusters() > 1 {
		w.restartStrangers() // nodes of a second cluster, which say so in their log
		ok = w.await(bound, done)
	}
	if !ok && w.violation == nil {
		w.fail("no progress", "%d ms after all healed: %s", w.now-began, undone())
	}
	if !w.await(bound, func() bool { return w.uninformed() == nil }) && w.violation == nil {
		w.fail("somebody is not told the last state", "%d ms after all healed: %s", w.now-began, w.uninformed()())
	}
	if w.violation != nil {
		return
	}
	w.readEverywhere()
	if !w.await(bound, done) && w.violation == nil {
		w.fail("no progress", "%d ms after all healed, reads: %s", w.now-began, undone())
	}
	w.stats.Healing = w.now - began
}

// reason returns what is still missing. It is a function because the text is rarely
// needed, and making it would take longer than everything else.
type reason func() string

func because(format string, args ...any) reason {
	return func() string { return fmt.Sprintf(format, args...) }
}

// undone is the first thing that has not happened yet, or nil.
func (w *world) undone() reason {
	first := w.hosts[0].life
	for _, h := range w.hosts {
		switch l := h.life; {
		case l == nil:
			return because("%s does not run", h.name)
		case !l.n.Member.Quorum():
			return func() string {
				return fmt.Sprintf("%s sees no quorum, in %s; missing %v", l.id, showConfig(l.n.Member.Config()), l.n.Member.Missing())
			}
		case l.n.Member.Config().Has(l.id) && !l.n.Member.Voting():
			return func() string { return fmt.Sprintf("%s has not merged in %s", l.id, showConfig(l.n.Member.Config())) }
		case l.n.Member.Config() != l.seat || l.seat.Cluster != first.seat.Cluster || l.seat.Epoch != first.seat.Epoch:
			return func() string { return fmt.Sprintf("%s is in %s", l.id, showConfig(l.n.Member.Config())) }
		}
	}
	if w.pending > 0 {
		for _, c := range w.calls {
			if c.outcome == open {
				return c.String
			}
		}
		return because("clients have calls to make")
	}
	for _, k := range w.keys {
		if r := w.undoneKey(k); r != nil {
			return r
		}
	}
	return w.undoneSettle()
}

// undoneKey: an entry with a tie that is gone has to be erased, and the tombstones of
// members have to be collected. An entry that no member holds any more, because an
// unfinished put has replaced it everywhere, counts as erased: the next read finishes
// that put.
func (w *world) undoneKey(k paxos.Key) reason {
	cluster := w.hosts[0].life.seat.Cluster
	last := w.witness.last(chainOf{cluster, k})
	if last != nil && last.entry.Live() {
		gs := last.entry.Ties
		if (w.downSince(gs) <= w.now || w.overdue(gs, w.hosts[0].life.seat)) && w.isHeld(k, last.entry.Rev) && (w.clusters() == 1 || !tiedToKey(gs)) {
			return func() string { return fmt.Sprintf("key %s still holds %s%s", k, last.entry, showTies(gs)) }
		}
		return nil // a minority may still hold a tombstone of before
	}
	for _, h := range w.hosts {
		if e := h.life.accepted(k).Entry; h.life.seat.Has(h.life.id) && e != nil && e.Tombstone {
			return because("%s still holds the tombstone of key %s", h.life.id, k)
		}
	}
	return nil
}

// readEverywhere reads each key on each node.
func (w *world) readEverywhere() {
	for _, k := range w.keys {
		for _, h := range w.hosts {
			w.pending++
			c := &call{w: w, client: &client{w: w, key: k}, key: k, on: h.life}
			c.start()
		}
	}
}

// restartStrangers does what the log tells an operator to do about two clusters: it
// restarts the nodes of the smaller one, so that they join the other.
func (w *world) restartStrangers() {
	w.after(2000, func() {
		count, most := make(map[paxos.ClusterID]int), paxos.ClusterID(0)
		for _, h := range w.hosts {
			if h.life == nil {
				continue
			}
			id := h.life.n.Member.Config().Cluster
			if count[id]++; id != 0 && (most == 0 || count[id] > count[most] || count[id] == count[most] && id < most) {
				most = id
			}
		}
		for _, h := range w.hosts {
			if l := h.life; l != nil && l.n.Member.Config().Cluster != most && l.n.Member.Config().Cluster != 0 {
				l.crash()
				h.wipe()
				w.restart(h, 10)
			}
		}
	})
}

// isHeld says whether a member holds the entry of a rev.
func (w *world) isHeld(k paxos.Key, rev paxos.Rev) bool {
	for _, h := range w.hosts {
		if e := h.life.accepted(k).Entry; h.life.seat.Has(h.life.id) && e != nil && e.Rev == rev {
			return true
		}
	}
	return false
}

// accepted is what the acceptor of a life holds for a key.
func (l *life) accepted(k paxos.Key) paxos.Held {
	for _, r := range l.n.Acceptor.State(paxos.SlotOf(k)).Records {
		if r.Key == k {
			return r.Held
		}
	}
	return paxos.Held{}
}

package sim

import (
	"fmt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// progressTimeout bounds every wait after the faults have healed, in simulated milliseconds. It is
// a few thousand message delays.
const progressTimeout = 30_000

// await advances the time until ok returns true, for at most ms milliseconds, and reports whether
// it did.
func (w *world) await(ms int64, ok func() bool) bool {
	for end := w.now + ms; w.now < end && w.violation == nil; {
		if ok() {
			return true
		}
		w.runUntil(w.now + 10)
	}
	return false
}

// heal stops the faults: it opens every connection, runs every node and stops the loss of messages.
// Clocks keep their offsets.
func (w *world) heal() {
	w.tracef("all heals")
	w.faulty, w.damage.healedAt = false, w.now
	for i, h := range w.hosts {
		for j := range w.hosts {
			w.open[i][j] = true
		}
		if h.disk != nil {
			h.disk.hangsUntil = 0
		}
		switch l := h.running; {
		case l == nil:
			w.restart(h, 0)
		case l.paused:
			l.resume()
		}
	}
}

// requireProgress checks liveness after heal: it waits for all pending work, then reads every key
// on every node.
func (w *world) requireProgress() {
	began := w.now
	if !w.opt.BoundedLoss {
		w.restartOtherClusters()
	}
	var undone reason
	done := func() bool {
		undone = w.pendingWork()
		w.endIfAwaitingDirectories()
		return undone == nil
	}
	ok := w.await(progressTimeout, done)
	if !ok && !w.opt.BoundedLoss && w.clusters() > 1 {
		w.restartOtherClusters() // the nodes have logged that there is a second cluster
		ok = w.await(progressTimeout, done)
	}
	if !ok && w.violation == nil && w.giveDirectories() {
		ok = w.await(progressTimeout, done)
	}
	if !ok && w.violation == nil && w.isStranded() {
		w.fail(unrecoverable, "too few intact members")
	}
	if !ok && w.violation == nil {
		w.fail("no progress", "%d ms after all healed: %s", w.now-began, undone())
	}
	if !w.await(progressTimeout, func() bool { return w.staleClient() == nil }) && w.violation == nil {
		w.fail("somebody is not told the last state", "%d ms after all healed: %s", w.now-began, w.staleClient()())
	}
	if w.violation != nil {
		return
	}
	w.damage.isRepaired = true
	w.readEverywhere()
	if !w.await(progressTimeout, done) && w.violation == nil {
		w.fail("no progress", "%d ms after all healed, reads: %s", w.now-began, undone())
	}
	w.stats.Healing = w.now - began
}

// reason describes unfinished work. It is a function because the text is rarely needed, and
// formatting it would dominate the run time.
type reason func() string

func because(format string, args ...any) reason {
	return func() string { return fmt.Sprintf(format, args...) }
}

// pendingWork describes the first liveness condition that does not hold yet, or returns nil.
func (w *world) pendingWork() reason {
	first := w.hosts[0].running
	for _, h := range w.hosts {
		switch l := h.running; {
		case l == nil:
			return because("%s does not run", h.name)
		case !l.n.Member.Quorum():
			return func() string {
				return fmt.Sprintf("%s sees no quorum, in %s; missing %v", l.id, showConfig(l.n.Member.Config()), l.n.Member.Missing())
			}
		case l.n.Member.Config().Has(l.id) && !l.n.Member.Voting():
			return func() string { return fmt.Sprintf("%s has not merged in %s", l.id, showConfig(l.n.Member.Config())) }
		case l.n.Member.Config() != l.config || l.config.Cluster != first.config.Cluster || l.config.Epoch != first.config.Epoch:
			return func() string { return fmt.Sprintf("%s is in %s", l.id, showConfig(l.n.Member.Config())) }
		}
	}
	if len(first.config.Vacated()) > 0 {
		return func() string { return "a seat is still vacated in " + showConfig(first.config) }
	}
	if r := w.pendingMoveToDisk(); r != nil {
		return r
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
		if r := w.pendingForKey(k); r != nil {
			return r
		}
	}
	if r := w.remainingIntent(); r != nil {
		return r
	}
	if r := w.pendingLock(); r != nil {
		return r
	}
	if r := w.pendingRaise(); r != nil {
		return r
	}
	if r := w.nodeBehind(); r != nil {
		return r
	}
	if r := w.unrepairedValue(); r != nil {
		return r
	}
	return w.pendingSettle()
}

// pendingForKey requires that an entry with a gone tie or an expired deadline is erased, and that
// tombstones are collected. An entry that an unfinished put has replaced on all members counts as
// erased, because the next read completes that put.
func (w *world) pendingForKey(k paxos.Key) reason {
	cluster := w.hosts[0].running.config.Cluster
	last := w.witness.last(chainOf{cluster, k})
	if last != nil && last.entry.Live() {
		gs := last.entry.Ties
		if (w.anyGoneSince(gs) <= w.now || w.overdue(gs, w.hosts[0].running.config)) && w.isStored(k, last.entry.Rev) && (w.clusters() == 1 || !tiedToKey(gs)) {
			return func() string { return fmt.Sprintf("key %s still holds %s%s", k, last.entry, showTies(gs)) }
		}
		return nil // a minority may still store an earlier tombstone
	}
	for _, h := range w.hosts {
		if e := h.running.accepted(k).Entry; h.running.config.Has(h.running.id) && e != nil && e.Tombstone {
			return because("%s still holds the tombstone of key %s", h.running.id, k)
		}
	}
	return nil
}

// readEverywhere reads each key on each node.
func (w *world) readEverywhere() {
	for _, k := range w.keys {
		for _, h := range w.hosts {
			if w.isTxnKey(k) {
				h.running.startTxnGet(k)
				continue
			}
			w.pending++
			c := &call{w: w, client: &client{w: w, key: k}, key: k, on: h.running}
			c.start()
		}
	}
}

// restartOtherClusters follows the log's advice for two clusters: it restarts the nodes outside the
// largest cluster without their state, so that they join it.
func (w *world) restartOtherClusters() {
	w.after(2000, func() {
		count, most := make(map[paxos.ClusterID]int), paxos.ClusterID(0)
		for _, h := range w.hosts {
			if h.running == nil {
				continue
			}
			id := h.running.n.Member.Config().Cluster
			count[id]++
			if id != 0 && (most == 0 || count[id] > count[most] || count[id] == count[most] && id < most) {
				most = id
			}
		}
		for _, h := range w.hosts {
			if l := h.running; l != nil && l.n.Member.Config().Cluster != most && l.n.Member.Config().Cluster != 0 {
				l.crash()
				h.wipe()
				w.restart(h, 10)
			}
		}
	})
}

// isStored reports whether a member stores the entry with a rev.
func (w *world) isStored(k paxos.Key, rev paxos.Rev) bool {
	for _, h := range w.hosts {
		if e := h.running.accepted(k).Entry; h.running.config.Has(h.running.id) && e != nil && e.Rev == rev {
			return true
		}
	}
	return false
}

// accepted returns what the incarnation's acceptor has accepted for a key.
func (l *incarnation) accepted(k paxos.Key) paxos.Held {
	for _, r := range l.n.Acceptor.State(paxos.SlotOf(k)).Records {
		if r.Key == k {
			return r.Held
		}
	}
	return paxos.Held{}
}

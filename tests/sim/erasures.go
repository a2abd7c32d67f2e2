package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// requireErasures checks three erasures in a cluster without faults: a release, an expired
// deadline, and a key that is tied to the released entry. They must work without sweeps, which only
// repair lost messages. No node may start an erasure before the deadline, however wrong its clock
// is, because each has measured the clocks of the others.
func (w *world) requireErasures() {
	w.calm, w.calmAt = true, w.now
	first := w.hosts[0].running
	deadline := w.quorumClock(first.config) + 1000
	if !w.storesTiedEntry() {
		w.noErasureBefore = deadline - 20
	}
	soon, later := w.putTied(first, "soon", deadlineTie(deadline)), w.putTied(first, "later", deadlineTie(deadline+hour))
	if !w.awaitPuts(soon, later) {
		return
	}
	later.on.release(later.key, later.rev)
	w.awaitErasure(later)
	w.awaitErasure(soon)
	w.noErasureBefore = 0
	w.awaitErasure(w.putTied(first, "late", later.tie()))
	w.calm = false
	for _, h := range w.hosts {
		if !h.running.config.Has(h.running.id) && w.violation == nil {
			w.requireSweepRepairs(h.running)
			return
		}
	}
}

// requireSweepRepairs has a spare release a key that another key is tied to, while all Chosen
// messages are dropped. The sweeps of the members must then erase the tied key.
func (w *world) requireSweepRepairs(spare *incarnation) {
	other := w.putTied(spare, "other", deadlineTie(w.quorumClock(spare.config)+hour))
	if !w.awaitPuts(other) {
		return
	}
	tied := w.putTied(spare, "tied", other.tie())
	if !w.awaitPuts(tied) {
		return
	}
	w.dropChosen = true
	spare.release(other.key, other.rev)
	w.awaitErasure(other)
	w.putTied(spare, "other", deadlineTie(w.quorumClock(spare.config)+hour)) // its outcome may be unknown, because Chosen is dropped
	w.await(progressTimeout, func() bool { return w.pending == 0 })
	w.dropChosen = false
	w.awaitErasure(tied)
}

func deadlineTie(at int64) paxos.Tie { return paxos.Tie{Kind: paxos.TieTime, Deadline: at} }

// tie returns a tie to the entry of a call.
func (c *call) tie() paxos.Tie {
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(c.key), Rev: c.rev}
}

// awaitPuts waits for puts and requires that they succeed, because there are no faults.
func (w *world) awaitPuts(cs ...*call) bool {
	ok := w.await(progressTimeout, func() bool { return w.pending == 0 })
	for _, c := range cs {
		if ok = ok && c.mine; !ok {
			w.fail("no progress", "without faults: %s", c)
		}
	}
	return ok
}

// awaitErasure waits until the entry of a call is erased. If its tie was already gone, that can
// happen before the call learns its rev.
func (w *world) awaitErasure(c *call) {
	over := func() bool {
		last := w.witness.last(chainOf{w.hosts[0].running.config.Cluster, c.key})
		return c.outcome != open && last != nil && !last.entry.Live()
	}
	if !w.await(progressTimeout, over) {
		w.fail("no progress", "without faults there is still %s", c)
	}
}

// storesTiedEntry reports whether any node still stores a tied entry. A node that missed the
// replacement of one keeps trying to erase it.
func (w *world) storesTiedEntry() bool {
	for _, h := range w.hosts {
		for _, k := range w.keys {
			if e := h.running.accepted(k).Entry; e.Live() && len(e.Ties) > 0 {
				return true
			}
		}
	}
	return false
}

// putTied starts a put of a tied key outside the clients' workload.
func (w *world) putTied(on *incarnation, key paxos.Key, ties ...paxos.Tie) *call {
	c := &call{w: w, client: &client{w: w, key: key}, put: true, key: key, ties: ties, on: on,
		value: paxos.Value(fmt.Sprint(key, len(w.calls)))}
	if !slices.Contains(w.keys, key) {
		w.keys = append(slices.Clone(w.keys), key)
	}
	w.puts[c.value] = c
	w.pending++
	c.start()
	return c
}

// quorumClock returns the latest time that the clocks of a quorum have reached.
func (w *world) quorumClock(cfg *paxos.Config) int64 {
	var all []int64
	for _, s := range cfg.Seats {
		all = append(all, w.hostOf(s.Node.Name).clockNow())
	}
	slices.Sort(all)
	return all[len(all)-cfg.Quorum()]
}

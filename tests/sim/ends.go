package sim

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// requireErasures has keys end while there are no faults: one is given up, one ends at its deadline, and one is
// tied to what the first has held. That has to work without sweeps, which only make good what was lost. And
// until the deadline nobody may ask whether it has passed, however wrong its own clock is, because all
// know the clocks of the others.
func (w *world) requireErasures() {
	w.calm, w.calmAt = true, w.now
	w.runUntil(w.now + 500)
	erasing := func(h *host) bool { return h.running.n.Erasing() > 0 }
	w.await(progressTimeout, func() bool { return !slices.ContainsFunc(w.hosts, erasing) })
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

// requireSweepRepairs has a key end that another one is tied to, and nobody hears of that: the node that ends it
// has no seat, and what it tells the members is lost. Then their sweeps have to find out.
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
	w.putTied(spare, "other", deadlineTie(w.quorumClock(spare.config)+hour)) // its outcome may be unknown, since news are lost
	w.await(progressTimeout, func() bool { return w.pending == 0 })
	w.dropChosen = false
	w.awaitErasure(tied)
}

func deadlineTie(at int64) paxos.Tie { return paxos.Tie{Kind: paxos.TieTime, Deadline: at} }

// tie is a tie to what a call has put.
func (c *call) tie() paxos.Tie {
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(c.key), Rev: c.rev}
}

// awaitPuts waits for the ends of puts, which succeed, as there are no faults.
func (w *world) awaitPuts(cs ...*call) bool {
	ok := w.await(progressTimeout, func() bool { return w.pending == 0 })
	for _, c := range cs {
		if ok = ok && c.mine; !ok {
			w.fail("no progress", "without faults: %s", c)
		}
	}
	return ok
}

// awaitErasure waits until what a call has put is erased. If it was tied to what had ended before, that can be so soon
// that the call never learns what it has put.
func (w *world) awaitErasure(c *call) {
	over := func() bool {
		last := w.witness.last(chainOf{w.hosts[0].running.config.Cluster, c.key})
		return c.outcome != open && last != nil && !last.entry.Live()
	}
	if !w.await(progressTimeout, over) {
		w.fail("no progress", "without faults there is still %s", c)
	}
}

// storesTiedEntry says whether any node still holds an entry with ties: one that was replaced may have been
// missed, and nodes go on asking about it.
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

// putTied puts a key that no client uses.
func (w *world) putTied(on *incarnation, key paxos.Key, tie paxos.Tie) *call {
	c := &call{w: w, client: &client{w: w, key: key}, put: true, key: key, ties: []paxos.Tie{tie}, on: on,
		value: paxos.Value(fmt.Sprint(key, len(w.calls)))}
	if !slices.Contains(w.keys, key) {
		w.keys = append(slices.Clone(w.keys), key)
	}
	w.puts[c.value] = c
	w.pending++
	c.start()
	return c
}

// quorumClock is the time that the clocks of a quorum show or have passed.
func (w *world) quorumClock(cfg *paxos.Config) int64 {
	var all []int64
	for _, s := range cfg.Seats {
		all = append(all, w.hostOf(s.Node.Name).clockNow())
	}
	slices.Sort(all)
	return all[len(all)-cfg.Quorum()]
}

package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// This file has the profile Successions. Its Timing.Replace never passes, so every replacement has
// skipped that delay.

// drawSuccessions draws members that are all persistent, all in-memory or mixed, and the hosts of
// their successors.
func drawSuccessions(seed uint64, r *rand.Rand) Options {
	o := Draw([...]Profile{Main, Swaps}[seed%2], seed)
	o.Size, o.Spares, o.Successions = [...]int{3, 3, 4, 5}[r.IntN(4)], 1+r.IntN(3), true
	o.Marks, o.Leaves, o.Repairs, o.Standbys = true, true, true, [...]float64{0, 0.5}[r.IntN(2)]
	o.Disks, o.Stall, o.Loss, o.Late, o.Backwards = [...]float64{0, 0.6, 0.6, 1}[r.IntN(4)], 0, 0, 4*o.Delay, false
	o.Faults = faultCounts{faultProcessExit: 1}
	return o
}

// runSuccessions stops one member after the other, and then starts a node with a new name. If no
// spare may succeed the member, the member returns.
func (w *world) runSuccessions() {
	for _, successor := range w.hosts[w.opt.Size:] {
		if !w.awaitSettled() {
			return
		}
		members := w.anyRunning().config.Members()
		old := w.hostOf(members[w.flt.IntN(len(members))].Name)
		seat := old.running.id
		w.stopAndDeliver(old.running)
		w.runUntil(w.now + between(w.flt, 0, 3*timing.Replace))
		w.requireSeat(seat)
		w.startMeasured(successor)
		isPersistentSpare := func(h *host) bool {
			return h.running != nil && h.disk != nil && !slices.Contains(members, h.running.id)
		}
		if old.disk != nil && !slices.ContainsFunc(w.hosts, isPersistentSpare) {
			w.runUntil(w.now + 10*timing.Replace)
			w.requireSeat(seat)
			w.startMeasured(old)
		} else if !w.await(progressTimeout, func() bool { return !w.anyRunning().config.Has(seat) }) {
			w.fail("a successor waits", "%s has stopped cleanly, and keeps its seat beside %s", seat, successor.name)
		}
	}
}

// awaitSettled waits until all members have caught up, and all nodes know each other.
func (w *world) awaitSettled() bool {
	isUnsettled := func(h *host) bool {
		l := h.running
		return l != nil && (l.config == nil || !l.n.Member.Quorum() || len(l.n.Member.Unavailable()) > 0 || l.n.View().Behind() > 0)
	}
	if !w.await(progressTimeout, func() bool { return w.allConnected() && !slices.ContainsFunc(w.hosts, isUnsettled) }) {
		w.fail("no progress", "the members have not settled after a succession")
		return false
	}
	for _, h := range w.hosts {
		if h.running != nil {
			h.running.measure()
		}
	}
	w.runUntil(w.now + 3*timing.HelloInterval) // for the capabilities and the announcements
	return true
}

// stopAndDeliver stops a node cleanly, and waits until its last messages have arrived.
func (w *world) stopAndDeliver(l *incarnation) {
	l.stop(hour, func() {})
	if !w.await(progressTimeout, func() bool { return l.dead }) {
		w.fail("no progress", "%s does not stop", l.id)
	}
	w.runUntil(w.now + w.opt.Late)
}

// startMeasured starts a node that cannot bootstrap its own cluster. Its incarnation is the time,
// as in the driver.
func (w *world) startMeasured(h *host) {
	h.starts = uint64(w.now)
	h.start(2*len(w.hosts) + 1).measure()
}

// measure passes the node its memory, as the driver does.
func (l *incarnation) measure() {
	limits := capacity.Limits{Memory: l.w.memory()}
	l.do(func(out *paxos.Output) { l.n.SetLimits(l.clockNow(), limits, out) })
}

func (w *world) anyRunning() *incarnation {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.running != nil && h.running.config != nil })].running
}

// requireSeat requires that a stopped member still has its seat.
func (w *world) requireSeat(n paxos.NodeID) {
	if c := w.anyRunning().config; !c.Has(n) {
		w.fail("a clean stop loses its seat without a successor", "%s is not in %s", n, showConfig(c))
	}
}

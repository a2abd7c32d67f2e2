package sim

import (
	"slices"
	"testing"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// runRefusalSchedule restarts all nodes but one without their state, one after the other, and the
// remaining members reject them. One of them has no configured peers. No second cluster may be
// bootstrapped while the last member runs. Finally all nodes accept each other.
func runRefusalSchedule(seed uint64) *Violation {
	o := Draw(Main, seed)
	o.Size, o.Spares, o.Disks, o.BoundedLoss, o.Backwards, o.Faults = 3+int(seed%3), 0, 0, false, false, [faultKinds]int{}
	o.Loss = 0.3 // so that the refusals of the other nodes arrive late
	w := newWorld(o, nil)
	if !w.bootstrapCluster() {
		return w.violation
	}
	w.startClients()
	restarted := w.hosts[:0:0]
	ignorant := w.hosts[w.flt.IntN(o.Size-1)]
	for _, h := range w.hosts[:o.Size-1] {
		h.running.crash()
		w.runUntil(w.now + between(w.flt, 3, 150))
		restarted = append(restarted, h)
		for _, other := range w.hosts {
			accepts := slices.Contains(restarted, other)
			w.setLink(h, other, accepts)
			w.setLink(other, h, accepts)
		}
		l := h.start(o.Size)
		look := func() {
			var a membership.Unconnected
			for _, other := range w.hosts {
				if h != ignorant && other.running != nil && !w.open[h.index][other.index] {
					a.Refused = append(a.Refused, other.name)
				}
			}
			l.do(func(out *paxos.Output) { l.n.SetUnconnected(l.clockNow(), a, out) })
		}
		l.do(func(out *paxos.Output) {
			l.n.SetUnconnected(l.clockNow(), membership.Unconnected{Untried: h != ignorant}, out)
		})
		l.every(10, 50, look)
		w.runUntil(w.now + between(w.flt, 0, 400))
	}
	w.runUntil(w.now + 2000)
	if w.violation == nil && w.clusters() > 1 {
		w.fail("a second cluster", "beside %s, which refuses its founders", w.hosts[o.Size-1].running.id)
	}
	w.heal()
	if w.violation == nil {
		w.requireProgress()
	}
	return w.violation
}

func TestRefusalsPreventSecondCluster(t *testing.T) {
	for seed := range uint64(600) {
		if v := runRefusalSchedule(seed); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

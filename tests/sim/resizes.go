package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// resize requests a size on a node, and cancels the request after a random delay.
func (l *incarnation) resize(size int) {
	l.requestSize(size)
	l.after(between(l.w.flt, 1, 400), func() {
		l.resizeStopped = l.n.Member.StopResize() == 0
	})
}

// requestSize starts or continues a resize.
func (l *incarnation) requestSize(size int) {
	l.resizeStopped, l.w.hasRequestedResize = false, true
	l.do(func(out *paxos.Output) { l.resizing = l.n.Resize(l.clockNow(), size, out) })
}

// onResized records the result of a resize. On a persistent node it may arrive after the next
// resize has started.
func (l *incarnation) onResized(r paxos.Resized) {
	l.refusal = r.Refused
	if r.Number == l.resizing {
		l.resizeStopped = r.PossibleSize == 0
	}
}

// checkResize checks that a node does not propose another size after it has reported that its
// resize has no further effect. It may only complete an earlier proposal of the same epoch.
func (x *witness) checkResize(l *incarnation, at epochOf, c *paxos.Config) {
	now := l.n.Member.Config()
	if at != (epochOf{now.Cluster, now.Epoch}) || c.Size == now.Size {
		return
	}
	if l.resizeStopped && !x.sized[at] {
		x.w.fail("a resize that had ended goes on", "%s asks for votes on size %d", l.id, c.Size)
	}
	x.sized[at] = true
}

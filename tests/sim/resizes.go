package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// resize asks a node for a size, and gives that up after a while.
func (l *incarnation) resize(size int) {
	l.resizeStopped = false
	l.do(func(out *paxos.Output) { l.resizing = l.n.Resize(l.clockNow(), size, out) })
	l.after(between(l.w.flt, 1, 400), func() {
		l.resizeStopped = l.n.Member.StopResize() == 0
	})
}

// onResized hears the result of a resize. With a disk it may come when another one has begun.
func (l *incarnation) onResized(r paxos.Resized) {
	if r.Number == l.resizing {
		l.resizeStopped = r.May == 0
	}
}

// checkResize: a node that said that nothing more comes of a resize does not put a size to the vote.
// It may only complete what somebody did before, in the same epoch.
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

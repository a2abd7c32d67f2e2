package driver

import (
	"cmp"
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const (
	// DefaultHandoverTimeout is the default of Options.HandoverTimeout. With the time that a node
	// needs to stop, it is within the 30 s that Kubernetes allows by default.
	DefaultHandoverTimeout = 20 * time.Second
	// NoHandover is an Options.HandoverTimeout with which the node stops at once.
	NoHandover time.Duration = -1
	// leavePollInterval is how often Leave checks whether the node may stop.
	leavePollInterval = 2 * time.Millisecond
	// leaveLogDelay is how long Leave waits before it logs the reason.
	leaveLogDelay = 500 * time.Millisecond
)

// HandoverTimeout returns how long a clean stop may wait for other nodes; 0 if it must not.
func (d *Driver) HandoverTimeout() (timeout time.Duration) {
	d.View(func(machine.View) { timeout = max(cmp.Or(d.opts.HandoverTimeout, DefaultHandoverTimeout), 0) })
	return timeout
}

// Leave is the step of a clean stop that keeps the quorum. If the stop would cost it and spares can
// prevent that, Leave waits until they have replaced enough members, or ctx is done. It calls
// onWait if that takes longer than leaveLogDelay.
//
// A node with missing files does not wait, because it can neither vote nor hand over. A disk that
// only hangs may recover.
func (d *Driver) Leave(ctx context.Context, onWait func()) {
	timeout := d.HandoverTimeout()
	if timeout == 0 || d.IsStopped() {
		return
	}
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) { n.Leave(now(), out) })
	for began, logged := time.Now(), false; d.isLeaving() && !d.LacksFiles(); {
		if !logged && time.Since(began) >= leaveLogDelay {
			d.Logger().Info("waiting to stop until a quorum remains without this member", "timeout", timeout)
			onWait()
			logged = true
		}
		if sleep.For(ctx, leavePollInterval) {
			continue
		}
		if !d.IsStopped() {
			d.Logger().Warn("the handover timed out, so this stop may cost the quorum", "timeout", timeout,
				"hint", "if it does, start this node again under its name; raise the handover timeout, or stop one node at a time")
		}
		return
	}
}

// isLeaving reports whether the node still waits for its handover.
func (d *Driver) isLeaving() (leaving bool) {
	d.View(func(v machine.View) { leaving = v.Departure() == paxos.Leaving })
	return leaving
}

// HoldersDependOn reports whether a holder that this node serves would be notified if the named
// nodes stopped now.
func (d *Driver) HoldersDependOn(stopping []string) (depends bool) {
	d.stepAndWait(func(*machine.Node, *paxos.Output) { depends = d.observer.HoldersDependOn(stopping) })
	return depends
}

// SetDispensable records the epoch in which no holder depends on this member, or 0. See
// membership.Member.SetDispensable.
func (d *Driver) SetDispensable(in paxos.Epoch) {
	d.stepAndWait(func(n *machine.Node, _ *paxos.Output) { n.SetDispensable(in) })
}

// HasRequests reports whether an admitted request is in flight.
func (d *Driver) HasRequests() bool { return d.load() > 0 }

// HasUnsentReplies reports whether a message to a process of another node is still queued.
func (d *Driver) HasUnsentReplies() bool { return d.peers.HasQueuedTerms() }

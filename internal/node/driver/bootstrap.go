package driver

import (
	"cmp"
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// syncUnconnected reports to the state machine the seeds, and which peers are untried or rejected,
// if that has changed. All of them can block bootstrap.
func (d *Driver) syncUnconnected(n *machine.Node, out *paxos.Output) {
	v, arePeersKnown := n.View(), d.arePeersKnown() // read first, so that contacts then has them all
	contacts := d.contacts()
	seeds, a := d.seedsAmong(contacts), membership.Unconnected{}
	if d.opts.IgnoreRefusals && v.Config().Epoch == 0 {
		seeds = nil
	}
	if !v.Quorum() { // otherwise bootstrap is over
		a = d.findUnconnected(contacts, arePeersKnown)
		a.Untried = a.Untried || d.awaitsStores(v) || awaitsCapabilities(v)
	}
	// Each call is a step that may start a bootstrap, so none may see only the more permissive half
	// of a change.
	if !slices.Equal(seeds, d.knownSeeds) {
		d.setUnconnected(n, membership.Unconnected{Refused: a.Refused, Untried: !v.Quorum()}, out)
		n.SetSeeds(now(), seeds, out)
		d.knownSeeds = seeds
	}
	d.setUnconnected(n, a, out)
}

func (d *Driver) setUnconnected(n *machine.Node, a membership.Unconnected, out *paxos.Output) {
	if a.Untried != d.unconnected.Untried || !slices.Equal(a.Refused, d.unconnected.Refused) {
		n.SetUnconnected(now(), a, out)
		d.unconnected = a
	}
}

func (d *Driver) arePeersKnown() bool {
	select {
	case <-d.opts.PeersKnown:
		return true
	default:
		return d.opts.PeersKnown == nil
	}
}

// findUnconnected returns the untried and rejected peers. It is called with mu held.
func (d *Driver) findUnconnected(contacts map[string]Contact, arePeersKnown bool) (a membership.Unconnected) {
	if d.opts.IgnoreRefusals {
		return a
	}
	a.Untried = !arePeersKnown
	for name, c := range contacts {
		switch {
		case c.State == status.Trying:
			a.Untried = true
		case c.State == status.Refused && !c.isErlang():
			a.Refused = append(a.Refused, name)
		}
	}
	for name := range d.peers.Transport().Knocks() {
		if !slices.Contains(a.Refused, name) {
			a.Refused = append(a.Refused, name)
		}
	}
	slices.Sort(a.Refused)
	// Connection attempts and discovery have their own timeouts. Should one hang, the node still
	// bootstraps after the startup grace period.
	a.Untried = a.Untried && d.inStartupGrace()
	return a
}

func (d *Driver) inStartupGrace() bool {
	return d.uptime() < cmp.Or(d.opts.Timing.StartupGrace, paxos.DefaultTiming.StartupGrace)
}

// awaitsCapabilities reports whether a connected node has yet to send its capabilities, which
// precede the announcement of whether it is persistent.
func awaitsCapabilities(v machine.View) bool {
	_, awaited := v.Lacking(paxos.CapSpace)
	return awaited && v.Config().Epoch == 0
}

type expectedStoresKey struct{}

// WithExpectedStores returns a context with which to start a node whose peers are known to run the
// store. The node delays a bootstrap until it is connected to count stores, including its own.
func WithExpectedStores(ctx context.Context, count int) context.Context {
	return context.WithValue(ctx, expectedStoresKey{}, count)
}

// awaitsStores reports whether WithExpectedStores delays the bootstrap.
func (d *Driver) awaitsStores(v machine.View) bool {
	expected, ok := d.clusterService().Context().Value(expectedStoresKey{}).(int)
	return ok && v.Config().Epoch == 0 && len(v.Nodes()) < expected && d.inStartupGrace()
}

package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/membership"
)

// syncUnconnected reports to the state machine which peers are untried or rejected, if that has
// changed. Both block bootstrap.
func (d *Driver) syncUnconnected(n *machine.Node, out *paxos.Output) {
	a := membership.Unconnected{}
	if !n.View().Quorum() { // otherwise bootstrap is over
		a = d.findUnconnected()
		a.Untried = a.Untried || d.awaitsStores(n.View()) || awaitsCapabilities(n.View())
	}
	if a.Untried != d.unconnected.Untried || !slices.Equal(a.Refused, d.unconnected.Refused) {
		n.SetUnconnected(now(), a, out)
		d.unconnected = a
	}
}

// findUnconnected returns the untried and rejected peers according to the transport. It is called
// with mu held.
func (d *Driver) findUnconnected() (a membership.Unconnected) {
	if d.opts.IgnoreRefusals {
		return a
	}
	select {
	case <-d.opts.PeersKnown:
	default:
		a.Untried = d.opts.PeersKnown != nil
	}
	transport := d.peers.Transport()
	trouble := transport.Trouble()
	for name, how := range transport.Contacts() {
		var erlang interface{ Storeless() }
		switch {
		case how == status.Trying:
			a.Untried = true
		case how == status.Refused && !errors.As(trouble[name], &erlang):
			a.Refused = append(a.Refused, name)
		}
	}
	for name := range transport.Knocks() {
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

// bootstrapBlocked starts the log line and the report about a blocked bootstrap.
const bootstrapBlocked = "bootstrap blocked: a running peer may have the cluster's data"

// A blocker is a peer that blocks bootstrap because a handshake with it is rejected.
type blocker struct{ peer, cause string }

// blockers returns the peers because of which the nodes do not bootstrap a cluster although there
// are enough of them.
func (d *Driver) blockers(v machine.View) (all []blocker) {
	if !v.BootstrapBlocked() {
		return nil
	}
	transport := d.peers.Transport()
	outgoing, incoming := transport.Trouble(), transport.Knocks()
	for _, r := range v.Refusals() { // this node's own come first
		if slices.ContainsFunc(all, func(b blocker) bool { return b.peer == r.Node }) {
			continue
		}
		cause := fmt.Sprintf("handshake with %s rejected", r.By)
		if err := cmp.Or(outgoing[r.Node], incoming[r.Node]); err != nil && r.By == d.name {
			cause = err.Error()
		}
		all = append(all, blocker{r.Node, cause})
	}
	return all
}

// explainBlockers returns the text of status.Report.Withheld, which is empty if there are no
// blockers.
func explainBlockers(blockers []blocker) string {
	if len(blockers) == 0 {
		return ""
	}
	causes := make([]string, len(blockers))
	for i, b := range blockers {
		causes[i] = fmt.Sprintf("%s (%s)", b.peer, b.cause)
	}
	return bootstrapBlocked + ": " + strings.Join(causes, "; ")
}

// logBlockedBootstrap logs each peer that blocks bootstrap, once for as long as bootstrap stays
// blocked.
func (d *Driver) logBlockedBootstrap() {
	var blockers, unlogged []blocker
	d.View(func(v machine.View) { blockers = d.blockers(v) })
	d.state.Lock()
	if len(blockers) == 0 {
		d.loggedBlockers = nil
	}
	for _, b := range blockers {
		if !slices.Contains(d.loggedBlockers, b.peer) {
			d.loggedBlockers, unlogged = append(d.loggedBlockers, b.peer), append(unlogged, b)
		}
	}
	d.state.Unlock()
	for _, b := range unlogged {
		d.Logger().Error(bootstrapBlocked, "peer", b.peer, "cause", b.cause, "hint", status.Unite)
	}
}

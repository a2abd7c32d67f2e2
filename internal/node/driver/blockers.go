package driver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// A blockage is the reason why nodes that are numerous enough form no cluster. It is zero if there
// is none.
type blockage struct {
	summary, advice string
	blockers        []blocker
}

// A blocker is a node that causes a blockage.
type blocker struct{ peer, cause string }

// String returns the text of status.Report.Withheld.
func (b blockage) String() string {
	if len(b.blockers) == 0 {
		return ""
	}
	causes := make([]string, len(b.blockers))
	for i, by := range b.blockers {
		causes[i] = fmt.Sprintf("%s (%s)", by.peer, by.cause)
	}
	return b.summary + ": " + strings.Join(causes, "; ")
}

// bootstrapBlockage returns why the nodes do not bootstrap a cluster. It is called with mu held.
func (d *Driver) bootstrapBlockage(v machine.View) blockage {
	switch isBlocked, mixed := v.BootstrapBlocked(), v.MixedFounders(); {
	case isBlocked && len(v.Refusals()) > 0:
		return blockage{"bootstrap blocked: a running peer may have the cluster's data", status.Unite, d.rejectingPeers(v)}
	case isBlocked:
		return blockage{"bootstrap blocked: a cluster may exist among the peers that have not replied",
			status.AdviceForUnaccounted, d.unaccountedSeeds(v)}
	case len(mixed) > 0:
		return blockage{"bootstrap blocked: some nodes are persistent, and too few of them for a quorum",
			status.AdviceForMixedFounders, withCause(mixed, "in-memory")}
	}
	return blockage{}
}

func withCause(names []string, cause string) (all []blocker) {
	for _, name := range names {
		all = append(all, blocker{name, cause})
	}
	return all
}

// rejectingPeers returns the peers with which a handshake is rejected.
func (d *Driver) rejectingPeers(v machine.View) (all []blocker) {
	outgoing, incoming := d.contacts(), d.peers.Transport().Knocks()
	for _, r := range v.Refusals() { // this node's own come first
		if slices.ContainsFunc(all, func(b blocker) bool { return b.peer == r.Node }) {
			continue
		}
		cause := fmt.Sprintf("handshake with %s rejected", r.By)
		if err := cmp.Or(outgoing[r.Node].Err, incoming[r.Node]); err != nil && r.By == d.name {
			cause = err.Error()
		}
		all = append(all, blocker{r.Node, cause})
	}
	return all
}

// unaccountedSeeds returns the seeds that are not known to be without a cluster.
func (d *Driver) unaccountedSeeds(v machine.View) (all []blocker) {
	contacts := d.contacts()
	for _, name := range v.Unaccounted() {
		cause := "not connected"
		if c := contacts[name]; c.Err != nil {
			cause = c.Err.Error()
		} else if c.State == status.Linked {
			cause = "connected, but its store has not started"
		}
		all = append(all, blocker{name, cause})
	}
	return all
}

// logBlockedBootstrap logs each node that blocks a bootstrap or the recovery of a persistent
// cluster, once for as long as that lasts.
func (d *Driver) logBlockedBootstrap() {
	var b blockage
	d.View(func(v machine.View) {
		if names := v.WithoutState(); len(names) > 0 {
			b = blockage{"no quorum: too many members of a persistent cluster run without their state",
				status.AdviceWithoutState, withCause(names, status.CauseWithoutState)}
		} else if !d.unconnected.Untried { // until then, every seed is unaccounted for
			b = d.bootstrapBlockage(v)
		}
	})
	var unlogged []blocker
	d.state.Lock()
	if len(b.blockers) == 0 {
		d.loggedBlockers = nil
	}
	for _, by := range b.blockers {
		if subject := b.summary + by.peer; !slices.Contains(d.loggedBlockers, subject) {
			d.loggedBlockers, unlogged = append(d.loggedBlockers, subject), append(unlogged, by)
		}
	}
	d.state.Unlock()
	for _, by := range unlogged {
		d.Logger().Error(b.summary, "peer", by.peer, "cause", by.cause, "hint", b.advice)
	}
}

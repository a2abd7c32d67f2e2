package driver

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// HasMachine reports whether the state machine exists. A bucket can receive requests before it
// does.
func (d *Driver) HasMachine() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core != nil
}

// refresh updates the cached quorum state and node count. If they have changed, it logs them,
// notifies the waiters, and cancels the calls that do not wait for a lost quorum.
func (d *Driver) refresh() {
	d.refreshing.Lock() // otherwise an older state could overwrite a newer one
	var nodes, size int
	var quorum, serves bool
	d.View(func(v machine.View) {
		nodes, size, quorum, serves = len(v.Nodes()), v.Size(), v.Quorum(), v.Serves()
	})
	d.tuneProbes()
	d.state.Lock()
	lostDirect, lostAny := d.quorum && !quorum, d.serving && !serves
	changed := quorum != d.quorum || serves != d.serving || nodes != d.nodes
	d.quorum, d.serving, d.nodes = quorum, serves, nodes
	if changed {
		close(d.changed)
		d.changed = make(chan struct{})
	}
	onChange, lastCall := d.onChange, d.calls.last.Load()
	d.state.Unlock()
	d.refreshing.Unlock()
	if lostDirect || lostAny {
		d.onQuorumLost(!lostAny, lastCall)
	}
	if !changed {
		return
	}
	yes := "no"
	if quorum {
		yes = "yes"
	}
	if d.Err() == nil {
		d.Logger().Info(fmt.Sprintf("nodes connected: %d; size of the cluster: %d [quorum:%s]", nodes, size, yes))
	}
	if onChange != nil {
		onChange()
	}
}

// logMissingMembers logs the members that a cluster without a quorum lacks, whenever they change.
// The list must be the same in two consecutive ticks, because a joining node learns the
// configuration from its first peer just before it connects to the others.
func (d *Driver) logMissingMembers() {
	var missing []string
	d.View(func(v machine.View) { missing = v.Missing() })
	d.state.Lock()
	steady := slices.Equal(missing, d.missing)
	changed := steady && !slices.Equal(missing, d.loggedMissing)
	d.missing = missing
	if steady {
		d.loggedMissing = missing
	}
	d.state.Unlock()
	if changed && len(missing) > 0 {
		d.Logger().Warn("no quorum; missing members: " + strings.Join(missing, ", "))
	}
}

// Changed returns a channel that is closed at the next change of the network, the quorum, the
// buckets or the health of the disk.
func (d *Driver) Changed() <-chan struct{} {
	d.state.RLock()
	defer d.state.RUnlock()
	return d.changed
}

// NotifyChange wakes the goroutines that wait on Changed.
func (d *Driver) NotifyChange() {
	d.state.Lock()
	close(d.changed)
	d.changed = make(chan struct{})
	d.state.Unlock()
}

// Quorum reports whether a quorum of members is directly connected.
func (d *Driver) Quorum() bool { return d.serves(true) }

// Serves reports whether a quorum is reachable, directly or through relays. That suffices for
// requests without ties to processes, nodes or keys.
func (d *Driver) Serves() bool { return d.serves(false) }

// serves is Quorum if direct is set, and otherwise Serves.
func (d *Driver) serves(direct bool) bool {
	d.state.RLock()
	defer d.state.RUnlock()
	return d.quorum || d.serving && !direct
}

// Creation returns the Erlang creation of this node or of a connected one, and otherwise 0. On a
// transport without Features.Links it is known only for nodes that run the store.
func (d *Driver) Creation(name string) (c uint32) {
	d.View(func(v machine.View) { c = v.Creation(name) })
	return c
}

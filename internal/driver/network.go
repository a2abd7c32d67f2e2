package driver

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

func (d *Driver) started() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core != nil
}

// refresh checks whether nodes or the quorum have changed, and notifies those who wait
// for that.
func (d *Driver) refresh() {
	d.refreshing.Lock() // or the news of another might be replaced by older ones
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
	onChange := d.onChange
	d.state.Unlock()
	d.refreshing.Unlock()
	if lostDirect || lostAny {
		d.onQuorumLost(!lostAny)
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

// logMissingMembers logs, whenever it changes, which members a cluster without a quorum waits
// for. A name must be missing in two ticks in a row: a node that joins learns of the
// seats from the first member that it is connected to, a moment before it is connected to
// the others.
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

// Changed is closed at the next change of the network, the quorum or the
// buckets.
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

// Quorum says whether enough members are connected to this node itself.
func (d *Driver) Quorum() bool { return d.serves(true) }

// Serves says whether this node reaches enough members for requests that rest on no connection.
func (d *Driver) Serves() bool { return d.serves(false) }

// serves says whether there is a quorum for requests; near says that its members have to be connected to this
// node itself.
func (d *Driver) serves(direct bool) bool {
	d.state.RLock()
	defer d.state.RUnlock()
	return d.quorum || d.serving && !direct
}

// Creation is the Erlang creation of a connected node, or of this one; 0 if it is not
// connected. Without Links it is known only for nodes of the store.
func (d *Driver) Creation(name string) (c uint32) {
	d.View(func(v machine.View) { c = v.Creation(name) })
	return c
}

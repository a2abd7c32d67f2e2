package driver

import (
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// Network compares the connections of the node with what the store knows about them. It
// is called on every event of the network, and on every tick, because events may be lost.
func (d *Driver) Network() {
	if !d.started() {
		return
	}
	fresh, changed := d.peers.Sync()
	lost := false
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
		d.syncUnconnected(n, out)
		conns := d.peers.Connections()
		lost = d.reportPeersDown(conns, n, out)
		d.reportPeersUp(conns, n, out)
		for name := range conns {
			d.syncCapabilities(n.View(), name) // repeats a request that failed
		}
	})
	if lost {
		d.sweep(math.MaxInt) // the step above has checked only some ties
	}
	m := d.Monitor()
	for _, n := range fresh {
		d.finishDial(n)
		if m != nil {
			m.Up(n)
		}
	}
	if changed {
		d.refresh()
	}
}

// Heard records that something has come from a node. A connection carries requests before
// the store gets its event, and answers to a node that the store does not know would be
// dropped. No lock that an Event needs may be held.
func (d *Driver) Heard(node string) {
	if !d.Linked(node) {
		d.Network()
	}
}

// reportPeersDown tells the replica about nodes that it believes to be connected and that are
// not, or that have restarted: these were down in between, whether or not anybody
// noticed. It compares with the current connections while the replica's lock is held,
// because two calls may overtake each other.
func (d *Driver) reportPeersDown(conns map[string]peers.Connection, core *machine.Node, out *paxos.Output) (lost bool) {
	for _, n := range slices.Sorted(maps.Keys(d.knownPeers)) {
		if l, connected := conns[n]; !connected || l.Creation != d.knownPeers[n].Creation {
			delete(d.knownPeers, n)
			delete(d.capabilityRequests, n)
			lost = true
			core.PeerDown(now(), n, out)
		}
	}
	return lost
}

// reportPeersUp tells it about nodes that it does not know, and about those that reconnected
// without a restart, so that they are greeted.
func (d *Driver) reportPeersUp(conns map[string]peers.Connection, core *machine.Node, out *paxos.Output) {
	for n, l := range conns {
		if reported, known := d.knownPeers[n]; known && reported == l {
			continue
		}
		d.knownPeers[n] = l
		core.PeerUp(now(), n, l.Creation, out)
	}
}

package driver

import (
	"maps"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Network reconciles the state machine with the node's current connections. It is called on every
// network event, and on every Tick because events may be lost.
func (d *Driver) Network() {
	if !d.HasMachine() {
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

// OnPeerMessage records that a message has arrived from a node. A connection carries requests
// before its node-up event is handled, and replies to an unknown node would be dropped. It may call
// Network, so the caller must not hold a lock that a step needs.
func (d *Driver) OnPeerMessage(node string) {
	if !d.Linked(node) {
		d.Network()
	}
}

// OnStoreStopped records that the store of a connected node has stopped. The state machine sees a
// reconnection after which the node sends no Hello: it can lose its seat, and keys can still be
// tied to it.
func (d *Driver) OnStoreStopped(node string) {
	d.stepAndWait(func(n *machine.Node, out *paxos.Output) {
		conns := d.peers.Connections()
		others := maps.Clone(conns)
		delete(others, node)
		d.reportPeersDown(others, n, out)
		d.reportPeersUp(conns, n, out)
	})
	d.sweep(math.MaxInt)
	if m := d.Monitor(); m != nil {
		m.Up(node)
	}
	d.refresh()
}

// reportPeersDown reports to the state machine the known peers that have disconnected or restarted;
// a new creation implies a disconnection, even if no event showed it. conns must be read while mu
// is held, because concurrent calls of Network may be reordered.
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

// reportPeersUp reports new peers to the state machine, and peers that reconnected without a
// restart, so that it sends them a Hello.
func (d *Driver) reportPeersUp(conns map[string]peers.Connection, core *machine.Node, out *paxos.Output) {
	for n, l := range conns {
		if reported, known := d.knownPeers[n]; known && reported == l {
			continue
		}
		d.knownPeers[n] = l
		core.PeerUp(now(), n, l.Creation, out)
	}
}

package driver

import (
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// newPeers creates the set of the node's peers.
func (d *Driver) newPeers() *peers.Set {
	return peers.NewSet(peers.Config{
		Name: d.name, Node: d.node, Service: d.sender, ServiceName: ClusterName, Stats: &d.Stats, Logger: d.Logger,
		OutboxLimit: func() int { return d.limits.Load().Outbox },
	})
}

// sender returns the process that sends this node's terms, or nil before the first Attach. ergo
// sends only for a running process, so net_kernel, which every node has, stands in for a cluster
// service that has exited.
func (d *Driver) sender() gen.Process {
	service := d.clusterService()
	if service != nil && !service.IsAlive() {
		if kernel := d.node.ProcessByName("net_kernel"); kernel != nil {
			return kernel
		}
	}
	return service
}

// Peers returns the node's connections to other nodes.
func (d *Driver) Peers() *peers.Set { return d.peers }

// SetTransport sets the network stack of the node, and subscribes to its frames.
func (d *Driver) SetTransport(t peers.Transport) {
	d.peers.SetTransport(t)
	t.HandleFrames(d.receive)
}

// UseTransportOf sets the transport to that of the node on which p runs, unless the driver has one.
func (d *Driver) UseTransportOf(p gen.Process) {
	if _, unset := d.peers.Transport().(peers.Bare); unset {
		d.SetTransport(peers.TransportOf(p))
	}
}

// Linked reports whether a node is connected, or is this node.
func (d *Driver) Linked(node string) bool { return node == d.name || d.peers.Has(node) }

// Silence returns the silence timeout, or 0 if the transport does not report one.
func (d *Driver) Silence() time.Duration { return d.peers.Transport().Silence() }

// TakesEncoded reports whether terms that are already encoded, as term.Raw, may be sent to a node.
func (d *Driver) TakesEncoded(node string) bool {
	return node != d.name && d.peers.Transport().Features().RawTerms
}

// tuneProbes sets how closely the transport monitors each connection. Members must know which nodes
// are connected, and every node must know which members are. So members probe the other nodes, and
// two spares need not detect each other's failure quickly. Nodes that do not run the store may
// expect more probes.
func (d *Driver) tuneProbes() {
	stores, members := map[string]bool{}, map[string]bool{}
	d.View(func(v machine.View) {
		for _, n := range v.Nodes() {
			stores[n.Name] = true
		}
		for _, n := range v.Config().Members() {
			members[n.Name] = true
		}
	})
	spare := len(members) > 0 && !members[d.name]
	d.peers.Transport().Ease(func(peer string) (follows, loose bool) {
		return spare && members[peer], spare && !members[peer] && stores[peer]
	})
}

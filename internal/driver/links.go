package driver

import (
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/peers"
)

// newPeers creates the set of the node's peers.
func (s *Driver) newPeers() *peers.Set {
	return peers.NewSet(peers.Config{
		Name: s.name, Node: s.node, Service: s.server, ServiceName: ClusterName, Stats: &s.Stats, Logger: s.Logger,
		OutboxLimit: func() int { return s.limits.Load().Outbox },
	})
}

// Peers returns the node's connections to other nodes.
func (s *Driver) Peers() *peers.Set { return s.peers }

// SetTransport sets the network stack of the node, and subscribes to its frames.
func (s *Driver) SetTransport(t peers.Transport) {
	s.peers.SetTransport(t)
	t.HandleFrames(s.receive)
}

// Linked reports whether a node is connected, or is this node.
func (s *Driver) Linked(node string) bool { return node == s.name || s.peers.Has(node) }

// Silence returns the silence timeout, or 0 if the transport does not report one.
func (s *Driver) Silence() time.Duration { return s.peers.Transport().Silence() }

// TakesEncoded reports whether terms that are already encoded, as term.Raw, may be sent to a node.
func (s *Driver) TakesEncoded(node string) bool {
	return node != s.name && s.peers.Transport().Features().RawTerms
}

// ease sets how closely the transport monitors each connection. Members must know which nodes are connected, and every
// node must know which members are. So members probe the other nodes, and two spares need not detect each other's
// failure quickly. Nodes that do not run the store may expect more probes.
func (s *Driver) ease() {
	stores, members := map[string]bool{}, map[string]bool{}
	s.View(func(v machine.View) {
		for _, n := range v.Nodes() {
			stores[n.Name] = true
		}
		for _, n := range v.Config().Members() {
			members[n.Name] = true
		}
	})
	spare := len(members) > 0 && !members[s.name]
	s.peers.Transport().Ease(func(peer string) (follows, loose bool) {
		return spare && members[peer], spare && !members[peer] && stores[peer]
	})
}

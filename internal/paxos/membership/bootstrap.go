package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Fresh nodes know nothing, and where they are a quorum they found a cluster. But a node
// that was restarted is fresh, too, and one that refuses it, because of another cookie or
// certificate, may hold what the cluster had. If the others are restarted in the same way,
// they would begin anew beside it, and everything that it holds would be lost. So a
// cluster that begins with nothing is neither proposed nor voted for by a node that such a
// node was told of. One that does not answer holds up nothing: else a host that is off
// would keep the others from starting.

// Unconnected is what the network knows about the nodes that this one was told of, and that it
// is not connected to.
type Unconnected struct {
	// Refused are those that run, and where one side refuses the other.
	Refused []string
	// Untried says that it has not tried to reach all of them yet.
	Untried bool
}

// Refusal says that the node By was told of Node, which runs, and that one of the two
// refuses the other.
type Refusal struct{ Node, By string }

// SetUnconnected records what the network knows about the nodes that are not connected.
func (m *Member) SetUnconnected(a Unconnected, out *paxos.Output) {
	changed := !slices.Equal(a.Refused, m.unconnected.Refused)
	m.unconnected = a
	if changed && m.cfg.Epoch == 0 {
		m.sendHello(m.names, out)
	}
}

// Refusals are those that keep this node from founding a cluster with others: its own, and
// those of the fresh nodes that it is connected to.
func (m *Member) Refusals() (rs []Refusal) {
	add := func(node, by string) {
		if p := m.peers[node]; node != m.self.Name && (p == nil || !p.connected) {
			rs = append(rs, Refusal{Node: node, By: by})
		}
	}
	for _, name := range m.unconnected.Refused {
		add(name, m.self.Name)
	}
	for _, by := range m.names {
		p := m.peers[by]
		if !p.connected || p.hello.Config.Epoch > 0 {
			continue
		}
		for _, s := range p.hello.Config.Seats {
			add(s.Node.Name, by)
		}
	}
	return rs
}

// blocksBootstrap says whether this node takes no part in the beginning of a cluster by these
// nodes. Those are known to have nothing, so it does not matter whom of them it refuses.
func (m *Member) blocksBootstrap(by []paxos.NodeID) bool {
	return m.unconnected.Untried || slices.ContainsFunc(m.Refusals(), func(r Refusal) bool { return !containsName(by, r.Node) })
}

// BootstrapBlocked says whether this node and others would found a cluster if there were no
// Refusals.
func (m *Member) BootstrapBlocked() bool {
	s, wants := m.want()
	return wants && s.startsEmpty() && len(m.Refusals()) > 0
}

// startsEmpty says whether a cluster begins with nothing after this step.
func (s *step) startsEmpty() bool {
	return (s.kind == stepBootstrap || s.kind == stepRebootstrap) && len(s.kept) == 0
}

// refusalsAsConfig is the configuration of a node that has none, in a Hello: the nodes that may
// have one. They are its Seats, which nodes of all releases read and ignore.
func (m *Member) refusalsAsConfig() (c paxos.Config) {
	for _, name := range m.unconnected.Refused {
		c.Seats = append(c.Seats, paxos.Seat{Node: paxos.NodeID{Name: name}})
	}
	return c
}

// wantBootstrap: a quorum of fresh nodes founds a cluster, some time after the last of them
// came, or sooner if all seats can be taken. Because of the pause, nodes that start
// together are all connected by then, and found one cluster.
func (m *Member) wantBootstrap() (step, bool) {
	nodes := m.uninitializedNodes()
	if len(nodes) < paxos.Quorum(m.size) {
		return step{}, false
	}
	s := step{name: fmt.Sprint("found ", nodes), kind: stepBootstrap, others: nodes, delay: m.timing.BootstrapDelay}
	if len(nodes) >= m.size {
		s.delay = m.timing.Settle
	}
	return s, true
}

// uninitializedNodes lists this node and the connected ones that have no cluster either.
func (m *Member) uninitializedNodes() []paxos.NodeID {
	nodes := m.Nodes()
	nodes = slices.DeleteFunc(nodes, func(n paxos.NodeID) bool {
		return n != m.self && m.peers[n.Name].hello.Config.Epoch > 0
	})
	slices.SortFunc(nodes, paxos.NodeID.Compare)
	return nodes
}

package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A quorum of uninitialized nodes bootstraps a cluster. But a node that restarted without its state
// is uninitialized too, and a peer that rejects it, because of a different cookie or certificate,
// may have the cluster's data. If the other nodes were restarted in the same way, they would
// bootstrap an empty cluster and that data would be lost. So a node neither proposes nor accepts an
// empty cluster while it knows of such a peer. An unreachable peer does not block the bootstrap,
// because a host that is switched off would otherwise keep the others from starting.

// Unconnected is the status of the configured peers that are not connected.
type Unconnected struct {
	// Refused are the peers that are running, but reject this node or are rejected by it.
	Refused []string
	// Untried is set until a connection to every configured peer has been attempted.
	Untried bool
}

// Refusal records that Node, a configured peer of By, is running and that one of the two rejects
// the other.
type Refusal struct{ Node, By string }

// SetUnconnected records the status of the unconnected peers. An uninitialized node announces
// changed refusals.
func (m *Member) SetUnconnected(a Unconnected, out *paxos.Output) {
	changed := !slices.Equal(a.Refused, m.unconnected.Refused)
	m.unconnected = a
	if changed && m.cfg.Epoch == 0 {
		m.sendHello(m.names, out)
	}
}

// Refusals returns the refusals that block a bootstrap: those of this node, and those reported by
// connected uninitialized nodes.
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
		for _, name := range p.hello.Refused {
			add(name, by)
		}
	}
	return rs
}

// blocksBootstrap reports whether this node declines to bootstrap an empty cluster with the nodes
// in by. A refusal that concerns one of them does not count, because they are known to have no
// data.
func (m *Member) blocksBootstrap(by []paxos.NodeID) bool {
	mayHaveData := func(r Refusal) bool { return !containsName(by, r.Node) }
	return m.noBootstrap || m.unconnected.Untried || slices.ContainsFunc(m.Refusals(), mayHaveData)
}

// BootstrapBlocked reports whether this node would bootstrap an empty cluster if there were no
// Refusals.
func (m *Member) BootstrapBlocked() bool {
	s, wants := m.want()
	return wants && s.startsEmpty() && !m.noBootstrap && len(m.Refusals()) > 0
}

// startsEmpty reports whether the step creates a cluster without any data.
func (s *step) startsEmpty() bool {
	return (s.kind == stepBootstrap || s.kind == stepRebootstrap) && len(s.kept) == 0
}

// wantBootstrap returns the bootstrap step if a quorum of uninitialized nodes is connected. Its
// delay restarts whenever that set changes, so that nodes that start together form one cluster. It
// is shorter if they fill all seats.
func (m *Member) wantBootstrap() (step, bool) {
	nodes := m.uninitializedNodes()
	if len(nodes) < paxos.Quorum(m.size) {
		return step{}, false
	}
	s := step{name: fmt.Sprint("bootstrap ", nodes), kind: stepBootstrap, others: nodes, delay: m.timing.BootstrapDelay}
	if len(nodes) >= m.size {
		s.delay = m.timing.Settle
	}
	return s, true
}

// uninitializedNodes returns this node and the connected nodes without a configuration, in order.
func (m *Member) uninitializedNodes() []paxos.NodeID {
	nodes := m.Nodes()
	nodes = slices.DeleteFunc(nodes, func(n paxos.NodeID) bool {
		return n != m.self && m.peers[n.Name].hello.Config.Epoch > 0
	})
	slices.SortFunc(nodes, paxos.NodeID.Compare)
	return nodes
}

package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A quorum of uninitialized nodes bootstraps a cluster. But a node that restarted without its state
// is uninitialized too, and so is one that is added during an outage. So a node neither proposes
// nor accepts an empty cluster while another cluster may exist among its peers:
//
//   - A peer rejects the handshake, because of a different cookie or certificate. It is running,
//     and may have the only copy of the data.
//   - A quorum of its seeds is unaccounted for. Fewer do not block the bootstrap, because they
//     cannot serve by themselves, and a host that is switched off must not delay the others.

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

// SetSeeds records the other nodes that this node is configured to join or has discovered, and that
// may run a store. The caller must not modify names afterwards.
func (m *Member) SetSeeds(names []string) { m.seeds = names }

// Unaccounted returns the seeds among which a cluster may exist: those that are not known to be
// uninitialized. It returns nil if they are fewer than a quorum.
func (m *Member) Unaccounted() []string { return m.unaccountedBesides(nil) }

// unaccountedBesides is Unaccounted, if the nodes in uninitialized are known to have no cluster.
func (m *Member) unaccountedBesides(uninitialized []paxos.NodeID) []string {
	names := slices.DeleteFunc(slices.Clone(m.seeds), func(name string) bool {
		p := m.peers[name]
		hasReplied := p != nil && p.connected && (!p.id.IsZero() || p.awaitsCluster)
		return hasReplied || containsName(uninitialized, name)
	})
	if m.cfg.Epoch > 0 || len(names) < paxos.Quorum(m.size) {
		return nil
	}
	return names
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
// in by, which are known to have no data. The seeds matter only if it is the first cluster, because
// a re-bootstrap has accounted for every member.
func (m *Member) blocksBootstrap(by []paxos.NodeID, isFirst bool) bool {
	mayHaveData := func(r Refusal) bool { return !containsName(by, r.Node) }
	return m.noBootstrap || m.unconnected.Untried || slices.ContainsFunc(m.Refusals(), mayHaveData) ||
		isFirst && len(m.unaccountedBesides(by)) > 0
}

// BootstrapBlocked reports whether this node would bootstrap an empty cluster if there were no
// Refusals, and no seeds were Unaccounted.
func (m *Member) BootstrapBlocked() bool {
	s, wants := m.want()
	return wants && s.startsEmpty() && !m.noBootstrap && (len(m.Refusals()) > 0 || len(m.Unaccounted()) > 0)
}

// startsEmpty reports whether the step creates a cluster without any data.
func (s *step) startsEmpty() bool {
	return (s.kind == stepBootstrap || s.kind == stepRebootstrap) && len(s.kept) == 0
}

// wantBootstrap returns the bootstrap step if the connected uninitialized nodes include a quorum of
// founders. Its delay restarts whenever that set changes, so that nodes that start together form
// one cluster. It is shorter if they fill all seats.
func (m *Member) wantBootstrap() (step, bool) {
	nodes := m.uninitializedNodes()
	founders := m.founders(nodes)
	if len(founders) < paxos.Quorum(m.size) || slices.ContainsFunc(nodes, m.awaitsSpace) {
		return step{}, false
	}
	s := step{name: fmt.Sprint("bootstrap ", nodes), kind: stepBootstrap, others: nodes, delay: m.timing.BootstrapDelay}
	if len(founders) >= m.size {
		s.delay = m.timing.Settle
	}
	return s, true
}

// MixedFounders returns the names of the uninitialized in-memory nodes, if they would complete a
// quorum but cannot, because another uninitialized node is persistent.
func (m *Member) MixedFounders() []string {
	nodes := m.uninitializedNodes()
	founders, need := m.founders(nodes), paxos.Quorum(m.size)
	if m.cfg.Epoch > 0 || m.awaitsCluster() || len(nodes) < need || len(founders) >= need {
		return nil
	}
	return paxos.Names(slices.DeleteFunc(nodes, func(n paxos.NodeID) bool { return slices.Contains(founders, n) }))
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

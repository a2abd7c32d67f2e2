package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// Nodes with paxos.CapRepair announce their paxos.Holdings on connecting, on each change, and with
// each Hello that was requested.

// SetRole sets the role of this node. Call it before any input.
func (m *Member) SetRole(r paxos.Role) {
	m.role = r
	if r == paxos.Seatless {
		m.DisableBootstrap()
	}
}

// Role returns the role of this node.
func (m *Member) Role() paxos.Role { return m.role }

func (m *Member) holdings() paxos.Holdings {
	r := &m.replication
	return paxos.Holdings{Incarnation: m.incarnation.Incarnation, Role: m.role, CaughtUp: r.caughtUp, HasData: r.hasData}
}

// sendHoldings sends this node's holdings to those of the named nodes that can decode them.
func (m *Member) sendHoldings(names []string, out *paxos.Output) {
	for _, name := range names {
		if to := (paxos.NodeID{Name: name}); m.canRepair(to) {
			m.send(to, m.holdings(), out)
		}
	}
}

// onHoldings records the holdings of a peer's current incarnation. If they are reordered, the older
// ones are transient, so this node requests them again.
func (m *Member) onHoldings(env paxos.Envelope, h paxos.Holdings) {
	if p := m.peers[env.From.Name]; p != nil && p.hello.Incarnation == h.Incarnation {
		p.holdings, p.holdingsCluster = h, env.Cluster
	}
}

// holdingsOf returns the holdings of this node or of a connected one, and whether they are known.
func (m *Member) holdingsOf(n paxos.NodeID) (h paxos.Holdings, known bool) {
	if n == m.self {
		return m.holdings(), true
	}
	p := m.peers[n.Name]
	if p == nil || p.holdings.Incarnation != p.hello.Incarnation {
		return paxos.Holdings{}, false
	}
	if h = p.holdings; p.holdingsCluster != m.cfg.Cluster {
		h.CaughtUp = 0
	}
	return h, true
}

// roleOf returns the role of this node or of a connected one, as far as it is known.
func (m *Member) roleOf(n paxos.NodeID) paxos.Role {
	h, _ := m.holdingsOf(n)
	return h.Role
}

// awaitsRole reports whether a connected node may still turn out to be seatless, or too small.
func (m *Member) awaitsRole(n paxos.NodeID) bool {
	if m.awaitsSpace(n) {
		return true
	}
	_, known := m.holdingsOf(n)
	return !known && (m.canRepair(n) || m.Supports(n.Name, paxos.CapRepair) == paxos.SupportUnknown && m.repairs())
}

// awaitsHoldings reports whether newer holdings are expected from a connected peer.
func (m *Member) awaitsHoldings(n paxos.NodeID) bool {
	if !m.canRepair(n) {
		return false
	}
	h, known := m.holdingsOf(n)
	if m.cfg.Has(n) {
		return m.cfg.Size > 1 && m.repairs() && !m.isCaughtUp(n)
	}
	return !known || h.Role == paxos.Standby && !h.HasData && m.repairs()
}

// isCaughtUp reports whether a member is connected, and is known to have every entry that was
// chosen before this epoch.
func (m *Member) isCaughtUp(n paxos.NodeID) bool {
	if !m.present(n) {
		return false
	}
	h, _ := m.holdingsOf(n)
	return h.CaughtUp == m.cfg.Epoch
}

// seatRank orders the candidates for a seat, lowest first: persistent ones before the others, and
// then by how little they would have to merge.
func (m *Member) seatRank(n paxos.NodeID) int {
	const mergeRanks = 3
	if m.storageOf(n) == onDisk {
		return m.mergeRank(n)
	}
	return mergeRanks + m.mergeRank(n)
}

func (m *Member) mergeRank(n paxos.NodeID) int {
	switch h, _ := m.holdingsOf(n); {
	case h.Role != paxos.Standby:
		return 2
	case !h.HasData:
		return 1
	}
	return 0
}

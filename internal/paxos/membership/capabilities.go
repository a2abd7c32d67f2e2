package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// capabilities are the capabilities of a peer. They hold for one connection to one incarnation.
type capabilities struct {
	known bool
	names []paxos.Capability
}

// Supports reports whether a directly connected node, or this node, has a capability.
func (m *Member) Supports(name string, c paxos.Capability) paxos.Support {
	switch p := m.peers[name]; {
	case name == m.self.Name:
		return paxos.IsSupported
	case p == nil || !p.capabilities.known:
		return paxos.SupportUnknown
	case slices.Contains(p.capabilities.names, c):
		return paxos.IsSupported
	}
	return paxos.Unsupported
}

// Lacking returns the name of a connected node that lacks a capability, or of a disconnected member
// that lacked it when it was last connected; "" if there is none. awaited reports that a connected
// node has yet to reply with its capabilities.
//
// A member whose capabilities are unknown does not count: see UnknownMember.
func (m *Member) Lacking(c paxos.Capability) (name string, awaited bool) {
	for _, n := range m.names {
		p := m.peers[n]
		awaited = awaited || p.connected && !p.id.IsZero() && !p.capabilities.known
		if last := p.lastCapabilities; !last.known || slices.Contains(last.names, c) || !Decides(last.names, c) {
			continue
		}
		if p.capabilities.known || slices.ContainsFunc(m.cfg.Seats, func(s paxos.Seat) bool { return s.Node.Name == n }) {
			name = n
		}
	}
	return name, awaited
}

// AllSupport reports whether every member, and every connected node that runs the store, is known
// to have a capability. A connected node whose reply is awaited does not count, unless it is a
// member.
func (m *Member) AllSupport(c paxos.Capability) bool {
	for _, s := range m.cfg.Seats {
		if s.Node.Name == m.self.Name {
			continue
		}
		if names, _ := m.LastCapabilities(s.Node.Name); !slices.Contains(names, c) {
			return false
		}
	}
	lacking, _ := m.Lacking(c)
	return lacking == ""
}

// LastCapabilities returns the capabilities that a node had when this node or another was last
// connected to it. After a restart they are those that the data directory proves.
func (m *Member) LastCapabilities(name string) (names []paxos.Capability, known bool) {
	switch p := m.peers[name]; {
	case name == m.self.Name:
		return paxos.Supported(), true
	case p != nil && p.lastCapabilities.known:
		return p.lastCapabilities.names, true
	}
	names = m.provenCapabilities(name)
	return names, len(names) > 0
}

// Decides reports whether a result of LastCapabilities shows that a node has a capability, or that
// it lacks it. One that only a mark proves is incomplete.
func Decides(names []paxos.Capability, c paxos.Capability) bool {
	return slices.Contains(names, c) || !slices.Equal(names, markedCapabilities)
}

// UnknownMember returns the name of a member that may or may not have c, or "" if there is none,
// and whether it is connected. The data directory never shows that a member lacks a capability,
// because that member may have been upgraded while this node was down.
func (m *Member) UnknownMember(c paxos.Capability) (name string, connected bool) {
	for _, s := range m.cfg.Seats {
		if s.Node.Name == m.self.Name || m.hasReport(s.Node.Name) {
			continue
		}
		if names, _ := m.LastCapabilities(s.Node.Name); !slices.Contains(names, c) {
			return s.Node.Name, m.Connected(s.Node)
		}
	}
	return "", false
}

// hasReport reports whether this incarnation has been told all capabilities of a node.
func (m *Member) hasReport(name string) bool {
	p := m.peers[name]
	return p != nil && p.lastCapabilities.known && !slices.Equal(p.lastCapabilities.names, markedCapabilities)
}

// SetLastCapabilities records the LastCapabilities of a member that another node has reported,
// unless this node has its own report.
func (m *Member) SetLastCapabilities(name string, names []paxos.Capability) {
	i := slices.IndexFunc(m.cfg.Seats, func(s paxos.Seat) bool { return s.Node.Name == name })
	if i >= 0 && name != m.self.Name && !m.hasReport(name) {
		m.recordCapabilities(m.cfg.Seats[i].Node, names)
	}
}

// Capabilities returns the capabilities of a peer, or nil while they are unknown. The caller must
// not modify them.
func (m *Member) Capabilities(name string) []paxos.Capability {
	if p := m.peers[name]; p != nil {
		return p.capabilities.names
	}
	return nil
}

// NeedsCapabilities reports whether a connected node has sent a Hello and its capabilities are
// unknown. The caller then requests them, and passes the reply to SetCapabilities together with the
// returned incarnation.
func (m *Member) NeedsCapabilities(name string) (incarnation uint64, needs bool) {
	p := m.peers[name]
	if p == nil || !p.connected || p.id.IsZero() || p.capabilities.known {
		return 0, false
	}
	return p.hello.Incarnation, true
}

// SetCapabilities records the capabilities of a peer. It ignores a reply to a request that was sent
// to another incarnation, because the peer may run another version now.
func (m *Member) SetCapabilities(name string, incarnation uint64, names []paxos.Capability, out *paxos.Output) {
	if current, needs := m.NeedsCapabilities(name); !needs || current != incarnation {
		return
	}
	p := m.peers[name]
	p.capabilities = capabilities{known: true, names: names}
	m.recordCapabilities(p.id, names)
	if !slices.Contains(names, paxos.CapMarks) && slices.ContainsFunc(m.progress.marks, isMarkOf(name)) {
		// The member was downgraded, so its marks no longer prove its capabilities.
		m.progress.marks = slices.DeleteFunc(m.progress.marks, isMarkOf(name))
		m.progress.version++
	}
	m.sendHoldings([]string{name}, out)
	m.sendSpace(name, m.ownOutlook(), out)
	m.onPeerChanged(p)
	m.sendMarks(p, !p.exchange.received, out)
	m.decideStanding(out)
}

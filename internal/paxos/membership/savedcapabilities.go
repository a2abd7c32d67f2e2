package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file keeps the capabilities of the members across restarts, so that a cluster that restarts
// with a member down can use the extensions that all its members had.
//
// They may be outdated, as may those of any disconnected member. That is safe, because they only
// decide whether an extension is used. Whether a message is sent to a node depends on what that
// node has reported on the current connection.

// savedCapabilities is what the data directory has, or should have, about the members.
type savedCapabilities struct {
	// loaded is what an earlier incarnation has saved about the current members.
	loaded []paxos.MemberCapabilities
	// hadIntents is set by LoadHadIntents.
	hadIntents bool
	// version changes whenever SavedCapabilities may have.
	version uint64
}

// markedCapabilities are capabilities of every version that sends marks.
var markedCapabilities = []paxos.Capability{paxos.CapExchange, paxos.CapMarks, paxos.CapSwap}

// SavedCapabilities returns the capabilities of the other members, for LoadCapabilities after a
// restart. The caller must not modify their names.
func (m *Member) SavedCapabilities() (all []paxos.MemberCapabilities) {
	for _, s := range m.cfg.Seats {
		if names, _ := m.LastCapabilities(s.Node.Name); s.Node.Name != m.self.Name && len(names) > 0 {
			all = append(all, paxos.MemberCapabilities{Member: s.Node, Names: names})
		}
	}
	return all
}

// CapabilitiesVersion changes whenever SavedCapabilities should be saved again.
func (m *Member) CapabilitiesVersion() uint64 { return m.saved.version }

// LoadCapabilities restores a result of SavedCapabilities. Call it after Load. The result may be
// from another configuration, so only the member IDs that have a seat count, or a vacated one.
func (m *Member) LoadCapabilities(all []paxos.MemberCapabilities) {
	m.saved.loaded = slices.DeleteFunc(slices.Clone(all), func(c paxos.MemberCapabilities) bool {
		return !m.cfg.Has(c.Member) && !m.cfg.Has(c.Member.Placeholder())
	})
}

// LoadHadIntents records that an earlier incarnation has stored an intent. All members had
// paxos.CapTxn then. Release 0.4 saves no capabilities, so its directories have no other proof.
func (m *Member) LoadHadIntents() { m.saved.hadIntents = true }

// provenCapabilities returns the capabilities of a member that were loaded, or that its mark
// proves.
func (m *Member) provenCapabilities(name string) (names []paxos.Capability) {
	marked := slices.ContainsFunc(m.progress.marks, isMarkOf(name))
	if marked {
		names = markedCapabilities
	}
	for _, c := range m.saved.loaded {
		if c.Member.Name == name {
			names = c.Names
		}
	}
	if marked && m.saved.hadIntents && !slices.Contains(names, paxos.CapTxn) {
		return append(slices.Clip(names), paxos.CapTxn)
	}
	return names
}

func isMarkOf(name string) func(paxos.Mark) bool {
	return func(k paxos.Mark) bool { return k.Member.Name == name }
}

// recordCapabilities sets the last capabilities of a node.
func (m *Member) recordCapabilities(n paxos.NodeID, names []paxos.Capability) {
	p := m.peer(n.Name)
	changed := !p.lastCapabilities.known || !slices.Equal(p.lastCapabilities.names, names)
	p.lastCapabilities, p.lastCapabilitiesOf = capabilities{known: true, names: names}, n
	if changed && slices.ContainsFunc(m.cfg.Seats, func(s paxos.Seat) bool { return s.Node.Name == n.Name }) {
		m.saved.version++
	}
}

// adoptCapabilities follows the adoption of a configuration. A new member may run another version
// than a former node with its name, so it inherits no capabilities. A placeholder does, because an
// older node uses no extension while the capabilities of a member are unknown.
func (m *Member) adoptCapabilities(previous *paxos.Config) {
	m.LoadCapabilities(m.saved.loaded)
	for _, s := range m.cfg.Seats {
		p := m.peers[s.Node.Name]
		if p != nil && !p.capabilities.known && !previous.Has(s.Node) && !s.Node.IsPlaceholder() && p.lastCapabilitiesOf != s.Node {
			p.lastCapabilities = capabilities{}
		}
	}
	m.saved.version++
}

package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// SetCapabilities records the capabilities of a peer. See membership.Member.SetCapabilities.
func (n *Node) SetCapabilities(now int64, name string, incarnation uint64, names []paxos.Capability, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) { n.Member.SetCapabilities(name, incarnation, names, w) })
	n.hastenRepairs()
}

// SetLastCapabilities records the capabilities of a member that another node has reported. See
// membership.Member.SetLastCapabilities.
func (n *Node) SetLastCapabilities(name string, names []paxos.Capability) {
	n.Member.SetLastCapabilities(name, names)
}

// findOlderNode returns the name of a connected node that lacks a capability or has yet to report
// its capabilities, or "".
func (n *Node) findOlderNode(c paxos.Capability) string {
	for _, node := range n.Member.Nodes() {
		if n.Member.Supports(node.Name, c) != paxos.IsSupported {
			return node.Name
		}
	}
	return ""
}

// LastCapabilities returns the capabilities that a node is last known to have had, even if it is
// disconnected. The caller must not modify them.
func (v View) LastCapabilities(name string) (names []paxos.Capability, known bool) {
	return v.node.Member.LastCapabilities(name)
}

// UnknownMember returns the name of a member that may or may not have a capability, or "", and
// whether it is connected.
func (v View) UnknownMember(c paxos.Capability) (name string, connected bool) {
	return v.node.Member.UnknownMember(c)
}

// LoadHadIntents records that an earlier incarnation has stored an intent. See
// membership.Member.LoadHadIntents.
func (n *Node) LoadHadIntents() { n.Member.LoadHadIntents() }

// LoadCapabilities restores the capabilities of the members. See
// membership.Member.LoadCapabilities.
func (n *Node) LoadCapabilities(all []paxos.MemberCapabilities) { n.Member.LoadCapabilities(all) }

// SavedCapabilities returns the capabilities of the members, in the form that is saved to disk.
func (v View) SavedCapabilities() []paxos.MemberCapabilities {
	return v.node.Member.SavedCapabilities()
}

// CapabilitiesVersion returns a number that changes whenever SavedCapabilities should be saved
// again.
func (v View) CapabilitiesVersion() uint64 { return v.node.Member.CapabilitiesVersion() }

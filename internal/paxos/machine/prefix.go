package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// ServesPrefixes reports whether the messages of paxos.CapPrefix can be sent to a member. They are
// not relayed.
func (v View) ServesPrefixes(member string) bool {
	return v.node.servesDirectly(member, paxos.CapPrefix)
}

// ServesCounts is ServesPrefixes for paxos.CapCount.
func (v View) ServesCounts(member string) bool { return v.node.servesDirectly(member, paxos.CapCount) }

// servesSurveys is View.ServesPrefixes for paxos.CapSurvey.
func (n *Node) servesSurveys(member string) bool { return n.servesDirectly(member, paxos.CapSurvey) }

// servesDirectly reports whether a member has a capability, and messages to it take no relay.
func (n *Node) servesDirectly(member string, c paxos.Capability) bool {
	return n.Member.Supports(member, c) == paxos.IsSupported && !n.Member.Relays().Has(member)
}

// InventoryRequest returns the message that requests an inventory from a member. It has the paths
// if there are any and the member can filter by them. Any other member replies with more keys.
func (v View) InventoryRequest(member string, q paxos.InventoryRequest, paths paxos.Paths) paxos.Body {
	if len(paths) == 0 || !v.ServesPrefixes(member) {
		return q
	}
	return paxos.PrefixRequest{Request: q, Paths: paths}
}

// Indexed returns the number of keys in the complete indexes of the local acceptor.
func (v View) Indexed() int { return v.node.Acceptor.Indexed() }

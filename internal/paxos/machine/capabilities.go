package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// SetCapabilities records the capabilities of a peer. See membership.Member.SetCapabilities.
func (n *Node) SetCapabilities(now int64, name string, incarnation uint64, names []paxos.Capability, out *paxos.Output) {
	n.stepMembership(now, out, func(w *paxos.Output) { n.Member.SetCapabilities(name, incarnation, names, w) })
}

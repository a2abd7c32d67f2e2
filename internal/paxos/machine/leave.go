package machine

import "github.com/paxoskv/paxoskv/internal/paxos"

// Leave starts a clean stop. See membership.Member.Leave. Its announcement depends on no write, and
// the node may exit before the pending ones are durable.
func (n *Node) Leave(now int64, out *paxos.Output) {
	n.idle = false
	n.stepVolatile(now, out, n.Member.Leave)
}

// SetDispensable paces the handover of this member's seat. See membership.Member.SetDispensable.
func (n *Node) SetDispensable(in paxos.Epoch) { n.Member.SetDispensable(in) }

// Departure returns the progress of the clean stop.
func (v View) Departure() paxos.Departure { return v.node.Member.Departure() }

// Arrived reports whether this node is ready to succeed a member. See membership.Member.Arrived.
func (v View) Arrived() bool { return v.node.Member.Arrived() }

// Unavailable returns the names of the members that are unreachable, do not vote, merge, or are
// leaving.
func (v View) Unavailable() []string { return v.node.Member.Unavailable() }

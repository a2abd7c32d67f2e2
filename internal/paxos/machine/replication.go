package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// SetRole sets the role of the node. Call it before any input.
func (n *Node) SetRole(r paxos.Role) { n.Member.SetRole(r) }

// runMember runs a step of the member, continues its pass, and refreshes the voters.
func (n *Node) runMember(out *paxos.Output, f func(*paxos.Output)) {
	var doubts []paxos.Chosen
	n.runReplica(out, func(w *paxos.Output) {
		f(w)
		doubts = n.Member.Replicate(n.clock.monotonic, n.proposer.IsSettling, w)
		if n.persistent && len(w.Writes) > 0 {
			n.sendReadsAhead(w, out)
		}
	})
	if n.Member.Config().KeepsVote(n.Member.Self()) {
		n.followMember() // the handover of suspicions must begin before the next vote
	}
	n.refreshVoters()
	n.Member.FindOlderCluster(n.clock.now)
	if len(doubts) > 0 {
		n.runVolatile(out, func(w *paxos.Output) { n.proposer.SettleAbove(doubts, w) })
	}
}

// sendReadsAhead lets the request of a pass precede the writes of its step w, so that the next
// reply travels while they become durable. The request only reads, and a later incarnation ignores
// its reply. It still waits for all earlier writes, so the entries of at most two replies are
// pending.
func (n *Node) sendReadsAhead(w, out *paxos.Output) {
	var ahead paxos.Output
	w.Messages = slices.DeleteFunc(w.Messages, func(e paxos.Envelope) bool {
		switch e.Body.(type) {
		case paxos.DifferenceRequest, paxos.Fetch:
			ahead.Messages = append(ahead.Messages, e)
			return true
		}
		return false
	})
	if len(ahead.Messages) > 0 && n.hold(paxos.Slots, &ahead) {
		n.release(&ahead, out)
	}
}

// Role returns the role of this node.
func (v View) Role() paxos.Role { return v.node.Member.Role() }

// HasData reports whether a standby may be ready. See membership.Member.HasData.
func (v View) HasData() bool { return v.node.Member.HasData() }

// Behind returns the number of hash slots that this member or standby has yet to compare or copy.
func (v View) Behind() int { return v.node.Member.Behind() }

// CopyAge returns how far this node may lag at the wall time now. See membership.Member.CopyAge.
func (v View) CopyAge(now int64) int64 {
	c := v.node.clock
	c.tick(now)
	return v.node.Member.CopyAge(c.monotonic)
}

// Copied returns the number and the approximate size of the entries that this node has copied.
func (v View) Copied() (entries, bytes uint64) { return v.node.Member.Copied() }

// Retains reports whether this node has no seat, but still has the records of its former one.
func (v View) Retains() bool { return v.node.Member.Retains() }

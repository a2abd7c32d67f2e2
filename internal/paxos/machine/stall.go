package machine

import (
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The replica of a persistent node replies only after its writes are durable, so it is silent while
// the disk hangs. The proposer and the observer need no disk. After Timing.Stall they stop relying
// on the replica and work through the other members, as on a spare, until a write completes.

// MaxBacklog bounds Backlog, in bytes. Beyond it, requests to the acceptor are dropped; their
// senders retry.
const MaxBacklog = 64 << 20

// shedFactor is the multiple of Timing.Stall after which the replica drops the messages of steps
// that write nothing. They would be too late to be useful, and would accumulate for as long as the
// disk hangs.
const shedFactor = 40

// stall is the state of the wait for the disk.
type stall struct {
	// since is when the disk last had nothing to do or completed a write, in monotonic
	// milliseconds.
	since int64
	// active reports whether the replica is bypassed.
	active bool
	// heldValueBytes is the size of the values that were read for held replies since the last
	// write.
	heldValueBytes int
}

// Stalled reports whether outputs have waited for Timing.Stall without a completed write.
func (n *Node) Stalled() bool { return n.stall.active }

// stallDue returns when the node will be stalled unless a write completes, in monotonic
// milliseconds.
func (n *Node) stallDue() int64 {
	if n.stall.active || n.commits.Durable(paxos.Slots) {
		return math.MaxInt64
	}
	return n.stall.since + n.timing.Stall
}

// checkStall starts to bypass the replica if that is due.
func (n *Node) checkStall(out *paxos.Output) {
	if n.clock.monotonic < n.stallDue() {
		return
	}
	n.stall.active = true
	n.followMember()
	n.drain(out)
	n.runVolatile(out, n.proposer.BypassLocal)
	n.drain(out)
}

// followMember has the proposer adopt the member's configuration before it is durable here. A
// member adopts only configurations that are chosen, and the proposer's state is never persistent.
func (n *Node) followMember() {
	ours, next := n.proposer.Config(), n.Member.Config()
	n.adopted = n.adopted || next.Cluster == ours.Cluster && next.Epoch > ours.Epoch
}

// hold passes the output of a step of the replica to Commits, and reports whether it can be carried
// out now.
func (n *Node) hold(slot int, w *paxos.Output) (ready bool) {
	if n.commits.Durable(paxos.Slots) {
		n.stall.since = n.clock.monotonic
	}
	if n.stall.active {
		n.followMember()
		if n.sheds() && !n.commits.Durable(slot) && onlyMessages(w) {
			return false
		}
	}
	return n.commits.Add(slot, w)
}

// sheds reports whether a stalled node drops messages instead of holding them.
func (n *Node) sheds() bool {
	return n.Backlog()+n.stall.heldValueBytes >= MaxBacklog || n.clock.monotonic-n.stall.since >= shedFactor*n.timing.Stall
}

// onlyMessages reports whether dropping the output of a step is the same as losing its messages.
func onlyMessages(w *paxos.Output) bool {
	return w.Adopted == nil && len(w.Writes)+len(w.Timers)+len(w.Learned)+len(w.Missed)+len(w.Results)+len(w.Notes)+len(w.Resized) == 0
}

// admitsStalled reports whether the acceptor of a stalled node gets a request. Its output will be
// held, so a notification of a chosen entry is also passed to the observer, which reads the key
// from a quorum.
func (n *Node) admitsStalled(env *paxos.Envelope, out *paxos.Output) bool {
	if cfg := n.proposer.Config(); env.Cluster == cfg.Cluster && env.Epoch == cfg.Epoch {
		switch m := env.Body.(type) {
		case paxos.Chosen:
			out.Missed = append(out.Missed, m)
		case paxos.Commit:
			out.Missed = append(out.Missed, m.Chosen())
		}
	}
	return n.Backlog() < MaxBacklog
}

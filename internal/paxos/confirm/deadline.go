package confirm

import (
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A deadline is compared with the estimated clocks of the members, which continue on monotonic
// time. So a holder is notified in time even if its node has a slow clock or is partitioned. If the
// clocks of a quorum jump past the deadline, it is notified only when the key is erased.
//
// A node that does not store an entry has it from a feed, which can lag by seconds. So a holder
// starts with the deadline that it has seen, and its key is read before that passes.

const (
	// readDivisor is the factor by which the time to a deadline shrinks from one read to the next.
	// A holder that renews after half of its TTL thus causes no read.
	readDivisor = 4
	// minReadLead is the shortest time from a read to the deadline, in milliseconds.
	minReadLead = 20
)

// quorumTime returns the latest time that the clocks of a quorum have reached, or never if this
// node has no configuration.
func (t *Tracker) quorumTime() int64 {
	cfg := t.node.Member.Config()
	var room [7]int64
	clocks := room[:0]
	for _, s := range cfg.Seats {
		clocks = append(clocks, t.node.ClockOf(s.Node.Name))
	}
	if len(clocks) < cfg.Quorum() {
		return never
	}
	slices.Sort(clocks)
	return clocks[len(clocks)-cfg.Quorum()]
}

// initialDeadline returns the deadline of a local follower whose ties are unknown, or 0. It reads
// the key if the holder's deadline is unknown or has passed, because the holder's entry may have
// been renewed long ago.
func (t *Tracker) initialDeadline(o *follower, out *paxos.Output) int64 {
	switch {
	case o.isLookout || o.Key == "" || o.Deadline == paxos.Forever:
		return 0
	case o.Deadline == 0 || o.Deadline <= t.quorumTime():
		o.read(out)
		return 0
	}
	return o.Deadline
}

// adoptDeadline gives a local holder whose ties are unknown the deadline of a chosen entry of its
// tenure. The holder stays in its group, which awaits the confirmations in flight.
func (t *Tracker) adoptDeadline(o *follower, e *paxos.Entry) {
	if o.tiesKnown || o.isLookout || t.isRemote(o) {
		return
	}
	o.Deadline = max(o.Deadline, paxos.Deadline(e.Ties))
	if o.group != nil && o.deadline == 0 && o.Deadline != paxos.Forever {
		o.group.untimed.remove(o)
		o.deadline = o.Deadline
		t.list(o)
	}
}

// nextDue returns when to read the key of a follower for a renewal, or its deadline if no read is
// left. A member needs none, because it votes on the renewals.
func (t *Tracker) nextDue(o *follower) int64 {
	if o.isLookout || o.tiesKnown && t.node.Member.Voting() {
		return o.deadline
	}
	if lead := (o.deadline - t.quorumTime()) / readDivisor; lead >= minReadLead {
		return o.deadline - lead
	}
	return o.deadline
}

// checkDeadlines notifies the followers of a group whose deadlines have passed, and starts the
// reads that are due.
func (t *Tracker) checkDeadlines(now int64, g *group, out *paxos.Output) {
	for g.timed.Len() > 0 {
		switch o, reached := g.timed.First(), t.quorumTime(); {
		case o.dueAt > reached:
			t.nextCheck = min(t.nextCheck, now+min(o.dueAt-reached, math.MaxInt32))
			return // the remaining followers are due later
		case o.deadline <= reached:
			t.notifyLoss(now, o, true, out)
		default:
			o.read(out)
			g.timed.Remove(o)
			o.dueAt = t.nextDue(o)
			g.timed.Add(o)
		}
	}
}

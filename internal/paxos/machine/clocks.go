package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ClockView is the measured offset of a member's wall clock. It is Ahead microseconds ahead of this
// node's clock, with an uncertainty of Doubt microseconds in either direction.
type ClockView struct{ Ahead, Doubt int64 }

// Clocks has the measured clock offsets of the members, by name. No erasure is decided by them:
// they only schedule when the node queries the members about a deadline, and when it notifies a
// holder. All methods return microseconds ahead of this node's clock.
type Clocks map[string]ClockView

// Quorum returns the highest offset that the clocks of a quorum have reached. An offset counts as 0
// if it is within its uncertainty or has not been measured.
func (c Clocks) Quorum(cfg *paxos.Config) int64 {
	return quorumOffset(cfg, func(member string) int64 {
		if x := c[member]; max(x.Ahead, -x.Ahead) > x.Doubt {
			return x.Ahead
		}
		return 0
	})
}

// Latest returns an upper bound of Quorum.
func (c Clocks) Latest(cfg *paxos.Config) int64 { return quorumOffset(cfg, c.Of) }

// Of returns an upper bound of a member's offset, or 0 if it has not been measured.
func (c Clocks) Of(member string) int64 { return c[member].Ahead + c[member].Doubt }

// quorumOffset returns the highest offset that a quorum of the members has reached, given the
// offset of each.
func quorumOffset(cfg *paxos.Config, of func(member string) int64) int64 {
	if cfg == nil || len(cfg.Seats) == 0 {
		return 0
	}
	all := make([]int64, len(cfg.Seats))
	for i, s := range cfg.Seats {
		all[i] = of(s.Node.Name)
	}
	slices.Sort(all)
	return all[max(len(all)-cfg.Quorum(), 0)]
}

// Clocks sets the measured clock offsets of the members, so that a node with a wrong clock checks
// deadlines neither continuously nor too late. Call it before Tick, because the local clock may
// have jumped.
func (n *Node) Clocks(c Clocks) {
	ahead := -c.Quorum(n.Member.Config()) / paxos.Micro
	n.clocks = c
	n.proposer.SetAhead(ahead)
	n.Acceptor.Ties.SetAhead(ahead)
}

// ClockOf returns an upper bound of a member's wall clock at the time of the current input, in
// milliseconds since 1970 UTC. It uses the offsets that were set before the last Tick.
func (n *Node) ClockOf(member string) int64 {
	return n.clock.now + (n.clocks.Of(member)+paxos.Micro-1)/paxos.Micro
}

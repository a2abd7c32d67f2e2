package machine

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// ClockView is what a node knows about the clock of a member: how far it is ahead of the node's own,
// in microseconds, give or take Doubt.
type ClockView struct{ Ahead, Doubt int64 }

// Clocks are those of the members, by name, as far as a node has read them. Nothing is decided by
// them: they say when it is time to ask the members about a deadline, and when an owner has to stop.
// All results are in microseconds ahead of the node's own clock.
type Clocks map[string]ClockView

// Quorum is the time that the clocks of a quorum show or have passed. Those that agree with the
// node's own, as far as can be told, or were not read yet, count as the same.
func (c Clocks) Quorum(cfg *paxos.Config) int64 {
	return quorumOffset(cfg, func(member string) int64 {
		if x := c[member]; max(x.Ahead, -x.Ahead) > x.Doubt {
			return x.Ahead
		}
		return 0
	})
}

// Latest is the latest that Quorum may be. Who must stop before a deadline uses it.
func (c Clocks) Latest(cfg *paxos.Config) int64 { return quorumOffset(cfg, c.Of) }

// Of is the latest that the clock of a member may show; 0 if it was not read yet.
func (c Clocks) Of(member string) int64 { return c[member].Ahead + c[member].Doubt }

// quorumOffset is the latest time that the clocks of a quorum have reached.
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

// Clocks tells the node what it knows about the clocks of the members. So one that is wrong itself
// neither looks at deadlines all the time nor too late. Call it before Tick, because its own clock may
// have jumped.
func (n *Node) Clocks(c Clocks) {
	ahead := -c.Quorum(n.Member.Config()) / paxos.Micro
	n.clocks = c
	n.proposer.SetAhead(ahead)
	n.Acceptor.SetAhead(ahead)
}

// ClockOf is the latest that the clock of a member may show, in milliseconds since 1970 UTC. It is right in
// a Tick.
func (n *Node) ClockOf(member string) int64 {
	return n.clock.now + (n.clocks.Of(member)+paxos.Micro-1)/paxos.Micro
}

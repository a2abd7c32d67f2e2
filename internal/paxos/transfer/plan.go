package transfer

import "github.com/paxoskv/paxoskv/internal/paxos"

// Purpose is the reason for a pass.
type Purpose uint8

const (
	// Merge obtains every promise and every entry that may have been chosen.
	Merge Purpose = iota + 1
	// Repair obtains the chosen entries that a voting member lacks.
	Repair
	// Follow updates the copy of a standby.
	Follow
)

// Plan has the parameters of a pass.
type Plan struct {
	Config  *paxos.Config
	Self    paxos.NodeID
	Purpose Purpose
	// Mirrors is set if the node may have records whose keys were deleted and collected without it.
	// The pass then discards those that no source has.
	Mirrors bool
}

// Source is a node whose records a pass reads, with its paxos.MemberState.Done.
type Source struct {
	Node paxos.NodeID
	Done paxos.Epoch
}

// isUrgent reports whether the node has a seat, and cannot vote until the pass ends. Such a pass
// does not pause, and leaves the proof of older copies to the next one.
func (p Plan) isUrgent() bool { return p.Purpose == Merge && !p.Config.KeepsVote(p.Self) }

// Suffice reports whether the sources intersect every quorum, together with this node if its own
// records count.
func (p Plan) Suffice(sources []Source) bool {
	c, n := p.Config, p.count(sources)
	seat, _ := c.Seat(p.Self)
	switch {
	case p.Purpose == Repair:
		return n.merged+1 >= c.MinIntersecting()
	case p.Purpose == Follow:
		return n.merged >= c.MinIntersecting()
	case c.KeepsVote(p.Self):
		return n.coversReset || n.original+n.former >= c.Reset.MinIntersecting()
	case c.Reset.Epoch == c.Epoch:
		return n.original >= c.Reset.Need
	case seat.Since > c.Reset.Epoch && (n.coversReset || !c.Reset.IsOnline() || c.IncludesFormerQuorums()):
		// This node has never voted in its seat, so a former member can stand for the seat. That
		// one may not have merged after an online resize, so the earlier entries need other proof.
		return n.merged+n.former >= c.MinIntersecting()
	}
	return n.merged >= c.MinIntersecting()
}

// census counts the kinds of sources.
type census struct {
	// merged counts the other members that need no merge. original counts the sources of the last
	// reset, including this node.
	merged, original int
	// former is 1 if a source has no seat, but had one in the epoch just before this node's merge
	// epoch.
	former int
	// coversReset is set if a member has merged since the last reset. One that has only filled a
	// vacant seat may lack the earlier entries.
	coversReset bool
}

func (p Plan) count(sources []Source) (n census) {
	c := p.Config
	if c.IsResetSource(p.Self) {
		n.original++
	}
	for _, s := range sources {
		switch mergeEpoch := c.MergeEpoch(s.Node); {
		case !c.Has(s.Node):
			if s.Done != 0 && s.Done+1 == c.MergeEpoch(p.Self) {
				n.former = 1
			}
		case mergeEpoch <= s.Done:
			n.merged++
			n.coversReset = n.coversReset || mergeEpoch != 0
		}
		if c.IsResetSource(s.Node) {
			n.original++
		}
	}
	return n
}

package sim

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file has the only cases in which one lost disk may cost more than a recovery.

// losesOnlyCopy reports whether the lost disk is that of a cluster of one, and no new member has
// merged yet. No protocol could then keep the keys.
func (i interruption) losesOnlyCopy(w *world) bool {
	hasCopy := func(l *incarnation) bool { return l.name != i.mishap.lostDisk && l.n.Member.HasMerged() }
	return i.size == 1 && i.mishap.lostDisk == i.members && !slices.ContainsFunc(w.runningNodes(), hasCopy)
}

// checkSalvageIsExcused checks a cluster that needs a salvage, whose result c describes like a
// re-bootstrap. The survivors may wait only if they cannot know that they have every key, and must
// have every key anyway.
func (x *witness) checkSalvageIsExcused(c *paxos.Config) {
	former, survivors := x.latest, c.Reset.Sources
	if !x.awaitsFirstMerge(former, c) && !x.awaitsFirstPass(former, survivors) {
		x.w.fail("a single fault needs a salvage", "%s follows %s", showConfig(c), showConfig(former))
	}
	x.w.checkNothingLost(c)
}

// awaitsFirstMerge reports whether a member of former has not merged, and so is no survivor in c,
// although it has replaced no node: its seat was vacant, vacated, or added by a growth from one.
// Its configuration does not show that, or its last Hello does not prove that it has never voted.
func (x *witness) awaitsFirstMerge(former, c *paxos.Config) bool {
	return slices.ContainsFunc(former.Seats, func(s paxos.Seat) bool {
		before := x.configs[epochOf{former.Cluster, s.Since - 1}]
		if before == nil || !c.Has(s.Node) || slices.Contains(c.Reset.Sources, s.Node) {
			return false
		}
		taken := x.configs[epochOf{former.Cluster, s.Since}]
		return !slices.ContainsFunc(before.Acceptors(), func(n paxos.NodeID) bool { return !taken.Has(n) })
	})
}

// awaitsFirstPass reports whether a seat of former is vacated, and no survivor has completed a pass
// in that epoch. The absent member may have voted until it lost its seat.
func (x *witness) awaitsFirstPass(former *paxos.Config, survivors []paxos.NodeID) bool {
	isCaughtUp := func(n paxos.NodeID) bool { return x.caughtUp[memberIn{epochOf{former.Cluster, former.Epoch}, n}] }
	return len(former.Vacated()) > 0 && !slices.ContainsFunc(survivors, isCaughtUp)
}

// racedWithVacating reports whether the salvage c may lose a chosen entry: a member returned
// while its seat was being vacated, and voted for the entry. The survivors were running, and missed
// it only because a message was lost or late, so they had no reason for another pass.
func (x *witness) racedWithVacating(c *paxos.Config, key paxos.Key, chosen *link) bool {
	at := epochOf{c.Former, chosen.epoch}
	next, voters := x.configs[epochOf{c.Former, chosen.epoch + 1}], x.votes[voteOf{at, keyBallot{key, chosen.ballot}}]
	startedLater := func(n paxos.NodeID) bool { return x.w.hostOf(n.Name).running.startedAt > chosen.at }
	if next == nil || voters == nil || slices.ContainsFunc(c.Reset.Sources, startedLater) {
		return false
	}
	return slices.ContainsFunc(x.configs[at].Acceptors(), func(n paxos.NodeID) bool {
		return next.Has(n.Placeholder()) && voters.has(x.memberOf(n).member)
	})
}

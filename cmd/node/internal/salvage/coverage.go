package salvage

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// isVoter reports whether a directory has the votes of a seat of the newest configuration. Every
// collection has then waited for its node, so it has no entry whose tombstone was collected. Both
// hold only as far as the directory is undamaged.
func (s *Survivors) isVoter(d *directory) bool {
	own, wasMember := d.config.Seat(d.Self())
	seat, isMember := s.newest.Seat(d.Self())
	return wasMember && isMember && own.Since == seat.Since && (d.hasMerged(d.config) || d.config.IsResetSource(d.Self()))
}

// votersThat returns the matching voters.
func (s *Survivors) votersThat(matches func(*directory) bool) []*directory {
	return slices.DeleteFunc(slices.Clone(s.all), func(d *directory) bool { return !s.isVoter(d) || !matches(d) })
}

// findGap returns why some voters may lack a chosen entry, or "". Together, these conditions rule
// that out:
//
//   - The voters intersect every quorum since the last resize or recovery.
//   - They have what was chosen before it: one has merged since, or they are enough for that merge.
//   - None has voted for a later configuration. By the first condition, none was chosen then.
func (s *Survivors) findGap(voters []*directory) string {
	c := s.newest
	merged := count(voters, func(d *directory) bool { return d.mergedEpoch() >= c.Reset.Epoch })
	sources := count(voters, func(d *directory) bool { return c.IsResetSource(d.Self()) })
	neededSources := c.Reset.Need
	if c.Reset.IsOnline() {
		neededSources = c.Reset.MinIntersecting()
	}
	votedForNext := func(d *directory) bool { return d.config.Epoch == c.Epoch && d.Member().Next.Vote.Config != nil }
	switch need := max(c.MinIntersecting(), 1); {
	case len(voters) < need:
		return fmt.Sprintf("the directories have the votes of %d of the %d members, and it takes %d to intersect every quorum", len(voters), len(c.Seats), need)
	case merged == 0 && sources < neededSources:
		return fmt.Sprintf("none of these members has completed the merge of epoch %d", c.Reset.Epoch)
	case slices.ContainsFunc(s.all, votedForNext):
		return fmt.Sprintf("the members were deciding epoch %d, and the cluster may have continued without these", c.Epoch+1)
	}
	return ""
}

// coversVacancy reports whether the newest configuration has a seat that was vacated since the last
// reset, and the voters among some directories intersect every quorum of the other seats. One such
// quorum has completed a pass before that step, and only such quorums have voted after it.
//
// That proves a deletion, but not that the directories are complete: the former member may have
// reconnected and voted between that pass and its removal.
func (s *Survivors) coversVacancy(some []*directory) bool {
	c := s.newest
	isVacated := func(seat paxos.Seat) bool { return seat.Node.IsPlaceholder() && seat.Since > c.Reset.Epoch }
	return slices.ContainsFunc(c.Seats, isVacated) && count(some, s.isVoter) > max(len(c.Acceptors())-c.Quorum(), 0)
}

func count(all []*directory, matches func(*directory) bool) (n int) {
	for _, d := range all {
		if matches(d) {
			n++
		}
	}
	return n
}

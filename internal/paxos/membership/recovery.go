package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Recovery handles the loss of more members than the cluster tolerates: fewer than a quorum still
// have their state. The ordinary rules can then never choose anything, because a member that
// restarts without its state has a new member ID. Once a node is running for every seat, the
// survivors continue. They form the next epoch if they store everything that was chosen. Otherwise
// they re-bootstrap as a new cluster if they are in-memory, and wait for an operator if not.
//
// Survivors that store everything intersect every quorum, so their promises reveal a successor
// configuration that may have been chosen. Unless it removes one of them, they complete it like any
// proposer, and decide in its epoch whether a recovery is still needed.

// hasState reports whether member n is connected and has the state of its seat: it has merged, or
// it is a source of this epoch's reset and has its state from before.
func (m *Member) hasState(n paxos.NodeID) bool {
	if !m.present(n) || !m.cfg.Has(n) {
		return false
	}
	resetting := m.cfg.Reset.Epoch == m.cfg.Epoch && slices.Contains(m.cfg.Reset.Sources, n)
	return m.mayVote(n) || resetting
}

// classifySeats partitions the members. kept are connected and have their state. others are the
// nodes that run under a member's name without that state. missing are the names of the rest, and
// of missingInNextConfig.
func (m *Member) classifySeats() (kept, others []paxos.NodeID, missing []string) {
	for _, s := range m.cfg.Seats {
		switch n, up := m.runningAs(s.Node.Name); {
		case m.hasState(s.Node):
			kept = append(kept, s.Node)
		case !up:
			missing = append(missing, s.Node.Name)
		default:
			others = append(others, n)
		}
	}
	return kept, others, append(missing, m.missingInNextConfig()...)
}

// missingInNextConfig returns the names of the disconnected nodes that are members only in the
// successor configuration that this node has accepted. That configuration may have been chosen, and
// they alone may store its entries.
func (m *Member) missingInNextConfig() (missing []string) {
	if m.next.Vote.Config == nil {
		return nil
	}
	for _, s := range m.next.Vote.Config.Seats {
		if _, up := m.runningAs(s.Node.Name); !up && !containsName(m.cfg.Members(), s.Node.Name) {
			missing = append(missing, s.Node.Name)
		}
	}
	return missing
}

// runningAs returns the member ID of the node with a name, if it is connected and belongs to this
// cluster or to none.
func (m *Member) runningAs(name string) (paxos.NodeID, bool) {
	if name == m.self.Name {
		return m.self, true
	}
	p := m.peers[name]
	if p == nil || !p.connected || p.id.IsZero() || !m.compatibleCluster(p.hello.Config.Cluster) {
		return paxos.NodeID{}, false
	}
	return p.id, true
}

// quorumLostPermanently reports whether the ordinary rules can never again produce a quorum of
// voters from the survivors in kept.
func (m *Member) quorumLostPermanently(kept []paxos.NodeID) bool {
	voters, sources := m.countMerged(kept)
	need := m.cfg.Quorum()
	merges := voters >= m.cfg.MinIntersecting()
	switch {
	case m.cfg.Reset.IsOnline():
		voters, merges = len(kept), m.sufficeForMerge(kept)
	case m.cfg.Reset.Epoch == m.cfg.Epoch:
		merges = sources >= m.cfg.Reset.Need // only the sources count, whether they vote or not
	}
	if merges {
		// Every connected member can still merge from the survivors, and then vote.
		voters = 0
		for _, s := range m.cfg.Seats {
			if m.present(s.Node) {
				voters++
			}
		}
	}
	return voters < need
}

// countMerged counts the members of kept that have merged, and those that are sources of the last
// reset.
func (m *Member) countMerged(kept []paxos.NodeID) (voters, sources int) {
	for _, n := range kept {
		if m.isMerged(n) {
			voters++
		}
		if m.cfg.IsResetSource(n) {
			sources++
		}
	}
	return voters, sources
}

// coversChosen reports whether the survivors in kept store everything that was chosen. No quorum of
// this epoch includes a placeholder. So fewer survivors suffice than for a merge, if one of them
// has the entries of the earlier epochs.
func (m *Member) coversChosen(kept []paxos.NodeID) bool {
	if vacated := len(m.cfg.Vacated()); vacated > 0 && slices.ContainsFunc(kept, m.isCaughtUp) {
		return len(kept) >= m.cfg.MinIntersecting()-vacated
	}
	return m.sufficeForMerge(kept)
}

// sufficeForMerge reports whether the survivors in kept are enough sources for a merge. Entries of
// this epoch were chosen by a quorum, so kept must intersect every quorum. Entries from before a
// reset are stored by each member that has merged since; if no survivor has, enough sources of that
// reset are needed.
func (m *Member) sufficeForMerge(kept []paxos.NodeID) bool {
	voters, sources := m.countMerged(kept)
	coversReset := voters > 0 || sources >= m.cfg.Reset.Need
	if m.cfg.Reset.IsOnline() { // a member may have filled a vacant seat before any other has merged
		hasMerged := func(n paxos.NodeID) bool { return m.isMerged(n) && m.cfg.MergeEpoch(n) != 0 }
		coversReset = slices.ContainsFunc(kept, hasMerged) || sources >= m.cfg.Reset.MinIntersecting()
	}
	return len(kept) >= m.cfg.MinIntersecting() && coversReset
}

// canRecover reports whether the survivors in kept can form the next epoch.
func (m *Member) canRecover(kept []paxos.NodeID) bool {
	return m.coversChosen(kept) && !m.isRecoveryBarred
}

// recoverySources returns how many survivors every member has to merge in a recovery: enough to
// intersect every quorum, or all of them if they are fewer, or some have not merged themselves.
func (m *Member) recoverySources(kept []paxos.NodeID) int {
	if voters, _ := m.countMerged(kept); voters < len(kept) {
		return len(kept)
	}
	return min(len(kept), m.cfg.MinIntersecting())
}

// needsRecovery reports whether a node runs for every seat, and the members can never again form a
// quorum by themselves.
func (m *Member) needsRecovery() bool {
	kept, _, missing := m.classifySeats()
	return len(missing) == 0 && m.quorumLostPermanently(kept)
}

// wantRecovery returns a recovery or re-bootstrap step if the quorum is permanently lost and no
// seat is missing. The members propose it or, if there are no survivors, the nodes that run under
// their names.
func (m *Member) wantRecovery() (step, bool) {
	kept, others, missing := m.classifySeats()
	mine := m.cfg.Has(m.self) || len(kept) == 0 && slices.Contains(others, m.self)
	if !mine || len(missing) > 0 || len(others) == 0 || !m.quorumLostPermanently(kept) || m.awaitsFormerMember() {
		return step{}, false
	}
	s := step{kept: kept, others: others, delay: m.timing.Recover}
	if m.canRecover(kept) {
		s.name, s.kind = fmt.Sprint("recover ", m.cfg.Epoch, others), stepRecover
		return s, !slices.ContainsFunc(others, func(n paxos.NodeID) bool { return !m.mayRetakeSeat(n) })
	}
	s.name, s.kind = fmt.Sprint("re-bootstrap ", m.cfg.Epoch, others), stepRebootstrap
	return s, !m.forbidsRebootstrap()
}

// Missing returns the names of the members that a recovery waits for, or nil if this node has a
// quorum.
func (m *Member) Missing() []string {
	if m.Quorum() {
		return nil
	}
	_, _, missing := m.classifySeats()
	return missing
}

package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This is for losses of more members than the cluster tolerates: fewer than a quorum keep
// their memory. Then nothing can be voted by the ordinary rule, now or later, because a
// restarted member has another identity. When every seat is accounted for, the members
// that kept their memory go on. If they are enough to hold everything that was chosen,
// and none of them voted for a later configuration, they form the next epoch; otherwise
// they found a new cluster.

// hasState says whether n is connected and holds the state of its seat: it may vote, or
// it has not merged yet after a reset and holds what it held before.
func (m *Member) hasState(n paxos.NodeID) bool {
	if !m.present(n) || !m.cfg.Has(n) {
		return false
	}
	resetting := m.cfg.Reset.Epoch == m.cfg.Epoch && slices.Contains(m.cfg.Reset.Sources, n)
	return m.mayVote(n) || resetting
}

// classifySeats sorts the seats: kept hold their state, others run (a new life of the name, or
// without state), missing is the names of the rest.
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

// missingInNextConfig names the nodes that run nowhere to be seen and have a seat in the next
// configuration, if it was chosen: this node voted for it. What is chosen there may be held by
// them alone.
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

// runningAs is the identity that now runs under a name, if it is connected and belongs to this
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

// quorumLostPermanently says whether the members that remember can never again become a quorum of voters
// by the ordinary rules.
func (m *Member) quorumLostPermanently(kept []paxos.NodeID) bool {
	voters, sources := m.countMerged(kept)
	need := m.cfg.Quorum()
	merges := voters >= m.minIntersecting()
	if m.cfg.Reset.Epoch == m.cfg.Epoch {
		merges = sources >= m.cfg.Reset.Need // only these count, voters or not
	}
	if merges {
		// Every member that runs can still merge these, and vote.
		voters = 0
		for _, s := range m.cfg.Seats {
			if m.present(s.Node) {
				voters++
			}
		}
	}
	return voters < need
}

// countMerged counts the members of kept that may vote, and those that a reset names as its
// sources.
func (m *Member) countMerged(kept []paxos.NodeID) (voters, sources int) {
	for _, n := range kept {
		if m.mayVote(n) {
			voters++
		}
		if slices.Contains(m.cfg.Reset.Sources, n) {
			sources++
		}
	}
	return voters, sources
}

// coversChosen says whether the members that kept their memory hold everything that was chosen.
// In this epoch entries were chosen by members that vote, and every quorum of them has a
// member in kept. What was chosen before a reset is held by each member that has merged
// since; if none in kept has, it takes as many of the sources as for a merge.
func (m *Member) coversChosen(kept []paxos.NodeID) bool {
	voters, sources := m.countMerged(kept)
	return len(kept) >= m.minIntersecting() && (voters > 0 || sources >= m.cfg.Reset.Need)
}

// minIntersecting is how many members meet every quorum.
func (m *Member) minIntersecting() int { return len(m.cfg.Seats) - m.cfg.Quorum() + 1 }

// recoverySources is how many of kept every member has to merge in a recovery: enough to meet
// every quorum, or all of them if some have not merged themselves.
func (m *Member) recoverySources(kept []paxos.NodeID) int {
	if voters, _ := m.countMerged(kept); voters < len(kept) {
		return len(kept)
	}
	return m.minIntersecting()
}

// wantRecovery: see above. The members that kept their memory start it or, if none did,
// the new lives under the names of the seats.
func (m *Member) wantRecovery() (step, bool) {
	kept, others, missing := m.classifySeats()
	mine := m.cfg.Has(m.self) || len(kept) == 0 && slices.Contains(others, m.self)
	if !mine || len(missing) > 0 || len(others) == 0 || !m.quorumLostPermanently(kept) {
		return step{}, false
	}
	s := step{kept: kept, others: others, delay: m.timing.Recover}
	if m.coversChosen(kept) && !m.recoveryForbidden() {
		s.name, s.kind = fmt.Sprint("recover ", m.cfg.Epoch, others), stepRecover
	} else {
		s.name, s.kind = fmt.Sprint("refound ", m.cfg.Epoch, others), stepRebootstrap
	}
	return s, true
}

// recoveryForbidden: a member that kept its memory said that it voted for a later configuration by
// the ordinary rule. So there may be one that no node here knows.
func (m *Member) recoveryForbidden() bool {
	v := m.next.Vote
	return m.recoveryBarred == m.cfg.Epoch || v.Config != nil && !v.Recovery
}

// Missing names the seats that are unaccounted for while there is no quorum.
func (m *Member) Missing() []string {
	if m.Quorum() {
		return nil
	}
	_, _, missing := m.classifySeats()
	return missing
}

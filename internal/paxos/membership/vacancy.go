package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file decides when the seat of a disconnected member is vacated. That member could otherwise
// return and form a quorum with any of the others, so the step is taken only for a reason: its
// tombstones need the room, or it blocks a shrink. See "Vacated seats" in
// docs/internals/protocol.md.

// vacancy is the state of that decision. Its times are monotonic, in milliseconds.
type vacancy struct {
	// now is the time of the last Tick.
	now int64
	// absentSince has the disconnected members, and the first Tick that found each disconnected.
	absentSince map[paxos.NodeID]int64
	// replies has the last Dispensable of each member in this epoch.
	replies map[paxos.NodeID]dispensable
}

// dispensable is a paxos.Dispensable, and the time of the Tick before it arrived.
type dispensable struct {
	members []paxos.NodeID
	at      int64
}

// absentMembers returns the members that are nodes, and are not connected.
func (m *Member) absentMembers() []paxos.NodeID {
	return slices.DeleteFunc(m.cfg.Acceptors(), m.present)
}

// tickVacancy follows the absent members, and prepares the vacating of their seats if that is due.
func (m *Member) tickVacancy(now int64, out *paxos.Output) {
	v, before := &m.vacancy, m.vacancy.absentSince
	v.now, v.absentSince = now, nil
	for _, n := range m.absentMembers() {
		if v.absentSince == nil {
			v.absentSince = make(map[paxos.NodeID]int64)
		}
		if since, known := before[n]; known {
			v.absentSince[n] = since
		} else {
			v.absentSince[n] = now
		}
	}
	if len(m.obstructing()) == 0 {
		return
	}
	for _, n := range m.Up() {
		if m.Supports(n.Name, paxos.CapVacate) == paxos.IsSupported {
			m.send(n, paxos.VacancyRequest{}, out)
		}
	}
}

// obstructing returns the absent members whose seats this node needs vacated. Unless the tombstones
// threaten its room, it waits as long as for a replacement, so that a restart keeps its seat.
func (m *Member) obstructing() []paxos.NodeID {
	if len(m.vacancy.absentSince) == 0 || !m.canVacate() {
		return nil
	}
	isBurdened := m.Voting() && m.Meter().IsBurdenedByTombstones()
	return slices.DeleteFunc(m.absentMembers(), func(n paxos.NodeID) bool {
		since, known := m.vacancy.absentSince[n]
		staysDown := known && m.vacancy.now-since >= m.timing.Replace
		blocksCollections := isBurdened && (staysDown || m.Meter().TombstonesThreatenRoom())
		blocksShrink := m.isShrinking() && !m.isMerged(n)
		return !blocksCollections && !blocksShrink
	})
}

// canVacate reports whether a quorum of connected voters can run the pass that precedes the step.
func (m *Member) canVacate() bool {
	return m.repairs() && m.isQuorum(func(n paxos.NodeID) bool {
		return m.votes(n) && m.Supports(n.Name, paxos.CapVacate) == paxos.IsSupported
	})
}

// onVacancyRequest replies with the members that this one can do without. If that is not all the
// absent ones, it makes the next pass due.
func (m *Member) onVacancyRequest(from paxos.NodeID, out *paxos.Output) {
	r, absent := &m.replication, m.absentMembers()
	if !m.Voting() || !r.isCurrent {
		return
	}
	covered := slices.DeleteFunc(slices.Clone(r.currentWithout), m.present)
	if len(covered) < len(absent) {
		r.dueAt = 0
	}
	m.send(from, paxos.Dispensable{Members: covered}, out)
}

func (m *Member) onDispensable(from paxos.NodeID, d paxos.Dispensable) {
	v := &m.vacancy
	if v.replies == nil {
		v.replies = make(map[paxos.NodeID]dispensable)
	}
	v.replies[from] = dispensable{members: d.Members, at: v.now}
}

// isDispensable reports whether a quorum has recently replied that it has the entries of an absent
// member. One lost disk then loses none of them. An older reply does not count, because its sender
// may have been connected to that member since.
func (m *Member) isDispensable(absent paxos.NodeID) bool {
	return m.isQuorum(func(n paxos.NodeID) bool {
		reply := m.vacancy.replies[n]
		return m.present(n) && m.vacancy.now-reply.at <= 2*m.timing.Round && slices.Contains(reply.members, absent)
	})
}

// wantVacancy returns a step that vacates the seat of an obstructing member.
func (m *Member) wantVacancy() (step, bool) {
	for _, n := range m.obstructing() {
		if m.isDispensable(n) {
			return step{name: "vacate " + n.String(), kind: stepVacate, old: n, proposers: m.vacancyProposers()}, true
		}
	}
	return step{}, false
}

// vacancyProposers returns this node alone if it has a reason that no other member shares.
func (m *Member) vacancyProposers() []paxos.NodeID {
	if m.isShrinking() {
		return []paxos.NodeID{m.self}
	}
	return nil
}

// wantFinishVacancy returns a step that completes the vacating of a seat that this node has
// accepted but has not seen chosen. Otherwise an unrelated change would complete it much later,
// when the remaining members may lack entries, or may not be a quorum.
func (m *Member) wantFinishVacancy() (step, bool) {
	next := m.next.Vote.Config
	if next == nil || len(next.Vacated()) <= len(m.cfg.Vacated()) {
		return step{}, false
	}
	remains := func(n paxos.NodeID) bool { return next.Has(n) && m.isCaughtUp(n) }
	return step{name: fmt.Sprint("finish ", m.cfg.Epoch), kind: stepFinish, delay: 2 * m.timing.Round}, m.isQuorum(remains)
}

// hasConnectedQuorum reports whether the connected members of c are a quorum of it.
func (m *Member) hasConnectedQuorum(c *paxos.Config) bool {
	connected := slices.DeleteFunc(c.Members(), func(n paxos.NodeID) bool { return !m.present(n) })
	return len(connected) >= c.Quorum()
}

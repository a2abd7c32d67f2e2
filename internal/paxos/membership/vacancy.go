package membership

import (
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file decides when the seat of a failed member is vacated. That member could otherwise return
// and form a quorum with any of the others, so the step is taken only for a reason: the tombstones
// that wait for it need the room, or it blocks a shrink. See "Vacated seats" in
// docs/internals/protocol.md.

// vacancy is the state of that decision. Its times are monotonic, in milliseconds.
type vacancy struct {
	// now is the time of the last Tick.
	now int64
	// failedSince has the failed members, and the first Tick that found each of them failed.
	failedSince map[paxos.NodeID]int64
	// replies has the last Dispensable of each member in this epoch.
	replies map[paxos.NodeID]dispensable
	// requestedUntil is how long the last VacancyRequest keeps this member polling the others.
	requestedUntil int64
}

// dispensable is a paxos.Dispensable, and the time of the Tick before it arrived.
type dispensable struct {
	members []paxos.NodeID
	at      int64
}

// hasFailed reports whether a member cannot store tombstones: it is disconnected, it is silent, or
// it has no room to complete its merge.
func (m *Member) hasFailed(n paxos.NodeID) bool {
	return !m.present(n) || m.isSilent(n) || !m.mayVote(n) && m.lacksRoom(n)
}

// isSilent reports whether a connected node has stopped replying to Hello requests. A Hello waits
// for the writes before it, so a node is silent while its disk is full or hangs.
func (m *Member) isSilent(n paxos.NodeID) bool {
	return n != m.self && m.peers[n.Name].unanswered >= maxFastHellos
}

// pollsForVacancy reports whether this member has to find out if a connected peer is silent, or
// still is.
func (m *Member) pollsForVacancy(n paxos.NodeID) bool {
	if !m.cfg.Has(n) {
		return m.cfg.Has(n.Placeholder()) && m.isSilent(n)
	}
	return m.isSilent(n) || m.vacancy.now < m.vacancy.requestedUntil || m.isBurdened()
}

// isBurdened reports whether this member votes, and needs its tombstones collected.
func (m *Member) isBurdened() bool { return m.Voting() && m.Meter().IsBurdenedByTombstones() }

// failedMembers returns the members that are nodes, and have failed.
func (m *Member) failedMembers() []paxos.NodeID { return m.stillFailed(m.cfg.Acceptors()) }

// stillFailed removes the members that have not failed from ns, in place, and returns the rest.
func (m *Member) stillFailed(ns []paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(ns, func(n paxos.NodeID) bool { return !m.hasFailed(n) })
}

// tickVacancy follows the failed members, and prepares the vacating of their seats if that is due.
func (m *Member) tickVacancy(now int64, out *paxos.Output) {
	v, r, before := &m.vacancy, &m.replication, m.vacancy.failedSince
	v.now, v.failedSince = now, nil
	for _, n := range m.failedMembers() {
		if v.failedSince == nil {
			v.failedSince = make(map[paxos.NodeID]int64)
		}
		since, known := before[n]
		if !known {
			since = now
		}
		v.failedSince[n] = since
		if m.merge == nil && r.pass != nil && r.pass.Reads(n.Name) { // it would wait for many timeouts
			r.restart()
		}
	}
	r.without, r.currentWithout = m.stillFailed(r.without), m.stillFailed(r.currentWithout)
	if len(m.obstructing()) == 0 {
		return
	}
	for _, n := range m.cfg.Acceptors() {
		if m.canPrepareVacancy(n) {
			m.send(n, paxos.VacancyRequest{}, out)
		}
	}
}

// obstructing returns the failed members whose seats this node needs vacated. Unless the tombstones
// threaten its room, it waits as long as for a replacement, so that a restart keeps its seat.
func (m *Member) obstructing() []paxos.NodeID {
	if len(m.vacancy.failedSince) == 0 || !m.canVacate() {
		return nil
	}
	return slices.DeleteFunc(m.failedMembers(), func(n paxos.NodeID) bool {
		since, known := m.vacancy.failedSince[n]
		staysDown := known && m.vacancy.now-since >= m.timing.Replace
		blocksCollections := m.isBurdened() && (staysDown || m.Meter().TombstonesThreatenRoom())
		blocksShrink := m.isShrinking() && !m.present(n) && !m.isMerged(n)
		return !blocksCollections && !blocksShrink
	})
}

// canVacate reports whether a quorum can run the pass that precedes the step.
func (m *Member) canVacate() bool { return m.repairs() && m.isQuorum(m.canPrepareVacancy) }

// canPrepareVacancy reports whether a member would reply to a VacancyRequest.
func (m *Member) canPrepareVacancy(n paxos.NodeID) bool {
	return m.votes(n) && !m.isSilent(n) && m.Supports(n.Name, paxos.CapVacate) == paxos.IsSupported
}

// onVacancyRequest replies with the members that this one can do without. If that is not all the
// failed ones, it makes the next pass due.
func (m *Member) onVacancyRequest(from paxos.NodeID, out *paxos.Output) {
	r := &m.replication
	m.vacancy.requestedUntil = m.vacancy.now + 2*m.timing.HelloInterval
	if !m.Voting() || !r.isCurrent {
		return
	}
	covered := m.stillFailed(slices.Clone(r.currentWithout))
	if len(covered) < len(m.failedMembers()) {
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

// isDispensable reports whether a quorum has recently replied that it has the entries of a failed
// member. One lost disk then loses none of them. An older reply does not count, because its sender
// may have voted together with that member since.
func (m *Member) isDispensable(failed paxos.NodeID) bool {
	return m.isQuorum(func(n paxos.NodeID) bool {
		reply := m.vacancy.replies[n]
		return m.present(n) && m.vacancy.now-reply.at <= 2*m.timing.Round && slices.Contains(reply.members, failed)
	})
}

// wantVacancy returns a step that vacates the seat of an obstructing member.
func (m *Member) wantVacancy() (step, bool) {
	for _, n := range m.obstructing() {
		if !m.isDispensable(n) {
			continue
		}
		s := step{name: "vacate " + n.String(), kind: stepVacate, old: n}
		if m.isShrinking() {
			s.proposers = []paxos.NodeID{m.self} // only the node that received the request wants it
		}
		return s, true
	}
	return step{}, false
}

// mayReturn reports whether a candidate could merge in its own vacated seat, if it has one. A node
// whose disk is still full or hangs has not announced the epoch in which it lost that seat.
func (m *Member) mayReturn(n paxos.NodeID) bool {
	seat, isVacated := m.cfg.Seat(n.Placeholder())
	return !isVacated || n == m.self || !m.isSilent(n) && m.peers[n.Name].hello.Config.Epoch >= seat.Since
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

// mayCompleteVacancy reports whether a step may complete next, a configuration that was accepted
// earlier. If next vacates a seat, its member may have returned and voted since. The remaining
// members must therefore be a quorum, and must have caught up again, which this function requests.
// A recovery has no quorum for that.
func (m *Member) mayCompleteVacancy(s step, next *paxos.Config, out *paxos.Output) bool {
	if s.kind == stepRecover || next.Cluster != m.cfg.Cluster || len(nonMembers(next.Vacated(), m.cfg)) == 0 {
		return true
	}
	remaining, areCurrent := 0, true
	for _, n := range next.Acceptors() {
		if !m.hasFailed(n) || m.hasRestarted(n) {
			remaining++
		}
		if m.repairs() && m.canPrepareVacancy(n) {
			reply, replied := m.vacancy.replies[n]
			areCurrent = areCurrent && replied && m.vacancy.now-reply.at <= 2*m.timing.Round
			m.send(n, paxos.VacancyRequest{}, out)
		}
	}
	return remaining >= next.Quorum() && areCurrent
}

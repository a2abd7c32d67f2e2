package membership

import (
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
	// confirmed are the failures that the last VacancyRequest has confirmed. They count until
	// confirmedUntil, so that a late request does not void a long pass.
	confirmed      []paxos.NodeID
	confirmedUntil int64
	// confirmer is its sender. Only that node can withdraw a confirmation, because another one may
	// be connected to the failed member, or to too few of the others.
	confirmer paxos.NodeID
}

// dispensable is a paxos.Dispensable, and the time of the Tick before it arrived.
type dispensable struct {
	paxos.Dispensable
	at int64
}

// hasFailed reports whether a member cannot store tombstones: it is disconnected, it is silent, or
// it lacks the room or the sources to complete its merge.
func (m *Member) hasFailed(n paxos.NodeID) bool {
	return !m.present(n) || m.isSilent(n) || !m.mayVote(n) && (m.lacksRoom(n) || m.lacksSources(n))
}

// lacksSources reports whether another member is known to be connected to too few voters for a
// merge, which uses no relays. Its links include itself.
func (m *Member) lacksSources(n paxos.NodeID) bool {
	if n == m.self {
		return false
	}
	links := m.peers[n.Name].links
	return len(links) > 0 && len(links)-1 < m.cfg.MinIntersecting()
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

// stillConfirmed is stillFailed, but also removes the members whose failure is no longer
// confirmed. Another member may have been connected to them meanwhile.
func (m *Member) stillConfirmed(ns []paxos.NodeID) []paxos.NodeID {
	v := &m.vacancy
	isUnconfirmed := func(n paxos.NodeID) bool { return v.now >= v.confirmedUntil || !slices.Contains(v.confirmed, n) }
	return slices.DeleteFunc(m.stillFailed(ns), isUnconfirmed)
}

// voidUnconfirmed updates the failures that the running pass and the last complete one cover.
func (m *Member) voidUnconfirmed() {
	r := &m.replication
	r.without, r.currentWithout = m.stillConfirmed(r.without), m.stillConfirmed(r.currentWithout)
}

// confirmationTime is how long a report or a confirmation of a failure counts without a newer one.
// A member that is silent for that long has failed itself.
func (m *Member) confirmationTime() int64 { return maxFastHellos * m.timing.HelloInterval }

// confirmedFailures returns the members that have failed for this node and for a quorum.
func (m *Member) confirmedFailures() []paxos.NodeID { return m.stillConfirmed(m.cfg.Acceptors()) }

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
			since, v.replies = now, nil // they may be about an earlier failure
		}
		v.failedSince[n] = since
		if m.merge == nil && r.pass != nil && r.pass.Reads(n.Name) { // it would wait for many timeouts
			r.restart()
		}
	}
	m.voidUnconfirmed()
	if len(m.obstructing()) > 0 {
		m.sendVacancyRequests(out)
	}
}

// sendVacancyRequests sends a VacancyRequest to each member that would reply.
func (m *Member) sendVacancyRequests(out *paxos.Output) {
	confirmed := slices.DeleteFunc(m.failedMembers(), func(n paxos.NodeID) bool { return !m.hasFailedForQuorum(n) })
	for _, n := range m.cfg.Acceptors() {
		if m.canPrepareVacancy(n) {
			m.send(n, paxos.VacancyRequest{Confirmed: confirmed}, out)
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

// onVacancyRequest replies with the members that this one can do without. If that is not all whose
// failure is confirmed, it makes the next pass due. An earlier pass does not suffice, because a
// member that has failed only in this node's view still votes with the others.
func (m *Member) onVacancyRequest(from paxos.NodeID, q paxos.VacancyRequest, out *paxos.Output) {
	v, r := &m.vacancy, &m.replication
	v.requestedUntil = v.now + 2*m.timing.HelloInterval
	if from == v.confirmer || len(q.Confirmed) >= len(m.confirmedFailures()) {
		v.confirmer, v.confirmed, v.confirmedUntil = from, slices.Clone(q.Confirmed), v.now+m.confirmationTime()
	}
	m.voidUnconfirmed()
	if !m.Voting() {
		return
	}
	reply := paxos.Dispensable{Failed: m.failedMembers(), IsCurrent: r.isCurrent}
	if r.isCurrent {
		reply.Members = slices.Clone(r.currentWithout)
		if len(reply.Members) < len(m.confirmedFailures()) {
			r.dueAt = 0
		}
	}
	m.send(from, reply, out)
}

func (m *Member) onDispensable(from paxos.NodeID, d paxos.Dispensable) {
	v := &m.vacancy
	if v.replies == nil {
		v.replies = make(map[paxos.NodeID]dispensable)
	}
	v.replies[from] = dispensable{Dispensable: d, at: v.now}
}

// replyWithin returns the last reply of a connected member, or the zero value if that is older than
// some milliseconds.
func (m *Member) replyWithin(n paxos.NodeID, maxAge int64) paxos.Dispensable {
	if reply := m.vacancy.replies[n]; m.present(n) && m.vacancy.now-reply.at <= maxAge {
		return reply.Dispensable
	}
	return paxos.Dispensable{}
}

// recentReply returns a reply on which a step may rely. The sender of an older one may have voted
// together with a failed member since.
func (m *Member) recentReply(n paxos.NodeID) paxos.Dispensable {
	return m.replyWithin(n, 2*m.timing.Round)
}

// hasFailedForQuorum reports whether a quorum has replied that a member has failed.
func (m *Member) hasFailedForQuorum(failed paxos.NodeID) bool {
	return m.isQuorum(func(n paxos.NodeID) bool {
		return slices.Contains(m.replyWithin(n, m.confirmationTime()).Failed, failed)
	})
}

// isDispensable reports whether a quorum has recently replied that it has the entries of a failed
// member. One lost disk then loses none of them.
func (m *Member) isDispensable(failed paxos.NodeID) bool {
	return m.isQuorum(func(n paxos.NodeID) bool { return slices.Contains(m.recentReply(n).Members, failed) })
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

// canFinishVacancy reports whether this node has accepted the vacating of a seat, and a quorum of
// the remaining members has caught up. Later, they may lack entries, or may not be a quorum.
func (m *Member) canFinishVacancy() bool {
	next := m.next.Vote.Config
	if next == nil || len(next.Vacated()) <= len(m.cfg.Vacated()) {
		return false
	}
	remains := func(n paxos.NodeID) bool { return next.Has(n) && m.isCaughtUp(n) }
	return m.isQuorum(remains)
}

// mayCompleteVacancy reports whether a step may complete next, a configuration that was accepted
// earlier. If next vacates a seat, its member may have returned and voted since. The remaining
// members must therefore be a quorum, and must have caught up again, which this function requests.
func (m *Member) mayCompleteVacancy(next *paxos.Config, out *paxos.Output) bool {
	if len(nonMembers(next.Vacated(), m.cfg)) == 0 {
		return true
	}
	remaining, areCurrent := 0, true
	_, lacksRepairs := m.repairSupport()
	for _, n := range next.Acceptors() {
		if running, runs := m.runningAs(n.Name); !m.hasFailed(n) || runs && running != n {
			remaining++
		}
		if !lacksRepairs && m.votes(n) && !m.isSilent(n) && m.Supports(n.Name, paxos.CapVacate) != paxos.Unsupported {
			areCurrent = areCurrent && m.recentReply(n).IsCurrent
		}
	}
	m.sendVacancyRequests(out)
	return remaining >= next.Quorum() && areCurrent
}

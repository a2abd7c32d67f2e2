package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member that stops cleanly cannot know whether it will return under its name. It therefore keeps
// its seat if the cluster can do without it, so that a restart needs no merge. If too few other
// members stay and spares are available, it keeps running until spares have replaced enough
// members.
//
// A member stops once a quorum of other voters has replied that they stay. A node that is leaving
// never replies so. Of all members that have stopped this way, the one that began last therefore
// still has its quorum.
//
// Agreement does not depend on these rules: a handover is an ordinary replacement, and a node may
// crash at any time.

// peerLeave is the state of the exchange of Leave messages with one incarnation of a peer.
type peerLeave struct {
	// leaving is set once the peer has sent a Leave. promised is set if this node has replied that
	// it stays.
	leaving, promised bool
	// succeeded is set if a node with a new name has connected since the peer's Leave: see
	// wantSuccession.
	succeeded bool
	// replied is set once the peer has replied to this node's Leave, and stays is its last reply.
	replied, stays bool
}

// Leave starts a clean stop, which cannot be canceled. The node may stop once Departure returns
// paxos.Left.
func (m *Member) Leave(out *paxos.Output) {
	switch {
	case m.departure != paxos.Staying:
	case !m.cfg.Has(m.self):
		m.departure = paxos.Left
	default:
		m.departure = paxos.Leaving
		m.sendLeave(out) // even if it may stop at once, so that its successor need not wait
		m.checkDeparture()
	}
}

// SetDispensable records the epoch in which no holder depends on the confirmations of this member,
// or 0. In any other epoch it hands its own seat over only after a delay, because a member that has
// just merged does not count for holders yet. The delay is limited: the quorum matters more.
func (m *Member) SetDispensable(in paxos.Epoch) { m.dispensable = &in }

// Departure returns the progress of the clean stop.
func (m *Member) Departure() paxos.Departure { return m.departure }

// tickLeave repeats the Leave, because messages are lost and spares get seats.
func (m *Member) tickLeave(out *paxos.Output) {
	m.checkDeparture()
	if m.departure == paxos.Leaving {
		m.sendLeave(out)
	}
}

// sendLeave announces the stop to all peers, and asks whether they stay.
func (m *Member) sendLeave(out *paxos.Output) {
	for _, name := range m.names {
		if m.Supports(name, paxos.CapLeave) == paxos.IsSupported {
			m.send(m.peers[name].id, paxos.Leave{Incarnation: m.incarnation.Incarnation, Persistent: m.isPersistent()}, out)
		}
	}
}

// onLeave records that a peer is leaving, and replies whether this node stays. A spare declines if
// it cannot take the peer's seat.
func (m *Member) onLeave(from paxos.NodeID, q paxos.Leave, out *paxos.Output) {
	p := m.peers[from.Name]
	if p == nil || p.hello.Incarnation != q.Incarnation {
		return
	}
	m.recordStorage(p, from, storageFor(q.Persistent))
	suitable := m.cfg.Has(m.self) || m.role != paxos.Seatless && m.mayTakeSeat(m.self, from)
	stays := m.departure == paxos.Staying && suitable && (m.cfg.Has(m.self) || !m.lacksRoom(m.self))
	p.leave.leaving, p.leave.promised = true, p.leave.promised || stays
	m.send(from, paxos.LeaveReply{Leaver: q.Incarnation, Incarnation: m.incarnation.Incarnation, Stays: stays}, out)
	m.checkDeparture()
}

// onLeaveReply records whether a peer stays, unless either node has restarted since the Leave.
func (m *Member) onLeaveReply(from paxos.NodeID, r paxos.LeaveReply) {
	p := m.peers[from.Name]
	if p == nil || p.hello.Incarnation != r.Incarnation || r.Leaver != m.incarnation.Incarnation {
		return
	}
	p.leave.replied, p.leave.stays = true, r.Stays
	m.checkDeparture()
}

// stays reports whether a connected peer is known to stay. A node without CapLeave cannot be asked,
// and is assumed to stay; as a spare it may be in-memory.
func (m *Member) stays(n paxos.NodeID) bool {
	if n == m.self || !m.present(n) {
		return false
	}
	if m.Supports(n.Name, paxos.CapLeave) == paxos.Unsupported {
		return m.cfg.Has(n) || !m.isPersistent()
	}
	p := m.peers[n.Name]
	return p.leave.stays && !p.leave.leaving
}

// mayStay reports whether a connected peer stays, or has yet to reply.
func (m *Member) mayStay(n paxos.NodeID) bool {
	if n == m.self || !m.present(n) {
		return false
	}
	awaited := !m.peers[n.Name].leave.replied && m.Supports(n.Name, paxos.CapLeave) != paxos.Unsupported
	return m.stays(n) || awaited && !m.isLeaving(n)
}

// isLeaving reports whether a node is known to be stopping.
func (m *Member) isLeaving(n paxos.NodeID) bool {
	if n == m.self {
		return m.departure != paxos.Staying
	}
	p := m.peers[n.Name]
	return p != nil && p.leave.leaving
}

// checkDeparture lets a leaving node stop once the cluster does not need it.
func (m *Member) checkDeparture() {
	if m.departure == paxos.Leaving && !m.isNeeded() {
		m.departure = paxos.Left
	}
}

// isNeeded reports whether this leaving node can preserve a quorum by running longer.
func (m *Member) isNeeded() bool {
	switch {
	case m.cfg.Size == 1, len(m.Up()) < m.cfg.Quorum():
		return false // a replacement could not merge, or could not be chosen
	case !m.cfg.Has(m.self):
		// The former members may be unable to choose this configuration again without this node.
		return !m.isQuorum(func(n paxos.NodeID) bool { return m.present(n) && m.inSameEpoch(n) })
	case m.isQuorum(func(n paxos.NodeID) bool { return m.stays(n) && m.votes(n) }):
		return false
	}
	// Waiting helps only if the remaining nodes can form a quorum, and one of them does not vote
	// yet.
	remaining := slices.DeleteFunc(m.Nodes(), func(n paxos.NodeID) bool { return !m.mayStay(n) })
	return len(remaining) >= m.cfg.Quorum() && slices.ContainsFunc(remaining, func(n paxos.NodeID) bool { return !m.votes(n) })
}

// wantHandover returns the step with which a leaving member gives a seat to a spare, if too few
// members stay. It replaces a disconnected member without the usual delay or, if there is none,
// this member. It waits for running merges, which a new epoch would restart. Timing.Settle keeps
// seats in place when all nodes are stopped together.
func (m *Member) wantHandover() (step, bool) {
	if m.departure != paxos.Leaving || !m.cfg.Has(m.self) || m.isQuorum(m.mayStay) {
		return step{}, false
	}
	up := m.Up()
	if slices.ContainsFunc(up, func(n paxos.NodeID) bool { return !m.votes(n) || !m.isMerged(n) }) {
		return step{}, false
	}
	s := step{kind: stepHandover, old: m.self, delay: m.timing.Settle}
	s.proposers = slices.DeleteFunc(up, func(n paxos.NodeID) bool { return !m.isLeaving(n) })
	absent := slices.DeleteFunc(m.cfg.Members(), m.present)
	if len(absent) > 0 {
		s.kind, s.old = stepDisconnected, absent[0]
	} else if slices.ContainsFunc(m.cfg.Members(), m.hasPromised) {
		return step{}, false // that member may stop at any time, and counts on this one's vote
	} else if m.dispensable != nil && *m.dispensable != m.cfg.Epoch {
		s.delay = m.timing.Replace / 2
	}
	spare, found := m.stayingSpare(s.old)
	s.name, s.new = "hand over "+s.old.String(), spare
	return s, found
}

// hasPromised reports whether this node has replied to the Leave of n that it stays.
func (m *Member) hasPromised(n paxos.NodeID) bool {
	p := m.peers[n.Name]
	return p != nil && p.leave.promised
}

// stayingSpare returns the first candidate for the seat of old that stays and whose name has no
// seat.
func (m *Member) stayingSpare(old paxos.NodeID) (paxos.NodeID, bool) {
	for _, n := range m.candidatesFor(old) {
		if m.stays(n) && !containsName(m.cfg.Members(), n.Name) {
			return n, true
		}
	}
	return paxos.NodeID{}, false
}

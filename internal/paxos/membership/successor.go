package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A rolling deploy starts a node with a new name, waits until it is ready, and stops an old node.
// This file has the arrival of the new node and its succession to a seat; leave.go has the part of
// the old one.

// maxArrivalFactor is for how many times Timing.Replace a spare must see all members available if
// it has reason to wait: see checkArrival.
const maxArrivalFactor = 3

// arrival is the state of a node from its start until it is ready to succeed a member.
type arrival struct {
	// done is set once the node has been ready. It stays set, so a failure of a member does not
	// affect running spares.
	done bool
	// complete is set while all members are available, and since is when that began.
	complete bool
	since    int64
}

// Arrived reports whether this node has voted, or has seen a cluster in which any one member can
// stop.
func (m *Member) Arrived() bool { return m.arrival.done }

// Unavailable returns the names of the members that are unreachable, do not vote, merge, or are
// leaving.
func (m *Member) Unavailable() []string {
	return paxos.Names(slices.DeleteFunc(m.cfg.Members(), func(n paxos.NodeID) bool {
		merges := m.votes(n) && !m.isMerged(n) // a handover would wait for it
		return (m.votes(n) || m.findRelay(n, "", nil) != "") && !merges && !m.isLeaving(n)
	}))
}

// checkArrival updates the result of Arrived. A spare waits longer for a member that it reaches
// only through a relay, because the relay may not have noticed that the member has stopped.
func (m *Member) checkArrival(now int64) {
	a := &m.arrival
	if a.done {
		return
	}
	takesNoSeat := m.role == paxos.Seatless || !m.suitsCluster(m.self)
	complete := m.cfg.Epoch > 0 && (len(m.cfg.Seats) == m.cfg.Size || takesNoSeat) && len(m.Unavailable()) == 0
	if complete && !a.complete {
		a.since = now
	}
	a.complete = complete
	relayed := slices.ContainsFunc(m.cfg.Members(), func(n paxos.NodeID) bool { return !m.votes(n) })
	waited := now-a.since >= maxArrivalFactor*m.timing.Replace
	a.done = m.Voting() || complete && (waited || !relayed && !m.isStaggered(now))
}

// isStaggered reports whether this spare waits because members without CapLeave could lose the
// quorum by stopping together. Only the spare that started first is then ready promptly, so that a
// deploy stops them one at a time. The others wait for a limited time, because the first may be a
// standing spare.
func (m *Member) isStaggered(now int64) bool {
	leavesCleanly := func(n paxos.NodeID) bool { return m.Supports(n.Name, paxos.CapLeave) == paxos.IsSupported }
	if m.isQuorum(leavesCleanly) {
		return false
	}
	startedAt := m.graceEnd - m.timing.StartupGrace
	if now-startedAt < m.timing.BootstrapDelay {
		return true // spares that start together may not be connected yet
	}
	precedes := func(n paxos.NodeID) bool {
		return n != m.self && leavesCleanly(n) &&
			cmp.Or(cmp.Compare(m.peers[n.Name].hello.Incarnation, m.incarnation.Incarnation), n.Compare(m.self)) < 0
	}
	return slices.ContainsFunc(m.seatCandidates(), precedes)
}

// noteNewName records that a node with an unknown name has connected. Every name is unknown to a
// node that has just restarted, so members and nodes that started earlier do not count. An
// incarnation begins with the time of its start; a wrong clock changes only the delay.
func (m *Member) noteNewName(name string, incarnation uint64) {
	if incarnation < m.incarnation.Incarnation || containsName(m.cfg.Members(), name) {
		return
	}
	for _, s := range m.cfg.Seats {
		if p := m.peers[s.Node.Name]; p != nil && p.leave.leaving {
			p.leave.succeeded = true
		}
	}
}

// wantSuccession returns the step that replaces a member that has stopped cleanly, without the
// usual delay, once another node has started under a new name. That node is probably its successor
// or the next of a deploy, and is not ready until the seat is filled. A restart under the same name
// does not cause this step.
//
// A spare that has received the Leave proposes itself, which needs no support from the members. One
// that has started later does not know of the Leave, so the members propose the step too.
func (m *Member) wantSuccession() (step, bool) {
	for _, s := range m.cfg.Seats {
		old := s.Node
		if !m.hasPromised(old) || !m.peers[old.Name].leave.succeeded || m.present(old) || !m.mayRemove(old) {
			continue
		}
		succession, ok := step{name: "succeed " + old.String(), kind: stepDisconnected, old: old}, false
		if m.cfg.Has(m.self) {
			succession.new, ok = m.successorOf(old)
		} else {
			succession.new, succession.proposers = m.self, m.candidatesFor(old)
			ok = slices.Contains(succession.proposers, m.self) && !containsName(m.cfg.Members(), m.self.Name)
		}
		if ok {
			return succession, true
		}
	}
	return step{}, false
}

// successorOf returns the first candidate for the seat of a member that has left, unless another
// member is absent too: the candidate may be meant for that seat, while old only restarts.
func (m *Member) successorOf(old paxos.NodeID) (paxos.NodeID, bool) {
	if len(m.Up()) < len(m.cfg.Seats)-1 {
		return paxos.NodeID{}, false
	}
	for _, n := range m.candidatesFor(old) {
		if !containsName(m.cfg.Members(), n.Name) && !m.awaitsRole(n) {
			return n, true
		}
	}
	return paxos.NodeID{}, false
}

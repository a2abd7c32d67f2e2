package membership

import (
	"cmp"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// step is a configuration change that a node wants to propose. It is derived from the current
// configuration and the peers' states alone, so it can be checked again against the promises of a
// quorum.
type step struct {
	// name identifies the step, to measure how long it has been wanted.
	name string
	kind stepKind
	// old is the member to remove, and new is the node to add.
	old, new paxos.NodeID
	// kept are the survivors of a recovery. others are the nodes without state in a recovery or a
	// bootstrap.
	kept, others []paxos.NodeID
	// delay is how long the step must be wanted before it is proposed, in milliseconds.
	delay int64
	// proposers, if set, are the nodes that may want a step like this one, in the order in which
	// they propose it.
	proposers []paxos.NodeID
}

// stepKind is the kind of a configuration change.
type stepKind uint8

const (
	stepBootstrap stepKind = iota + 1
	stepAdd
	stepRestarted    // old has restarted without its state, as new
	stepDisconnected // old is disconnected, and the spare new replaces it
	stepHandover     // old is this node, which is leaving or in-memory, and the spare new replaces it
	stepVacate       // old has failed, and its placeholder replaces it
	stepRefill       // old is a placeholder, and the spare new replaces it
	stepGrow
	stepGrowFromOne // others are the spares that may get the new seats
	stepShrink
	stepFinish // complete a resize or a vacating that was accepted but may not be chosen
	stepRecover
	stepRebootstrap
)

func (k stepKind) resizes() bool { return k == stepGrow || k == stepGrowFromOne || k == stepShrink }

// want returns the step that this node would propose now. Members are replaced before the cluster
// grows. A shrink comes before a spare is added, because the spare would fill the seat that is to
// be removed.
func (m *Member) want() (step, bool) {
	if m.HasLostState() {
		return step{}, false
	}
	if m.cfg.Epoch == 0 {
		return m.wantBootstrap()
	}
	for _, f := range []func() (step, bool){m.wantRecovery, m.wantRestarted, m.wantShrink, m.wantAdd,
		m.wantHandover, m.wantSuccession, m.wantDisconnected, m.wantVacancy, m.wantRefill, m.wantGrow,
		m.wantGrowFromOne, m.wantFinish, m.wantMoveToDisk} {
		if s, ok := f(); ok {
			return s, true
		}
	}
	return step{}, false
}

// seatCandidates returns the connected non-members that could become members, the best first.
func (m *Member) seatCandidates() []paxos.NodeID {
	var w []paxos.NodeID
	for _, n := range m.Nodes() {
		if m.cfg.Has(n) || m.isLeaving(n) || m.roleOf(n) == paxos.Seatless || m.lacksRoom(n) || !m.mayReturn(n) {
			continue
		}
		if n == m.self || m.compatibleCluster(m.peers[n.Name].hello.Config.Cluster) {
			w = append(w, n)
		}
	}
	slices.SortFunc(w, func(a, b paxos.NodeID) int { return cmp.Or(m.seatRank(a)-m.seatRank(b), a.Compare(b)) })
	return w
}

// candidatesFor returns the seatCandidates for the seat of old, or for a vacant one if old is zero.
func (m *Member) candidatesFor(old paxos.NodeID) []paxos.NodeID {
	return slices.DeleteFunc(m.seatCandidates(), func(n paxos.NodeID) bool { return !m.mayTakeSeat(n, old) })
}

// compatibleCluster reports whether a node of cluster c is uninitialized or belongs to this
// cluster.
func (m *Member) compatibleCluster(c paxos.ClusterID) bool { return c == 0 || c == m.cfg.Cluster }

// replacementFor returns the first candidate that may replace old, or fill a vacant seat if old is
// zero. A node whose name already has a seat may take only that one. Otherwise a member that has
// not noticed a restart could give the earlier incarnation a second seat.
func (m *Member) replacementFor(old paxos.NodeID) (paxos.NodeID, bool) {
	for _, n := range m.candidatesFor(old) {
		other := func(s paxos.Seat) bool { return s.Node.Name == n.Name && s.Node != old }
		if !slices.ContainsFunc(m.cfg.Seats, other) && !m.awaitsRole(n) {
			return n, true
		}
	}
	return paxos.NodeID{}, false
}

// wantRestarted returns a step that replaces a member that has restarted without its state. It has
// no delay, because the old member ID can never return.
func (m *Member) wantRestarted() (step, bool) {
	for _, s := range m.cfg.Seats {
		if n, up := m.runningAs(s.Node.Name); up && n.Follows(s.Node) && m.mayTakeSeat(n, s.Node) {
			return step{name: "restarted " + n.String(), kind: stepRestarted, old: s.Node, new: n}, true
		}
	}
	return step{}, false
}

// wantAdd returns a step that fills a vacant seat with a spare.
func (m *Member) wantAdd() (step, bool) {
	if len(m.cfg.Seats) >= m.cfg.Size {
		return step{}, false
	}
	n, ok := m.replacementFor(paxos.NodeID{})
	return step{name: "add " + n.String(), kind: stepAdd, new: n}, ok
}

// wantDisconnected returns a step that replaces a disconnected member by a spare, after
// Timing.Replace.
func (m *Member) wantDisconnected() (step, bool) {
	for _, s := range m.cfg.Seats {
		if m.present(s.Node) || s.Node.IsPlaceholder() {
			continue
		}
		if n, ok := m.replacementFor(s.Node); ok && m.mayRemove(s.Node) {
			return step{name: "disconnected " + s.Node.String(), kind: stepDisconnected, old: s.Node, new: n, delay: m.timing.Replace}, true
		}
	}
	return step{}, false
}

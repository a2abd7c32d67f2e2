package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// step is the change of the configuration that a node wants. It only depends on the
// current configuration and on what is known, so that it can be checked again with what a
// quorum knows.
type step struct {
	// name identifies the step, to measure for how long it has been wanted.
	name string
	kind stepKind
	// old loses its seat to new.
	old, new paxos.NodeID
	// kept and others are the two kinds of seat holders in a recovery.
	kept, others []paxos.NodeID
	// delay is how long the step must be wanted before it is proposed.
	delay int64
}

type stepKind uint8

const (
	stepBootstrap stepKind = iota + 1
	stepAdd
	stepRestarted    // old restarted under its name, as new
	stepDisconnected // old is disconnected, new waits
	stepGrow
	stepShrink
	stepFinish // a change of size that was voted for, and may not be decided
	stepRecover
	stepRebootstrap
)

func (k stepKind) resizes() bool { return k == stepGrow || k == stepShrink }

// want is the step that this node would propose now. Seats are repaired before the cluster
// grows. It shrinks first, or else a spare would take the seat that is to go.
func (m *Member) want() (step, bool) {
	if m.cfg.Epoch == 0 {
		return m.wantBootstrap()
	}
	for _, f := range []func() (step, bool){m.wantRecovery, m.wantRestarted, m.wantShrink, m.wantAdd, m.wantDisconnected, m.wantGrow, m.wantFinish} {
		if s, ok := f(); ok {
			return s, true
		}
	}
	return step{}, false
}

// seatCandidates lists the connected nodes that have no seat and could take one.
func (m *Member) seatCandidates() []paxos.NodeID {
	var w []paxos.NodeID
	for _, n := range m.Nodes() {
		if m.cfg.Has(n) {
			continue
		}
		if n == m.self || m.compatibleCluster(m.peers[n.Name].hello.Config.Cluster) {
			w = append(w, n)
		}
	}
	slices.SortFunc(w, paxos.NodeID.Compare)
	return w
}

func (m *Member) compatibleCluster(c paxos.ClusterID) bool { return c == 0 || c == m.cfg.Cluster }

// replacementFor is the first waiting node that may take the seat of old, or a free one if old is
// zero. A node of which another life has a seat may take only that seat. Otherwise a member
// that has not noticed a restart would give the ended life a second one.
func (m *Member) replacementFor(old paxos.NodeID) (paxos.NodeID, bool) {
	for _, n := range m.seatCandidates() {
		other := func(s paxos.Seat) bool { return s.Node.Name == n.Name && s.Node != old }
		if !slices.ContainsFunc(m.cfg.Seats, other) {
			return n, true
		}
	}
	return paxos.NodeID{}, false
}

// wantRestarted: the holder of a seat has restarted under its name with a new identity,
// so the old one is gone for good.
func (m *Member) wantRestarted() (step, bool) {
	for _, s := range m.cfg.Seats {
		if n, up := m.runningAs(s.Node.Name); up && n.Follows(s.Node) {
			return step{name: "restarted " + n.String(), kind: stepRestarted, old: s.Node, new: n}, true
		}
	}
	return step{}, false
}

// wantAdd: a seat is free and a node is waiting for one.
func (m *Member) wantAdd() (step, bool) {
	if len(m.cfg.Seats) >= m.cfg.Size {
		return step{}, false
	}
	n, ok := m.replacementFor(paxos.NodeID{})
	return step{name: "add " + n.String(), kind: stepAdd, new: n}, ok
}

// wantDisconnected: the holder of a seat is disconnected and a node is waiting for one.
func (m *Member) wantDisconnected() (step, bool) {
	for _, s := range m.cfg.Seats {
		if m.present(s.Node) {
			continue
		}
		if n, ok := m.replacementFor(s.Node); ok {
			return step{name: "gone " + s.Node.String(), kind: stepDisconnected, old: s.Node, new: n,
				delay: m.timing.Replace}, true
		}
	}
	return step{}, false
}

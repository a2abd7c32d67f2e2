package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file decides which node takes a vacated seat, and when.

// mayReturn reports whether a candidate could merge in its own vacated seat, if it has one. A node
// whose disk is still full or hangs has not announced the epoch in which it lost that seat.
func (m *Member) mayReturn(n paxos.NodeID) bool {
	seat, isVacated := m.cfg.Seat(n.Placeholder())
	return !isVacated || n == m.self || !m.isSilent(n) && m.peers[n.Name].hello.Config.Epoch >= seat.Since
}

// wantRefill returns a step that gives a vacated seat to its own node at once, or else to a spare
// after Timing.Replace.
func (m *Member) wantRefill() (step, bool) {
	for _, placeholder := range m.cfg.Vacated() {
		if n, runs := m.runningAs(placeholder.Name); runs && slices.Contains(m.candidatesFor(placeholder), n) && !m.awaitsRole(n) {
			return step{name: "return " + n.String(), kind: stepRefill, old: placeholder, new: n}, true
		}
	}
	for _, placeholder := range m.cfg.Vacated() {
		if n, ok := m.replacementFor(placeholder); ok {
			return step{name: "refill " + placeholder.Name, kind: stepRefill, old: placeholder, new: n, delay: m.timing.Replace}, true
		}
	}
	return step{}, false
}

// awaitsConnections reports whether a round that fills a vacated seat needs more promises, or has
// to time out. The node must be connected to a quorum. Otherwise it could not merge, and tombstones
// would wait for it.
func (m *Member) awaitsConnections(r *configRound) bool {
	return r.step.kind == stepRefill && r.connectedTo(r.step.new) < m.cfg.Quorum() && r.lastVote().Config == nil
}

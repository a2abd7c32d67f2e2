package driver

import "github.com/paxoskv/paxoskv/internal/paxos"

// pacing selects the messages that may wait briefly for a later frame. It affects only performance:
// the protocol tolerates any delay. Only the combining goroutine uses it.
type pacing struct {
	// fastest is the member whose vote last completed an operation. It stays empty on a persistent
	// node, where syncs vary so much that the earlier of two votes is worth its frames.
	fastest string
	// undelayedUntil is when the undelayedWindow ends, by monotonic.
	undelayedUntil int64
}

// undelayedWindow is for how many milliseconds no message is delayed after this node has defeated
// another proposer. That proposer has backed off, and the winner's paxos.Chosen ends its wait.
const undelayedWindow = 10

// observe opens the undelayedWindow if an outgoing message rejects another proposer, or re-accepts
// its entry.
func (p *pacing) observe(now int64, m paxos.Body) {
	switch m := m.(type) {
	case paxos.Nack:
		p.undelayedUntil = now + undelayedWindow
	case paxos.Accept:
		if m.Entry.Rev != m.Ballot {
			p.undelayedUntil = now + undelayedWindow
		}
	}
}

// isBackup reports whether a message is a fast put of a new key to a member other than the fastest.
// The put needs only one vote, so under load this member can receive fewer and larger frames. If
// the fastest member falls behind or fails, the delayed request completes the round, and the roles
// change.
func (p *pacing) isBackup(env *paxos.Envelope) bool {
	m, ok := env.Body.(paxos.Prepare)
	if !ok || m.Entry == nil || m.Entry.Tombstone || m.Suspects || m.Provisional || !m.Over.IsZero() {
		return false
	}
	return p.fastest != "" && env.To.Name != p.fastest
}

// isErasure reports whether a key has been erased. Clients of any member may wait for that, so its
// paxos.Chosen is not delayed.
func isErasure(l paxos.Learned) bool { return l.Entry.Tombstone && !l.Collected }

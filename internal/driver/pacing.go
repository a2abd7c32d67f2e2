package driver

import "github.com/paxoskv/paxoskv/internal/paxos"

// pacing selects the messages that may wait briefly for a later frame. It affects only performance: the protocol
// tolerates any delay. Only the combining goroutine uses it.
type pacing struct {
	// fastest is the member whose vote last completed an operation. It stays empty on a persistent node, where syncs
	// vary so much that the earlier of two votes is worth its frames.
	fastest string
	// contendedUntil is when the contentionWindow ends, by monotonic.
	contendedUntil int64
}

// contentionWindow is for how many milliseconds after a sign of contention no message is delayed. The proposer that
// lost has backed off, and the winner's paxos.Chosen ends its wait.
const contentionWindow = 10

// observe opens the contentionWindow if an outgoing message rejects another proposer, or re-accepts its entry.
func (p *pacing) observe(now int64, m paxos.Body) {
	switch m := m.(type) {
	case paxos.Nack:
		p.contendedUntil = now + contentionWindow
	case paxos.Accept:
		if m.Entry.Rev != m.Ballot {
			p.contendedUntil = now + contentionWindow
		}
	}
}

// isBackup reports whether a message is a fast put of a new key to a member other than the fastest. If erasures is set, a
// fast erasure counts too. Either needs only one vote, so under load this member can receive fewer and larger frames. If
// the fastest member falls behind or fails, the delayed request completes the round, and the roles change.
func (p *pacing) isBackup(env *paxos.Envelope, erasures bool) bool {
	m, ok := env.Body.(paxos.Prepare)
	if !ok || m.Entry == nil || m.Suspects || p.fastest == "" || env.To.Name == p.fastest {
		return false
	}
	if m.Entry.Tombstone {
		return erasures
	}
	return m.Over.IsZero()
}

// isCollect reports whether a message collects a tombstone. Nothing waits for it, and under a steady load every tick sends
// some, which would flush the delayed messages too.
func isCollect(m paxos.Body) bool {
	_, ok := m.(paxos.Collect)
	return ok
}

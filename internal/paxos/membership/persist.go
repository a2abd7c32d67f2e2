package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// persist outputs a write of the member's durable state. Call it after each change of that state.
func (m *Member) persist(out *paxos.Output) {
	if m.HasLostState() {
		return
	}
	s := m.State()
	out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteMember, Member: &s})
}

// State returns the part of the member's state that must survive a restart.
func (m *Member) State() paxos.MemberState {
	return paxos.MemberState{Config: m.cfg, Done: m.done, Next: m.next, Bootstrap: m.bootstrap, Reserved: m.reserved,
		CaughtUp: m.caughtUpInSeat, Incremental: !m.HasMerged() && (m.inherited || m.seat.keepsVote)}
}

// Load restores the durable state of an earlier incarnation.
func (m *Member) Load(s paxos.MemberState) {
	m.cfg, m.done, m.next, m.bootstrap, m.merge, m.reserved = s.Config, s.Done, s.Next, s.Bootstrap, nil, s.Reserved
	m.inherited = s.Incremental && !m.cfg.KeepsVote(m.self)
	m.caughtUpInSeat = s.CaughtUp
	m.replication.restart()
}

// Continue starts a new incarnation of the member whose state was loaded, and restarts an
// unfinished merge.
func (m *Member) Continue(incarnation uint64, out *paxos.Output) {
	m.incarnation.Incarnation = incarnation
	m.startMerge(out)
}

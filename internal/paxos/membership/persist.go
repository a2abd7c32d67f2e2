package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// This is what a member must not forget.

// persist puts out what the member must not forget, after a change.
func (m *Member) persist(out *paxos.Output) {
	s := m.State()
	out.Writes = append(out.Writes, paxos.Write{Kind: paxos.WriteMember, Member: &s})
}

// State is what this member must not forget.
func (m *Member) State() paxos.MemberState {
	return paxos.MemberState{Config: m.cfg, Done: m.done, Next: m.next, Founding: m.bootstrap, Reserved: m.reserved}
}

// Load takes the state of an earlier life.
func (m *Member) Load(s paxos.MemberState) {
	m.cfg, m.done, m.next, m.bootstrap, m.merge, m.reserved = s.Config, s.Done, s.Next, s.Founding, nil, s.Reserved
}

// Continue begins another life of the identity whose state was loaded.
func (m *Member) Continue(incarnation uint64, out *paxos.Output) {
	m.incarnation.Incarnation = incarnation
	m.startMerge(out)
}

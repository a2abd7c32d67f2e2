package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// box returns the instance that a message is about, or nil if this node has no vote
// there.
func (m *Member) box(env paxos.Envelope, recovery bool, former paxos.ClusterID) *paxos.ConfigAcceptor {
	switch {
	case m.suspended(m.self):
	case env.Cluster == 0 && env.Epoch == 0:
		if m.cfg.Cluster == 0 || former == m.cfg.Cluster && m.mayLeave() {
			return &m.founding
		}
	case env.Cluster == m.cfg.Cluster && env.Epoch == m.cfg.Epoch:
		// In a recovery, a member with the state from before a reset may vote, although
		// it could not merge.
		if m.Voting() || recovery && m.hasState(m.self) {
			return &m.next
		}
	}
	return nil
}

// mayLeave says whether this node may vote to found a cluster that replaces its own. It
// may if it has no seat, or if it sees for itself that its own cluster can never vote
// again.
func (m *Member) mayLeave() bool {
	kept, _, missing := m.account()
	return !m.cfg.Has(m.self) && !m.Quorum() || len(missing) == 0 && m.stuck(kept)
}

func (m *Member) configPrepare(env paxos.Envelope, q paxos.ConfigPrepare, out *paxos.Output) {
	x := m.box(env, q.Recovery, q.Former)
	if x == nil {
		return
	}
	if !x.Prepare(q.Ballot) {
		m.answerConfig(env, paxos.ConfigNack{Ballot: q.Ballot, Promised: x.Promised}, out)
		return
	}
	m.keep(out)
	m.answerConfig(env, paxos.ConfigPromise{Ballot: q.Ballot, Vote: x.Vote, Connected: m.Nodes()}, out)
}

func (m *Member) configAccept(env paxos.Envelope, q paxos.ConfigAccept, out *paxos.Output) {
	if q.Vote.Config == nil {
		return
	}
	x := m.box(env, q.Vote.Recovery, q.Vote.Config.Former)
	if x == nil {
		return
	}
	if x == &m.founding && len(q.Vote.Config.Reset.Sources) == 0 && m.blocksBootstrap(q.Vote.Config.Members()) {
		m.send(paxos.NodeID{Name: env.From.Name}, m.hello(false), out) // which says why
		return
	}
	if !x.Accept(q.Vote) {
		m.answerConfig(env, paxos.ConfigNack{Ballot: q.Vote.Ballot, Promised: x.Promised}, out)
		return
	}
	m.keep(out)
	m.answerConfig(env, paxos.ConfigAccepted{Ballot: q.Vote.Ballot}, out)
}

// answerConfig answers in the instance that was asked about.
func (m *Member) answerConfig(env paxos.Envelope, b paxos.Body, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: env.From,
		Cluster: env.Cluster, Epoch: env.Epoch, Body: b})
}

package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// configAcceptorFor returns the instance that a message is about, or nil if this node has no vote
// there.
func (m *Member) configAcceptorFor(env paxos.Envelope, recovery bool, former paxos.ClusterID) *paxos.ConfigAcceptor {
	switch {
	case m.suspended(m.self):
	case env.Cluster == 0 && env.Epoch == 0:
		if m.cfg.Cluster == 0 || former == m.cfg.Cluster && m.mayLeave() {
			return &m.bootstrap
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
	kept, _, missing := m.classifySeats()
	return !m.cfg.Has(m.self) && !m.Quorum() || len(missing) == 0 && m.quorumLostPermanently(kept)
}

func (m *Member) onConfigPrepare(env paxos.Envelope, q paxos.ConfigPrepare, out *paxos.Output) {
	x := m.configAcceptorFor(env, q.Recovery, q.Former)
	if x == nil {
		return
	}
	if !x.Prepare(q.Ballot) {
		m.replyConfig(env, paxos.ConfigNack{Ballot: q.Ballot, Promised: x.Promised}, out)
		return
	}
	m.persist(out)
	m.replyConfig(env, paxos.ConfigPromise{Ballot: q.Ballot, Vote: x.Vote, Connected: m.Nodes()}, out)
}

func (m *Member) onConfigAccept(env paxos.Envelope, q paxos.ConfigAccept, out *paxos.Output) {
	if q.Vote.Config == nil {
		return
	}
	x := m.configAcceptorFor(env, q.Vote.Recovery, q.Vote.Config.Former)
	if x == nil {
		return
	}
	if x == &m.bootstrap && len(q.Vote.Config.Reset.Sources) == 0 && m.blocksBootstrap(q.Vote.Config.Members()) {
		m.send(paxos.NodeID{Name: env.From.Name}, m.hello(false), out) // which says why
		return
	}
	if !x.Accept(q.Vote) {
		m.replyConfig(env, paxos.ConfigNack{Ballot: q.Vote.Ballot, Promised: x.Promised}, out)
		return
	}
	m.persist(out)
	m.replyConfig(env, paxos.ConfigAccepted{Ballot: q.Vote.Ballot}, out)
}

// replyConfig answers in the instance that was asked about.
func (m *Member) replyConfig(env paxos.Envelope, b paxos.Body, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: env.From,
		Cluster: env.Cluster, Epoch: env.Epoch, Body: b})
}

package membership

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// configAcceptorFor returns the acceptor of the instance that a message belongs to, or nil if this
// node may not vote in it.
func (m *Member) configAcceptorFor(env paxos.Envelope, recovery bool, former paxos.ClusterID) *paxos.ConfigAcceptor {
	switch {
	case m.suspended(m.self):
	case m.HasLostState(): // even as a spare
	case m.departure == paxos.Left: // a handover must not count on this member
	case m.awaitsCluster():
	case env.Cluster == 0 && former != 0 && m.forbidsRebootstrap():
	case env.Cluster == 0 && env.Epoch == 0:
		if m.cfg.Cluster == 0 || former == m.cfg.Cluster && m.mayLeave() {
			return &m.bootstrap
		}
	case env.Cluster == m.cfg.Cluster && env.Epoch == m.cfg.Epoch:
		// In a recovery, a member that has its state from before a reset may vote although it could
		// not merge.
		if m.Voting() || recovery && m.hasState(m.self) {
			return &m.next
		}
	}
	return nil
}

// mayLeave reports whether this node may vote for a re-bootstrap of its cluster. It may if it is a
// spare without a quorum, or if it has itself determined that the cluster can never reach a quorum
// again. A survivor that can recover the cluster declines, because an older node may not know how.
func (m *Member) mayLeave() bool {
	if !m.cfg.Has(m.self) && !m.Quorum() {
		return true
	}
	kept, _, _ := m.classifySeats()
	canRecover := slices.Contains(kept, m.self) && m.canRecover(kept)
	return m.needsRecovery() && !m.awaitsFormerMember() && !canRecover
}

// onConfigPrepare handles phase 1a. The promise also lists this node's connections, which the
// proposer needs for removals and resizes.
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

// onConfigAccept handles phase 2a.
func (m *Member) onConfigAccept(env paxos.Envelope, q paxos.ConfigAccept, out *paxos.Output) {
	if q.Vote.Config == nil {
		return
	}
	x := m.configAcceptorFor(env, q.Vote.Recovery, q.Vote.Config.Former)
	if x == nil {
		return
	}
	if x == &m.bootstrap && len(q.Vote.Config.Reset.Sources) == 0 && m.blocksBootstrap(q.Vote.Config.Members(), q.Vote.Config.Former == 0) {
		m.send(paxos.NodeID{Name: env.From.Name}, m.hello(false), out) // the Hello lists the refusals
		return
	}
	if !x.Accept(q.Vote) {
		m.replyConfig(env, paxos.ConfigNack{Ballot: q.Vote.Ballot, Promised: x.Promised}, out)
		return
	}
	m.persist(out)
	m.replyConfig(env, paxos.ConfigAccepted{Ballot: q.Vote.Ballot}, out)
}

// replyConfig replies with the cluster and epoch of the request, which identify the instance.
func (m *Member) replyConfig(env paxos.Envelope, b paxos.Body, out *paxos.Output) {
	out.Messages = append(out.Messages, paxos.Envelope{From: m.self, To: env.From,
		Cluster: env.Cluster, Epoch: env.Epoch, Body: b})
}

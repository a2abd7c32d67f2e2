package membership

import "github.com/paxoskv/paxoskv/internal/paxos"

// Step handles a configuration or merge message.
func (m *Member) Step(now int64, env paxos.Envelope, out *paxos.Output) {
	switch b := env.Body.(type) {
	case paxos.ConfigChosen:
		m.onConfigChosen(now, env, b.Config, out)
		return
	case paxos.ConfigRequest:
		m.onConfigRequest(env, out)
		return
	case paxos.Leave:
		m.onLeave(env.From, b, out)
		return
	case paxos.LeaveReply:
		m.onLeaveReply(env.From, b)
		return
	case paxos.Holdings:
		m.onHoldings(env, b)
		return
	}
	if !m.Admits(&env, out) {
		return
	}
	switch b := env.Body.(type) {
	case paxos.Links:
		m.onLinks(env.From, b.Members, out)
	case paxos.ConfigPrepare:
		m.onConfigPrepare(env, b, out)
	case paxos.ConfigAccept:
		m.onConfigAccept(env, b, out)
	case paxos.ConfigPromise:
		m.onConfigPromise(now, env, b, out)
	case paxos.ConfigNack:
		m.onConfigNack(env, b)
	case paxos.ConfigAccepted:
		m.onConfigAccepted(env, b, out)
	case paxos.MergeRequest:
		m.onMergeRequest(env.From, b, out)
	case paxos.MergeState:
		m.onMergeState(env.From, b, out)
	case paxos.IntactRequest:
		m.onIntactRequest(env.From, out)
	case paxos.Intact:
		m.onIntact(env.From)
	case paxos.VacancyRequest:
		m.onVacancyRequest(env.From, b, out)
	case paxos.Dispensable:
		m.onDispensable(env.From, b)
	case paxos.SummaryRequest, paxos.DifferenceRequest, paxos.Fetch:
		m.onPassRequest(env.From, b, out)
	case paxos.Summary, paxos.Difference, paxos.Fetched:
		switch pass := m.replication.pass; {
		case pass == nil:
		case m.hasRoomForReply(b):
			pass.OnReply(env.From, b)
		default:
			m.postponePass()
		}
	}
}

// Admits reports whether a message belongs to this node's epoch or to a bootstrap. For an older
// epoch it sends the current configuration, and for a newer one it requests the sender's. This is
// the only place where the epochs of requests are compared.
func (m *Member) Admits(env *paxos.Envelope, out *paxos.Output) bool {
	sender := paxos.NodeID{Name: env.From.Name} // the sender may be a member or a proposer, so address the node
	switch {
	case env.Cluster == 0 && env.Epoch == 0:
		return true
	case env.Cluster != m.cfg.Cluster:
		if m.cfg.Cluster == 0 {
			m.send(sender, paxos.ConfigRequest{}, out)
		}
		return false
	case env.Epoch < m.cfg.Epoch:
		m.send(sender, paxos.ConfigChosen{Config: m.cfg}, out)
		return false
	case env.Epoch > m.cfg.Epoch:
		m.send(sender, paxos.ConfigRequest{}, out)
		return false
	}
	return true
}

package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// handle dispatches a message to the observer, the proposer or the replica.
func (n *Node) handle(env *paxos.Envelope, out *paxos.Output) {
	switch env.Body.(type) {
	case paxos.Prepare, paxos.Accept, paxos.Query, paxos.Inspect, paxos.Collect, paxos.Chosen, paxos.Commit:
		n.handleKeyRequest(env, out)
	case paxos.Accepted, paxos.Answer:
		n.stepProposer(env, out)
	default:
		n.handleInfrequent(env, out)
	}
}

// handleKeyRequest passes a request about one key to the replica. The voters cannot change.
func (n *Node) handleKeyRequest(env *paxos.Envelope, out *paxos.Output) {
	key, _ := paxos.KeyOf(env.Body)
	if n.stall.active && !n.admitsStalled(env, out) || n.declines(key, env.Body) {
		return
	}
	n.runReplicaForKey(key, out, func(w *paxos.Output) { n.stepReplica(env, w) })
	n.notifyCandidates(key, out)
}

func (n *Node) stepProposer(env *paxos.Envelope, out *paxos.Output) {
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.Step(*env, w) })
}

// handleInfrequent is handle for the messages that an uncontended operation does not need.
func (n *Node) handleInfrequent(env *paxos.Envelope, out *paxos.Output) {
	if n.routeToObserver(env, out) {
		return
	}
	switch m := env.Body.(type) {
	case paxos.Promise:
		if !m.Collected.IsZero() && env.Epoch == n.Member.Config().Epoch && n.Member.Voting() {
			n.runReplica(out, func(w *paxos.Output) { n.Acceptor.AdoptCollected(m, w) })
		}
	case paxos.Progress: // sent for every batch of every member, so it must not wait for writes
		n.Member.OnProgress(env, m)
		return
	case paxos.Space:
		n.onSpace(env.From, paxos.Forecast{Space: m, Room: capacity.HeadroomOf(&m)})
		return
	case paxos.Forecast:
		n.onSpace(env.From, m)
		return
	case paxos.ValueRequest:
		n.serveValue(env, m, out)
		return
	case paxos.ValueReply:
		n.onValueReply(env.From.Name, m, out)
		return
	}
	if _, ok := paxos.ForProposer(env.Body); ok {
		n.stepProposer(env, out)
		return
	}
	if _, forAcceptor := paxos.KeyOf(env.Body); forAcceptor && n.stall.active && !n.admitsStalled(env, out) {
		return
	}
	step := func(w *paxos.Output) { n.stepReplica(env, w) }
	switch env.Body.(type) {
	case paxos.InventoryRequest, paxos.PrefixRequest, paxos.RangeRequest, paxos.Survey, paxos.CountRequest,
		paxos.Heartbeat: // no single key; the voters cannot change
		n.runReplica(out, step)
		return
	case paxos.Hello, paxos.Holdings:
		n.idle = false
	}
	n.runMember(out, step)
}

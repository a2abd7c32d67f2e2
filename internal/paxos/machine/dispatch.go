package machine

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// handle dispatches a message to its receivers in the table of messages. It ignores a reply that
// only the driver receives.
func (n *Node) handle(env *paxos.Envelope, out *paxos.Output) {
	spec := paxos.SpecOf(env.Body)
	if spec.Receiver.Includes(paxos.Observer) {
		n.handleForObserver(env, spec.IsResponse(), out)
	}
	switch {
	case spec.IsAboutOneKey():
		n.handleKeyRequest(env, out)
	case spec.Receiver.Includes(paxos.Proposer):
		n.handleForProposer(env, out)
	case spec.Receiver.Includes(paxos.Acceptor):
		n.handleForAcceptor(env, out)
	case spec.Receiver.Includes(paxos.Member):
		n.handleForMember(env, out)
	case spec.Receiver.Includes(paxos.Repairer):
		n.handleForRepairer(env, out)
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

// handleForAcceptor passes a request without a single key to the replica. The voters cannot change.
func (n *Node) handleForAcceptor(env *paxos.Envelope, out *paxos.Output) {
	if n.stall.active && !n.admitsStalled(env, out) {
		return
	}
	n.runReplica(out, func(w *paxos.Output) { n.stepReplica(env, w) })
}

// handleForProposer passes a message to the proposer. The local acceptor first adopts the collected
// ballot that a promise reports.
func (n *Node) handleForProposer(env *paxos.Envelope, out *paxos.Output) {
	if m, isPromise := env.Body.(paxos.Promise); isPromise && !m.Collected.IsZero() {
		if env.Epoch == n.Member.Config().Epoch && n.Member.Voting() {
			n.runReplica(out, func(w *paxos.Output) { n.Acceptor.AdoptCollected(m, w) })
		}
	}
	n.runVolatile(out, func(w *paxos.Output) { n.proposer.Step(*env, w) })
}

// handleForMember passes a message to the member, whose step may change the voters.
func (n *Node) handleForMember(env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.Progress: // sent for every batch of every member, so it must not wait for writes
		n.Member.OnProgress(env, m)
		return
	case paxos.Space:
		n.onSpace(env.From, paxos.Forecast{Space: m, Room: capacity.HeadroomOf(&m)})
		return
	case paxos.Forecast:
		n.onSpace(env.From, m)
		return
	case paxos.Hello, paxos.Holdings:
		n.idle = false
	}
	n.runMember(out, func(w *paxos.Output) { n.stepReplica(env, w) })
}

// handleForRepairer serves a request for a value, or passes the reply to the fetch that awaits it.
func (n *Node) handleForRepairer(env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.ValueRequest:
		n.serveValue(env, m, out)
	case paxos.ValueReply:
		n.onValueReply(env.From.Name, m, out)
	}
}

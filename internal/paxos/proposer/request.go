package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// sendRequest makes m the operation's pending request with the given round number, sends it, and
// schedules its timeout.
func (p *Proposer) sendRequest(o *op, ph phase, round uint64, to []paxos.NodeID, m paxos.Body, out *paxos.Output) {
	if o.round != round {
		p.forgetRound(o)
		p.round.Set(round, o)
	}
	o.phase, o.round, o.message, o.since, o.resends = ph, round, m, p.monotonic, 0
	p.rtt.startSample(p.monotonic, round, ph == accepting, to)
	p.sendMessage(o, out, to...)
	if !p.scheduleFirstCheck(o) {
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: o.id, Round: round})
	}
}

// cancelRequest ends an operation's pending request, and with it the use of the replies.
func (p *Proposer) cancelRequest(o *op) {
	p.forgetRound(o)
	p.endShare(o)
}

// forgetRound makes an operation ignore further replies to its pending request.
func (p *Proposer) forgetRound(o *op) {
	if o.round != 0 {
		p.round.Delete(o.round)
		o.round = 0
	}
}

// sendMessage sends the operation's pending request to the given members.
func (p *Proposer) sendMessage(o *op, out *paxos.Output, to ...paxos.NodeID) {
	for _, n := range to {
		out.Send(p.cfg, p.id, n, p.requestFor(n, o.message)).Direct = o.direct
	}
}

// send sends a message that is not tracked as a pending request.
func (p *Proposer) send(m paxos.Body, out *paxos.Output, to ...paxos.NodeID) {
	for _, n := range to {
		out.Send(p.cfg, p.id, n, m)
	}
}

// unanswered lists the members that have not replied to the pending request.
func (o *op) unanswered() []paxos.NodeID {
	switch o.phase {
	case querying:
		return o.read.answers.Unanswered()
	case surveying:
		return o.read.survey.replies.Unanswered()
	case fastPreparing, fastAccepting, preparing:
		return o.promises.Unanswered()
	case inspecting:
		return o.inspection.replies.Unanswered()
	case accepting:
		return o.accepts.Unanswered()
	}
	return nil
}

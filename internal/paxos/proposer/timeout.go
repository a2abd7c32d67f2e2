package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// maxRepeatableResends is how often the request of a repeatable operation is resent.
const maxRepeatableResends = 3

// Fire handles an expired timer.
func (p *Proposer) Fire(t paxos.Timer, out *paxos.Output) {
	switch t.Kind {
	case paxos.TimerCollect:
		p.collectNow(t.Key, out)
	case paxos.TimerPermit:
		p.onPermitExpired(t, out)
	default:
		if o := p.round.Items[t.Round]; o != nil && o.id == t.Op {
			p.fire(o, t, out)
		}
	}
}

// fire handles the expiry of an operation's timer. The phases that are missing here have no timer.
// fastAccepting, preparing and accepting share the round number of their ballot, so the timer of
// one may fire in a later one.
func (p *Proposer) fire(o *op, t paxos.Timer, out *paxos.Output) {
	switch o.phase {
	case postponed:
		p.resume(o, out)
	case backingOff:
		p.onBackoffExpired(o, out)
	case awaitingPermit:
		p.resendPermit(o, t, out)
	case awaitingDeadline:
		p.query(o, out)
	case querying:
		p.onQueryTimeout(o, t, out)
	case surveying:
		p.onSurveyTimeout(o, t, out)
	case fastAccepting:
		p.onFastTimeout(o, t, out)
	case preparing:
		p.onPrepareTimeout(o, t, out)
	case inspecting:
		p.onInspectTimeout(o, out)
	case accepting:
		p.onAcceptTimeout(o, t, out)
	}
}

// onBackoffExpired starts the next round. A TakePermit has none, and its caller continues without a
// permit.
func (p *Proposer) onBackoffExpired(o *op, out *paxos.Output) {
	if o.req.Kind == paxos.TakePermit {
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	p.prepare(o, out)
}

// onQueryTimeout stops waiting for further replies if a round can decide instead. A collect needs
// the replies of all members.
func (p *Proposer) onQueryTimeout(o *op, t paxos.Timer, out *paxos.Output) {
	switch {
	case p.mustAbandon(o):
		p.abandon(o, out)
	case o.req.Kind != paxos.CollectTombstone && o.read.answers.Outcome() == paxos.Reached && !p.awaitsMoreAnswers(o):
		p.startRound(o, out) // a quorum replied and disagrees
	default:
		p.resend(o, t, out)
	}
}

// onSurveyTimeout ends a survey or resends its request.
func (p *Proposer) onSurveyTimeout(o *op, t paxos.Timer, out *paxos.Output) {
	switch {
	case p.mustAbandon(o):
		p.abandon(o, out)
	case p.isSurveyOver(o):
		p.endLateSurvey(o, out)
	default:
		p.resend(o, t, out)
	}
}

// onFastTimeout leaves the fast path. A provisional proposal continues at its ballot, which has no
// entry yet. Any other needs a new ballot.
func (p *Proposer) onFastTimeout(o *op, t paxos.Timer, out *paxos.Output) {
	if !o.isProvisional() {
		p.prepare(o, out)
		return
	}
	p.leaveFastPath(o, out)
	if o.isPreparing(t.Round) {
		p.onPrepareTimeout(o, t, out)
	}
}

// onPrepareTimeout resends the Prepare, unless the round is lost or can continue without the
// missing promises.
func (p *Proposer) onPrepareTimeout(o *op, t paxos.Timer, out *paxos.Output) {
	switch {
	case p.mustAbandon(o):
		p.abandon(o, out)
	case o.promises.Refused():
		p.lose(o, out) // the members that could outvote the Nack are not replying
	default:
		o.resends++
		if o.stopsAwaitingValue() {
			p.onPromiseQuorum(o, out)
		}
		if o.isPreparing(t.Round) {
			p.sendToUnanswered(o, t, out)
		}
	}
}

// isPreparing reports whether o still waits for the promises of a round.
func (o *op) isPreparing(round uint64) bool { return o.phase == preparing && o.round == round }

// onInspectTimeout decides with the replies so far. A missing reply does not count as a suspicion.
func (p *Proposer) onInspectTimeout(o *op, out *paxos.Output) {
	if p.mustAbandon(o) {
		p.abandon(o, out)
		return
	}
	p.inspectOrDecide(o, out)
}

// onAcceptTimeout resends the Accept, unless the round is lost.
func (p *Proposer) onAcceptTimeout(o *op, t paxos.Timer, out *paxos.Output) {
	switch {
	case t.Kind == paxos.TimerBackoff:
		// onFastNonVote has armed this timer, and another member has voted since.
	case p.mustAbandon(o):
		p.abandon(o, out)
	case o.accepts.Refused():
		p.lose(o, out) // the members that could outvote the Nack are not replying
	default:
		p.resend(o, t, out)
	}
}

// mustAbandon reports whether a request that has timed out is not worth resending in any phase: it
// lacks its direct connections, or members are unreachable and a later sweep retries.
func (p *Proposer) mustAbandon(o *op) bool {
	return p.lacksDirectQuorum(o) || o.isRepeatable() && o.resends >= maxRepeatableResends
}

// abandon postpones or finishes an operation for which mustAbandon holds.
func (p *Proposer) abandon(o *op, out *paxos.Output) {
	if p.lacksDirectQuorum(o) {
		p.postpone(o, out)
		return
	}
	p.finish(o, paxos.Result{Kind: paxos.Done}, out)
}

// resend counts a timeout of the pending request, and sends the request again.
func (p *Proposer) resend(o *op, t paxos.Timer, out *paxos.Output) {
	o.resends++
	p.sendToUnanswered(o, t, out)
}

// sendToUnanswered sends the pending request to the members that have not replied, and arms t again
// with a longer delay.
func (p *Proposer) sendToUnanswered(o *op, t paxos.Timer, out *paxos.Output) {
	p.rtt.onResend(p.monotonic, o.round)
	p.sendMessage(o, out, o.unanswered()...)
	t.Attempt++
	out.Timers = append(out.Timers, t)
}

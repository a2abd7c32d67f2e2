package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// Step handles a message for the proposer. Permit requests are addressed to the member, in any
// incarnation. Replies addressed to an earlier incarnation of this node are dropped.
func (p *Proposer) Step(env paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.PermitRequest:
		p.onPermitRequest(env.From, m, out)
	case paxos.PermitDone:
		p.onPermitDone(env.From, m, out)
	default:
		if env.To == p.id {
			p.onReply(&env, out)
		}
	}
}

// route returns the operation that waits for a reply, or nil. The reply must be from the current
// cluster and epoch, and have the round number of the operation's pending request.
func (p *Proposer) route(env *paxos.Envelope, round uint64) *op {
	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return nil
	}
	return p.round.Items[round]
}

// routeBallot returns the operation that is running a round at ballot b, in any phase, or nil.
func (p *Proposer) routeBallot(env *paxos.Envelope, b paxos.Ballot) *op {
	if o := p.route(env, b.Counter); o != nil && o.ballot == b {
		return o
	}
	return nil
}

func (p *Proposer) onReply(env *paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.Answer:
		if o := p.route(env, m.Round); o != nil && o.phase == querying && m.Key == o.req.Key {
			p.onAnswer(o, env.From, &m, out)
		}
	case paxos.Surveyed:
		if o := p.route(env, m.Round); o != nil && o.phase == surveying {
			p.onSurveyed(o, env.From, &m, out)
		}
	case paxos.Promise:
		p.onPromise(env, m, out)
	case paxos.Inspected:
		if o := p.route(env, m.Round); o != nil && o.phase == inspecting && m.Key == o.req.Key {
			o.inspection.replies.Yes(env.From, m.Tie)
			if o.inspection.replies.Answered() {
				p.inspectOrDecide(o, out)
			}
		}
	case paxos.Accepted:
		p.onAccepted(env, m, out)
	case paxos.Nack:
		p.onNack(env, m, out)
	case paxos.PermitGrant:
		p.onPermitGrant(env.From, m, out)
	}
}

// onPromise handles a promise according to the phase of its round.
func (p *Proposer) onPromise(env *paxos.Envelope, m paxos.Promise, out *paxos.Output) {
	o := p.routeBallot(env, m.Ballot)
	if o == nil || m.Voted && !o.isProvisional() {
		return
	}
	if (o.phase == preparing || o.phase == fastAccepting) && !p.mayKeep(o, &m.Vote, len(p.members), preparing) {
		return
	}
	if m.Voted {
		p.expand(o, &m)
	}
	switch o.phase {
	case fastPreparing:
		if o.promises.Yes(env.From, m) {
			p.sendEntry(o, out)
		}
	case fastAccepting:
		if o.promises.Yes(env.From, m) {
			if m.Voted {
				o.fast.votes.Yes(env.From, struct{}{})
			}
			p.onFastReply(o, out)
		}
	case preparing:
		o.promises.Yes(env.From, m)
		if o.promises.Outcome() == paxos.Reached {
			p.onPromiseQuorum(o, out)
		}
	case accepting:
		if m.Voted && o.completesFastQuorum(env.From) {
			p.onChosen(o, out)
		} else if !m.Voted && o.fast.needsOneVote { // a fast put reached phase 2 without this member
			p.sendMessage(o, out, env.From)
		}
	}
}

// onAccepted counts a vote. If Q is 2, it may be the reply to a fast Prepare.
func (p *Proposer) onAccepted(env *paxos.Envelope, m paxos.Accepted, out *paxos.Output) {
	o := p.routeBallot(env, m.Ballot)
	switch {
	case o == nil:
		if b := p.collects.open.Items[m.Ballot.Counter]; b != nil {
			p.onLateVote(b, env, m)
		}
	case o.phase == fastAccepting:
		if o.promises.Yes(env.From, paxos.Promise{Key: m.Key, Ballot: m.Ballot}) { // a member that voted has promised too
			o.fast.votes.Yes(env.From, struct{}{})
			p.onFastReply(o, out)
		}
	case o.phase == accepting:
		o.accepts.Yes(env.From, struct{}{})
		if o.accepts.Outcome() == paxos.Reached || o.completesFastQuorum(env.From) {
			p.onChosen(o, out)
		}
	}
}

// onNack counts a rejection. The round continues while a quorum is still possible.
func (p *Proposer) onNack(env *paxos.Envelope, m paxos.Nack, out *paxos.Output) {
	p.counter.Observe(m.Promised)
	if m.Unsupported {
		p.onSuspectsUnsupported(env, m.Key, out)
		return
	}
	o := p.routeBallot(env, m.Ballot)
	if o == nil {
		return
	}
	switch o.phase {
	case fastPreparing:
		p.lose(o, out)
	case fastAccepting:
		o.promises.No(env.From)
		p.onFastReply(o, out)
	case preparing:
		contended := o.promises.Refused()
		counts := o.promises.No(env.From)
		switch outcome := o.promises.Outcome(); {
		case outcome == paxos.Impossible:
			p.lose(o, out)
		case outcome == paxos.Reached:
			p.onPromiseQuorum(o, out) // an erasure was waiting for this reply: see awaitsMoreSuspicions
		case counts && !contended && m.Promised == m.Ballot:
			p.prepare(o, out) // no contention: the promise was lost, and a member never repeats one
		}
	case accepting:
		// A member rejects a duplicated Prepare because of its own promise. That does not affect
		// its vote.
		if m.Promised == m.Ballot {
			return
		}
		counts := o.accepts.No(env.From)
		if o.accepts.Outcome() == paxos.Impossible {
			p.lose(o, out)
		} else if counts && env.From == p.localMember && o.fast.needsOneVote && o.isProvisional() {
			p.sendMessage(o, out, o.unanswered()...) // the provisional voters have not been sent the Accept
		}
	}
}

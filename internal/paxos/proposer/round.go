package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// sendRequest sends a question to the named members, under a new round number.
func (p *Proposer) sendRequest(o *op, ph phase, round uint64, to []paxos.NodeID, m paxos.Body, out *paxos.Output) {
	if o.round != round {
		p.cancelRequest(o)
		p.round.Set(round, o)
	}
	o.phase, o.round, o.message, o.since, o.resends = ph, round, m, p.monotonic, 0
	p.rtt.startSample(p.monotonic, round, to)
	p.sendMessage(o, out, to...)
	if !p.scheduleFirstCheck(o) {
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerResend, Attempt: 1, Op: o.id, Round: round})
	}
}

// cancelRequest forgets the question of an operation: its answers are ignored from now on.
func (p *Proposer) cancelRequest(o *op) {
	if o.round != 0 {
		p.round.Delete(o.round)
		o.round = 0
	}
}

// sendMessage sends members the question of this round.
func (p *Proposer) sendMessage(o *op, out *paxos.Output, to ...paxos.NodeID) {
	for _, n := range to {
		out.Messages = append(out.Messages, paxos.Envelope{From: p.id, To: n, Cluster: p.cfg.Cluster, Epoch: p.cfg.Epoch, Body: o.message, Direct: o.direct})
	}
}

// send sends a message that is no question of a round.
func (p *Proposer) send(m paxos.Body, out *paxos.Output, to ...paxos.NodeID) {
	for _, n := range to {
		out.Messages = append(out.Messages, paxos.Envelope{From: p.id, To: n, Cluster: p.cfg.Cluster, Epoch: p.cfg.Epoch, Body: m})
	}
}

// startRound starts a round for an operation, now or when its turn in the line of its key
// comes.
func (p *Proposer) startRound(o *op, out *paxos.Output) {
	if o.ownsKey {
		p.prepare(o, out)
	} else {
		p.enqueue(o, out)
	}
}

// prepare opens a round at a new ballot: phase 1.
func (p *Proposer) prepare(o *op, out *paxos.Output) {
	if p.lacksDirectQuorum(o) {
		p.park(o, out)
		return
	}
	if p.lacksQuorum() {
		p.awaitQuorum(o, out)
		return
	}
	o.promises.Start(p.members, p.cfg.Quorum())
	o.inspected.Start(nil, 0)
	o.tie = 0
	o.ballot, o.opened, o.openedAt = paxos.Ballot{Counter: p.counter.Draw(p.now), Proposer: p.id}, p.monotonic, p.now
	if !p.tryFast(o, out) {
		p.sendRequest(o, preparing, o.ballot.Counter, p.members, paxos.Prepare{Key: o.req.Key, Ballot: o.ballot}, out)
	}
}

// lacksQuorum says whether this node reaches too few members for a quorum. Then it begins no rounds: its own acceptor would
// keep a promise for good, for each key that is asked for.
func (p *Proposer) lacksQuorum() bool { return len(p.reached) > 0 && len(p.reached) < p.cfg.Quorum() }

// lacksDirectQuorum says whether an operation that asks straight has too few members to ask.
func (p *Proposer) lacksDirectQuorum(o *op) bool { return o.direct && len(p.up) < p.cfg.Quorum() }

// awaitQuorum looks again later whether there is a quorum. An operation without a caller ends: a sweep
// begins it again.
func (p *Proposer) awaitQuorum(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	o.phase = waiting
	if o.isRepeatable() {
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	p.backOff(o, maxBackoffAttempt, out)
}

// maxBackoffAttempt is the attempt that has the longest pauses.
const maxBackoffAttempt = 16

// onPromiseQuorum handles the promises of a quorum. First the members that do not hold the entry
// are asked about its ties; then the table decides.
func (p *Proposer) onPromiseQuorum(o *op, out *paxos.Output) {
	v := p.view(o)
	if v.cur.Entry.Live() && len(v.cur.Entry.Ties) > 0 && !v.erasable {
		if s := o.promisersWithout(v.cur.Entry); len(s) > 0 {
			p.inspect(o, s, v.cur.Entry.Ties, out)
			return
		}
		if p.awaitsMoreSuspicions(o, v.suspects) {
			return
		}
	}
	p.inspectOrDecide(o, out)
}

// inspectOrDecide has the table decide. If a quorum suspects an entry with several ties, those who promised are asked about one after
// the other before that.
func (p *Proposer) inspectOrDecide(o *op, out *paxos.Output) {
	v := p.view(o)
	if e := v.cur.Entry; e.Live() && !v.erasable && (o.tie > 0 || v.suspects >= p.cfg.Quorum()) {
		if ties := suspectableTies(e); o.tie < len(ties) {
			var promisers []paxos.NodeID
			o.promises.Each(func(n paxos.NodeID, _ *paxos.Promise) { promisers = append(promisers, n) })
			o.tie++
			p.inspect(o, promisers, ties[o.tie-1:o.tie], out)
			return
		}
	}
	p.apply(o, v, out)
}

// inspect asks members about ties of the entry that the round has found.
func (p *Proposer) inspect(o *op, who []paxos.NodeID, ties []paxos.Tie, out *paxos.Output) {
	o.inspected.Start(who, len(who))
	round := p.counter.Draw(p.now)
	p.sendRequest(o, inspecting, round, who, paxos.Inspect{Key: o.req.Key, Round: round, Ties: ties}, out)
}

// apply carries out the decision of the table.
func (p *Proposer) apply(o *op, v view, out *paxos.Output) {
	o.plan = decide(&o.req, o.ballot, v)
	switch e := o.plan.propose; {
	case e == nil:
		p.finish(o, o.plan.result, out)
		return
	case e.Rev == o.ballot && o.req.Window.Expired(o.ballot):
		p.finish(o, paxos.Result{Kind: paxos.Expired, Sent: o.sent()}, out)
		return
	case e.Rev == o.ballot && !e.Rises():
		p.counter.Observe(e.After)
		p.prepare(o, out)
		return
	}
	o.noteSent()
	o.accepts.Start(p.members, p.cfg.Quorum())
	p.sendRequest(o, accepting, o.ballot.Counter, p.members,
		paxos.Accept{Key: o.req.Key, Ballot: o.ballot, Entry: o.plan.propose}, out)
}

// onChosen: a quorum accepted the ballot, so its entry is chosen.
func (p *Proposer) onChosen(o *op, out *paxos.Output) {
	e := o.plan.propose
	p.send(paxos.Chosen{Key: o.req.Key, Ballot: o.ballot}, out, p.members...)
	if e.Tombstone {
		out.Learned = append(out.Learned, paxos.Learned{Cluster: p.cfg.Cluster, Key: o.req.Key, Entry: e})
		p.scheduleCollect(o)
	}
	if o.req.Kind == paxos.CollectTombstone && o.collects < 3 {
		o.collects++
		p.query(o, out) // what does every member hold now?
		return
	}
	p.finish(o, o.plan.result, out)
}

// A fast put takes one round trip if two members are a quorum. First this node's own
// acceptor promises a ballot. Then the prepare to the others carries the entry that
// follows from what the own acceptor holds. A member that knows nothing newer votes for
// it at once: its promise and the own one are phase 1, and its vote is an ordinary vote.
// docs/protocol.md has the rules and their reasons.

// PutFast makes the proposer put fast if may allows it for the key. The node provides
// may, because it can look at its acceptor: for a key with a live entry, a fast put would
// be wasted.
func (p *Proposer) PutFast(may func(*paxos.Request) bool) { p.mayPutFast = may }

// tryFast makes a new round a fast put or erasure, if one is allowed. An operation tries that only once.
func (p *Proposer) tryFast(o *op, out *paxos.Output) bool {
	if o.req.Kind == paxos.Settle || o.req.Window.Expired(o.ballot) {
		return false
	}
	if !o.req.Changes() || o.req.IsRetry() || o.triedFast || p.localMember.IsZero() || p.cfg.Quorum() != 2 || p.mayPutFast == nil || !p.mayPutFast(&o.req) {
		return false
	}
	if p.local != nil {
		if m, ok := p.local.Promise(o.req.Key, o.ballot, out); ok {
			o.promises.Yes(p.localMember, m)
			p.sendEntry(o, out)
			return true
		}
	}
	p.cancelRequest(o)
	o.phase, o.round = fastPreparing, o.ballot.Counter
	p.round.Set(o.round, o)
	// This needs no timer, because messages to the own acceptor are not lost.
	p.send(paxos.Prepare{Key: o.req.Key, Ballot: o.ballot}, out, p.localMember)
	return true
}

// sendEntry sends the entry that follows from what the own acceptor holds. If none does, as that
// may be alive or somebody may have erased it, the round continues as an ordinary one.
func (p *Proposer) sendEntry(o *op, out *paxos.Output) {
	v := p.view(o)
	// One suspicion ends nothing. So the others vote only if they share it. With several ties they might suspect
	// another one.
	suspects := v.suspects > 0 && !v.erasable && o.req.Kind != paxos.Release && len(suspectableTies(v.cur.Entry)) == 1
	v.erasable = v.erasable || suspects
	o.plan = decide(&o.req, o.ballot, v)
	e := o.plan.propose
	switch {
	case e == nil || e.Rev != o.ballot: // for anything else it takes the promises of a quorum
		p.sendRequest(o, preparing, o.ballot.Counter, p.others, paxos.Prepare{Key: o.req.Key, Ballot: o.ballot}, out)
		return
	case !e.Rises():
		p.counter.Observe(e.After)
		p.prepare(o, out)
		return
	}
	o.triedFast = true
	o.noteSent()
	m := paxos.Prepare{Key: o.req.Key, Ballot: o.ballot, Entry: e, Over: v.cur.Ballot}
	if suspects {
		m.Ballot = paxos.Ballot{}
	}
	p.sendRequest(o, fastAccepting, o.ballot.Counter, p.others, m, out)
}

// suspected is called when a member does not know prepares that carry a suspicion. An ordinary round
// follows.
func (p *Proposer) suspected(env *paxos.Envelope, key paxos.Key, out *paxos.Output) {
	o := p.first(key)
	if o == nil || o.phase != fastAccepting || env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return
	}
	if m, ok := o.message.(paxos.Prepare); ok && m.Suspects() {
		p.prepare(o, out)
	}
}

// onFastNonVote continues after a member answered a fast put without a vote.
func (p *Proposer) onFastNonVote(o *op, out *paxos.Output) {
	switch {
	case !o.promises.Answered():
		// One round trip has passed. The others may still vote, or be away. Who does not share a suspicion
		// may do so in a moment.
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerBackoff, Attempt: 1, Op: o.id, Round: o.round})
		return
	case o.promises.Refused():
		p.lose(o, out) // a refusal does not say whether there was a vote before
		return
	}
	// Nobody voted, and nobody will: each member promises a ballot once.
	o.req.Sent = nil
	v := p.view(o)
	if o.plan = decide(&o.req, o.ballot, v); o.plan.propose == nil {
		p.finish(o, o.plan.result, out)
		return
	}
	// The ballot never carries another entry.
	if v.cur.Entry.Live() && !v.erasable {
		p.lose(o, out) // that entry is about to be chosen
	} else {
		p.prepare(o, out)
	}
}

// onFirstFastVote continues after the first vote. Phase 1 is complete, so the own acceptor votes
// too, and members that promised without a vote are asked for one.
func (p *Proposer) onFirstFastVote(o *op, by paxos.NodeID, out *paxos.Output) {
	m := paxos.Accept{Key: o.req.Key, Ballot: o.ballot, Entry: o.plan.propose}
	// Who does not share a suspicion only promises. Tombstones are sent again by the burials.
	if q, ok := o.message.(paxos.Prepare); ok && q.Suspects() && !m.Entry.Tombstone {
		p.send(m, out, o.promises.Unanswered()...)
	}
	if o.promises.Count() == 2 && p.local != nil && p.local.Vote(m, out) {
		o.voted = true
		p.onChosen(o, out)
		return
	}
	o.accepts.Start(p.members, p.cfg.Quorum())
	o.accepts.Yes(by, struct{}{})
	p.sendRequest(o, accepting, o.ballot.Counter, nil, m, out)
	o.promises.Each(func(n paxos.NodeID, _ *paxos.Promise) {
		if n != by {
			p.sendMessage(o, out, n)
		}
	})
}

// Step handles a message for the proposer. Requests to a primary are addressed to the
// member, whichever life it has. An answer to an earlier life of this node is dropped.
func (p *Proposer) Step(env paxos.Envelope, out *paxos.Output) {
	switch m := env.Body.(type) {
	case paxos.TurnRequest:
		p.onTurnRequest(env.From, m, out)
	case paxos.TurnDone:
		p.onTurnDone(env.From, m, out)
	default:
		if env.To == p.id {
			p.onReply(&env, out)
		}
	}
}

// route finds the operation that waits for an answer. The answer must be of this cluster
// and epoch, and for the round of the operation's last question; all others are dropped
// here.
func (p *Proposer) route(env *paxos.Envelope, round uint64) *op {
	if env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return nil
	}
	return p.round.Items[round]
}

// routeBallot finds the operation that is in a round at a ballot, in any phase.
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
	case paxos.Promise:
		p.onPromise(env, m, out)
	case paxos.Inspected:
		if o := p.route(env, m.Round); o != nil && o.phase == inspecting && m.Key == o.req.Key {
			o.inspected.Yes(env.From, m.Tie)
			if o.inspected.Answered() {
				p.inspectOrDecide(o, out)
			}
		}
	case paxos.Accepted:
		p.onAccepted(env, m, out)
	case paxos.Nack:
		p.onNack(env, m, out)
	case paxos.TurnGrant:
		p.onTurnGrant(env.From, m, out)
	}
}

// onPromise counts a promise, in whichever phase the round of this ballot is.
func (p *Proposer) onPromise(env *paxos.Envelope, m paxos.Promise, out *paxos.Output) {
	o := p.routeBallot(env, m.Ballot)
	if o == nil {
		return
	}
	switch o.phase {
	case fastPreparing:
		if o.promises.Yes(env.From, m) {
			p.sendEntry(o, out)
		}
	case fastAccepting:
		if o.promises.Yes(env.From, m) {
			p.onFastNonVote(o, out)
		}
	case preparing:
		o.promises.Yes(env.From, m)
		if o.promises.Outcome() == paxos.Reached {
			p.onPromiseQuorum(o, out)
		}
	case accepting: // a fast put went on without it
		p.sendMessage(o, out, env.From)
	}
}

// onAccepted handles a vote. On a fast put it may be the first.
func (p *Proposer) onAccepted(env *paxos.Envelope, m paxos.Accepted, out *paxos.Output) {
	o := p.routeBallot(env, m.Ballot)
	switch {
	case o == nil:
		if b := p.collects.open.Items[m.Ballot.Counter]; b != nil {
			p.onLateVote(b, env, m)
		}
	case o.phase == fastAccepting:
		if o.promises.Yes(env.From, paxos.Promise{Key: m.Key, Ballot: m.Ballot}) { // a member that voted has promised too
			p.onFirstFastVote(o, env.From, out)
		}
	case o.phase == accepting:
		if o.accepts.Yes(env.From, struct{}{}); o.accepts.Outcome() == paxos.Reached {
			p.onChosen(o, out)
		}
	}
}

// onNack counts a refusal. The round continues while a quorum is still possible.
func (p *Proposer) onNack(env *paxos.Envelope, m paxos.Nack, out *paxos.Output) {
	p.counter.Observe(m.Promised)
	if m.Ballot.IsZero() {
		p.suspected(env, m.Key, out)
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
		p.onFastNonVote(o, out)
	case preparing:
		contended := o.promises.Refused()
		counts := o.promises.No(env.From)
		switch outcome := o.promises.Outcome(); {
		case outcome == paxos.Impossible:
			p.lose(o, out)
		case outcome == paxos.Reached:
			p.onPromiseQuorum(o, out) // it has waited for this answer: see hearsMore
		case counts && !contended && m.Promised == m.Ballot:
			p.prepare(o, out) // its promise was lost, and it gives none twice; nobody competes
		}
	case accepting:
		// A prepare that arrives twice is refused because of its own promise. That does not affect votes.
		if m.Promised == m.Ballot {
			return
		}
		o.accepts.No(env.From)
		if o.accepts.Outcome() == paxos.Impossible {
			p.lose(o, out)
		}
	}
}

// Fire handles a timer whose pause is over.
func (p *Proposer) Fire(t paxos.Timer, out *paxos.Output) {
	switch t.Kind {
	case paxos.TimerCollect:
		p.collectNow(t.Key, out)
	case paxos.TimerTurn:
		p.onTurnExpired(t, out)
	default:
		if o := p.round.Items[t.Round]; o != nil && o.id == t.Op {
			p.fire(o, t, out)
		}
	}
}

func (p *Proposer) fire(o *op, t paxos.Timer, out *paxos.Output) {
	switch {
	case t.Kind == paxos.TimerBackoff && o.phase == accepting: // a fast put has got its vote meanwhile
	case t.Kind == paxos.TimerBackoff && o.req.Kind == paxos.Erase && !o.ownsKey:
		p.query(o, out) // see stands
	case t.Kind == paxos.TimerBackoff && !o.ownsKey:
		p.enqueue(o, out) // it stood aside
	case t.Kind == paxos.TimerBackoff, o.phase == fastAccepting:
		p.prepare(o, out)
	case o.phase == waiting:
		p.resendTurn(o, t, out)
	case p.lacksDirectQuorum(o):
		p.park(o, out)
	case o.isRepeatable() && o.resends >= 3:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out) // members are away: a later sweep tries again
	case o.phase == querying && o.req.Kind != paxos.CollectTombstone && o.answers.Outcome() == paxos.Reached && !p.awaitsMoreAnswers(o):
		p.startRound(o, out) // a quorum answered and does not agree
	case o.phase == inspecting:
		p.inspectOrDecide(o, out) // a missing answer does not count as suspicion
	case o.phase == preparing && o.promises.Refused(), o.phase == accepting && o.accepts.Refused():
		p.lose(o, out) // those that might still outvote the refusal are silent
	default:
		o.resends++
		p.rtt.onResend(p.monotonic, o.round)
		p.sendMessage(o, out, o.unanswered()...)
		t.Attempt++
		out.Timers = append(out.Timers, t)
	}
}

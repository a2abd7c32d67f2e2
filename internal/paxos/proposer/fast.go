package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// A fast put takes one round trip. The local acceptor first promises a ballot. The Prepare to the
// other members then carries the entry that follows from the local state. A member that stores
// nothing newer votes for it immediately. Q - 1 such votes and the local promise complete phase 1.
// See "The fast path" in docs/internals/protocol.md.
//
// If the local acceptor stores a live entry whose ties hold, an ordinary round runs instead. The
// Prepare carries a successor in the same way if the local acceptor stores the entry that a swap,
// delete or release names, or an entry with a tie that is gone. If it only suspects the tie, the
// Prepare has Suspects, and the members that vote must share the suspicion. A quorum has then
// suspected the entry in one round, and an ordinary round would have reached the same decision from
// these replies. A member does not vote if the ballot is older, by its own clock, than the
// suspicion window.
//
// The entry is chosen once a fast quorum has voted, of which the local acceptor votes last. With
// four or more members, the other votes are provisional: see provisional.go.
//
// allowsFastPath decides whether a round starts on this path. The local promise may arrive later,
// and justifiesFastEntry then decides whether the round stays on it.

// allowsFastPath reports whether the new round of o starts on the fast path. It has no effect.
func (p *Proposer) allowsFastPath(o *op) bool {
	r := &o.req
	switch {
	case !r.ExpectsWrite(), r.Kind == paxos.Settle:
		// Such a round usually re-accepts an entry, and only a new entry can be proposed fast.
		return false
	case o.needsValue:
		// The local promise may have a stub instead of the value that the decision needs.
		return false
	case r.Class == paxos.ClassRestore:
		// The members may lack the room to write a provisional vote and then a vote.
		return false
	case r.IsRetry():
		// Only the promises of a quorum show whether the write's earlier entry was chosen.
		return false
	case o.fast.tried:
		// The fast proposal has failed, and another from the same local state would fail too.
		return false
	case p.localMember.IsZero():
		// A spare has no acceptor from whose state the entry could follow.
		return false
	case !p.expectsFastQuorum():
		// An ordinary round would finish sooner.
		return false
	case p.local.Stalled():
		// A fast proposal waits for the promise of the local acceptor.
		return false
	case !p.local.HasRoomFor(r):
		// A fast quorum includes the vote of the local acceptor.
		return false
	case !p.local.HasQuorum():
		// An ordinary round fails before it proposes anything, so its result is definite.
		return false
	case p.local.HasLiveEntry(r.Key):
		// The entry stays, and there is nothing to propose, unless the request names it.
		return (r.Kind == paxos.Release || r.Swaps()) && p.local.Entry(r.Key).Covers(r.Rev)
	}
	return true
}

// prepareFast starts the new round of o with the promise of the local acceptor alone.
func (p *Proposer) prepareFast(o *op, out *paxos.Output) {
	o.fast.rev = o.ballot
	if p.cfg.Quorum() > 2 { // the rev of a provisional proposal is below the round's ballot
		o.ballot.Counter = p.counter.Draw(p.now)
	}
	if o.req.Window.Expired(o.ballot) { // no entry may be created at this ballot
		p.sendPrepare(o, p.members, out)
		return
	}
	if m, ok := p.local.Promise(o.req.Key, o.ballot, out); ok {
		o.promises.Yes(p.localMember, m)
		p.sendEntry(o, out)
		return
	}
	p.forgetRound(o)
	o.phase, o.round = fastPreparing, o.ballot.Counter
	p.round.Set(o.round, o)
	// No timer is needed, because the local acceptor loses no message that needs no value.
	p.send(paxos.Prepare{Key: o.req.Key, Ballot: o.ballot, AllowsStub: true}, out, p.localMember)
}

// plansFastEntry reports whether the plan of o creates a new entry at the rev of its fast proposal.
func (o *op) plansFastEntry() bool { return o.plan.propose != nil && o.plan.propose.Rev == o.fast.rev }

// justifiesFastEntry reports whether the local promise, which v summarizes, is enough to send the
// planned entry. verdict is that of the entry's admission. It has no effect.
func (p *Proposer) justifiesFastEntry(o *op, v view, verdict capacity.Verdict) bool {
	switch {
	case !o.plansFastEntry():
		// A result, or an entry to re-accept, needs the promises of a quorum.
		return false
	case verdict != capacity.Admit:
		// So does a refusal, because a put must still return an existing value.
		return false
	case o.promises.Of(p.localMember).Vote.Provisional != nil:
		// The entry of that vote may be chosen, so the local acceptor would not vote for this one.
		return false
	case !v.cur.Ballot.Less(o.fast.rev):
		// The local acceptor would not vote for an entry whose rev is not above its last vote.
		return false
	}
	return true
}

// sendEntry sends a Prepare with the entry that follows from the local acceptor's promise. If the
// local state alone justifies no new entry, the round continues as an ordinary one.
func (p *Proposer) sendEntry(o *op, out *paxos.Output) {
	v := p.view(o)
	// One suspicion erases nothing, so the other members vote only if they share it. That is not
	// enough for an entry with several ties, of which they might suspect a different one.
	suspects := v.suspects > 0 && !v.erasable && o.req.Kind != paxos.Release && len(suspectableTies(v.cur.Entry)) == 1
	suspects = suspects && p.showsTime(o.ballot)
	v.erasable = v.erasable || suspects
	o.plan = decide(&o.req, o.fast.rev, v)
	e := o.plan.propose
	verdict := capacity.Admit
	if o.plansFastEntry() { // the entry is in flight from here on, even in an ordinary round
		verdict = p.admit(o, v.cur.Entry)
	}
	switch {
	case !p.justifiesFastEntry(o, v, verdict):
		p.sendPrepare(o, p.others, out)
		return
	case !e.RaisesToken():
		p.counter.Observe(e.After)
		p.prepare(o, out)
		return
	}
	p.noteKeptTie(o, out)
	if p.lacksDirectQuorum(o) {
		p.postpone(o, out)
		return
	}
	o.fast.tried = true
	o.noteSent(o.fast.rev)
	o.fast.votes.Start(p.members, 0)
	m := paxos.Prepare{Key: o.req.Key, Ballot: o.ballot, Entry: e, Over: v.cur.Ballot, Provisional: o.fast.rev != o.ballot, Suspects: suspects}
	m.AllowsStub = v.cur.Entry.ValueBytes() > p.inlineBytes // a member that does not vote probably has the same entry
	if m.Provisional {
		o.fast.provisional = paxos.ProvisionalVote{Entry: e, Need: p.cfg.Quorum() - 1}
	} else {
		o.claimBallot()
	}
	p.sendRequest(o, fastAccepting, o.ballot.Counter, p.others, m, out)
}

// showsTime reports whether the counter of a new ballot is close to the clocks of a quorum. A
// member derives the age of a suspicion from its ballot, so a ballot that is ahead, as after a
// restart or a restore, would extend the suspicion window by its lead.
func (p *Proposer) showsTime(b paxos.Ballot) bool {
	return int64(b.Counter/paxos.Micro)-max(p.now-p.ahead, 0) <= p.suspicion/6
}

// onFastNonVote handles a member's reply to a fast proposal that is not a vote, if Q is 2.
func (p *Proposer) onFastNonVote(o *op, out *paxos.Output) {
	switch {
	case !o.promises.Answered():
		// One round trip has passed. The remaining members may still vote, or be unreachable. A
		// member that does not share a suspicion may do so shortly. So retry after a backoff.
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerBackoff, Attempt: 1, Op: o.id, Round: o.round})
		return
	case o.promises.Refused():
		p.lose(o, out) // a Nack does not show whether the member voted earlier
		return
	}
	// No member voted, and none will: each promises a ballot only once.
	o.req.Sent = nil
	v := p.view(o)
	v.known = v.known && !p.roundRepairs(o, v.cur.Entry)
	o.plan = decide(&o.req, o.ballot, v)
	if o.lacksValue(v.cur.Entry, o.plan) {
		p.retryWithValue(o, out)
		return
	}
	if o.plan.propose == nil {
		p.finish(o, o.plan.result, out)
		return
	}
	// A ballot never carries a second entry. Backing off would not help: every member has promised
	// this ballot, so no earlier round can get another vote.
	p.prepare(o, out)
}

// onFastReply continues a fast proposal after a member's reply.
func (p *Proposer) onFastReply(o *op, out *paxos.Output) {
	switch {
	case o.fast.votes.Count()+1 >= p.cfg.FastQuorum():
		p.completeFastQuorum(o, out)
	case o.isProvisional():
		p.awaitFastQuorum(o, out)
	default:
		p.onFastNonVote(o, out)
	}
}

// completeFastQuorum requests the one vote that a fast quorum lacks. Phase 1 is now complete, so
// the local acceptor votes, and members that replied without a vote are sent an Accept.
func (p *Proposer) completeFastQuorum(o *op, out *paxos.Output) {
	m := paxos.Accept{Key: o.req.Key, Ballot: o.ballot, Entry: o.plan.propose}
	o.fast.needsOneVote = true
	o.accepts.Start(p.members, p.cfg.Quorum())
	if o.isProvisional() {
		o.claimBallot()
	} else {
		o.fast.votes.Each(func(n paxos.NodeID, _ *struct{}) { o.accepts.Yes(n, struct{}{}) })
	}
	// A member that does not share the suspicion only promises, so it needs an Accept. For
	// tombstones, CollectDue sends one.
	if q, ok := o.message.(paxos.Prepare); ok && q.Suspects && !m.Entry.Tombstone {
		p.send(m, out, o.promises.Unanswered()...)
	}
	if o.promises.Count() == p.cfg.FastQuorum() && p.local.Vote(m, out) {
		o.fast.votedLocally = true
		o.accepts.Yes(p.localMember, struct{}{})
		p.onChosen(o, out)
		return
	}
	p.sendRequest(o, accepting, o.ballot.Counter, nil, m, out)
	for _, n := range p.members {
		if !o.fast.votes.Replied(n) && o.promises.Replied(n) { // even after a Nack, or phase 2 would wait for that member until its timeout
			p.sendMessage(o, out, n)
		}
	}
}

// completesFastQuorum counts a vote in phase 2, provisional or not, and reports whether it
// completes a fast quorum.
//
// Only the last vote of a fast quorum may be one for an Accept. Fewer provisional votes would leave
// a quorum for a round between the entry's rev and the ballot of the Accept, and later rounds would
// prefer the entry of that round.
func (o *op) completesFastQuorum(by paxos.NodeID) bool {
	return o.fast.needsOneVote && o.fast.votes.Yes(by, struct{}{})
}

package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// startRound starts a round for an operation, immediately if it owns its key and otherwise when it
// reaches the head of the key's queue.
func (p *Proposer) startRound(o *op, out *paxos.Output) {
	if o.queue.ownsKey {
		p.prepare(o, out)
	} else {
		p.enqueue(o, out)
	}
}

// prepare starts phase 1 at a new ballot.
func (p *Proposer) prepare(o *op, out *paxos.Output) {
	if p.lacksDirectQuorum(o) {
		p.postpone(o, out)
		return
	}
	if p.lacksQuorum() {
		p.awaitQuorum(o, out)
		return
	}
	if !o.room.queriedFirst && p.queriesFirst(o) {
		o.room.queriedFirst = true
		p.query(o, out)
		return
	}
	if !p.mayRequest(o, preparing) {
		return
	}
	o.promises.Start(p.members, p.cfg.Quorum())
	o.inspection.replies.Start(nil, 0)
	o.inspection.tie, o.fast.provisional, o.fast.needsOneVote = 0, paxos.ProvisionalVote{}, false
	o.ballot, o.opened, o.openedAt = paxos.Ballot{Counter: p.counter.Draw(p.now), Proposer: p.id}, p.monotonic, p.now
	if p.allowsFastPath(o) {
		p.prepareFast(o, out)
	} else {
		p.sendPrepare(o, p.members, out)
	}
}

// sendPrepare sends the Prepare of an ordinary round, which has no entry.
func (p *Proposer) sendPrepare(o *op, to []paxos.NodeID, out *paxos.Output) {
	m := paxos.Prepare{Key: o.req.Key, Ballot: o.ballot, AllowsStub: o.allowsStubs()}
	p.sendRequest(o, preparing, o.ballot.Counter, to, m, out)
}

// lacksQuorum reports whether this node reaches fewer members than a quorum. It then starts no
// rounds, because each would leave a record with a promise in the local acceptor.
func (p *Proposer) lacksQuorum() bool { return len(p.reached) > 0 && len(p.reached) < p.cfg.Quorum() }

// lacksDirectQuorum reports whether o must not be relayed and fewer than a quorum of members are
// directly connected.
func (p *Proposer) lacksDirectQuorum(o *op) bool { return o.direct && len(p.up) < p.cfg.Quorum() }

// awaitQuorum schedules a retry of an operation that lacks a quorum. An operation that a sweep will
// start again ends instead.
func (p *Proposer) awaitQuorum(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	if o.isRepeatable() {
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
		return
	}
	p.backOff(o, backingOff, maxBackoffAttempt, out)
}

// onPromiseQuorum continues a round that has a quorum of promises. Before deciding, it requests the
// tie states from the promisers that do not store the latest entry, unless that is the operation's
// own.
func (p *Proposer) onPromiseQuorum(o *op, out *paxos.Output) {
	v := p.view(o)
	if o.needsValue && v.cur.Entry.IsLost() {
		if !p.avoidLost(o, out) {
			return
		}
		v = p.view(o)
	}
	if v.cur.Entry.Live() && len(v.cur.Entry.Ties) > 0 && !v.erasable && v.cur.Entry != o.fast.provisional.Entry {
		if o.inspection.awaitsAllPromises && p.countReached(o.promises.Unanswered()) > 0 {
			return
		}
		if s := p.toInspect(o, v); len(s) > 0 {
			p.inspect(o, s, v.cur.Entry.Ties, out)
			return
		}
		if p.awaitsMoreSuspicions(o, v.suspects) {
			return
		}
	}
	p.inspectOrDecide(o, out)
}

// toInspect returns the promisers whose states of the latest entry's ties the decision needs. A
// round that has waited for a fast quorum has more promises than a quorum. If those that store the
// entry and the local member are a quorum, it decides like a round with only these, which saves a
// round trip.
func (p *Proposer) toInspect(o *op, v view) []paxos.NodeID {
	without := o.promisersWithout(v.cur.Entry)
	stored := o.promises.Count() - len(without)
	if o.isProvisional() && v.suspects == 0 && stored+1 >= p.cfg.Quorum() && slices.Contains(without, p.localMember) {
		return []paxos.NodeID{p.localMember}
	}
	return without
}

// inspectOrDecide applies the decision table. If a quorum suspects an entry with several ties, it
// first asks the promisers about one tie at a time, because a quorum must suspect the same tie.
func (p *Proposer) inspectOrDecide(o *op, out *paxos.Output) {
	v := p.view(o)
	if p.missedSuspicions(o, v) {
		o.inspection.awaitsAllPromises = true
		p.prepare(o, out)
		return
	}
	if e := v.cur.Entry; e.Live() && !v.erasable && (o.inspection.tie > 0 || v.suspects >= p.cfg.Quorum()) {
		if ties := suspectableTies(e); o.inspection.tie < len(ties) {
			var promisers []paxos.NodeID
			o.promises.Each(func(n paxos.NodeID, _ *paxos.Promise) { promisers = append(promisers, n) })
			o.inspection.tie++
			p.inspect(o, promisers, ties[o.inspection.tie-1:o.inspection.tie], out)
			return
		}
	}
	p.apply(o, v, out)
}

// inspect requests the members' states of ties of the entry that the round found.
func (p *Proposer) inspect(o *op, who []paxos.NodeID, ties []paxos.Tie, out *paxos.Output) {
	o.inspection.replies.Start(who, len(who))
	round := p.counter.Draw(p.now)
	p.sendRequest(o, inspecting, round, who, paxos.Inspect{Key: o.req.Key, Round: round, Ties: ties}, out)
}

// apply runs the decision table, and either finishes the operation or starts phase 2.
func (p *Proposer) apply(o *op, v view, out *paxos.Output) {
	v.known = v.known && !p.roundRepairs(o, v.cur.Entry)
	o.plan = decide(&o.req, o.ballot, v)
	switch e := o.plan.propose; {
	case o.lacksValue(v.cur.Entry, o.plan) && !p.continueWithoutValue(o, v.cur.Entry, out):
		return
	case e == nil:
		p.finish(o, o.plan.result, out)
		return
	case e.Rev == o.ballot && o.req.Window.Expired(o.ballot):
		p.finish(o, paxos.Result{Kind: paxos.Expired, Sent: o.sent()}, out)
		return
	case !p.admitOrAbandon(o, v.cur.Entry, out):
		return
	case e.Rev == o.ballot && !e.RaisesToken():
		p.counter.Observe(e.After)
		p.prepare(o, out)
		return
	}
	p.noteKeptTie(o, out)
	if p.lacksDirectQuorum(o) {
		p.postpone(o, out)
		return
	}
	o.claimBallot()
	o.noteSent(o.ballot)
	o.accepts.Start(p.members, p.cfg.Quorum())
	p.sendRequest(o, accepting, o.ballot.Counter, p.members,
		paxos.Accept{Key: o.req.Key, Ballot: o.ballot, Entry: o.plan.propose}, out)
}

// onChosen announces the entry that a quorum has accepted, and finishes the operation.
func (p *Proposer) onChosen(o *op, out *paxos.Output) {
	e := o.plan.propose
	if o.fast.needsOneVote && o.isProvisional() {
		p.send(paxos.Commit{Key: o.req.Key, Ballot: o.ballot, Rev: e.Rev}, out, p.members...)
	} else {
		p.send(paxos.Chosen{Key: o.req.Key, Ballot: o.ballot}, out, p.members...)
	}
	if e.Tombstone {
		out.Learned = append(out.Learned, paxos.Learned{Cluster: p.cfg.Cluster, Key: o.req.Key, Entry: e})
		p.scheduleCollect(o)
	}
	if o.req.Kind == paxos.CollectTombstone && o.read.collects < 3 {
		o.read.collects++
		p.query(o, out) // check whether every member stores it now
		return
	}
	p.finish(o, o.plan.result, out)
}

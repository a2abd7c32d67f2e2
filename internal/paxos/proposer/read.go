package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// query reads the members' votes without requesting a promise. A get starts with the nearest quorum
// if it can: see firstTargets.
func (p *Proposer) query(o *op, out *paxos.Output) {
	if !p.mayRequest(o, querying) {
		return
	}
	o.read.answers.Start(p.members, p.cfg.Quorum())
	q, to := paxos.Query{Key: o.req.Key, Round: p.counter.Draw(p.now), AllowsStub: o.allowsStubs()}, p.members
	few := p.localMember.IsZero()
	if a, ok := p.local.Read(q); ok {
		if !o.req.CountsLocalValue && !p.mayKeep(o, &a.Vote, 1, querying) {
			return
		}
		o.read.answers.Yes(p.localMember, a)
		to, few = p.others, a.Vote.Own && a.Vote.Provisional == nil
		if few && o.req.Kind == paxos.Get && a.Vote.Entry.Live() && !o.read.differs {
			q.BallotOnly = true
		}
	}
	o.read.choice = 0
	if few && o.req.Kind == paxos.Get && !o.read.differs {
		to = p.firstTargets(o, q.Round, to)
	}
	p.sendRequest(o, querying, q.Round, to, q, out)
}

// onAnswer counts a reply to a query. A reply that omits its entry refers to the local acceptor's
// entry if the ballots match. Otherwise the query is repeated with all members, for their full
// entries.
func (p *Proposer) onAnswer(o *op, from paxos.NodeID, m *paxos.Answer, out *paxos.Output) {
	if !p.mayKeep(o, &m.Vote, len(p.members), querying) {
		return
	}
	if m.Vote.Omitted {
		own := o.read.answers.Of(p.localMember)
		if own == nil || own.Vote.Ballot != m.Vote.Ballot {
			o.read.differs = true
			p.query(o, out)
			return
		}
		m.Vote.Entry, m.Vote.Omitted = own.Vote.Entry, false
	}
	o.read.answers.Yes(from, *m)
	p.evaluateAnswers(o, out)
}

// evaluateAnswers continues an operation according to the query replies received so far.
func (p *Proposer) evaluateAnswers(o *op, out *paxos.Output) {
	if o.req.Kind == paxos.CollectTombstone {
		if o.read.answers.Answered() {
			p.collect(o, out)
		}
		return
	}
	switch r, v := read(p.cfg.Quorum(), &o.read.answers); {
	case (r == undecided || r == readRound) && o.awaitsCommit():
		o.read.differs, o.read.requeried = true, true
		p.query(o, out)
	case r == undecided:
		if o.read.answers.Outcome() == paxos.Reached {
			p.queryRest(o, out)
		}
	case o.req.Writes():
		p.onRetryQuery(o, r, v, out)
	case p.queryNeedsRepair(o, v.Entry):
		p.startRound(o, out)
	case r == readEntry && o.req.Kind == paxos.Erase:
		p.onEntryStillLive(o, v.Entry, out)
	case r == readEntry && !o.mayReturn(v.Entry): // it is lost, but other members may have the value
		p.retryWithValue(o, out)
	case r == readEntry:
		p.finish(o, paxos.Result{Kind: paxos.Found, Entry: v.Entry}, out)
	case r == readNone && o.req.Kind == paxos.Erase:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
	case r == readNone:
		p.finish(o, paxos.Result{Kind: paxos.NotFound, Entry: v.Entry, Floor: floorOf(&o.read.answers)}, out)
	default:
		p.startRound(o, out)
	}
}

// reading is the conclusion drawn from the replies to a query.
type reading uint8

const (
	undecided reading = iota
	readEntry         // a quorum has voted for one live entry at one ballot, and it is not erasable
	readNone          // a quorum stores nothing, or has voted for one tombstone at one ballot
	readRound         // anything else: a full round is needed
)

// read evaluates the replies to a query, all of one epoch, and returns the vote that a quorum
// agrees on, if any. Replies agree only if they are the members' own votes at the same ballot. The
// same rev at two ballots proves nothing, because another entry may have been chosen between the
// two.
func read(quorum int, t *paxos.Tally[paxos.Answer]) (reading, paxos.Vote) {
	groups := make([]paxos.Vote, 0, 4)
	counts := make([]int, 0, 4)
	empty, suspects, gone := 0, 0, false
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		switch {
		case a.Vote.Provisional != nil: // that entry may be chosen, so the reply agrees with no other
			return
		case a.Vote.Entry == nil:
			empty++
			return
		case a.Vote.Tie == paxos.Suspect:
			suspects++
		case a.Vote.Tie == paxos.Gone:
			gone = true
		}
		if !a.Vote.Own {
			return
		}
		for i, v := range groups {
			if v.Ballot == a.Vote.Ballot {
				counts[i]++
				return
			}
		}
		groups, counts = append(groups, a.Vote), append(counts, 1)
	})
	if empty >= quorum {
		return readNone, paxos.Vote{}
	}
	for i, v := range groups {
		if counts[i] < quorum {
			continue
		}
		switch {
		case v.Entry.Tombstone:
			return readNone, v
		case gone || suspects >= quorum:
			return readRound, paxos.Vote{}
		}
		return readEntry, v
	}
	if t.Answered() {
		return readRound, paxos.Vote{}
	}
	return undecided, paxos.Vote{}
}

// floorOf returns a ballot at or above that of every tombstone that the replying members have
// collected for the key.
func floorOf(t *paxos.Tally[paxos.Answer]) (f paxos.Ballot) {
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) { f = paxos.MaxBallot(f, a.Floor) })
	return f
}

// collect sends Collect if every member stores the tombstone at one ballot. If they differ, it
// first runs a round to re-accept the latest entry.
func (p *Proposer) collect(o *op, out *paxos.Output) {
	at, collectable, finish := collecting(&o.read.answers)
	switch {
	case collectable && p.local.Retains(o.req.Key): // it has replaced the tombstone that the sweep found
	case collectable:
		p.send(paxos.Collect{Key: o.req.Key, Ballot: at}, out, p.members...)
	case finish && o.read.collects < 3:
		p.startRound(o, out)
		return
	}
	p.finish(o, paxos.Result{Kind: paxos.Done}, out)
}

// collecting evaluates the replies of all members to a collect's query. collectable means that each
// member has voted for the tombstone at ballot at and promised nothing higher. finish means that a
// round is needed first: a member has a higher promise, the ballots differ, or a put over the
// tombstone has not reached every member. The collect must run that round, because no client may
// ever use the key again.
func collecting(t *paxos.Tally[paxos.Answer]) (at paxos.Ballot, collectable, finish bool) {
	var highest paxos.Vote
	hasTombstone := false
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		if highest.Ballot.Less(a.Vote.Ballot) {
			highest = a.Vote
		}
		hasTombstone = hasTombstone || a.Vote.Entry != nil && a.Vote.Entry.Tombstone
	})
	if !hasTombstone {
		return paxos.Ballot{}, false, false
	}
	if highest.Entry.Live() {
		return paxos.Ballot{}, false, true
	}
	same := true
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		holds := a.Vote.Own && a.Vote.Ballot == highest.Ballot
		same = same && holds && !highest.Ballot.Less(a.Promised)
	})
	return highest.Ballot, same, !same
}

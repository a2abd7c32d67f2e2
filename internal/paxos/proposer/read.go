package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// query asks all members what they hold, without a promise.
func (p *Proposer) query(o *op, out *paxos.Output) {
	o.answers.Start(p.members, p.cfg.Quorum())
	q, to := paxos.Query{Key: o.req.Key, Round: p.counter.Draw(p.now)}, p.members
	few := p.local != nil && p.localMember.IsZero()
	if p.local != nil {
		if a, ok := p.local.Read(q); ok {
			o.answers.Yes(p.localMember, a)
			to, few = p.others, a.Vote.Own
			if few && o.req.Kind == paxos.Get && a.Vote.Entry.Live() && !o.differs {
				q.Round |= paxos.BallotOnly
			}
		}
	}
	if o.choice = 0; few && o.req.Kind == paxos.Get && !o.differs {
		to = p.firstTargets(o, q.Round, to)
	}
	p.sendRequest(o, querying, q.Round, to, q, out)
}

// onAnswer counts an answer to a query. One that leaves out its entry is for that of the own acceptor if it names the same
// ballot. Otherwise all members are asked again, for their entries.
func (p *Proposer) onAnswer(o *op, from paxos.NodeID, m *paxos.Answer, out *paxos.Output) {
	if m.Vote.LeftOut() {
		own := o.answers.Of(p.localMember)
		if own == nil || own.Vote.Ballot != m.Vote.Ballot {
			o.differs = true
			p.query(o, out)
			return
		}
		m.Vote.Entry = own.Vote.Entry
	}
	o.answers.Yes(from, *m)
	p.evaluateAnswers(o, out)
}

// evaluateAnswers evaluates the answers to a query so far.
func (p *Proposer) evaluateAnswers(o *op, out *paxos.Output) {
	if o.req.Kind == paxos.CollectTombstone {
		if o.answers.Answered() {
			p.collect(o, out)
		}
		return
	}
	switch r, v := read(p.cfg.Quorum(), &o.answers); {
	case r == undecided:
		if o.answers.Outcome() == paxos.Reached {
			p.queryRest(o, out)
		}
	case o.req.Kind == paxos.Put:
		p.onRetryQuery(o, r, v, out)
	case r == readEntry && o.req.Kind == paxos.Erase:
		p.onEntryStillLive(o, v.Entry, out)
	case r == readEntry:
		p.finish(o, paxos.Result{Kind: paxos.Found, Entry: v.Entry}, out)
	case r == readNone && o.req.Kind == paxos.Erase:
		p.finish(o, paxos.Result{Kind: paxos.Done}, out)
	case r == readNone:
		p.finish(o, paxos.Result{Kind: paxos.NotFound, Entry: v.Entry, Floor: floorOf(&o.answers)}, out)
	default:
		p.startRound(o, out)
	}
}

// reading is the conclusion from the answers to a query.
type reading uint8

const (
	undecided reading = iota
	readEntry         // a quorum holds one live entry at one ballot, not down
	readNone          // a quorum is empty, or holds one tombstone at one ballot, which is returned too
	readRound         // anything else: a full round is needed
)

// read evaluates the answers to a query, all of one epoch. They agree only if they are
// own votes at the same ballot. The same rev at two ballots proves nothing, because
// another entry may have been chosen between the two.
func read(quorum int, t *paxos.Tally[paxos.Answer]) (reading, paxos.Vote) {
	groups := make([]paxos.Vote, 0, 4)
	counts := make([]int, 0, 4)
	empty, suspects, gone := 0, 0, false
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		switch {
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

// floorOf is a ballot above those of all tombstones that the members that answered have
// collected.
func floorOf(t *paxos.Tally[paxos.Answer]) (f paxos.Ballot) {
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) { f = paxos.MaxBallot(f, a.Floor) })
	return f
}

// collect deletes the tombstone if every member holds it at one ballot. If they hold it
// at several, it is first accepted again at one.
func (p *Proposer) collect(o *op, out *paxos.Output) {
	at, collectable, finish := collecting(p.cfg.Quorum(), &o.answers)
	switch {
	case collectable:
		p.send(paxos.Collect{Key: o.req.Key, Ballot: at}, out, p.members...)
	case finish && o.collects < 3:
		p.startRound(o, out)
		return
	}
	p.finish(o, paxos.Result{Kind: paxos.Done}, out)
}

// collecting evaluates the answers to the query of a collect. If collectable, every
// member holds the tombstone at the ballot at and has promised nothing later. finish says
// that a round is needed first: a member has promised more, the members hold the
// tombstone at several ballots, or a put over it is unfinished. Somebody has to finish
// that, because nobody may ever use the key again.
func collecting(quorum int, t *paxos.Tally[paxos.Answer]) (at paxos.Ballot, collectable, finish bool) {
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
	same, votes := true, 0
	t.Each(func(_ paxos.NodeID, a *paxos.Answer) {
		holds := a.Vote.Own && a.Vote.Ballot == highest.Ballot
		collected := !a.Record && !a.Floor.Less(highest.Ballot)
		same = same && (holds && !highest.Ballot.Less(a.Promised) || collected)
		if holds {
			votes++
		}
	})
	if highest.Entry.Tombstone {
		return highest.Ballot, same, !same
	}
	return paxos.Ballot{}, false, votes < quorum
}

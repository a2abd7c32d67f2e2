package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// This file has the witness's checks of rounds: promises, votes and collections.

func (x *witness) round(l *incarnation, key paxos.Key) *roundView {
	at := seatOf{l.number, key}
	r := x.rounds[at]
	if r == nil {
		r = &roundView{}
		x.rounds[at] = r
	}
	return r
}

// checkBallotUnique checks that no two incarnations use the same ballot.
func (x *witness) checkBallotUnique(l *incarnation, b voteOf) {
	if by, known := x.opened[b]; known && by != l.number {
		x.w.fail("a ballot used again", "%s opens %s", l.proposerID, b.ballot)
	}
	x.opened[b] = l.number
}

func (x *witness) prepare(l *incarnation, at epochOf, b paxos.Prepare) {
	opens := b.Ballot
	if r := x.current(l, b.Key, opens); r.ballot != opens {
		// Use a new view, so that late replies to an earlier round do not count for this one.
		x.rounds[seatOf{l.number, b.Key}] = &roundView{ballot: opens}
	}
	switch k := (keyBallot{b.Key, opens}); {
	case b.Provisional:
		x.prepareProvisional(l, at, b)
	case b.Suspects && x.entries[k] == nil:
		x.entries[k], x.suspicions[k] = b.Entry, &suspectedErasure{by: l, round: x.round(l, b.Key)}
	case b.Entry != nil:
		x.accept(l, at, paxos.Accept{Key: b.Key, Ballot: opens, Entry: b.Entry})
	}
}

// current returns the round of a proposer on a key, and checks that b is not from an earlier one:
// only one operation per node may run rounds on a key.
func (x *witness) current(l *incarnation, key paxos.Key, b paxos.Ballot) *roundView {
	r := x.round(l, key)
	if b.Less(r.ballot) {
		x.w.fail("two rounds of one node on a key", "%s goes on with %s for %s after it began %s", l.proposerID, b, key, r.ballot)
	}
	return r
}

// promise checks that the promises of an acceptor never decrease, and that they report its true
// vote.
func (x *witness) promise(l *incarnation, e paxos.Envelope, b paxos.Promise) {
	if b.Voted {
		b = x.votedProvisionally(l, b)
	}
	s := x.raisePromise(l, b.Key, b.Ballot, "promises")
	x.checkPromiseKept(l, s, b.Key, b.Vote)
	s.reported = b.Vote.Ballot
	x.checkVote(l, epochOf{e.Cluster, e.Epoch}, b.Key, b.Vote)
	to := x.incarnationOf(e.To)
	if to == nil {
		return
	}
	if r := x.rounds[seatOf{to.number, b.Key}]; r != nil && r.ballot == b.Ballot {
		x.promisedWithoutValue(l, r, b.Vote)
		if b.Vote.Entry.Live() {
			x.recordSuspicion(l, r, b.Vote.Entry.Ties, b.Vote.Tie)
		}
		if v := b.Vote.Provisional; v != nil {
			x.recordSuspicion(l, r, v.Entry.Ties, v.Tie)
		}
	}
}

// checkPromiseKept checks that an entry that a promise reported stays until a later one is
// accepted, even if it is a tombstone, because a proposer relies on it.
func (x *witness) checkPromiseKept(l *incarnation, s *acceptorView, key paxos.Key, v paxos.Vote) {
	if v.Ballot.Less(s.reported) && !s.reported.Less(s.accepted) {
		x.w.fail("a promise that is not kept", "%s told that it holds something at %s for %s, and then %+v",
			l.id, s.reported, key, v)
	}
}

// raisePromise records a promise and checks that it is not below an earlier one.
func (x *witness) raisePromise(l *incarnation, key paxos.Key, b paxos.Ballot, what string) *acceptorView {
	s := x.acceptorView(l, key)
	if b.Less(s.promised) {
		x.w.fail("a promise fell", "%s %s %s for %s after %s", l.id, what, b, key, s.promised)
	}
	s.promised = b
	return s
}

// acceptorView returns the witness's view of an acceptor for a key, and creates it if necessary.
func (x *witness) acceptorView(l *incarnation, key paxos.Key) *acceptorView {
	at := seatOf{l.member, key}
	if x.acceptors[at] == nil {
		x.acceptors[at] = &acceptorView{}
	}
	return x.acceptors[at]
}

// checkVote checks that a reported vote has the entry that was proposed at its ballot.
func (x *witness) checkVote(l *incarnation, at epochOf, key paxos.Key, v paxos.Vote) {
	x.checkMerged(l, at, key, v)
	if v.Entry == nil {
		return
	}
	if known := x.entries[keyBallot{key, v.Ballot}]; known == nil || !sameEntry(known, x.whole(key, v.Entry)) {
		x.w.fail("two entries at one ballot", "%s holds %s at %s for %s, proposed was %s", l.id, v.Entry, v.Ballot, key, known)
	}
	if v.Own {
		x.checkOwnVote(l, at, key, v.Ballot)
	}
}

// loaded records what an incarnation has loaded from its disk: its configuration, and votes that
// became durable but were never sent.
func (x *witness) loaded(l *incarnation, cfg *paxos.Config) {
	if cfg != l.config && cfg.Epoch > 0 {
		x.adopted(l, cfg)
	}
	if l.seatIsRolledBack() || l.hasLostState {
		return // its votes were counted before the rollback
	}
	for w := range l.n.State {
		x.w.countIntent(&x.w.stats.Txns.Loaded, w.Record.Key, w.Record.Held.Entry)
		if e := w.Record.Provisional.Proposed(); e != nil {
			if p := x.provisional[keyBallot{w.Record.Key, e.Rev}]; !x.isInherited(l, p.round.epochOf) {
				x.countProvisional(l, p)
			}
		}
		if h := w.Record.Held; h.Own && h.Epoch != paxos.Proven && !x.isInherited(l, epochOf{cfg.Cluster, h.Epoch}) {
			k := w.Record.Key
			x.countVote(l, x.acceptorView(l, k), epochOf{cfg.Cluster, h.Epoch}, keyBallot{k, h.Ballot})
		}
	}
}

// isInherited reports whether a node has cast its votes of an epoch under an earlier member ID.
func (x *witness) isInherited(l *incarnation, at epochOf) bool {
	return l.former != nil && (x.configs[at] == nil || !x.configs[at].Has(l.id))
}

// checkOwnVote checks that a member reports as its own vote only what it has accepted itself since
// the last resize or recovery.
func (x *witness) checkOwnVote(l *incarnation, at epochOf, key paxos.Key, b paxos.Ballot) {
	s := x.acceptors[seatOf{l.member, key}]
	c := x.configs[at]
	if s != nil {
		x.countCommitted(l, s, keyBallot{key, b})
	}
	if x.w.opt.Repairs && x.countsAsVote(l, at, keyBallot{key, b}) {
		return
	}
	if s == nil || s.accepted != b || s.in.cluster != at.cluster || c != nil && s.in.epoch < c.Reset.Epoch {
		x.w.fail("a copy passed off as a vote", "%s says that it voted for %s of %s in epoch %d", l.id, b, key, at.epoch)
	}
}

// accept checks that each ballot has one entry, and that a live entry is replaced only with cause.
func (x *witness) accept(l *incarnation, at epochOf, b paxos.Accept) {
	k := keyBallot{b.Key, b.Ballot}
	// A member that only promised, because it does not share the suspicion, is sent the entry once
	// it is chosen. The next round may have started in the same step, and the witness sees calls of
	// the local acceptor before messages.
	if b.Entry.Tombstone || !x.isChosen(chainOf{at.cluster, b.Key}, b.Ballot) {
		x.current(l, b.Key, b.Ballot)
	}
	x.checkAdoption(l, b)
	x.recordProposal(l, at, b)
	x.checkFastQuorum(k)
}

// recordProposal is accept for the entry alone, which a Prepare may carry too.
func (x *witness) recordProposal(l *incarnation, at epochOf, b paxos.Accept) {
	k := keyBallot{b.Key, b.Ballot}
	b.Entry = x.whole(b.Key, b.Entry)
	if known := x.entries[k]; known != nil {
		if !sameEntry(known, b.Entry) {
			x.w.fail("two entries at one ballot", "%s and %s at %s for %s", known, b.Entry, b.Ballot, b.Key)
		}
		return
	}
	x.entries[k] = b.Entry
	if put := x.w.puts[b.Entry.Value]; put != nil && b.Entry.Rev == b.Ballot {
		put.sent = b.Ballot
	}
	old := x.entries[keyBallot{b.Key, b.Entry.Prev}]
	if b.Entry.Rev == b.Ballot && b.Entry.Lineage != nil {
		x.checkSwap(b.Key, b.Entry, old)
		if old.Live() && len(old.Ties) == 0 {
			x.checkPermanentDelete(l, at, b.Key, old)
		}
	} else if b.Entry.Rev == b.Ballot && old.Live() {
		x.checkErasure(l, x.round(l, b.Key), at, b, old)
	}
}

// among counts the members of c in the set.
func (m *memberSet) among(x *witness, c *paxos.Config) int {
	n := 0
	for _, s := range c.Seats {
		if i := x.memberOf(s.Node); i != nil && m.has(i.member) {
			n++
		}
	}
	return n
}

func sameEntry(a, b *paxos.Entry) bool {
	return a == b || a != nil && b != nil && a.Rev == b.Rev && a.Prev == b.Prev && a.After == b.After && a.Tombstone == b.Tombstone && a.Value == b.Value &&
		a.Lineage.Equal(b.Lineage)
}

// accepted counts a vote.
func (x *witness) accepted(l *incarnation, at epochOf, b paxos.Accepted) {
	s := x.raisePromise(l, b.Key, b.Ballot, "accepts")
	if l.isMerging() {
		x.w.stats.Repairs.VotesInMerges++
	}
	x.countVote(l, s, at, keyBallot{b.Key, b.Ballot})
}

// countVote counts a vote. A ballot is chosen once a quorum of one epoch has voted for it.
func (x *witness) countVote(l *incarnation, s *acceptorView, at epochOf, b keyBallot) {
	x.confirmSuspicion(l, at, b)
	s.accepted, s.in = b.ballot, at
	v := voteOf{at, b}
	m := x.votes[v]
	if m == nil {
		m = new(memberSet)
		x.votes[v] = m
	}
	if m.has(l.member) {
		return
	}
	m.add(l.member)
	c := x.configs[at]
	if c == nil || !c.Has(l.id) {
		x.w.fail("a vote of a stranger", "%s votes in epoch %d", l.id, at.epoch)
		return
	}
	if m.among(x, c) == paxos.Quorum(c.Size) {
		x.choose(chainOf{at.cluster, b.key}, b.ballot, at.epoch)
	}
	x.checkFastQuorum(b)
}

// fullVote returns the vote of an Answer, with the entry restored if it was omitted. It checks that
// an entry is omitted only if it is live and the query had BallotOnly.
func (x *witness) fullVote(l *incarnation, b paxos.Answer) paxos.Vote {
	if b.Vote.Omitted {
		b.Vote.Entry = x.entries[keyBallot{b.Key, b.Vote.Ballot}]
		if !b.Vote.Entry.Live() || !b.BallotOnly {
			x.w.fail("an entry that is left out", "%s does not tell %s of %s", l.id, b.Vote.Entry, b.Key)
		}
	}
	return b.Vote
}

// answer checks an Answer, and records whether its sender stores a tombstone.
func (x *witness) answer(l *incarnation, at epochOf, b paxos.Answer) {
	b.Vote = x.fullVote(l, b)
	x.checkVote(l, at, b.Key, b.Vote)
	x.checkPromiseKept(l, x.acceptorView(l, b.Key), b.Key, b.Vote)
	if !b.Vote.Own || b.Vote.Entry == nil || !b.Vote.Entry.Tombstone {
		return
	}
	if s := x.acceptorView(l, b.Key); s.reported.Less(b.Vote.Ballot) {
		s.reported = paxos.Ballot{} // a proven tombstone replaces an entry without a vote
	}
	v := voteOf{at, keyBallot{b.Key, b.Vote.Ballot}}
	m := x.complete[v]
	if m == nil {
		m = new(memberSet)
		x.complete[v] = m
	}
	m.add(l.member)
}

// collect checks that every member has reported in one epoch, by an Answer or a vote, that it
// stores the tombstone at this ballot. A placeholder is no node, and need not.
func (x *witness) collect(l *incarnation, at epochOf, b paxos.Collect) {
	v := voteOf{at, keyBallot{b.Key, b.Ballot}}
	c, m, votes := x.configs[at], x.complete[v], x.votes[v]
	if c == nil {
		return
	}
	for _, s := range c.Seats {
		n := x.memberOf(s.Node)
		if n == nil {
			continue
		}
		if (m == nil || !m.has(n.member)) && (votes == nil || !votes.has(n.member)) {
			x.w.fail("collected before all hold it", "%s collects %s of %s, and %s did not say in epoch %d that it holds it",
				l.id, b.Ballot, b.Key, n.id, at.epoch)
		}
	}
	if e := x.entries[keyBallot{b.Key, b.Ballot}]; e != nil {
		k := chainOf{at.cluster, b.Key}
		if x.collected[k] == nil {
			x.collected[k] = make(map[paxos.Rev]bool)
			x.w.stats.Collected++
			x.w.stats.Vacancies.Collected += min(len(c.Vacated()), 1)
		}
		x.collected[k][e.Rev] = true
	}
}

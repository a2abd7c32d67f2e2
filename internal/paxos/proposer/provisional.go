package proposer

import "github.com/paxoskv/paxoskv/internal/paxos"

// If Q is above 2, two promises are not a quorum, so the members vote provisionally for the entry
// in a fast Prepare. The entry's rev is a ballot just below that of the round. The round's own
// ballot therefore has no entry yet, and the replies are ordinary promises for it. If no fast
// quorum votes, the round continues from those promises, and has lost no round trip.

// AllowProvisional sets whether every member and connected node is known to support provisional
// votes.
func (p *Proposer) AllowProvisional(allowed bool) { p.allowsProvisional = allowed }

// expectsFastQuorum reports whether a fast proposal is likely to be chosen sooner than an ordinary
// one.
func (p *Proposer) expectsFastQuorum() bool {
	quorum := p.cfg.Quorum()
	return quorum == 2 || quorum > 2 && p.allowsProvisional && p.rtt.promptMembers(nil)+1 >= p.cfg.FastQuorum()
}

// isProvisional reports whether the Prepare of the current round has requested provisional votes.
func (o *op) isProvisional() bool { return o.fast.provisional.Entry != nil }

// expand restores what a member has omitted from a promise with a provisional vote.
func (p *Proposer) expand(o *op, m *paxos.Promise) {
	m.Vote.Provisional = &o.fast.provisional
	if m.Vote.Omitted {
		m.Vote.Entry, m.Vote.Omitted = o.promises.Of(p.localMember).Vote.Entry, false
	}
}

// awaitFastQuorum handles a reply that has not completed the fast quorum of a provisional proposal.
// Once the promises are a quorum, the round waits for about as long as its phase 2 would take, and
// only if prompt members can still complete the fast quorum.
func (p *Proposer) awaitFastQuorum(o *op, out *paxos.Output) {
	switch {
	case o.fast.votes.Count()+1+p.rtt.promptMembers(o.promises.Replied) < p.cfg.FastQuorum():
		p.leaveFastPath(o, out)
	case o.promises.Count() == p.cfg.Quorum():
		p.hopeful.Push(requestRef{at: p.monotonic, op: o, round: o.round})
	}
}

// leaveFastPath continues the round of a provisional proposal as an ordinary one.
func (p *Proposer) leaveFastPath(o *op, out *paxos.Output) {
	o.phase = preparing
	switch o.promises.Outcome() {
	case paxos.Reached:
		p.onPromiseQuorum(o, out)
	case paxos.Impossible:
		p.lose(o, out)
	}
}

// adoptProvisional replaces each provisional vote in the promises by a copy of a vote, if enough of
// them report it.
func (o *op) adoptProvisional() {
	o.promises.Each(func(_ paxos.NodeID, m *paxos.Promise) {
		if v := m.Vote.Provisional; v != nil && o.provisionalVotes(v.Entry.Rev) >= v.Need {
			m.Vote = paxos.Vote{Ballot: v.Entry.Rev, Entry: v.Entry, Tie: v.Tie, Provisional: v}
		}
	})
}

// provisionalVotes returns the number of promises that report a provisional vote at ballot b.
func (o *op) provisionalVotes(b paxos.Ballot) (n int) {
	o.promises.Each(func(_ paxos.NodeID, m *paxos.Promise) {
		if m.Vote.Provisional.IsAt(b) {
			n++
		}
	})
	return n
}

// awaitsCommit reports whether a get should repeat its query, which it does once if a quorum has
// replied with a provisional vote among them. The Commit is usually in flight, and a round would
// preempt the writer's next one.
func (o *op) awaitsCommit() (awaits bool) {
	if o.req.Kind != paxos.Get || o.read.requeried || o.read.answers.Outcome() != paxos.Reached {
		return false
	}
	o.read.answers.Each(func(_ paxos.NodeID, a *paxos.Answer) { awaits = awaits || a.Vote.Provisional != nil })
	return awaits
}

// SettleUncommitted settles the keys on which the local acceptor has an old provisional vote. It
// settles all ballots so far, so that the round always has a phase 2, which removes that vote.
func (p *Proposer) SettleUncommitted(keys []paxos.Key, out *paxos.Output) {
	for _, key := range keys {
		if !p.IsUnsettled(key) && !p.lacksQuorum() {
			p.settle(key, paxos.Ballot{Counter: p.counter.Highest()}, out)
		}
	}
}

package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// view combines the promises and the inspection replies of a round.
//
// If an entry has several ties, each member may suspect a different one. Only suspicions of the
// same tie count together: see inspectOrDecide.
//
// Suspicions raised at different times are not a quorum, because the holder may have relied on each
// of those members in between. So a round older than the suspicion window counts no suspicions.
func (p *Proposer) view(o *op) view {
	var v view
	o.adoptProvisional()
	o.promises.Each(func(_ paxos.NodeID, p *paxos.Promise) {
		if v.cur.Ballot.Less(p.Vote.Ballot) {
			v.cur = p.Vote
		}
		if v.cur.Entry.IsStub() && v.cur.Ballot == p.Vote.Ballot { // this one may have the value
			v.cur.Entry = p.Vote.Entry
		}
		v.collected = paxos.MaxBallot(v.collected, p.Collected)
	})
	if v.cur.Entry == nil {
		return v
	}
	if v.cur.Entry.IsLost() {
		v.cur.Entry = o.recoverValue(v.cur.Entry)
		v.isLostByAll = v.cur.Entry.IsLost() && o.needsValue && o.promises.Count() == len(p.members) && p.olderNode() == ""
	}
	quorum, fresh := p.cfg.Quorum(), max(p.monotonic-o.opened, p.now-o.openedAt) <= p.suspicion
	own, gone := 0, false
	judge := func(s paxos.TieState, counts bool) {
		gone = gone || s == paxos.Gone
		if s == paxos.Suspect && fresh && counts {
			v.suspects++
		}
	}
	o.promises.Each(func(_ paxos.NodeID, p *paxos.Promise) {
		if p.Vote.Own && p.Vote.Ballot == v.cur.Ballot {
			own++
		}
		if holdsEntry(p.Vote, v.cur.Entry) {
			judge(p.Vote.Tie, o.inspection.tie == 0)
		}
	})
	o.inspection.replies.Each(func(_ paxos.NodeID, s *paxos.TieState) { judge(*s, true) })
	v.known = own >= quorum
	v.erasable = v.cur.Entry.Live() && (gone || v.suspects >= quorum && (o.inspection.tie > 0 || len(suspectableTies(v.cur.Entry)) == 1))
	return v
}

// suspectableTies returns the ties of e that a member can suspect: all except ties to keys. The
// caller must not modify the result.
func suspectableTies(e *paxos.Entry) []paxos.Tie {
	toKey := func(g paxos.Tie) bool { return g.Kind == paxos.TieKey }
	if !slices.ContainsFunc(e.Ties, toKey) {
		return e.Ties
	}
	return slices.DeleteFunc(slices.Clone(e.Ties), toKey)
}

// holdsEntry reports whether v is a vote for the live entry e, so that its tie state refers to e. A
// rev identifies one entry, at whichever ballot it was accepted.
func holdsEntry(v paxos.Vote, e *paxos.Entry) bool { return v.Entry.Live() && v.Entry.Rev == e.Rev }

// promisersWithout lists the promisers that do not store cur. Their promises have no state for its
// ties, so they are sent an Inspect.
func (o *op) promisersWithout(cur *paxos.Entry) []paxos.NodeID {
	var s []paxos.NodeID
	o.promises.Each(func(from paxos.NodeID, p *paxos.Promise) {
		if !holdsEntry(p.Vote, cur) {
			s = append(s, from)
		}
	})
	return s
}

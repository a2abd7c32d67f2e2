package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos"

// This file reports votes, and replies to the queries, which promise nothing.

// report returns the vote of r as it appears in a reply in the epoch of cfg. A vote cast before
// cfg.VotesSince is reported as a copy.
func (a *Acceptor) report(now int64, cfg *paxos.Config, r *record) paxos.Vote {
	if r == nil {
		return paxos.Vote{}
	}
	v := paxos.Vote{Ballot: r.held.Ballot, Entry: r.held.Entry, Own: isOwn(cfg, r.held)}
	v.Provisional = a.reportProvisional(now, r)
	if v.Entry.Live() {
		v.Tie = a.Ties.Worst(now, v.Entry.Ties)
	}
	return v
}

// vote is report for a key, and also returns the result of Promised. Unless withEntry is set, a
// live entry is omitted, and a packed one is not decoded.
func (a *Acceptor) vote(now int64, cfg *paxos.Config, key paxos.Key, withEntry bool) (v paxos.Vote, promised paxos.Ballot) {
	at := a.locate(key)
	if !at.isPacked() {
		v = a.report(now, cfg, a.read(key))
		if !withEntry && v.Entry.Live() {
			v.Entry, v.Omitted = nil, true
		}
		return v, a.Promised(key)
	}
	row := at.in.reader(at.at - 1)
	held := row.held()
	v.Ballot, v.Own, v.Omitted = held.Ballot, isOwn(cfg, held), !withEntry // no tie of its entry can end
	switch {
	case !withEntry:
	case at.has(rowStub):
		v.Entry = a.WholeEntry(key)
	default:
		v.Entry = at.in.held(at.at-1, true).Entry
	}
	return v, paxos.MaxBallot(row.promise(held.Ballot), a.promisedBelow)
}

// isOwn reports whether an entry counts as a vote in cfg.
func isOwn(cfg *paxos.Config, held paxos.Held) bool {
	return held.Own && held.Epoch >= cfg.VotesSince()
}

// Answer returns the reply to a query: the acceptor's vote for the key, without a new promise.
func (a *Acceptor) Answer(now int64, cfg *paxos.Config, m paxos.Query) (ans paxos.Answer) {
	ans = paxos.Answer{Key: m.Key, Round: m.Round, BallotOnly: m.BallotOnly, ForCaller: m.ForCaller, Record: true}
	ans.Vote, ans.Promised = a.vote(now, cfg, m.Key, !m.BallotOnly)
	if m.AllowsStub {
		ans.Vote.Entry = a.WholeOrStub(m.Key, ans.Vote.Entry)
	} else {
		ans.Vote.Entry = a.Require(m.Key, ans.Vote.Entry)
	}
	if isEmpty(&ans.Vote) {
		ans.Floor = ans.Promised
	}
	return ans
}

// isEmpty reports whether a vote is for no entry. Its answer then has the promise as its floor.
func isEmpty(v *paxos.Vote) bool { return v.Entry == nil && !v.Omitted }

// Survey returns the reply to a survey: a summary of the Answer for each key.
func (a *Acceptor) Survey(now int64, cfg *paxos.Config, q paxos.Survey) paxos.Surveyed {
	reply, keys := paxos.Surveyed{Round: q.Round}, q.Keys
	if q.IsRange() {
		reply.Range = a.Range(q.Range)
		keys = reply.Range.Keys
	}
	room := 0
	if q.WithEntries {
		room = paxos.MaxSurveyBytes
	}
	reply.Votes = make([]paxos.BriefVote, len(keys))
	for i, key := range keys {
		var answer paxos.Answer // only what Brief reads
		answer.Vote, answer.Promised = a.vote(now, cfg, key, room > 0)
		if isEmpty(&answer.Vote) {
			answer.Floor = answer.Promised
		}
		vote := answer.Brief()
		vote.Entry, room = a.surveyed(key, vote.Entry, q.AllowsStubs, room)
		reply.Votes[i] = vote
	}
	return reply
}

// surveyed returns the entry of a key for a survey, or nil if it exceeds room or lacks a needed
// value, and the room left.
func (a *Acceptor) surveyed(key paxos.Key, e *paxos.Entry, allowsStub bool, room int) (*paxos.Entry, int) {
	if allowsStub && (e.IsLost() || paxos.NeedsStub(key, e, a.stubs.inlineBytes)) {
		e = e.Stub()
	}
	switch {
	case allowsStub && e.Weight() <= room:
		return e, room - e.Weight()
	case e.WholeWeight() <= room:
		if e = a.Require(key, e); !e.IsLost() {
			return e, room - e.WholeWeight()
		}
	}
	return nil, room
}

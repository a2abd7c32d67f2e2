package sim

import "github.com/paxoskv/paxoskv/internal/paxos"

// This file has the witness's checks of provisional votes, and of the merges that must find them.

// provisionalProposal is a Prepare that requests provisional votes.
type provisionalProposal struct {
	// round is the key and the ballot of the Prepare, with its epoch.
	round  voteOf
	entry  *paxos.Entry
	voters memberSet
}

// prepareProvisional records a Prepare that requests provisional votes.
func (x *witness) prepareProvisional(l *incarnation, at epochOf, b paxos.Prepare) {
	rev := keyBallot{b.Key, b.Entry.Rev}
	if x.provisional[rev] != nil {
		return
	}
	x.checkBallotUnique(l, voteOf{keyBallot: rev})
	p := &provisionalProposal{round: voteOf{at, keyBallot{b.Key, b.Ballot}}, entry: b.Entry}
	x.provisional[rev], x.provisional[p.round.keyBallot] = p, p
	if b.Suspects {
		x.entries[rev], x.suspicions[rev] = b.Entry, &suspectedErasure{by: l, round: x.round(l, b.Key)}
	} else {
		x.recordProposal(l, at, paxos.Accept{Key: b.Key, Ballot: b.Entry.Rev, Entry: b.Entry})
	}
}

// votedProvisionally checks and counts the vote in a promise. It returns the promise with its
// omitted entry.
func (x *witness) votedProvisionally(l *incarnation, b paxos.Promise) paxos.Promise {
	p := x.provisional[keyBallot{b.Key, b.Ballot}]
	if promised := x.acceptorView(l, b.Key).promised; p.entry.Rev.Less(promised) {
		x.w.fail("a promise fell", "%s votes provisionally for %s of %s after %s", l.id, p.entry, b.Key, promised)
	}
	if b.Vote.Omitted {
		b.Vote.Entry = x.entries[keyBallot{b.Key, b.Vote.Ballot}]
	}
	x.countProvisional(l, p)
	return b
}

func (x *witness) countProvisional(l *incarnation, p *provisionalProposal) {
	p.voters.add(l.member)
	x.confirmSuspicion(l, p.round.epochOf, keyBallot{p.round.key, p.entry.Rev})
	x.checkFastQuorum(p.round.keyBallot)
}

// checkFastQuorum records a ballot as chosen if it proposes the entry of its Prepare, 2Q - 3
// members have voted for that provisionally, and a further one has voted in either way.
func (x *witness) checkFastQuorum(b keyBallot) {
	p := x.provisional[b]
	if p == nil || b != p.round.keyBallot || !sameEntry(x.entries[b], p.entry) {
		return
	}
	c, k := x.configs[p.round.epochOf], chainOf{p.round.cluster, b.key}
	if c == nil || x.isChosen(k, b.ballot) {
		return
	}
	all, need := p.voters, 2*paxos.Quorum(c.Size)-2
	if votes := x.votes[p.round]; votes != nil {
		all[0], all[1] = all[0]|votes[0], all[1]|votes[1]
	}
	if p.voters.among(x, c) >= need-1 && all.among(x, c) >= need {
		x.w.stats.FastQuorums++
		x.w.countIntent(&x.w.stats.Txns.Provisional, b.key, p.entry)
		x.choose(k, b.ballot, c.Epoch)
	}
}

// checkAdoption checks that an Accept carries the entry of a provisional proposal only if Q - 1
// members have voted for it.
func (x *witness) checkAdoption(l *incarnation, b paxos.Accept) {
	p := x.provisional[keyBallot{b.Key, b.Entry.Rev}]
	if p == nil || p.entry.Rev != b.Entry.Rev {
		return
	}
	if c := x.configs[p.round.epochOf]; c != nil && p.voters.among(x, c) < paxos.Quorum(c.Size)-1 {
		x.w.fail("adopted without enough provisional votes", "%s proposes %s for %s at %s", l.id, b.Entry, b.Key, b.Ballot)
	}
}

// countCommitted counts the vote into which a member has turned its provisional vote for a chosen
// ballot. It sends no message about that.
func (x *witness) countCommitted(l *incarnation, s *acceptorView, b keyBallot) {
	p := x.provisional[b]
	if p == nil || b != p.round.keyBallot || !p.voters.has(l.member) || !s.accepted.Less(b.ballot) {
		return
	}
	if sameEntry(x.entries[b], p.entry) && x.isChosen(chainOf{p.round.cluster, b.key}, b.ballot) {
		x.countVote(l, s, p.round.epochOf, b)
	}
}

// checkMerged checks that a member that has merged stores a live entry that was chosen before, or a
// later one.
func (x *witness) checkMerged(l *incarnation, at epochOf, key paxos.Key, v paxos.Vote) {
	c, last := x.configs[at], x.last(chainOf{at.cluster, key})
	if c == nil || last == nil || !last.entry.Live() || x.w.opt.Faults[faultRollback] > 0 {
		return
	}
	if c.Reset.Since != 0 && l.merged != (epochOf{c.Cluster, c.MergeEpoch(l.id)}) {
		return // it may vote during its merge
	}
	if last.epoch < x.mergeEpoch(c, l.id) && v.Ballot.Less(last.entry.Rev) {
		x.w.fail("a merge missed a chosen entry", "%s stores %s for %s, but %s was chosen in epoch %d", l.id, v.Entry, key, last.entry, last.epoch)
	}
}

// mergeEpoch returns the epoch after which a member must have merged. The successor of a
// placeholder must, whatever its seat records.
func (x *witness) mergeEpoch(c *paxos.Config, n paxos.NodeID) paxos.Epoch {
	seat, _ := c.Seat(n)
	before, taken := x.configs[epochOf{c.Cluster, seat.Since - 1}], x.configs[epochOf{c.Cluster, seat.Since}]
	if before != nil && taken != nil && len(taken.Vacated()) < len(before.Vacated()) {
		return max(c.MergeEpoch(n), seat.Since)
	}
	return c.MergeEpoch(n)
}

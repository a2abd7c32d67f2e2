package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// evaluateSurvey returns what the replies of at least a quorum show. disputed is the number of keys
// that further replies could decide, apart from those that the caller can read from memory.
func (p *Proposer) evaluateSurvey(o *op) (f *paxos.Findings, disputed int) {
	q := o.req.Survey
	f = &paxos.Findings{Cluster: p.cfg.Cluster, Keys: q.Keys}
	readers, ranges := make([]voteReader, 0, 8), make([]paxos.Range, 0, 8)
	o.read.survey.replies.Each(func(_ paxos.NodeID, m *paxos.Surveyed) {
		reader := voteReader{keys: q.Keys, votes: m.Votes}
		if q.IsRange() {
			reader.keys, ranges = m.Range.Keys, append(ranges, m.Range)
		}
		readers = append(readers, reader)
	})
	if q.IsRange() {
		f.Keys, f.More = paxos.UniteRanges(q.Range.Prefix, ranges)
	}
	f.Results = make([]paxos.Result, len(f.Keys))
	votes := make([]paxos.BriefVote, 0, 8)
	for i, key := range f.Keys {
		votes = votes[:0]
		for r := range readers {
			votes = append(votes, readers[r].take(key))
		}
		result, isDisputed := readVotes(p.cfg.Quorum(), votes)
		if isDisputed && !p.local.IsFinal(key) {
			disputed++
		}
		if q.IsRange() { // a member that omits a key reports no floor
			result.Floor = paxos.Ballot{}
		}
		if _, unsettled := slices.BinarySearch(o.read.survey.unsettled, key); !unsettled {
			f.Results[i] = result
		}
	}
	return f, disputed
}

// voteReader has the votes of one reply that have not been taken yet, and their keys.
type voteReader struct {
	keys  []paxos.Key
	votes []paxos.BriefVote
}

// take returns the vote for the next key of the findings. A member's index has every key with a
// record, and the findings end where the shortest reply does. So a key that the reply omits has no
// vote.
func (r *voteReader) take(key paxos.Key) paxos.BriefVote {
	if len(r.keys) == 0 || r.keys[0] != key {
		return paxos.BriefVote{Kind: paxos.NoVote}
	}
	vote := r.votes[0]
	r.keys, r.votes = r.keys[1:], r.votes[1:]
	return vote
}

// readVotes is read for the votes of a survey on one key. It returns the result that a get would
// return without a round, or zero. disputed reports that no quorum of the votes agrees.
func readVotes(quorum int, votes []paxos.BriefVote) (r paxos.Result, disputed bool) {
	empty, floor := 0, paxos.Ballot{}
	for i := range votes {
		switch v := &votes[i]; v.Kind {
		case paxos.ErasableVote:
			return paxos.Result{}, false
		case paxos.NoVote:
			empty, floor = empty+1, paxos.MaxBallot(floor, v.Ballot)
		}
	}
	if empty >= quorum {
		return paxos.Result{Kind: paxos.NotFound, Floor: floor}, false
	}
	for i := range votes {
		agreeing, e := clearVotesAt(votes[i].Ballot, votes)
		switch {
		case agreeing < quorum:
			continue
		case e == nil: // it did not fit into a reply
			return paxos.Result{}, false
		case e.IsIntent(): // a get waits for the transaction
			return paxos.Result{}, false
		case e.Tombstone:
			return paxos.Result{Kind: paxos.NotFound, Entry: e, Floor: floor}, false
		}
		return paxos.Result{Kind: paxos.Found, Entry: e}, false
	}
	return paxos.Result{}, true
}

// clearVotesAt counts the clear votes at a ballot, and returns their entry if one of them has it.
func clearVotesAt(b paxos.Ballot, votes []paxos.BriefVote) (count int, e *paxos.Entry) {
	for i := range votes {
		if v := &votes[i]; v.Kind == paxos.ClearVote && v.Ballot == b {
			count++
			if v.Entry != nil {
				e = v.Entry
			}
		}
	}
	return count, e
}

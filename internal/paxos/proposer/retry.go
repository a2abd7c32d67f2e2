package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// decideRetry decides a write that has already sent entries of its own: see "Retries" in
// docs/internals/protocol.md. If it returns false, none of those entries was chosen, and the write
// continues like a new one.
//
// So a put that loses a race returns the winner's value. A swap learns its outcome unless
// paxos.MaxAncestors other nodes overtake it, or the entry is erased first.
func decideRetry(r *paxos.Request, v view) (decision, bool) {
	earliest := paxos.Ballot{Counter: r.Earlier.From + 1} // below every ballot with that counter
	if r.Earlier.IsZero() {
		earliest = slices.MinFunc(r.Sent, paxos.Ballot.Compare)
	}
	indeterminate := decision{result: paxos.Result{Kind: paxos.Indeterminate}}
	cur := v.cur.Entry
	if cur == nil {
		// Ours may have been chosen, erased and collected since. That of a delete is itself the
		// tombstone.
		return indeterminate, !v.collected.Less(earliest)
	}
	if slices.Contains(r.Sent, cur.Rev) {
		return v.finish(cur, tookEffect(r, cur.Rev, cur)), true
	}
	ancestors, horizon := ancestry(cur)
	for _, rev := range ancestors {
		switch {
		case slices.Contains(r.Sent, rev):
			// An entry that descends from ours proves that ours was chosen, once it is chosen
			// itself.
			return v.finish(cur, tookEffect(r, rev, cur)), true
		case rev.Proposer == earliest.Proposer, !r.Earlier.IsZero():
			// rev may hide ours: this node runs other writes while one is postponed, and an
			// earlier attempt ran on any node.
			horizon = paxos.MaxBallot(horizon, rev)
		}
	}
	return indeterminate, mayBeEarlierAttempt(r, v) || earliest.Less(cur.Rev) && !horizon.Less(earliest)
}

// mayBeEarlierAttempt reports whether cur may be the entry of an earlier attempt on another node,
// and the decision table would then be wrong: a put would replace it and take effect twice, and a
// swap or delete would deny its own effect.
func mayBeEarlierAttempt(r *paxos.Request, v view) bool {
	cur := v.cur.Entry
	value := cur.Value
	if cur.Tombstone { // that of a name keeps a value, which a delete does not have
		value = ""
	}
	if !r.Earlier.Contains(cur.Rev) || value != r.Value {
		return false
	}
	if r.Swaps() {
		return cur.Lineage != nil && cur.Prev == r.Rev
	}
	return v.erasable
}

// tookEffect returns the result of a write whose entry has the given rev, and is cur or one of its
// ancestors.
func tookEffect(r *paxos.Request, rev paxos.Rev, cur *paxos.Entry) paxos.Result {
	switch {
	case r.Kind == paxos.Delete:
		return paxos.Result{Kind: paxos.NotFound, Mine: true}
	case rev == cur.Rev:
		return paxos.Result{Kind: paxos.Found, Entry: cur, Mine: true}
	}
	e := &paxos.Entry{Rev: rev, Value: r.Value, Ties: r.Ties}
	if r.Kind == paxos.Swap { // all its entries succeed one rev, so they have the same ties and lineage
		e.Ties, e.Lineage = r.Proposed.Ties, r.Proposed.Lineage
	}
	return paxos.Result{Kind: paxos.Found, Entry: e, Mine: true, Replaced: true}
}

// sentAtHigherBallot reports whether this write, or an earlier attempt of it, may have sent an
// entry at a ballot above that of cur. cur must then be re-accepted before the write returns it,
// even if it is known to be chosen. Otherwise a member outside this quorum might store the write's
// entry, and a later round could choose that entry after the write had returned another value.
func sentAtHigherBallot(r *paxos.Request, v view) bool {
	return v.cur.Ballot.Counter <= r.Earlier.To ||
		slices.ContainsFunc(r.Sent, func(s paxos.Ballot) bool { return v.cur.Ballot.Less(s) })
}

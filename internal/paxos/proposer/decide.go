package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// decision is what a proposer does with the promises of a quorum.
type decision struct {
	// propose is the entry to get accepted in phase 2; nil if the result can be returned without
	// phase 2.
	propose *paxos.Entry
	// result is the operation's result, valid once propose (if any) is known to be chosen.
	result paxos.Result
}

// view summarizes the promises of a quorum for one key, all of one ballot and one epoch.
type view struct {
	// cur is the vote with the highest ballot; its Entry is nil if no promiser has voted.
	cur paxos.Vote
	// known reports that cur is known to be chosen.
	known bool
	// erasable reports that cur is live, and that one of its ties is gone or suspected by a quorum.
	erasable bool
	// isLostByAll reports that cur is lost, that every member has promised without its value, and
	// that no older node is connected, which may have it in a cache.
	isLostByAll bool
	// suspects is the number of members that suspect a tie of cur.
	suspects int
	// collected is the highest ballot of a tombstone that any promiser has collected in the key's
	// slot.
	collected paxos.Ballot
}

// decide implements the decision table ("Rounds" in docs/internals/protocol.md): it returns what
// the round at ballot b does for r. Every result is based on an entry that is known to be chosen.
// If cur is not, it is first re-accepted at b.
//
// A release therefore finishes only when a quorum has shown that its entry is erased or replaced;
// if the round finds an incomplete put that would replace the entry, it re-accepts that put's entry
// first. A permanent entry cannot be released, because nodes return it from their caches. To an
// acceptor, a release is the same as a round in which a quorum suspects a tie. So members of
// release 0.1 take part in it, and the model checker, in which any reply may report any tie state,
// covers it. That includes a release that stops with its tombstone at a minority.
func decide(r *paxos.Request, b paxos.Ballot, v view) decision {
	v.known = v.known && !isHolderPut(r, v.cur.Entry)
	if r.Kind == paxos.Settle || r.Kind == paxos.Reaccept {
		return decideSettle(r, b, v)
	}
	if r.Writes() && r.IsRetry() {
		if d, settled := decideRetry(r, v); settled {
			return d
		}
		v.known = v.known && !sentAtHigherBallot(r, v)
	}
	if isOvertaken(r, v) && r.IsRetry() && v.cur.Entry == nil { // a minority may store its entry
		return decision{result: paxos.Result{Kind: paxos.Indeterminate}}
	}
	if refusesReclaim(r, v.cur.Entry) || isOvertaken(r, v) {
		r = &paxos.Request{Kind: paxos.Get, Key: r.Key}
	}
	switch cur := v.cur.Entry; {
	case cur == nil:
		return decideEmpty(r, b, &paxos.Entry{Rev: b, After: v.collected})
	case cur.Tombstone:
		return decideTombstone(r, b, v)
	case r.Kind == paxos.Release && cur.Rev != r.Rev && cur.Since() != r.Rev:
		return v.finish(cur, unreleased(r, cur))
	case v.erasable, r.Kind == paxos.Release && len(cur.Ties) > 0:
		return decideErasable(r, b, v)
	case r.Swaps() && cur.Rev == r.Rev && !isPermanentFor(r, cur):
		d := decideSwap(r, b, cur)
		if d.propose.Tombstone {
			d.propose.Value = retainedValue(r, v)
		}
		return d
	case r.Kind == paxos.Delete && cur.Rev == r.Rev && v.isLostByAll: // no node can return it from memory
		return decideSwap(r, b, cur)
	default:
		return v.finish(cur, liveResult(r, cur))
	}
}

// finish returns the result directly if cur is known to be chosen, and re-accepts cur first
// otherwise.
func (v view) finish(cur *paxos.Entry, answer paxos.Result) decision {
	if v.known {
		return decision{result: answer}
	}
	return decision{propose: cur, result: answer}
}

// decideSettle gets an entry chosen above the ballots that are to be settled, so that no later
// round can adopt a change that a minority accepted at one of them. If the quorum holds nothing,
// that entry is a tombstone that erases nothing.
func decideSettle(r *paxos.Request, b paxos.Ballot, v view) decision {
	done := paxos.Result{Kind: paxos.Done}
	if v.cur.Entry == nil {
		return decision{propose: &paxos.Entry{Rev: b, After: v.collected, Tombstone: true}, result: done}
	}
	v.known = v.known && v.cur.Ballot.Counter > r.Rev.Counter
	return v.finish(v.cur.Entry, done)
}

// decideEmpty decides for a key that is free for a new entry. A put proposes e, whose Rev, Prev and
// After are already set.
func decideEmpty(r *paxos.Request, b paxos.Ballot, e *paxos.Entry) decision {
	switch r.Kind {
	case paxos.Put:
		e.Value, e.Ties = r.Value, r.Ties
		return decision{propose: e, result: paxos.Result{Kind: paxos.Found, Entry: e, Mine: true}}
	case paxos.Get, paxos.Swap, paxos.Delete:
		return decision{result: paxos.Result{Kind: paxos.NotFound, Floor: b}}
	}
	return decision{result: paxos.Result{Kind: paxos.Done}}
}

// decideTombstone decides for a key whose latest entry is a tombstone.
func decideTombstone(r *paxos.Request, b paxos.Ballot, v view) decision {
	cur := v.cur.Entry
	switch r.Kind {
	case paxos.Put:
		// Accepting a new entry over an unchosen tombstone is safe: it finishes
		// the erasure and the put in one step.
		return decideEmpty(r, b, &paxos.Entry{Rev: b, Prev: cur.Rev})
	case paxos.Get, paxos.Swap, paxos.Delete:
		return v.finish(cur, paxos.Result{Kind: paxos.NotFound, Entry: cur})
	case paxos.CollectTombstone:
		// Collection needs all members to store it at one ballot, so known chosen is not enough.
		return decision{propose: cur, result: paxos.Result{Kind: paxos.Done}}
	}
	return v.finish(cur, paxos.Result{Kind: paxos.Done})
}

// decideErasable decides for an erasable entry: a put replaces it with a new entry, and a get with
// a tombstone. An erasure or release replaces it with a tombstone only if it covers the requested
// rev.
func decideErasable(r *paxos.Request, b paxos.Ballot, v view) decision {
	cur, tombstone := v.cur.Entry, newTombstone(r, b, v)
	switch r.Kind {
	case paxos.Put:
		return decideEmpty(r, b, &paxos.Entry{Rev: b, Prev: cur.Rev})
	case paxos.Get, paxos.Swap, paxos.Delete:
		return decision{propose: tombstone, result: paxos.Result{Kind: paxos.NotFound, Entry: tombstone}}
	case paxos.Erase, paxos.Release:
		if cur.Covers(r.Rev) {
			return decision{propose: tombstone, result: paxos.Result{Kind: paxos.Done}}
		}
	}
	return decision{result: paxos.Result{Kind: paxos.Done}}
}

// liveResult returns the result of r for a live entry that stays in place.
func liveResult(r *paxos.Request, cur *paxos.Entry) paxos.Result {
	if r.Writes() || r.Kind == paxos.Get {
		return paxos.Result{Kind: paxos.Found, Entry: cur, Mine: slices.Contains(r.Sent, cur.Rev)}
	}
	return paxos.Result{Kind: paxos.Done}
}

// unreleased returns the result of a release that names neither the first nor the last rev of the
// tenure of cur. A rev between those two does not match, because it may be that of an entry in a
// lost cluster.
func unreleased(r *paxos.Request, cur *paxos.Entry) paxos.Result {
	if cur.Covers(r.Rev) {
		return paxos.Result{Kind: paxos.Done, Entry: cur}
	}
	return paxos.Result{Kind: paxos.Done}
}

// isHolderPut reports whether r has found an entry that shares one of its process or node ties, so
// that the caller will rely on the entry. cur is then re-accepted even if it is known to be chosen.
// A member outside this quorum may store the tombstone of an erasure that a partition interrupted,
// and any later round that included that member would erase the entry immediately.
//
// Re-accepting moves the entry above that tombstone, and costs a second round trip. A later erasure
// then needs the suspicion of a member that voted at the new ballot, and so has received data from
// the put's node. The notification of holders depends on this rule. Agreement does not, because a
// round may always re-accept cur.
func isHolderPut(r *paxos.Request, cur *paxos.Entry) bool {
	return cur.Live() && slices.ContainsFunc(r.Ties, func(g paxos.Tie) bool { return g.Node != "" && slices.Contains(cur.Ties, g) })
}

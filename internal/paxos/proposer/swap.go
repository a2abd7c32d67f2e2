package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// decideSwap replaces cur, the entry that a swap or a delete expects: see "Swaps" in
// docs/internals/protocol.md.
//
// Acceptors need no new rule: to them a swap is a release and a put in one round. The successor
// always has ties, so a swap never creates a permanent entry.
func decideSwap(r *paxos.Request, b paxos.Ballot, cur *paxos.Entry) decision {
	e := &paxos.Entry{Rev: b, Prev: cur.Rev, Lineage: lineageAfter(cur)}
	if r.Kind == paxos.Delete {
		e.Tombstone = true
		return decision{propose: e, result: paxos.Result{Kind: paxos.NotFound, Entry: e, Mine: true}}
	}
	e.Value, e.Ties = r.Value, swappedTies(cur.Ties, r.Ties, r.ReplacesTies)
	if continuesTenure(cur.Ties, e.Ties) {
		e.Lineage.Since = cur.Since()
	}
	return decision{propose: e, result: paxos.Result{Kind: paxos.Found, Entry: e, Mine: true}}
}

// swappedTies returns the ties of an entry after a swap that names some: none keep all, a deadline
// alone replaces the deadline unless replacesAll is set, and any other tie replaces all.
func swappedTies(old, named []paxos.Tie, replacesAll bool) []paxos.Tie {
	switch {
	case len(named) == 0:
		return old
	case replacesAll, slices.ContainsFunc(named, func(g paxos.Tie) bool { return !isDeadline(g) }):
		return named
	}
	return append(slices.DeleteFunc(slices.Clone(old), isDeadline), named...)
}

// noteKeptTie makes a swap direct if the entry that it proposes keeps a tie to this node. Its
// caller may start to rely on that entry, as after a put, but the request does not show the ties.
func (p *Proposer) noteKeptTie(o *op, out *paxos.Output) {
	isLocal := func(g paxos.Tie) bool { return g.Node == p.id.Name }
	if !o.direct && o.req.Kind == paxos.Swap && o.plan.result.Mine && slices.ContainsFunc(o.plan.propose.Ties, isLocal) {
		o.direct, out.Direct = true, append(out.Direct, o.id)
	}
}

func isDeadline(g paxos.Tie) bool { return g.Kind == paxos.TieTime }

// continuesTenure reports whether the next ties equal the old ones, apart from a deadline that is
// not earlier. A partitioned holder does not learn of the swap and relies on the old ties, so the
// entry must not become erasable sooner.
func continuesTenure(old, next []paxos.Tie) bool {
	return includes(old, next) && includes(next, old) && paxos.Deadline(next) >= paxos.Deadline(old)
}

// includes reports whether all has every tie of some, apart from deadlines.
func includes(all, some []paxos.Tie) bool {
	return !slices.ContainsFunc(some, func(g paxos.Tie) bool { return !isDeadline(g) && !slices.Contains(all, g) })
}

// ancestry returns what e proves about the entries before it: each proposer that created one above
// the horizon has its last one among the ancestors.
func ancestry(e *paxos.Entry) (ancestors []paxos.Rev, horizon paxos.Ballot) {
	switch {
	case e.Lineage != nil:
		return e.Lineage.Ancestors, e.Lineage.Horizon
	case !e.Prev.IsZero():
		return []paxos.Rev{e.Prev}, e.Prev
	case e.Rev.Less(e.After): // After is Unknown
		return nil, e.Rev
	}
	return nil, e.After
}

// lineageAfter returns the lineage of a successor of cur that begins a tenure. One rev per proposer
// is enough, because a node runs rounds for one operation on a key at a time.
func lineageAfter(cur *paxos.Entry) *paxos.Lineage {
	earlier, horizon := ancestry(cur)
	l := &paxos.Lineage{Ancestors: append(make([]paxos.Rev, 0, min(1+len(earlier), paxos.MaxAncestors)), cur.Rev), Horizon: horizon}
	for _, rev := range earlier {
		switch {
		case rev.Proposer == cur.Rev.Proposer:
		case len(l.Ancestors) < paxos.MaxAncestors:
			l.Ancestors = append(l.Ancestors, rev)
		default:
			l.Horizon = paxos.MaxBallot(l.Horizon, rev)
		}
	}
	return l
}

// failOutdated completes the queued swaps and deletes that expect another entry than e, which the
// swap o has found or created. They would each need a round only to find that out. e was the key's
// entry at some moment since o drew its ballot, so it is no result for operations that were queued
// later.
func (p *Proposer) failOutdated(o *op, e *paxos.Entry, out *paxos.Output) {
	rest := slices.DeleteFunc(p.queues.Items[o.req.Key], func(x *op) bool {
		if x.queue.joinedAt >= o.ballot.Counter || !x.req.Swaps() || x.req.IsRetry() || x.req.Rev == e.Rev || !x.mayReturn(e) {
			return false
		}
		out.Results = append(out.Results, paxos.Result{Op: x.id, Kind: paxos.Found, Entry: e})
		p.countQueued(x, -1)
		p.end(x, out)
		return true
	})
	if len(rest) > 0 {
		p.queues.Set(o.req.Key, rest)
	} else {
		p.queues.Delete(o.req.Key)
	}
}

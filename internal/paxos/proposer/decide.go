package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// decision is what a proposer does with the promises of a quorum.
type decision struct {
	// propose is the entry that has to be accepted first; nil if the answer can be given
	// at once.
	propose *paxos.Entry
	// result is the answer, once propose (if any) is known to be chosen.
	result paxos.Result
}

// view is what the promises of a quorum say about a key. All are of one ballot and one
// epoch.
type view struct {
	// cur is the accepted entry with the highest ballot; its Entry is nil if the quorum
	// holds nothing.
	cur paxos.Vote
	// known says that cur is known to be chosen.
	known bool
	// erasable says that cur is live, and that one of its ties is gone or is suspected by a
	// quorum.
	erasable bool
	// suspects is how many of the quorum suspect a tie of cur.
	suspects int
	// collected is the highest ballot of a tombstone that any of the quorum has
	// collected.
	collected paxos.Ballot
}

// decide is the decision table of the protocol: what ballot b does for r. Every answer is
// based on an entry that is known to be chosen. If cur is not, it is accepted again at b
// first, and the answer waits for that.
func decide(r *paxos.Request, b paxos.Ballot, v view) decision {
	v.known = v.known && !isHolderPut(r, v.cur.Entry)
	if r.Kind == paxos.Settle {
		return decideSettle(r, b, v)
	}
	if r.Kind == paxos.Put && r.IsRetry() {
		if d, settled := decideRetry(r, v); settled {
			return d
		}
		v.known = v.known && !sentAtHigherBallot(r, v)
	}
	switch cur := v.cur.Entry; {
	case cur == nil:
		return decideEmpty(r, b, &paxos.Entry{Rev: b, After: v.collected})
	case cur.Tombstone:
		return decideTombstone(r, b, v)
	case r.Kind == paxos.Release && cur.Rev != r.Rev:
		return v.finish(cur, paxos.Result{Kind: paxos.Done}) // the rev is over once cur is known to be chosen
	case v.erasable, r.Kind == paxos.Release && len(cur.Ties) > 0:
		return decideErasable(r, b, cur)
	default:
		return v.finish(cur, liveResult(r, cur))
	}
}

// finish answers at once if cur is known to be chosen. Otherwise it gets cur accepted
// again first.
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

// decideEmpty: nothing prevents a new entry. e has its revs.
func decideEmpty(r *paxos.Request, b paxos.Ballot, e *paxos.Entry) decision {
	switch r.Kind {
	case paxos.Put:
		e.Value, e.Ties = r.Value, r.Ties
		return decision{propose: e, result: paxos.Result{Kind: paxos.Found, Entry: e, Mine: true}}
	case paxos.Get:
		return decision{result: paxos.Result{Kind: paxos.NotFound, Floor: b}}
	}
	return decision{result: paxos.Result{Kind: paxos.Done}}
}

func decideTombstone(r *paxos.Request, b paxos.Ballot, v view) decision {
	cur := v.cur.Entry
	switch r.Kind {
	case paxos.Put:
		// Accepting a new entry over an unchosen tombstone is safe: it finishes
		// the erasure and the put in one step.
		return decideEmpty(r, b, &paxos.Entry{Rev: b, Prev: cur.Rev})
	case paxos.Get:
		return v.finish(cur, paxos.Result{Kind: paxos.NotFound, Entry: cur})
	case paxos.CollectTombstone:
		// All members have to hold it at one ballot, so known chosen is not enough.
		return decision{propose: cur, result: paxos.Result{Kind: paxos.Done}}
	}
	return v.finish(cur, paxos.Result{Kind: paxos.Done})
}

// decideErasable: a put replaces an entry with a failed tie; every other operation replaces
// it by a tombstone. An erasure is for one rev, and does not touch a later entry.
func decideErasable(r *paxos.Request, b paxos.Ballot, cur *paxos.Entry) decision {
	tombstone := &paxos.Entry{Rev: b, Prev: cur.Rev, Tombstone: true}
	switch r.Kind {
	case paxos.Put:
		return decideEmpty(r, b, &paxos.Entry{Rev: b, Prev: cur.Rev})
	case paxos.Get:
		return decision{propose: tombstone, result: paxos.Result{Kind: paxos.NotFound, Entry: tombstone}}
	case paxos.Erase, paxos.Release:
		if cur.Rev == r.Rev {
			return decision{propose: tombstone, result: paxos.Result{Kind: paxos.Done}}
		}
	}
	return decision{result: paxos.Result{Kind: paxos.Done}}
}

func liveResult(r *paxos.Request, cur *paxos.Entry) paxos.Result {
	if r.Kind == paxos.Put || r.Kind == paxos.Get {
		return paxos.Result{Kind: paxos.Found, Entry: cur, Mine: slices.Contains(r.Sent, cur.Rev)}
	}
	return paxos.Result{Kind: paxos.Done}
}

// isHolderPut says whether a put has found an entry that is tied to its own process or node, so that its caller will rely on
// it. Then cur is accepted again, even if it is known to be chosen. A member outside this quorum may hold the tombstone of
// an erasure that began during a cut and never ended, and any later round that met it there would end the entry at once.
func isHolderPut(r *paxos.Request, cur *paxos.Entry) bool {
	return cur.Live() && slices.ContainsFunc(r.Ties, func(g paxos.Tie) bool { return g.Node != "" && slices.Contains(cur.Ties, g) })
}

// sentAtHigherBallot reports whether this put, or an earlier attempt of it, may have sent an entry at a
// ballot above that of cur. Then cur has to be accepted again at b before the put returns it, even if it is
// known to be chosen. Otherwise a member outside this quorum might hold our entry, and a
// later round that finds it there would get it chosen although the put has already
// returned another value.
func sentAtHigherBallot(r *paxos.Request, v view) bool {
	return v.cur.Ballot.Counter <= r.Earlier.To ||
		slices.ContainsFunc(r.Sent, func(s paxos.Ballot) bool { return v.cur.Ballot.Less(s) })
}

// decideRetry decides a put that has sent entries of its own before, if that is enough to
// decide it: "A put tried again" in docs/protocol.md. If not, none of them was chosen or
// ever will be, and the put goes on as if it had just begun.
func decideRetry(r *paxos.Request, v view) (decision, bool) {
	earliest := paxos.Ballot{Counter: r.Earlier.From + 1} // below every ballot with that counter
	if r.Earlier.IsZero() {
		earliest = slices.MinFunc(r.Sent, paxos.Ballot.Compare)
	}
	indeterminate := decision{result: paxos.Result{Kind: paxos.Indeterminate}}
	cur := v.cur.Entry
	switch {
	case cur == nil:
		// Ours may have been chosen, erased and collected since.
		return indeterminate, earliest.Less(v.collected)
	case slices.Contains(r.Sent, cur.Rev):
		return v.finish(cur, paxos.Result{Kind: paxos.Found, Entry: cur, Mine: true}), true
	case slices.Contains(r.Sent, cur.Prev):
		// An entry that replaced ours proves that ours was chosen, once it is chosen
		// itself.
		took := paxos.Result{Kind: paxos.Found, Mine: true, Past: true,
			Entry: &paxos.Entry{Rev: cur.Prev, Value: r.Value, Ties: r.Ties}}
		return v.finish(cur, took), true
	case v.erasable && r.Earlier.Contains(cur.Rev) && cur.Value == r.Value:
		// cur may be the entry of an earlier attempt. To replace it would put the value twice.
		return indeterminate, true
	}
	return indeterminate, earliest.Less(cur.Rev) && !precludes(cur, earliest)
}

// precludes says whether a later entry proves that none of the revs from s on was chosen
// before it: otherwise it would have replaced that one, or come after its tombstone.
func precludes(e *paxos.Entry, s paxos.Rev) bool {
	if e.Prev.IsZero() {
		return !s.Less(e.After)
	}
	return e.Prev.Less(s)
}

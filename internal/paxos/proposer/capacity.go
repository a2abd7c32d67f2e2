package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// A write is checked against the members' room when the decision table has it create an entry, and
// before that entry is sent. So paxos.Full is definite, and a put still returns an existing value.

// delayAttempt selects the backoff of a write that waits for the other writes of its node.
const delayAttempt = 3

// admission is the state of those checks.
type admission struct {
	// headroom is nil until FollowHeadroom is called.
	headroom *capacity.Headroom
	// inFlight is the sum of op.demand.
	inFlight capacity.InFlight
}

// FollowHeadroom sets where the proposer reads what a quorum can still store.
func (p *Proposer) FollowHeadroom(headroom *capacity.Headroom) { p.admission.headroom = headroom }

// checkRoom decides whether o may propose a change. A retry always may, because its earlier entry
// can still be chosen.
func (p *Proposer) checkRoom(o *op, c capacity.Change) (capacity.Demand, capacity.Verdict) {
	headroom, class := p.admission.headroom, o.req.Class
	if headroom == nil {
		return capacity.Demand{}, capacity.Admit
	}
	if o.req.IsRetry() {
		class = paxos.ClassRelease
	}
	demand, others := headroom.DemandOf(c, class), p.admission.inFlight
	others[o.demand.Class] -= o.demand.Bytes
	return demand, headroom.Check(demand, &others)
}

// admit is checkRoom for the plan of o, which replaces cur. It counts an admitted demand as in
// flight. A plan that re-accepts or erases cur has none.
func (p *Proposer) admit(o *op, cur *paxos.Entry) capacity.Verdict {
	demand, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, Before: cur, After: o.plan.propose})
	if verdict == capacity.Admit {
		p.setGrowth(o, 0) // its class may change
		o.demand.Class = demand.Class
		p.setGrowth(o, demand.Bytes)
	}
	return verdict
}

// setGrowth sets the bytes that o has in flight.
func (p *Proposer) setGrowth(o *op, bytes int64) {
	p.admission.inFlight[o.demand.Class] += bytes - o.demand.Bytes
	o.demand.Bytes = bytes
}

// admitOrAbandon reports whether the round of o may continue with its plan. Otherwise it finishes
// the operation, or arranges another round.
func (p *Proposer) admitOrAbandon(o *op, cur *paxos.Entry, out *paxos.Output) (isAdmitted bool) {
	switch p.admit(o, cur) {
	case capacity.Admit:
		return true
	case capacity.Delay:
		p.cancelRequest(o)
		p.setGrowth(o, 0)
		o.phase = waiting
		p.backOff(o, delayAttempt, out)
	case capacity.Refuse:
		p.finish(o, paxos.Result{Kind: paxos.Full}, out)
	}
	return false
}

// queriesFirst reports whether o begins with a query, because it may end without an entry while
// there is no room. The promises of its round would stay in the records, and take room themselves.
func (p *Proposer) queriesFirst(o *op) bool {
	headroom := p.admission.headroom
	if headroom == nil || !o.req.Writes() || o.req.IsRetry() || o.req.Class == paxos.ClassRelease {
		return false
	}
	return headroom[paxos.ClassData] == 0 || p.refusesNewKey(o)
}

// refusesNewKey reports whether o is an unconditional put that is refused if its key has no entry.
func (p *Proposer) refusesNewKey(o *op) bool {
	if o.req.Kind != paxos.Put || o.req.Reclaim || o.req.Follows != nil {
		return false
	}
	e := paxos.Entry{Value: o.req.Value, Ties: o.req.Ties}
	_, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, After: &e})
	return verdict == capacity.Refuse
}

// refusesSwap reports whether o is a swap that is refused while its key has the entry cur.
func (p *Proposer) refusesSwap(o *op, cur *paxos.Entry) bool {
	if o.req.Kind != paxos.Swap || !cur.Live() || cur.Rev != o.req.Rev {
		return false
	}
	next := decideSwap(&o.req, paxos.Ballot{Proposer: p.id}, cur).propose
	_, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, Before: cur, After: next})
	return verdict == capacity.Refuse
}

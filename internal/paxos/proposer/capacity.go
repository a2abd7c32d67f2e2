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
	// inFlight is the sum of op.growth.
	inFlight int64
}

// FollowHeadroom sets where the proposer reads what a quorum can still store.
func (p *Proposer) FollowHeadroom(headroom *capacity.Headroom) { p.admission.headroom = headroom }

// checkRoom decides whether o may propose a change. A retry always may, because its earlier entry
// can still be chosen.
func (p *Proposer) checkRoom(o *op, c capacity.Change) capacity.Verdict {
	if p.admission.headroom == nil || o.req.IsRetry() || o.req.NeedsNoRoom {
		return capacity.Admit
	}
	headroom, inFlight := *p.admission.headroom, p.admission.inFlight-o.growth
	if o.req.Restores {
		headroom = headroom.ForRestore(inFlight)
	}
	return headroom.Check(c, inFlight)
}

// admit is checkRoom for the plan of o, which replaces cur. It counts an admitted growth as in
// flight. A plan that re-accepts or erases cur has none.
func (p *Proposer) admit(o *op, cur *paxos.Entry) capacity.Verdict {
	c := capacity.Change{Key: o.req.Key, Before: cur, After: o.plan.propose}
	verdict := p.checkRoom(o, c)
	if verdict == capacity.Admit {
		p.setGrowth(o, max(c.Growth(), 0))
	}
	return verdict
}

func (p *Proposer) setGrowth(o *op, growth int64) {
	p.admission.inFlight += growth - o.growth
	o.growth = growth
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
	case capacity.NeedValue:
		p.retryWithValue(o, out)
	case capacity.Refuse:
		p.finish(o, paxos.Result{Kind: paxos.Full}, out)
	}
	return false
}

// refusesNewKey reports whether o is an unconditional put that is refused if its key has no entry.
// Such a put begins with a query, because the promises of a round would take room themselves.
func (p *Proposer) refusesNewKey(o *op) bool {
	if o.req.Kind != paxos.Put || o.req.Reclaim || o.req.Follows != nil {
		return false
	}
	e := paxos.Entry{Value: o.req.Value, Ties: o.req.Ties}
	return p.checkRoom(o, capacity.Change{Key: o.req.Key, After: &e}) == capacity.Refuse
}

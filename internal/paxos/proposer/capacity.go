package proposer

import (
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// A write is checked against the members' room when the decision table has it create an entry, and
// before that entry is sent. So paxos.Full is definite, and a put still returns an existing value.

const (
	// delayAttempt selects the backoff of a write that waits for the other writes of its node.
	delayAttempt = 3
	// maxRoomWait is how long a write waits for expected room, in milliseconds, while no member
	// awaits a collection. That covers lagging members, and the restart of one that keeps its seat.
	maxRoomWait = 10_000
)

// admission is the state of those checks.
type admission struct {
	// outlook is what a quorum can still store. The node keeps it current.
	outlook *capacity.Outlook
	// inFlight is the sum of roomState.demand.
	inFlight capacity.InFlight
}

// checkRoom decides whether o may propose a change. A retry always may, because its earlier entry
// can still be chosen.
func (p *Proposer) checkRoom(o *op, c capacity.Change) (capacity.Demand, capacity.Verdict) {
	outlook, class := p.admission.outlook, o.req.Class
	if o.req.IsRetry() {
		class = paxos.ClassRelease
	}
	demand, others := outlook.Now.DemandOf(c, class), p.admission.inFlight
	others[o.room.demand.Class] -= o.room.demand.Bytes
	return demand, outlook.Check(demand, &others)
}

// admit is checkRoom for the plan of o, which replaces cur. It counts an admitted demand as in
// flight. A plan that re-accepts or erases cur has none.
func (p *Proposer) admit(o *op, cur *paxos.Entry) capacity.Verdict {
	demand, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, Before: cur, After: o.plan.propose})
	if verdict == capacity.Admit {
		p.setGrowth(o, 0) // its class may change
		o.room.demand.Class = demand.Class
		p.setGrowth(o, demand.Bytes)
	}
	return verdict
}

// setGrowth sets the bytes that o has in flight.
func (p *Proposer) setGrowth(o *op, bytes int64) {
	p.admission.inFlight[o.room.demand.Class] += bytes - o.room.demand.Bytes
	o.room.demand.Bytes = bytes
}

// admitOrAbandon reports whether the round of o may continue with its plan. Otherwise it finishes
// the operation, or arranges another round.
func (p *Proposer) admitOrAbandon(o *op, cur *paxos.Entry, out *paxos.Output) (isAdmitted bool) {
	switch verdict := p.admit(o, cur); verdict {
	case capacity.Admit:
		return true
	case capacity.Delay:
		p.cancelRequest(o)
		p.setGrowth(o, 0)
		p.backOff(o, backingOff, delayAttempt, out)
	default:
		p.awaitRoomOrRefuse(o, verdict, out)
	}
	return false
}

// lacksRoom reports whether a verdict means that the members have no room now.
func lacksRoom(v capacity.Verdict) bool { return v == capacity.Await || v == capacity.Refuse }

// awaitRoomOrRefuse handles a write for which lacksRoom holds. While it waits, it is postponed,
// so that it delays no delete of its key. Each of its attempts begins with a query.
func (p *Proposer) awaitRoomOrRefuse(o *op, verdict capacity.Verdict, out *paxos.Output) {
	switch {
	case p.admission.outlook.AwaitsCollection:
		o.room.wait, o.room.awaitsUntil = capacity.WaitForCollection, p.monotonic+maxRoomWait
	case o.room.wait == capacity.NoWait:
		o.room.wait, o.room.awaitsUntil = capacity.WaitUncertain, p.monotonic+maxRoomWait
	}
	if verdict == capacity.Refuse || p.monotonic >= o.room.awaitsUntil {
		p.finish(o, paxos.Result{Kind: paxos.Full}, out)
		return
	}
	p.setGrowth(o, 0)
	o.room.queriedFirst = false
	p.postpone(o, out)
}

// RoomWait returns why a write that has sent nothing has had to wait for room.
func (p *Proposer) RoomWait(id paxos.OpID) capacity.Wait {
	if o := p.ops.Items[id]; o != nil && !o.req.IsRetry() {
		return o.room.wait
	}
	return capacity.NoWait
}

// queriesFirst reports whether o begins with a query, because it may end without an entry while
// there is no room. The promises of its round would stay in the records, and take room themselves.
func (p *Proposer) queriesFirst(o *op) bool {
	if !o.req.Writes() || o.req.IsRetry() || o.req.Class == paxos.ClassRelease {
		return false
	}
	return p.admission.outlook.Now[paxos.ClassData] == 0 || o.room.wait != capacity.NoWait || lacksRoom(p.checkNewKey(o))
}

// checkNewKey returns the verdict on an unconditional put whose key has no entry, and
// capacity.Admit for any other operation.
func (p *Proposer) checkNewKey(o *op) capacity.Verdict {
	if o.req.Kind != paxos.Put || o.req.Reclaim || o.req.Follows != nil {
		return capacity.Admit
	}
	e := paxos.Entry{Value: o.req.Value, Ties: o.req.Ties}
	_, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, After: &e})
	return verdict
}

// checkSwap returns the verdict on a swap that would replace the entry cur, and capacity.Admit for
// any other operation.
func (p *Proposer) checkSwap(o *op, cur *paxos.Entry) capacity.Verdict {
	if o.req.Kind != paxos.Swap || !cur.Live() || cur.Rev != o.req.Rev {
		return capacity.Admit
	}
	next := decideSwap(&o.req, paxos.Ballot{Proposer: p.id}, cur).propose
	_, verdict := p.checkRoom(o, capacity.Change{Key: o.req.Key, Before: cur, After: next})
	return verdict
}

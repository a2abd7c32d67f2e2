package proposer

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxSettling is how many Settle operations run at once, apart from those that callers wait for. A
// partition can leave thousands of indeterminate operations, and their rounds must not delay those
// of callers when it heals.
const maxSettling = 64

// settlements queues the keys on which an operation ended with an unknown outcome. A minority may
// store its entry or tombstone, and any later round that includes that minority would choose it,
// possibly hours later. A Settle operation decides the outcome as soon as there is a quorum.
//
// Until then a quorum may show the key without the change. So a caller's later operation on the key
// waits for the Settle, and its result includes the final outcome.
//
// The queue is in memory, so a node that stops first leaves the outcome open until the next write
// to the key.
type settlements struct {
	// keys has the unsettled keys.
	keys containers.Map[paxos.Key, settlement]
	// queue has the keys that need a Settle. That of some may have started early.
	queue   containers.Queue[paxos.Key]
	running int
	// blocked has the keys that became blocked since the last ResumeSettling.
	blocked []paxos.Key
}

// settlement is the state of an unsettled key.
type settlement struct {
	// upTo is the highest ballot at which a change may have been sent.
	upTo paxos.Ballot
	// started is the highest ballot that a Settle covers. If it is below upTo, the key is queued.
	started paxos.Ballot
	// isBlocked is set if that Settle has ended without effect, because it found a lost entry that
	// may not be chosen. Only a member that is down can decide that.
	isBlocked bool
}

// unsettled returns the highest ballot at which o, or an earlier attempt of it, may have sent a
// change; zero if none did.
func (o *op) unsettled() paxos.Ballot {
	b := paxos.MaxBallot(o.settle.erased, paxos.Ballot{Counter: o.req.Earlier.To})
	for _, s := range o.req.Sent {
		b = paxos.MaxBallot(b, s)
	}
	return b
}

// sent reports whether o itself has sent a change that may still take effect.
func (o *op) sent() bool { return len(o.req.Sent) > 0 || !o.settle.erased.IsZero() }

// hasProposed reports whether the entry with a rev is one of this write.
func (o *op) hasProposed(rev paxos.Rev) bool { return slices.Contains(o.req.Sent, rev) }

// noteSent records that o is about to send the entry of its plan at ballot b.
func (o *op) noteSent(b paxos.Ballot) {
	switch e := o.plan.propose; {
	case o.plan.result.Mine && e.Rev == b:
		o.req.Sent, o.req.Proposed = append(o.req.Sent, b), e
	case o.req.Kind == paxos.Release && e.Tombstone && (e.Rev == b || e.Prev == o.req.Rev):
		o.settle.erased = b
	}
}

// settle schedules a Settle operation for the changes sent on key at ballots up to upTo.
func (p *Proposer) settle(key paxos.Key, upTo paxos.Ballot, out *paxos.Output) {
	s := &p.settlements
	k := s.keys.Items[key]
	if !k.upTo.Less(upTo) {
		return
	}
	if k.started == k.upTo {
		s.queue.Push(key)
	}
	k.upTo = upTo
	s.keys.Set(key, k)
	p.settleMore(out)
}

// SettleAbove gets an entry of each key chosen above its ballot, which updates every member.
func (p *Proposer) SettleAbove(keys []paxos.Chosen, out *paxos.Output) {
	for _, k := range keys {
		p.counter.Observe(k.Ballot)
		p.settle(k.Key, k.Ballot, out)
	}
}

// settleMore starts queued Settle operations, up to maxSettling.
func (p *Proposer) settleMore(out *paxos.Output) {
	for s := &p.settlements; s.running < maxSettling && !s.queue.Empty(); {
		p.startSettle(s.queue.Pop(), out)
	}
}

// startSettle starts a Settle operation for a key, unless a running one covers all its changes.
func (p *Proposer) startSettle(key paxos.Key, out *paxos.Output) {
	s := &p.settlements
	k := s.keys.Items[key]
	if k.started == k.upTo && !k.isBlocked {
		return
	}
	k.started, k.isBlocked = k.upTo, false
	s.keys.Set(key, k)
	s.running++
	p.background.next++
	p.Start(p.background.next, paxos.Request{Kind: paxos.Settle, Key: key, Rev: k.upTo}, out)
}

// mustAwaitSettle reports whether o is a caller's operation on an unsettled key.
func (p *Proposer) mustAwaitSettle(o *op) bool {
	return o.id < backgroundOp && p.IsUnsettled(o.req.Key)
}

// IsUnsettled reports whether an operation of this node has ended whose change of a key may still
// take effect.
func (p *Proposer) IsUnsettled(key paxos.Key) bool {
	_, unsettled := p.settlements.keys.Items[key]
	return unsettled
}

// IsSettling reports whether a key is unsettled, and its Settle is running or queued.
func (p *Proposer) IsSettling(key paxos.Key) bool {
	return p.IsUnsettled(key) && !p.settlements.keys.Items[key].isBlocked
}

// awaitSettle queues o behind the Settle of its key, which starts now if it was waiting for others.
// A write then runs its rounds in order. A get leaves the queue again in onSettled.
func (p *Proposer) awaitSettle(o *op, out *paxos.Output) {
	p.startSettle(o.req.Key, out)
	if !o.req.ExpectsWrite() {
		o.settle.awaited = p.settlements.keys.Items[o.req.Key].upTo
	}
	p.enqueue(o, out)
}

// onSettled records that the Settle o, the head of its key's queue, is done. The gets that waited
// for it then query the members concurrently, instead of running one round each.
func (p *Proposer) onSettled(o *op, out *paxos.Output) {
	key, upTo := o.req.Key, o.req.Rev
	if !upTo.Less(p.settlements.keys.Items[key].upTo) {
		p.settlements.keys.Delete(key)
	}
	var gets []*op
	p.queues.Set(key, slices.DeleteFunc(p.queues.Items[key], func(x *op) bool {
		ready := !x.settle.awaited.IsZero() && !upTo.Less(x.settle.awaited)
		if ready {
			gets = append(gets, x)
		}
		return ready
	}))
	for _, x := range gets {
		x.settle.awaited = paxos.Ballot{}
		p.countQueued(x, -1)
		p.query(x, out)
	}
}

// onSettleBlocked records that the Settle o, the head of its key's queue, has ended with a result
// of the kind Damaged. The gets that waited for it get that result too. The key stays unsettled.
// The writes continue, because they may replace the lost entry: see withholdUnsettled.
func (p *Proposer) onSettleBlocked(o *op, r paxos.Result, out *paxos.Output) {
	s, key := &p.settlements, o.req.Key
	k := s.keys.Items[key]
	k.isBlocked = true
	s.keys.Set(key, k)
	s.blocked = append(s.blocked, key)
	for _, x := range slices.Clone(p.queues.Items[key]) {
		if !x.settle.awaited.IsZero() {
			p.finish(x, r, out)
		} else if x.id < backgroundOp && x.req.Writes() {
			x.settle.blockedBy = r.Entry
		}
	}
}

// withholdUnsettled returns the result of o. That is Damaged instead of r if o has followed a
// blocked Settle, and r reports a state that the unsettled change may still replace.
func (p *Proposer) withholdUnsettled(o *op, r paxos.Result) paxos.Result {
	reportsState := (r.Kind == paxos.Found || r.Kind == paxos.NotFound) && !r.Mine
	if o.settle.blockedBy == nil || !reportsState || o.phase == accepting || !p.IsUnsettled(o.req.Key) {
		return r
	}
	return paxos.Result{Kind: paxos.Damaged, Entry: o.settle.blockedBy}
}

// ResumeSettling queues the blocked keys again.
func (p *Proposer) ResumeSettling(out *paxos.Output) {
	s := &p.settlements
	slices.Sort(s.blocked)
	for _, key := range slices.Compact(s.blocked) {
		s.queue.Push(key)
	}
	s.blocked = nil
	p.settleMore(out)
}

// Unsettled returns the sorted keys with a prefix on which a change of this node may still take
// effect, although its operation has ended. The inventories of a quorum may omit them.
func (p *Proposer) Unsettled(prefix paxos.Key) (keys []paxos.Key) {
	for key := range p.settlements.keys.Items {
		if strings.HasPrefix(string(key), string(prefix)) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// dropSettlements ends all settling. The node has left its cluster, and the new one has none of
// the changes.
func (p *Proposer) dropSettlements(out *paxos.Output) {
	for _, o := range p.sorted() {
		if o.req.Kind == paxos.Settle {
			p.end(o, out)
			p.dequeue(o)
		}
	}
	p.settlements = settlements{}
}

package proposer

import (
	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxSettling is how many Settle operations run at once. A partition can leave thousands of
// indeterminate operations, and their rounds must not delay those of callers when it heals.
const maxSettling = 64

// settlements queues the keys on which an operation ended with an unknown outcome. A minority may store its
// entry or tombstone, and any later round that includes that minority would choose it, possibly hours later. A
// Settle operation decides the outcome as soon as there is a quorum.
//
// The queue is in memory, so a node that stops first leaves the outcome open until the next write to the key.
type settlements struct {
	// upTo is, for each key in queue, the highest ballot at which the change may have been sent.
	upTo    containers.Map[paxos.Key, paxos.Ballot]
	queue   containers.Queue[paxos.Key]
	running int
}

// unsettled returns the highest ballot at which o, or an earlier attempt of it, may have sent a
// change; zero if none did.
func (o *op) unsettled() paxos.Ballot {
	b := paxos.MaxBallot(o.erased, paxos.Ballot{Counter: o.req.Earlier.To})
	for _, s := range o.req.Sent {
		b = paxos.MaxBallot(b, s)
	}
	return b
}

// sent reports whether o itself has sent a change that may still take effect.
func (o *op) sent() bool { return len(o.req.Sent) > 0 || !o.erased.IsZero() }

// noteSent records that o is about to send the entry of its plan.
func (o *op) noteSent() {
	switch e := o.plan.propose; {
	case o.plan.result.Mine && e.Rev == o.ballot:
		o.req.Sent, o.req.Proposed = append(o.req.Sent, o.ballot), e
	case o.req.Kind == paxos.Release && e.Tombstone && (e.Rev == o.ballot || e.Prev == o.req.Rev):
		o.erased = o.ballot
	}
}

// settle schedules a Settle operation for the changes sent on key at ballots up to upTo.
func (p *Proposer) settle(key paxos.Key, upTo paxos.Ballot, out *paxos.Output) {
	if upTo.IsZero() {
		return
	}
	s := &p.settlements
	queued, ok := s.upTo.Items[key]
	if !ok {
		s.queue.Push(key)
	}
	s.upTo.Set(key, paxos.MaxBallot(queued, upTo))
	p.settleMore(out)
}

// settleMore starts queued Settle operations, up to maxSettling.
func (p *Proposer) settleMore(out *paxos.Output) {
	for s := &p.settlements; s.running < maxSettling && !s.queue.Empty(); {
		key := s.queue.Pop()
		r := paxos.Request{Kind: paxos.Settle, Key: key, Rev: s.upTo.Items[key]}
		s.upTo.Delete(key)
		s.running++
		p.background.next++
		p.Start(p.background.next, r, out)
	}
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

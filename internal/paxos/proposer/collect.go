package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// collectQueue tracks the tombstones that this node got chosen, until they are collected. If all
// members vote for a tombstone at one ballot in one epoch, it can be collected without the query
// that a tombstone found by a sweep needs. Members whose vote is missing get the Accept once more.
type collectQueue struct {
	// open indexes the tombstones with missing votes by ballot counter.
	open  containers.Map[uint64, *pendingCollect]
	order containers.Queue[*pendingCollect]
}

// pendingCollect is a chosen tombstone that awaits collection.
type pendingCollect struct {
	key    paxos.Key
	ballot paxos.Ballot
	entry  *paxos.Entry
	// missing lists the members whose vote has not arrived.
	missing []paxos.NodeID
	// due is the monotonic time at which the delay Delays.Collect started.
	due    int64
	resent bool
}

// maxCollectsPerStep is the maximum number of tombstones that one call of CollectDue handles.
const maxCollectsPerStep = 512

// scheduleCollect queues the tombstone that o just got chosen for collection. A retained one is
// left to the sweeps.
func (p *Proposer) scheduleCollect(o *op) {
	if p.localMember.IsZero() || !p.allConnected() || o.plan.propose.IsRetained() {
		return
	}
	b := &pendingCollect{key: o.req.Key, ballot: o.ballot, entry: o.plan.propose, due: p.monotonic}
	for _, n := range p.members {
		if o.accepts.Of(n) == nil { // a provisional vote does not count
			b.missing = append(b.missing, n)
		}
	}
	if len(b.missing) > 0 {
		p.collects.open.Set(b.ballot.Counter, b)
	}
	p.collects.order.Push(b)
}

func (b *pendingCollect) vote(n paxos.NodeID) {
	if i := slices.Index(b.missing, n); i >= 0 {
		b.missing = slices.Delete(b.missing, i, i+1)
	}
}

// onLateVote counts a vote for a tombstone that arrived after its round finished.
func (p *Proposer) onLateVote(b *pendingCollect, env *paxos.Envelope, m paxos.Accepted) {
	if b.ballot != m.Ballot || env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return
	}
	b.vote(env.From)
	if len(b.missing) == 0 {
		p.collects.open.Delete(m.Ballot.Counter)
	}
}

// reset drops all pending tombstones, because votes from different epochs must not be combined.
func (x *collectQueue) reset() { *x = collectQueue{} }

// CollectDue collects the tombstones that this node got chosen and whose delay has expired.
// promised returns the local acceptor's promise for a key, or zero if it has no record.
func (p *Proposer) CollectDue(promised func(paxos.Key) paxos.Ballot, out *paxos.Output) {
	for left := maxCollectsPerStep; left > 0 && p.NextCollect() <= p.monotonic; left-- {
		b := p.collects.order.Pop()
		_, runs := p.queues.Items[b.key]
		switch {
		case runs || promised(b.key) != b.ballot || slices.Contains(b.missing, p.localMember):
			// Another round has started, possibly a local one that a persistent local acceptor has
			// not processed yet. While the local member merges, that cannot be ruled out.
			p.collects.open.Delete(b.ballot.Counter)
		case len(b.missing) == 0:
			p.send(paxos.Collect{Key: b.key, Ballot: b.ballot}, out, p.members...)
		case b.resent:
			p.collects.open.Delete(b.ballot.Counter) // a sweep tries again
		default:
			p.send(paxos.Accept{Key: b.key, Ballot: b.ballot, Entry: b.entry}, out, b.missing...)
			b.resent, b.due = true, p.monotonic
			p.collects.order.Push(b)
		}
	}
}

// NextCollect returns the monotonic time at which CollectDue has work to do, or the maximum int64
// if it has none.
func (p *Proposer) NextCollect() int64 {
	if p.collects.order.Empty() {
		return 1<<63 - 1
	}
	return (*p.collects.order.First()).due + p.delays.Collect
}

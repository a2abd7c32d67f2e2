package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// collectQueue are tombstones that this node got chosen. If all members vote for one at its ballot, in
// one epoch, then each has held it there, and it can be collected. So no member is asked what it
// holds, as for those that a sweep finds. Whoever missed it gets it once more.
type collectQueue struct {
	// open are those with votes missing, by the counters of their ballots.
	open  containers.Map[uint64, *pendingCollect]
	order containers.Queue[*pendingCollect]
}

type pendingCollect struct {
	key    paxos.Key
	ballot paxos.Ballot
	entry  *paxos.Entry
	// missing are the members that have not voted for it, as far as this node knows.
	missing []paxos.NodeID
	// due is when it is collected.
	due    int64
	resent bool
}

// maxCollectsPerStep is how many tombstones a step collects.
const maxCollectsPerStep = 512

// scheduleCollect follows a tombstone that was just chosen.
func (p *Proposer) scheduleCollect(o *op) {
	if p.localMember.IsZero() || !p.allConnected() {
		return
	}
	b := &pendingCollect{key: o.req.Key, ballot: o.ballot, entry: o.plan.propose, due: p.monotonic}
	b.missing = slices.Clone(p.members)
	if o.voted { // a fast round that two have promised, and voted in
		o.promises.Each(func(n paxos.NodeID, _ *paxos.Promise) { b.vote(n) })
	} else {
		o.accepts.Each(func(n paxos.NodeID, _ *struct{}) { b.vote(n) })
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

// onLateVote counts a vote that came after the round.
func (p *Proposer) onLateVote(b *pendingCollect, env *paxos.Envelope, m paxos.Accepted) {
	if b.ballot != m.Ballot || env.Cluster != p.cfg.Cluster || env.Epoch != p.cfg.Epoch {
		return
	}
	if b.vote(env.From); len(b.missing) == 0 {
		p.collects.open.Delete(m.Ballot.Counter)
	}
}

// reset drops all, because votes of two epochs do not count together.
func (x *collectQueue) reset() { *x = collectQueue{} }

// CollectDue collects the tombstones that this node got chosen and that are due. promised is what this node's own
// member has promised for a key; zero if it has no record of it.
func (p *Proposer) CollectDue(promised func(paxos.Key) paxos.Ballot, out *paxos.Output) {
	for left := maxCollectsPerStep; left > 0 && p.NextCollect() <= p.monotonic; left-- {
		b := p.collects.order.Pop()
		_, runs := p.queues.Items[b.key]
		switch {
		case runs || promised(b.key) != b.ballot || slices.Contains(b.missing, p.localMember):
			// Another round has begun, perhaps one of this node that its own member, which has a
			// disk, has not heard of yet. While that merges, it cannot tell.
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

// NextCollect is when CollectBuried has something to do, by the steady time; the highest number if there is nothing.
func (p *Proposer) NextCollect() int64 {
	if p.collects.order.Empty() {
		return 1<<63 - 1
	}
	return (*p.collects.order.First()).due + p.delays.Collect
}

package proposer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// enqueue appends an operation to its key's queue. Only the head of the queue runs rounds. A
// background Settle goes right behind the head, because gets wait for it.
func (p *Proposer) enqueue(o *op, out *paxos.Output) {
	l := p.queues.Items[o.req.Key]
	if l == nil {
		l = o.queue.buf[:0]
	}
	if o.req.Kind == paxos.Settle && o.id >= backgroundOp && len(l) > 1 {
		l = slices.Insert(l, 1, o)
	} else {
		l = append(l, o)
	}
	o.queue.joinedAt = p.counter.Highest()
	p.queues.Set(o.req.Key, l)
	if len(l) == 1 {
		o.queue.ownsKey = true
		p.prepare(o, out)
		return
	}
	p.cancelRequest(o)
	o.phase = queued
	p.countQueued(o, 1)
}

// postpone removes an operation from its key's queue while it waits for direct connections or for
// room, so that it does not block operations that need neither. A timer enqueues it again.
func (p *Proposer) postpone(o *op, out *paxos.Output) {
	p.cancelRequest(o)
	if o.contention.permit != noPermit {
		p.releasePermit(o, out)
	}
	others := p.dequeue(o)
	o.queue.ownsKey = false
	p.countQueued(o, 1)
	p.backOff(o, postponed, maxBackoffAttempt, out)
	if others {
		p.startFirst(o.req.Key, out)
	}
}

// resume returns a postponed operation to its key's queue.
func (p *Proposer) resume(o *op, out *paxos.Output) {
	p.countQueued(o, -1)
	o.phase = queued
	p.enqueue(o, out)
}

// dequeue removes an operation from its key's queue, and reports whether others remain.
func (p *Proposer) dequeue(o *op) (others bool) {
	l := p.queues.Items[o.req.Key]
	i := slices.Index(l, o)
	if i < 0 {
		return false
	}
	if !o.queue.ownsKey {
		p.countQueued(o, -1)
	}
	switch {
	case len(l) == 1:
		p.queues.Delete(o.req.Key)
	case i == 0: // the common case, in constant time: a queue can be very long
		l[0] = nil
		p.queues.Set(o.req.Key, l[1:])
	default:
		p.queues.Set(o.req.Key, slices.Delete(l, i, i+1))
	}
	return len(l) > 1
}

// first returns the head of a key's queue, or nil.
func (p *Proposer) first(key paxos.Key) *op {
	if l := p.queues.Items[key]; len(l) > 0 {
		return l[0]
	}
	return nil
}

// startFirst starts a round for the head of a key's queue, unless it already owns the key.
func (p *Proposer) startFirst(key paxos.Key, out *paxos.Output) {
	if o := p.first(key); o != nil && !o.queue.ownsKey {
		p.countQueued(o, -1)
		o.queue.ownsKey = true
		p.prepare(o, out)
	}
}

// countQueued adds n to the number of queued or postponed operations, if o has a caller.
func (p *Proposer) countQueued(o *op, n int) {
	if o.id < backgroundOp {
		p.queued += n
	}
}

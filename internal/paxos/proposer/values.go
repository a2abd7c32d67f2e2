package proposer

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The values that an operation finds are unknown when it is admitted, and background operations are
// not admitted at all. So an operation keeps a large value from a reply only with a share of one
// budget, paxos.Timing.FoundBytes. Without a share, it discards its replies, waits in a queue, and
// then repeats its query or starts a new round. If it knows the size from an earlier reply or the
// local entry, it waits before it requests the value.
//
// To the protocol, such an operation has lost the replies. A share ends with the pending request,
// so no operation has one while it waits for another operation.
//
// A Settle in the background has no deadline, and cannot end while a member that it needs has no
// room for the value. So those have a second budget of the same size.

// smallValueFactor is the multiple of paxos.Timing.InlineBytes up to which a value needs no share.
// Admission counts about that much for every request.
const smallValueFactor = 16

// valueBudgets is the state of both budgets.
type valueBudgets struct {
	settles, others valueBudget
}

func newValueBudgets(limit int) valueBudgets {
	return valueBudgets{settles: valueBudget{limit: limit}, others: valueBudget{limit: limit}}
}

// of returns the budget of an operation.
func (v *valueBudgets) of(o *op) *valueBudget {
	if o.req.Kind == paxos.Settle && o.id >= backgroundOp {
		return &v.settles
	}
	return &v.others
}

// valueBudget is one budget. Its sizes are in bytes.
type valueBudget struct {
	// limit is 0 if there is none. A single share may exceed it.
	limit, used int
	// queue has the waiting operations. Its first item is never outdated.
	queue      containers.Queue[valueWaiter]
	lastSerial uint64
}

// valueWaiter is a place in the queue. It is outdated unless the operation has that serial.
type valueWaiter struct {
	op     *op
	serial uint64
}

// valueShare is an operation's part of the budget.
type valueShare struct {
	// longest is the size of the longest large value that the key is known to have had, or 0.
	longest int
	bytes   int
	// serial numbers the current wait for a share, and is 0 if there is none. After the wait, the
	// operation continues with the phase next.
	serial uint64
	next   phase
}

// fits reports whether the share of o can be raised to a size.
func (b *valueBudget) fits(o *op, bytes int) bool {
	others := b.used - o.share.bytes
	return others == 0 || others+bytes <= b.limit
}

// grant sets the share of o, and removes o from the queue.
func (b *valueBudget) grant(o *op, bytes int) {
	b.used += bytes - o.share.bytes
	o.share.bytes, o.share.serial = bytes, 0
	for !b.queue.Empty() && b.queue.First().op.share.serial != b.queue.First().serial {
		b.queue.Pop()
	}
}

// noteSize records the size of an entry of the key of o, and reports whether its value is large. e
// may be nil.
func (p *Proposer) noteSize(o *op, e *paxos.Entry) (isLarge bool) {
	if e.ValueBytes() <= smallValueFactor*p.inlineBytes || p.values.of(o).limit == 0 {
		return false
	}
	o.share.longest = max(o.share.longest, e.ValueBytes())
	return true
}

// noteLocalSize records the size of the local entry if the first round of o is going to re-accept
// it. Many such operations start at once, and the members would read all their values.
func (p *Proposer) noteLocalSize(o *op) {
	if o.req.Kind == paxos.Settle || o.req.Kind == paxos.Reaccept {
		p.noteSize(o, p.local.Entry(o.req.Key))
	}
}

// fullShare returns the share for a request to which every member replies with the value.
func (p *Proposer) fullShare(o *op) int { return o.share.longest * len(p.members) }

// mayRequest reports whether o may now send the first request of a phase. Otherwise o waits.
func (p *Proposer) mayRequest(o *op, next phase) bool {
	if o.share.longest == 0 {
		return true
	}
	o.discardReplies()
	if o.allowsStubs() {
		p.values.of(o).grant(o, o.share.bytes)
		return true
	}
	return p.takeShare(o, p.fullShare(o), next)
}

// mayKeep reports whether o may keep a member's vote, which it expects from that many members.
// Otherwise o waits, and then continues with the phase next.
func (p *Proposer) mayKeep(o *op, v *paxos.Vote, members int, next phase) bool {
	isKept := false
	for _, e := range [...]*paxos.Entry{v.Entry, v.Provisional.Proposed()} {
		if p.noteSize(o, e) && !e.IsStub() {
			isKept = true
		}
	}
	return !isKept || p.takeShare(o, o.share.longest*members, next)
}

// takeShare raises the share of o to a size, or queues o and returns false. An operation that has a
// share precedes those that wait.
func (p *Proposer) takeShare(o *op, bytes int, next phase) bool {
	b := p.values.of(o)
	switch {
	case bytes <= o.share.bytes:
		return true
	case (o.share.bytes > 0 || b.queue.Empty()) && b.fits(o, bytes):
		b.grant(o, bytes)
		return true
	case o.share.serial == 0:
		p.cancelRequest(o)
		b.lastSerial++
		o.phase, o.share.serial = awaitingShare, b.lastSerial
		b.queue.Push(valueWaiter{o, o.share.serial})
	}
	o.share.next = next
	return false
}

// endShare ends the share of o or its wait for one, and drops the values that o has found.
func (p *Proposer) endShare(o *op) {
	if o.share.longest > 0 {
		p.values.of(o).grant(o, 0)
		o.discardReplies()
		o.plan, o.message = decision{}, nil
	}
}

func (o *op) discardReplies() {
	o.read.answers.Start(nil, 0)
	o.promises.Start(nil, 0)
}

// dueWaiter returns the first operation in the queue of a budget that has room for it, or nil.
func (p *Proposer) dueWaiter() *op {
	for _, b := range [...]*valueBudget{&p.values.others, &p.values.settles} {
		if !b.queue.Empty() && b.fits(b.queue.First().op, p.fullShare(b.queue.First().op)) {
			return b.queue.First().op
		}
	}
	return nil
}

// HasDueShare reports whether a budget has room for the first operation that waits for it.
func (p *Proposer) HasDueShare() bool { return p.dueWaiter() != nil }

// GrantShare continues that operation. HasDueShare must be true.
func (p *Proposer) GrantShare(out *paxos.Output) {
	o := p.dueWaiter()
	p.values.of(o).grant(o, p.fullShare(o))
	if o.share.next == querying {
		p.query(o, out)
	} else {
		p.prepare(o, out)
	}
}

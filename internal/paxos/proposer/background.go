package proposer

import (
	"github.com/paxoskv/paxoskv/internal/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxCollecting bounds how many tombstones that a sweep found are collected at once. Without it,
// ten thousand would mean ten thousand questions at once, three times over. Their answers would
// come after the operations had given up, and the next attempt would do no better.
const maxCollecting = 256

// backgroundOps are operations without a caller: they erase entries that are down and
// collect tombstones, and read keys that others are tied to. Somebody may wait for an erasure, and
// nobody for a collect, which needs all members. So they do not share their places.
type backgroundOps struct {
	erasing, collecting, reading backgroundQueue
	// next is the last id that was given out. These ids have the top bit set, unlike
	// those of callers.
	next paxos.OpID
}

// backgroundQueue are such operations of one kind.
type backgroundQueue struct {
	// known are those that run, those that wait for others to end, and those that wait
	// for a timer.
	known   containers.Map[backgroundKey, struct{}]
	waiting containers.Queue[paxos.Request]
	running int
}

// backgroundKey identifies one.
type backgroundKey struct {
	key paxos.Key
	rev paxos.Rev
}

func (w *backgroundOps) of(k paxos.Kind) *backgroundQueue {
	switch k {
	case paxos.CollectTombstone:
		return &w.collecting
	case paxos.Get:
		return &w.reading
	}
	return &w.erasing
}

const backgroundOp paxos.OpID = 1 << 63

// isRepeatable reports whether o may end without a result because a sweep starts it again. No
// sweep repeats a Settle.
func (o *op) isRepeatable() bool { return o.id >= backgroundOp && o.req.Kind != paxos.Settle }

// add adds an operation and returns whether it is new.
func (c *backgroundQueue) add(r paxos.Request) bool {
	if _, known := c.known.Items[backgroundKey{r.Key, r.Rev}]; known {
		return false
	}
	c.known.Set(backgroundKey{r.Key, r.Rev}, struct{}{})
	return true
}

func (c *backgroundQueue) remove(r paxos.Request) { c.known.Delete(backgroundKey{r.Key, r.Rev}) }

// collectLater begins to collect a tombstone after a pause, because this node still holds it at
// a sweep. Nodes other than the key's primary begin after a longer pause (Attempt is 2): the
// primary may not know of the tombstone, or it may have collected it and this node did not hear
// of that.
func (p *Proposer) collectLater(key paxos.Key, out *paxos.Output) {
	attempt := 1
	if !p.IsCoordinator(key) {
		attempt = 2
	}
	if p.allConnected() && p.background.collecting.add(paxos.Request{Key: key}) {
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerCollect, Attempt: attempt, Key: key})
	}
}

// allConnected says whether all members are connected. While one is away nothing can be
// collected, so nothing is begun: the sweeps find the tombstones when it is back.
func (p *Proposer) allConnected() bool { return len(p.up) >= len(p.members) }

// CancelCollect is called instead of Fire for a TimerCollect if this node's acceptor does not hold the
// tombstone any more, because another node has done the work.
func (p *Proposer) CancelCollect(t paxos.Timer) {
	p.background.collecting.remove(paxos.Request{Key: t.Key})
}

// collectNow begins to collect a tombstone, now or when others have ended.
func (p *Proposer) collectNow(key paxos.Key, out *paxos.Output) {
	p.background.collecting.waiting.Push(paxos.Request{Kind: paxos.CollectTombstone, Key: key})
	p.collectMore(out)
}

// collectMore starts as many operations as may run.
func (p *Proposer) collectMore(out *paxos.Output) {
	for c := &p.background.collecting; c.running < maxCollecting && !c.waiting.Empty(); {
		r := c.waiting.Pop()
		if !p.allConnected() {
			c.remove(r)
			continue
		}
		p.runBackground(r, out)
	}
}

// Erase erases an entry that this node found down, unless it is at it already.
func (p *Proposer) Erase(r paxos.Request, out *paxos.Output) {
	if p.background.erasing.add(r) {
		p.runBackground(r, out)
	}
}

func (p *Proposer) runBackground(r paxos.Request, out *paxos.Output) {
	p.background.of(r.Kind).running++
	p.background.next++
	p.Start(p.background.next, r, out)
}

// endBackground records that one has ended.
func (p *Proposer) endBackground(o *op, out *paxos.Output) {
	if o.req.Kind == paxos.Settle {
		p.settlements.running--
		p.settleMore(out)
		return
	}
	c := p.background.of(o.req.Kind)
	c.remove(o.req)
	c.running--
	p.collectMore(out)
}

// ReadTie reads a key to see whether it still holds what others are tied to.
func (p *Proposer) ReadTie(d paxos.Tie, out *paxos.Output) {
	if r := (paxos.Request{Kind: paxos.Get, Key: paxos.Key(d.Subject), Rev: d.Rev}); p.background.reading.add(r) {
		p.runBackground(r, out)
	}
}

// onTieRead takes the result of such a read. If it found a later entry, the node learns that like any
// other.
func (p *Proposer) onTieRead(r *paxos.Request, found paxos.ResultKind) {
	if r.Kind == paxos.Get && found == paxos.NotFound {
		p.local.Gone(paxos.Tie{Kind: paxos.TieKey, Subject: string(r.Key), Rev: r.Rev})
	}
}

// maxTieReads is how many keys that others are tied to are read at once.
const maxTieReads = 64

// MayReadTie says whether another ReadTie may begin now.
func (p *Proposer) MayReadTie() bool {
	return p.background.reading.running < maxTieReads && !p.lacksQuorum()
}

// CollectHeld collects tombstones that this node still holds, up to most at a time: held lists them. While
// many are under way, it leaves those of other primaries to them.
func (p *Proposer) CollectHeld(limit int, held func(limit int) []paxos.Key, out *paxos.Output) {
	known := func() int { return len(p.background.collecting.known.Items) }
	if known() >= limit || !p.allConnected() {
		return
	}
	for _, k := range held(limit) {
		if known() <= limit/4 || known() < limit && p.IsCoordinator(k) {
			p.collectLater(k, out)
		}
	}
}

// MayErase says whether another erasure may begin while most run.
func (p *Proposer) MayErase(limit int) bool { return p.Erasing() < limit && !p.lacksQuorum() }

package proposer

import (
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// maxCollecting is the maximum number of concurrent collect operations started by sweeps. Without a
// limit, ten thousand tombstones would send ten thousand requests to each member at once. The
// replies would arrive after the operations had timed out, and so would those of every retry.
const maxCollecting = 256

// backgroundOps tracks the operations that have no caller: erasures, tombstone collection, reads of
// keys that other keys are tied to, and repairs. Each kind has its own concurrency limit, so that
// collects, which need every member, cannot delay an erasure that a client waits for.
type backgroundOps struct {
	erasing, collecting, reading, reaccepting backgroundQueue
	// next is the last ID assigned. Background IDs have the top bit set; callers' IDs do not.
	next paxos.OpID
}

// backgroundQueue deduplicates and counts the background operations of one kind.
type backgroundQueue struct {
	// known contains the operations that are running, queued, or waiting for a timer.
	known   containers.Map[backgroundKey, struct{}]
	waiting containers.Queue[paxos.Request]
	running int
}

// backgroundKey identifies a background operation within its kind.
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
	case paxos.Reaccept:
		return &w.reaccepting
	}
	return &w.erasing
}

// backgroundOp is the lowest ID of a background operation.
const backgroundOp paxos.OpID = 1 << 63

// isRepeatable reports whether o may end without a result because a sweep starts it again. No
// sweep repeats a Settle.
func (o *op) isRepeatable() bool { return o.id >= backgroundOp && o.req.Kind != paxos.Settle }

// add registers the operation r and reports whether it is new.
func (c *backgroundQueue) add(r paxos.Request) bool {
	if _, known := c.known.Items[backgroundKey{r.Key, r.Rev}]; known {
		return false
	}
	c.known.Set(backgroundKey{r.Key, r.Rev}, struct{}{})
	return true
}

func (c *backgroundQueue) remove(r paxos.Request) { c.known.Delete(backgroundKey{r.Key, r.Rev}) }

// collectLater arms a timer to collect a tombstone that a sweep found on this node. Nodes other
// than the key's coordinator use a longer delay (Attempt 2). They are the fallback for a
// coordinator that lacks the tombstone, or whose Collect message was lost.
func (p *Proposer) collectLater(key paxos.Key, out *paxos.Output) {
	attempt := 1
	if !p.IsCoordinator(key) {
		attempt = 2
	}
	if p.allConnected() && p.background.collecting.add(paxos.Request{Key: key}) {
		out.Timers = append(out.Timers, paxos.Timer{Kind: paxos.TimerCollect, Attempt: attempt, Key: key})
	}
}

// allConnected reports whether all members are connected. Collection needs every member, so none is
// started otherwise; sweeps find the tombstones again after the member reconnects.
func (p *Proposer) allConnected() bool { return len(p.up) >= len(p.members) }

// CancelCollect replaces Fire for a TimerCollect whose tombstone another node has already
// collected.
func (p *Proposer) CancelCollect(t paxos.Timer) {
	p.background.collecting.remove(paxos.Request{Key: t.Key})
}

// collectNow queues the collection of a tombstone, and starts it if maxCollecting allows.
func (p *Proposer) collectNow(key paxos.Key, out *paxos.Output) {
	p.background.collecting.waiting.Push(paxos.Request{Kind: paxos.CollectTombstone, Key: key})
	p.collectMore(out)
}

// collectMore starts queued collect operations, up to maxCollecting.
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

// Erase starts a background erasure of an entry that this node considers erasable, unless one is
// already running.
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

// endBackground unregisters a finished background operation and starts queued ones.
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

// ReadTie starts a background read of the key that d refers to, to check whether the entry of d
// still exists.
func (p *Proposer) ReadTie(d paxos.Tie, out *paxos.Output) {
	if r := (paxos.Request{Kind: paxos.Get, Key: paxos.Key(d.Subject), Rev: d.Rev, WithoutValue: true}); p.background.reading.add(r) {
		p.runBackground(r, out)
	}
}

// onTieRead marks a tie to a key as gone if ReadTie did not find the key, or found an earlier
// entry, which means that a rebootstrap has lost the target. If the read found a later entry, the
// node learns that entry in the usual way, which has the same effect.
func (p *Proposer) onTieRead(r *paxos.Request, read paxos.Result) {
	if r.Kind != paxos.Get {
		return
	}
	if read.Kind == paxos.NotFound || read.Kind == paxos.Found && read.Entry.Rev.Less(r.Rev) {
		p.local.Gone(paxos.Tie{Kind: paxos.TieKey, Subject: string(r.Key), Rev: r.Rev})
	}
}

// maxTieReads is the maximum number of concurrent ReadTie operations.
const maxTieReads = 64

// MayReadTie reports whether another ReadTie may start now.
func (p *Proposer) MayReadTie() bool {
	return p.background.reading.running < maxTieReads && !p.lacksQuorum()
}

// CollectHeld schedules the collection of the local tombstones that held lists, with at most limit
// pending. Above a quarter of the limit, it only schedules keys that this node coordinates.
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

// MayErase reports whether another erasure may start: fewer than limit are running, and a quorum is
// reachable.
func (p *Proposer) MayErase(limit int) bool { return p.Erasing() < limit && !p.lacksQuorum() }

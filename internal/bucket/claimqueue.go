package bucket

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
)

// errPutNow ends the wait of a claim whose put cannot overtake a waiter: it is invalid, or it resumes an entry.
var errPutNow = errors.New("the claim needs no turn")

// awaitTurn queues the claim, or requeues it, and waits until it may put. seen is the entry that its put has found, or
// zero.
func (c *PendingClaim) awaitTurn(ctx context.Context, seen paxos.Rev) error {
	if err := c.bucket.store.awaitMachine(ctx, c.Policy); err != nil {
		return err
	}
	if c.waiter == nil {
		c.join(nil, seen)
	} else if !seen.IsZero() { // otherwise Poll has queued it
		c.bucket.store.Requeue(c.waiter, seen)
	}
	if err := c.waitInQueue(ctx, seen); !errors.Is(err, errPutNow) {
		return err
	}
	return nil
}

// waitInQueue returns nil in the claim's turn, or else why it stops waiting.
func (c *PendingClaim) waitInQueue(ctx context.Context, seen paxos.Rev) error {
	if c.takeTurn() {
		return nil
	}
	if seen.IsZero() {
		if err := c.checkCached(ctx); err != nil {
			return err
		}
	}
	if c.checkAt == nil {
		c.checkAt, c.checkDelay = time.NewTimer(longWait), longWait
	}
	for s, running := c.bucket.store, c.bucket.Context(); ; {
		var changed <-chan struct{}
		if c.Policy != driver.Retry { // the coordinator may still have a quorum, and give no turn
			if changed = s.Changed(); !s.Quorum() {
				return status.ErrNoQuorum
			}
		}
		select {
		case <-c.turns:
			return nil
		case <-changed:
		case <-ctx.Done():
			return s.CancellationError(context.Cause(ctx), true)
		case <-running.Done():
			return context.Cause(running)
		case <-c.checkAt.C:
			if c.OnLongWait != nil {
				c.OnLongWait()
			}
			if c.Resume { // a request on another node may acquire the key for the same holder, and then no turn follows
				c.checkDelay = min(2*c.checkDelay, maxCheckDelay)
				c.checkAt.Reset(c.checkDelay)
			}
			if seen.IsZero() || c.Resume {
				if err := c.check(ctx); err != nil {
					return err
				}
			}
		}
	}
}

// takeTurn reports whether a turn has started.
func (c *PendingClaim) takeTurn() bool {
	select {
	case <-c.turns:
		return true
	default:
		return false
	}
}

// join adds the claim to the queue of its key. Its turns also wake w, unless that is nil.
func (c *PendingClaim) join(w Waker, seen paxos.Rev) {
	turns := make(chan struct{}, 1)
	c.turns, c.waiter = turns, &watch.Waiter{Prefix: c.bucket.Prefix(), Key: c.key, OnTurn: func() {
		select {
		case turns <- struct{}{}:
		default:
		}
		if w != nil {
			w.Wake()
		}
	}}
	c.bucket.store.AddWaiter(c.waiter, seen)
}

// leaveQueue removes the claim from the queue, if it has joined it. acquired is the entry that it holds, or zero.
func (c *PendingClaim) leaveQueue(acquired paxos.Rev) {
	if c.checkAt != nil {
		c.checkAt.Stop()
	}
	if c.waiter != nil {
		c.bucket.store.RemoveWaiter(c.waiter, acquired)
	}
	c.waiter, c.checkAt = nil, nil
}

// checkCached rejects a claim that would otherwise fail only in its turn, or never get one. It reads the key only if the
// entry that this node has learned last suggests that.
func (c *PendingClaim) checkCached(ctx context.Context) error {
	b := c.bucket
	if value, err := encode(c.Value); err != nil || len(value) > b.store.Limits().Value {
		return errPutNow // the put reports the error
	}
	if c.seemsNeverFree() {
		return c.check(ctx)
	}
	return nil
}

// seemsNeverFree reports whether the entry that this node has learned last cannot end while the claim waits.
func (c *PendingClaim) seemsNeverFree() bool {
	e, _ := c.bucket.Cached(c.key)
	return e.Live() && !c.canEnd(e)
}

// check reads the entry for which the claim waits, and returns why it cannot wait for it, or nil.
func (c *PendingClaim) check(ctx context.Context) error {
	r, err := c.bucket.Run(ctx, paxos.Request{Kind: paxos.Get, Key: c.key}, c.Policy)
	switch {
	case err != nil || r.Kind != paxos.Found:
		return err
	case c.Resume && c.kind.isOwn(c, r.Entry):
		return errPutNow
	}
	return c.kind.refusal(ctx, c, r.Entry)
}

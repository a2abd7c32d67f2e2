package coord

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// errPutNow ends the wait of a claim whose put cannot overtake a waiter: it is invalid, or it
// resumes an entry.
var errPutNow = errors.New("the claim needs no turn")

// errOthersFirst ends a limited wait at a moment between two other holders.
var errOthersFirst = fmt.Errorf("%w: earlier waiters are still queued", status.ErrLocked)

// awaitTurn queues the claim, or requeues it, and waits until it may put. seen is the entry that
// its put has found, or zero.
func (c *claim) awaitTurn(ctx context.Context, seen paxos.Rev) error {
	if err := c.bucket.Store().AwaitMachine(ctx, c.Policy); err != nil {
		return err
	}
	if c.waiter == nil {
		c.join(seen)
	} else {
		c.bucket.Store().Driver.Requeue(c.waiter, seen)
	}
	if err := c.waitInQueue(ctx, seen); !errors.Is(err, errPutNow) {
		return err
	}
	return nil
}

// waitInQueue returns nil in the claim's turn, or else why it stops waiting.
func (c *claim) waitInQueue(ctx context.Context, seen paxos.Rev) error {
	select {
	case <-c.turns:
		return nil
	default:
	}
	if seen.IsZero() {
		if err := c.checkCached(ctx); err != nil {
			return err
		}
	}
	if c.checkAt == nil {
		c.checkAt, c.checkDelay = time.NewTimer(longWait), longWait
	}
	for s, running := c.bucket.Store(), c.bucket.Context(); ; {
		var changed <-chan struct{}
		if c.Policy != driver.Retry { // the coordinator may still have a quorum, and give no turn
			if changed = s.Driver.Changed(); !s.Driver.Quorum() {
				return status.ErrNoQuorum
			}
		}
		select {
		case <-c.turns:
			return nil
		case <-changed:
		case <-ctx.Done():
			return s.Driver.CancellationError(context.Cause(ctx), true)
		case <-running.Done():
			return context.Cause(running)
		case <-s.Gate.Closed():
			return stopstate.ErrStopping
		case <-c.waitEnd:
			c.Queue = false
			return cmp.Or(c.check(ctx), errOthersFirst)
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

// join adds the claim to the queue of its key.
func (c *claim) join(seen paxos.Rev) {
	turns := make(chan struct{}, 1)
	c.turns, c.waiter = turns, &driver.Waiter{Prefix: c.bucket.Prefix(), Key: c.key, Resumes: c.timestamp, OnTurn: func() {
		select {
		case turns <- struct{}{}:
		default:
		}
	}}
	c.bucket.Store().Driver.AddWaiter(c.waiter, seen)
}

// leaveQueue removes the claim from the queue, if it has joined it. acquired is the entry that it
// holds, or zero.
func (c *claim) leaveQueue(acquired paxos.Rev) {
	if c.checkAt != nil {
		c.checkAt.Stop()
	}
	if c.waiter != nil {
		c.bucket.Store().Driver.RemoveWaiter(c.waiter, acquired)
	}
	c.waiter, c.checkAt = nil, nil
}

// checkCached rejects a claim that would otherwise fail only in its turn, or never get one. It
// reads the key only if the entry that this node has learned last suggests that.
func (c *claim) checkCached(ctx context.Context) error {
	b := c.bucket
	if !b.AcceptsValue(c.Value) {
		return errPutNow // the put reports the error
	}
	if e := b.KnownOrStub(c.key); e.Live() && !c.canEnd(e) {
		return c.check(ctx)
	}
	return nil
}

// check reads the entry for which the claim waits, and returns why it cannot wait for it, or nil.
func (c *claim) check(ctx context.Context) error {
	r, err := c.bucket.Run(ctx, paxos.Request{Kind: paxos.Get, Key: c.key}, c.Policy)
	switch {
	case err != nil || r.Kind != paxos.Found:
		return err
	case c.Resume && c.kind.isOwn(c, r.Entry):
		return errPutNow
	}
	return c.kind.refusal(ctx, c, r.Entry)
}

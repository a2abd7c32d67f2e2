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

// awaitTurn queues the claim, or requeues it, and waits for its turn. seen is the entry that its put has found, or zero.
func (c *claim) awaitTurn(ctx context.Context, seen paxos.Rev) error {
	s, running := c.bucket.store, c.bucket.Context()
	if c.waiter != nil {
		s.Requeue(c.waiter, seen)
	} else {
		turns := make(chan struct{}, 1)
		c.waiter = &watch.Waiter{Prefix: c.bucket.Prefix(), Key: c.key, OnTurn: func() {
			select {
			case turns <- struct{}{}:
			default:
			}
		}}
		c.turns, c.checkAt = turns, time.NewTimer(longWait)
		s.AddWaiter(c.waiter, seen)
	}
	for {
		select {
		case <-c.turns:
			return nil
		case <-ctx.Done():
			return s.CancellationError(context.Cause(ctx), true)
		case <-running.Done():
			return context.Cause(running)
		case <-c.checkAt.C:
			if c.OnLongWait != nil {
				c.OnLongWait()
			}
			if seen.IsZero() {
				if err := c.check(ctx); err != nil {
					return err
				}
			}
		}
	}
}

// leaveQueue removes the claim from the queue, if it has joined it. acquired is the entry that it holds, or zero.
func (c *claim) leaveQueue(acquired paxos.Rev) {
	if c.waiter != nil {
		c.checkAt.Stop()
		c.bucket.store.RemoveWaiter(c.waiter, acquired)
		c.waiter = nil
	}
}

// checkBeforeQueue rejects a claim that would otherwise fail only in its turn, or never get one. It reads the key only
// if the entry that this node has learned last suggests that.
func (c *claim) checkBeforeQueue(ctx context.Context) error {
	b := c.bucket
	if value, err := encode(c.Value); err != nil || len(value) > b.store.Limits().Value {
		return errPutNow // the put reports the error
	}
	if c.Policy != driver.Retry && !b.store.Quorum() {
		return status.ErrNoQuorum
	}
	if e, _ := b.Cached(c.key); e.Live() && !c.canEnd(e) {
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

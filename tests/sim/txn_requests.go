package sim

import (
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// This file has the requests on single keys that run beside transactions. They take no turns.

// drawRequest makes c a get, or a put, swap or delete that expects the last entry that a client has
// received. Sometimes a release of that entry precedes the get.
func (c *txnCall) drawRequest() {
	w := c.on.w
	key := w.cli.IntN(len(c.keys))
	seen := w.txns.seen[key]
	r := paxos.Request{Kind: paxos.Get, Key: c.keys[key]}
	switch n := w.cli.IntN(16); {
	case n < 5:
	case seen == nil:
		r.Kind, r.Value, r.Ties = paxos.Put, c.newValue(key), c.drawTies(key)
	case n == 5:
		c.on.release(r.Key, seen.Since())
	case n < 8:
		r.Kind, r.Rev = paxos.Delete, seen.Rev
	default:
		r.Kind, r.Rev, r.Value = paxos.Swap, seen.Rev, c.newValue(key)
	}
	c.run = func(ctx context.Context) error { return c.runRequest(ctx, r, seen) }
}

// runRequest runs a request and records its result. expected is the entry that a write replaces.
func (c *txnCall) runRequest(ctx context.Context, r paxos.Request, expected *paxos.Entry) error {
	key := slices.Index(c.keys, r.Key)
	result, err := c.on.store.runPastIntents(ctx, r)
	if result.Kind == paxos.Indeterminate {
		err = status.ErrIndeterminate
	}
	if result.Kind != paxos.Found {
		result.Entry = nil
	}
	switch {
	case err == nil && !result.Mine:
		c.recordRead(key, result.Entry)
	case r.Writes():
		c.received[key] = result.Entry
		c.Conditions = []linear.Condition{hasEntry(key, expected)}
		c.Writes = []linear.Write{{Key: key, Value: r.Value}}
	}
	return err
}

// startTxnGet starts a get of a key that transactions use.
func (l *incarnation) startTxnGet(key paxos.Key) {
	get := paxos.Request{Kind: paxos.Get, Key: key}
	prepare := func(c *txnCall) {
		c.run = func(ctx context.Context) error { return c.runRequest(ctx, get, nil) }
	}
	l.startTxnCall(prepare, func() {})
}

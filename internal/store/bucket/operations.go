package bucket

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Run runs an operation on a key of the bucket, and waits for its result or until ctx is done. It
// also waits for a transaction that locks the key.
func (b *Bucket) Run(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	result, err := b.runOnce(ctx, r, p)
	if result.Entry.IsIntent() && r.Kind != paxos.Release {
		return b.pass(ctx, r, p, result)
	}
	return result, err
}

// runOnce is Run, except that its result may be an intent.
func (b *Bucket) runOnce(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	if b.kind.Load() != permanent {
		switch r.Kind {
		case paxos.Put:
			return b.putEmptiable(ctx, r, p)
		case paxos.Get:
			return b.getEmptiable(ctx, r, p)
		case paxos.Swap, paxos.Delete:
			return b.swapEmptiable(ctx, r, p)
		}
	}
	return b.run(ctx, r, p)
}

// run is runOnce without the handling of generations.
func (b *Bucket) run(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	if classify(&r) {
		return b.runByStoredData(ctx, r, p)
	}
	return b.store.Driver.Begin(ctx, &b.scope, &r, p).Wait(ctx)
}

// Release erases the entry of a key, even though its ties hold, if rev is the first or the current
// rev of its tenure. It returns ErrChanged for a rev between those.
func (b *Bucket) Release(ctx context.Context, key any, rev paxos.Rev, p driver.WithoutQuorum) error {
	k, err := b.Key(key)
	if err != nil {
		return err
	}
	kept, err := b.run(ctx, paxos.Request{Kind: paxos.Release, Key: k, Rev: rev}, p)
	if err == nil && kept.Entry != nil {
		return status.ErrChanged
	}
	return err
}

// operation is a request between begin and wait. One of its fields is set. It does not contain the
// request, because copies of that slow down every put and get.
type operation struct {
	submitted *driver.Operation
	deferred  func(context.Context) (paxos.Result, error)
}

// begin is the first half of Run: it does not block, and the caller must call wait once. In a
// bucket that cannot be emptied, operations reach the state machine in the order of the calls of
// begin. In other buckets a request may take several operations in sequence, so it runs entirely in
// wait. So does a write whose class depends on the stored data.
func (b *Bucket) begin(ctx context.Context, r *paxos.Request, p driver.WithoutQuorum) operation {
	if b.kind.Load() != permanent || b.needsReadsForClass(r) {
		request := *r
		return operation{deferred: func(ctx context.Context) (paxos.Result, error) { return b.Run(ctx, request, p) }}
	}
	return operation{submitted: b.store.Driver.Begin(ctx, &b.scope, r, p)}
}

// begun reports whether o is a result of begin rather than the zero value.
func (o operation) begun() bool { return o.submitted != nil || o.deferred != nil }

// wait returns the result of the operation. If ctx is done first, it cancels the operation. If the
// result is an intent, the caller must continue with Bucket.pass.
func (o operation) wait(ctx context.Context) (paxos.Result, error) {
	if o.deferred != nil {
		return o.deferred(ctx)
	}
	return o.submitted.Wait(ctx)
}

// WithoutIndeterminate removes ErrIndeterminate from the error of an auxiliary operation, one whose
// outcome does not affect the caller's key.
func (s *Store) WithoutIndeterminate(err error) error {
	var e *status.IndeterminateError
	switch {
	case !errors.As(err, &e):
		return err
	case errors.Is(e.Reason, status.ErrNoQuorum):
		return e.Reason
	}
	return s.Driver.CancellationError(e.Reason, false)
}

// startSpan starts the span of an operation, and returns the context for its children. The span is
// nil if tracing is off.
func (b *Bucket) startSpan(ctx context.Context, op tracing.Operation, k any) (context.Context, *tracing.Span) {
	tracer := b.store.Driver.Tracer()
	if tracer == nil {
		return ctx, nil
	}
	key, _ := b.Key(k) // the operation reports an invalid key
	return tracer.Start(ctx, op, b.name, key)
}

// Settle decides the outcome of every change that this node has sent for a key.
func (b *Bucket) Settle(ctx context.Context, key paxos.Key, p driver.WithoutQuorum) error {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	_, err := b.run(ctx, paxos.Request{Kind: paxos.Settle, Key: key, Rev: paxos.Rev{Counter: b.store.Counter()}}, p)
	return err
}

// settleTimeout bounds a settle operation, which gets no result if the node leaves its cluster.
const settleTimeout = 10 * time.Second

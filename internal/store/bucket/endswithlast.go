package bucket

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
)

// A bucket with EndsWithLast is emptied when its last supervisor stops. Package roster has the
// protocol, and this file determines when a node runs it.

// leaveDelay is how long the node must outlive a supervisor for the stop to count as leaving the
// bucket. An exiting program may stop the supervisor first and the node right after it.
const leaveDelay = time.Second

// stayRegistered registers the supervisor in each cluster that its node joins, and leaves the
// bucket after a clean stop.
func (r *bucketRun) stayRegistered() {
	b := r.bucket
	for {
		r.decideEmptiable()
		r.await(func() bool { return b.kind.Load() == undecided })
		if r.isOver() {
			break
		}
	}
	// The cluster service is not attached if the whole store was stopped.
	if sleep.For(b.store.Driver.Context(), leaveDelay) && r.isCurrent() && b.store.Driver.Attached() {
		r.retryWhile(r.storeRunning, r.leave)
	}
}

// join registers the supervisor. It precedes the first write of the run.
func (r *bucketRun) join(ctx context.Context) error {
	for {
		err := r.withRoster(ctx, r.tryJoin)
		if !errors.Is(err, roster.ErrLocked) {
			return err
		}
		sleep.For(ctx, retryDelay) // the next attempt reports a cancellation
	}
}

func (r *bucketRun) tryJoin(ctx context.Context, s roster.Supervisor) error {
	switch {
	case r.isLeaving || r.isSuperseded():
		return r.bucket.errStopped()
	case r.bucket.kind.Load() == emptiable:
		return nil // a concurrent request has joined
	}
	if err := s.Join(ctx); err != nil {
		return err
	}
	return r.bucket.settleGeneration(ctx)
}

// leave deregisters the supervisor, and empties the bucket if it was the last.
func (r *bucketRun) leave(ctx context.Context) error {
	return r.withRoster(ctx, func(ctx context.Context, s roster.Supervisor) error {
		r.isLeaving = true
		return s.Leave(ctx)
	})
}

// withRoster calls f while no other goroutine of this node joins or leaves the bucket.
func (r *bucketRun) withRoster(ctx context.Context, f func(context.Context, roster.Supervisor) error) error {
	b := r.bucket
	if b.registering.Acquire(ctx, 1) != nil {
		return b.store.Driver.CancellationError(context.Cause(ctx), false)
	}
	defer b.registering.Release(1)
	return f(ctx, roster.Supervisor{Store: rosterKeys{b}, Node: b.store.Name(), ID: r.id, IsSuperseded: r.isSuperseded})
}

// settleGeneration re-accepts the generation at a new ballot. That voids a release which a
// partitioned supervisor of releases 0.2 to 0.5 has left with a minority, and of which the other
// keys show nothing.
func (b *Bucket) settleGeneration(ctx context.Context) error {
	for {
		current, err := rosterKeys{b}.Get(ctx, roster.Key{Type: roster.Generation})
		if err != nil || !current.Exists() {
			return err
		}
		err = b.store.own.Settle(ctx, b.ownKey(generation), driver.Retry)
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) { // see settleTimeout
			return b.store.WithoutIndeterminate(err)
		}
	}
}

// awaitRegistration returns once this node's supervisor may write, if the bucket has EndsWithLast.
func (b *Bucket) awaitRegistration(ctx context.Context, p driver.WithoutQuorum) error {
	if d := b.declaration.Load(); d == nil || d.Join == nil {
		return nil
	}
	_, err := b.decide(ctx, p, true)
	return err
}

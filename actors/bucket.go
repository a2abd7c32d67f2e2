package actors

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/store"
)

// BucketOptions configures a bucket. Package sup documents the fields.
type BucketOptions struct{ Emptiable, EndsWithLast bool }

// bucketRun is one run of a bucket's supervisor on this node.
type bucketRun struct {
	bucket *store.Bucket
	start  uint64
	// decided is closed once the cluster has decided whether the bucket is emptiable and this supervisor is
	// registered, or when decideEmptiable is abandoned.
	decided chan struct{}
	// stopped reports that the supervisor was shut down cleanly.
	stopped atomic.Bool
}

// startBucket declares a bucket before its actors start. It returns the exit hook described at supervisor.onStart.
func startBucket(h *store.Store, name string, o BucketOptions) (onExit func(reason string) bool) {
	var d store.Declaration
	if o.Emptiable || o.EndsWithLast {
		d.Unused = bucket.Unused
	}
	if o.EndsWithLast {
		d.Joins = register
	}
	b := h.Declare(name, d)
	r := &bucketRun{bucket: b, start: b.Starts(), decided: make(chan struct{})}
	if d.Unused != nil {
		go r.decideEmptiable()
	}
	return func(reason string) bool {
		clean := o.EndsWithLast && (reason == "normal" || reason == "shutdown")
		if clean {
			r.stopped.Store(true)
			b.Stopped() // before the bucket can be restarted
			go r.leave()
		}
		return clean
	}
}

// storeRunning reports whether the store has not stopped. Its cluster service may still be starting or restarting.
func (r *bucketRun) storeRunning() bool { return !r.bucket.Store().Over() }

// isCurrent reports whether the store is running and this is the bucket's latest run on this node.
func (r *bucketRun) isCurrent() bool { return r.storeRunning() && r.bucket.Starts() == r.start }

// retryDelay is the delay between attempts to record something in the cluster.
const retryDelay = 50 * time.Millisecond

// retryWhile calls try until it succeeds or while returns false.
func (r *bucketRun) retryWhile(while func() bool, try func(context.Context) error) {
	for while() && try(r.bucket.Store().Context()) != nil {
		time.Sleep(retryDelay)
	}
}

// decideEmptiable has the cluster decide whether the bucket is emptiable, without waiting for its first use.
func (r *bucketRun) decideEmptiable() {
	defer close(r.decided)
	h := r.bucket.Store()
	up := func(*store.Store) bool { return r.bucket.Up() || r.stopped.Load() || !r.isCurrent() }
	if store.Await(context.Background(), func() *store.Store { return h }, up) != nil {
		return
	}
	r.retryWhile(r.isCurrent, func(ctx context.Context) error {
		yes, err := r.bucket.Decide(ctx)
		if err == nil && !yes {
			h.Logger().Error(fmt.Sprintf("the bucket %q cannot be emptied: it was first used on a node that "+
				"started it without Emptiable; use a different bucket name", r.bucket.Name()))
		}
		return err
	})
}

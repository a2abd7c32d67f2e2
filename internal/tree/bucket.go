package tree

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/internal/store"
)

// BucketOptions are those of a bucket: see package sup.
type BucketOptions struct{ Emptiable, EndsWithLast bool }

// life is the time from the start of a bucket's supervisor on.
type bucketRun struct {
	bucket *store.Bucket
	start  uint64
	// decided is closed when it is known what the bucket is, and this node's supervisor is recorded.
	decided chan struct{}
	// stopped says that the supervisor was stopped in order.
	stopped atomic.Bool
}

// begin declares a bucket before its actors start. For what it returns see supervisor.
func startBucket(h *store.Store, name string, o BucketOptions) (onExit func(reason string) bool) {
	var d store.Declaration
	if o.Emptiable || o.EndsWithLast {
		d.Unused = acceptor.Unused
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
			b.Stopped() // before anybody can start it again
			go r.leave()
		}
		return clean
	}
}

// runs says that the store has not ended. Its cluster service may not have begun, or be starting again.
func (r *bucketRun) storeRunning() bool { return !r.bucket.Store().Over() }

// lasts says that, and that no later supervisor of the bucket has begun here.
func (r *bucketRun) isCurrent() bool { return r.storeRunning() && r.bucket.Starts() == r.start }

// again is the pause before another attempt to record something in the cluster.
const retryDelay = 50 * time.Millisecond

// insist tries something until it succeeds, while a condition holds.
func (r *bucketRun) retryWhile(while func() bool, try func(context.Context) error) {
	for while() && try(r.bucket.Store().Context()) != nil {
		time.Sleep(retryDelay)
	}
}

// decide has the cluster decide what the bucket is, before anybody uses it.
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
			h.Logger().Error(fmt.Sprintf("the bucket %q cannot be emptied, because it was used before on a node that "+
				"started it without Emptiable; take another name", r.bucket.Name()))
		}
		return err
	})
}

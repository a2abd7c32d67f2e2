package bucket

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// Options configures a bucket. Package sup documents the fields.
type Options struct {
	Emptiable, EndsWithLast bool
	SupervisorName          string
	Unregistered            bool
}

// Spec is the name and the options of a bucket to start.
type Spec struct {
	Name string
	Options
}

// bucketRun is one run of a bucket's supervisor on this node.
type bucketRun struct {
	bucket *Bucket
	start  uint64
	// decided is closed once the cluster has decided whether the bucket is emptiable and this
	// supervisor is registered, or when decideEmptiable is abandoned.
	decided chan struct{}
	// stopped reports that the supervisor was shut down cleanly.
	stopped atomic.Bool
}

// Supervise declares a bucket when its supervisor starts, before the actors do. The supervisor must
// call onExit after they have exited.
func Supervise(s *Store, name string, o Options) (onExit func(orderly bool)) {
	var d Declaration
	if o.Emptiable || o.EndsWithLast {
		d.Unused = Unused
	}
	if o.EndsWithLast {
		d.Join = register
	}
	b := s.Declare(name, d)
	r := &bucketRun{bucket: b, start: b.Starts(), decided: make(chan struct{})}
	if d.Unused != nil {
		go r.decideEmptiable()
	}
	return func(orderly bool) {
		if orderly && b.stopRun(r.start) && o.EndsWithLast {
			r.stopped.Store(true)
			go r.leave()
		}
	}
}

// stopRun marks the bucket as stopped and reports true, unless it has been started again since that
// start. A supervisor may be restarted before its predecessor has exited.
func (b *Bucket) stopRun(start uint64) bool {
	b.starting.Lock()
	defer b.starting.Unlock()
	if b.Starts() != start {
		return false
	}
	b.MarkStopped()
	return true
}

// storeRunning reports whether the store has not stopped. Its cluster service may still be starting
// or restarting.
func (r *bucketRun) storeRunning() bool { return !r.bucket.Store().IsStopped() }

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

// decideEmptiable has the cluster decide whether the bucket is emptiable, without waiting for its
// first use.
func (r *bucketRun) decideEmptiable() {
	defer close(r.decided)
	s := r.bucket.Store()
	up := func(*Store) bool { return r.bucket.Up() || r.stopped.Load() || !r.isCurrent() }
	if Await(context.Background(), func() *Store { return s }, up) != nil {
		return
	}
	r.retryWhile(r.isCurrent, func(ctx context.Context) error {
		yes, err := r.bucket.Decide(ctx)
		if err == nil && !yes {
			s.Logger().Error(fmt.Sprintf("the bucket %q cannot be emptied: it was first used on a node that "+
				"started it without Emptiable; use a different bucket name", r.bucket.Name()))
		}
		return err
	})
}

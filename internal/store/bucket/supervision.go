package bucket

import (
	"context"
	"crypto/rand"
	"fmt"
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
	// declaration is the bucket's declaration until the next run starts.
	declaration Declaration
	// id identifies the run in the cluster.
	id string
	// isLeaving keeps a delayed request from registering the run again. Bucket.registering protects
	// it.
	isLeaving bool
}

// Supervise declares a bucket when its supervisor starts, before the actors do. The supervisor must
// call onExit after they have exited.
func Supervise(s *Store, name string, o Options) (onExit func(orderly bool)) {
	r := declareRun(s, name, o)
	switch {
	case o.EndsWithLast:
		go r.stayRegistered()
	case o.Emptiable:
		go r.decideEmptiable()
	}
	return func(orderly bool) {
		if orderly {
			r.stop()
		}
	}
}

// declareRun starts a run, which supersedes the previous one.
func declareRun(s *Store, name string, o Options) *bucketRun {
	r := &bucketRun{bucket: s.bucketNamed(name), id: rand.Text()}
	if o.Emptiable || o.EndsWithLast {
		r.declaration.Unused = Unused
	}
	if o.EndsWithLast {
		r.declaration.Join = r.join
	}
	r.bucket.declare(&r.declaration)
	return r
}

// stop marks the bucket as stopped, unless it has been started again. A supervisor may be restarted
// before its predecessor has exited.
func (r *bucketRun) stop() {
	r.bucket.starting.Lock()
	defer r.bucket.starting.Unlock()
	if !r.isSuperseded() {
		r.bucket.MarkStopped()
	}
}

// isSuperseded reports whether the bucket has been started again on this node.
func (r *bucketRun) isSuperseded() bool { return r.bucket.declaration.Load() != &r.declaration }

// storeRunning reports whether the store has not stopped. Its cluster service may still be starting
// or restarting.
func (r *bucketRun) storeRunning() bool { return !r.bucket.Store().Driver.IsStopped() }

// isCurrent reports whether the store is running and this is the bucket's latest run on this node.
func (r *bucketRun) isCurrent() bool { return r.storeRunning() && !r.isSuperseded() }

// isOver reports whether the run was stopped cleanly, or is no longer current.
func (r *bucketRun) isOver() bool { return r.bucket.stopped.Load() || !r.isCurrent() }

// await waits until condition is true or the run is over.
func (r *bucketRun) await(condition func() bool) {
	// Await fails only if the store has stopped, and then the run is over.
	_ = Await(context.Background(), r.bucket.Store, func(*Store) bool { return condition() || r.isOver() })
}

// retryDelay is the delay between attempts to record something in the cluster.
const retryDelay = 50 * time.Millisecond

// retryWhile calls try until it succeeds or while returns false.
func (r *bucketRun) retryWhile(while func() bool, try func(context.Context) error) {
	for while() && try(r.bucket.Store().Driver.Context()) != nil {
		time.Sleep(retryDelay)
	}
}

// decideEmptiable has the cluster decide whether the bucket is emptiable, without waiting for its
// first use.
func (r *bucketRun) decideEmptiable() {
	r.await(r.bucket.Up)
	r.retryWhile(r.isCurrent, func(ctx context.Context) error {
		yes, err := r.bucket.Decide(ctx)
		if err == nil && !yes {
			r.bucket.store.Driver.Logger().Error(fmt.Sprintf("the bucket %q cannot be emptied: it was first used on a node that "+
				"started it without Emptiable; use a different bucket name", r.bucket.Name()))
		}
		return err
	})
}

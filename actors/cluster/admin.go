package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// maxBuckets is the number of buckets on a node at which start_bucket is rejected. A bucket takes a
// few megabytes, and a client might use buckets as if they were keys.
const maxBuckets = 100

// bucketStart is a pending start_bucket request.
type bucketStart struct {
	caller request.Caller
	name   string
}

// maxQueuedStarts is the number of pending start_bucket requests beyond which they are rejected.
const maxQueuedStarts = 4096

// startBucket queues a start_bucket request.
func (st *state) startBucket(caller request.Caller, r request.StartBucket) {
	if len(st.starts) >= maxQueuedStarts {
		caller.Reply(request.Error(st.store.Driver.Busy()))
		return
	}
	st.starts = append(st.starts, bucketStart{caller, r.Name})
	if len(st.starts) == 1 {
		st.startNextBucket()
	}
}

// startNextBucket serves the first pending start, if there is one, in a goroutine.
func (st *state) startNextBucket() {
	if len(st.starts) == 0 {
		return
	}
	next, s, newBucket, inbox := st.starts[0], st.store, st.newBucket, st.inbox
	go func() {
		next.caller.Reply(request.Result(spawnBucket(s, next.name, newBucket)))
		inbox.Post(startFinished{})
	}()
}

// spawnBucket starts a bucket on this node unless it is running, and waits until it accepts
// requests.
func spawnBucket(s *bucket.Store, name string, newBucket func(string) gen.SupervisorBehavior) error {
	if s.Bucket(name) != nil {
		return nil
	}
	if newBucket == nil {
		return fmt.Errorf("%w: the cluster service of this node cannot start buckets; start the bucket in the node's supervision tree", request.ErrBadRequest)
	}
	if n := len(s.Buckets()); n >= maxBuckets {
		return fmt.Errorf("%w: this node has %d buckets, the limit for start_bucket; configure further buckets when the node starts", request.ErrBadRequest, n)
	}
	// A supervisor may be starting the same bucket.
	if _, err := s.Node().Spawn("", gen.ProcessOptions{}, newBucket(name)); err != nil && !errors.Is(err, status.ErrAlreadyStarted) {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), request.DefaultTimeout)
	defer cancel()
	return bucket.Await(ctx, func() *bucket.Store { return s }, func(on *bucket.Store) bool { return on.Bucket(name) != nil })
}

// connect makes one attempt to connect to a node, which need not run the store, and replies. It
// starts a goroutine only for a request that was admitted.
func connect(s *bucket.Store, caller request.Caller, r request.Connect) {
	ctx, reservation, err := s.Driver.Reserve(context.Background(), 0)
	if err != nil {
		caller.Reply(request.Error(err))
		return
	}
	go func() {
		var reply etf.Term = etf.Atom("ok")
		if s.Driver.Reach(ctx, r.Node, 0) == 0 {
			reply = etf.Tuple{etf.Atom("error"), etf.Atom("no_connection")}
		}
		reservation.End()
		caller.Reply(reply)
	}()
}

var errCallerExited = errors.New("the caller has exited")

// resize starts a resize. It is canceled when its timeout expires or its caller exits, because no
// process would learn of a later change.
func (st *state) resize(caller request.Caller, r request.Resize) {
	if r.Policy != driver.Retry && !st.store.Driver.Quorum() {
		caller.Reply(request.Error(status.ErrNoQuorum))
		return
	}
	ctx, cancel := context.WithCancelCause(st.process.Context())
	timed, stop := context.WithTimeout(ctx, r.Timeout)
	monitor, inbox := st.process.MonitorProcess(caller.PID()), st.inbox
	st.resizes[monitor] = cancel
	st.store.Driver.Resize(timed, r.Size, func(err error) {
		stop()
		inbox.Post(resizeFinished{monitor})
		caller.Reply(r.Reply(err))
	})
}

// cancelResize cancels the resize whose caller has this monitor, and reports whether there was one.
func (st *state) cancelResize(monitor etf.Ref) bool {
	cancel, known := st.resizes[monitor]
	if known {
		delete(st.resizes, monitor)
		cancel(errCallerExited)
	}
	return known
}

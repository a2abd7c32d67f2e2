package bucket

import (
	"context"

	"golang.org/x/sync/semaphore"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An overloaded node still returns the entries that it knows, wherever it keeps their values. A
// request for a value on the disk therefore queues if it is not admitted.

const (
	// maxQueuedReadBytes bounds the values that queued requests read at a time.
	maxQueuedReadBytes = 32 << 20
	// queuedRequestBytes is what a queued request counts as, in addition to its key and value.
	queuedRequestBytes = 4 << 10
)

// diskReads is the queue of a store.
type diskReads struct {
	// waiting has the size of the requests, and running that of the values being read.
	waiting driver.Budget
	running *semaphore.Weighted
}

// queueDiskRead returns an operation that runs r when there is room for the value of stub. It
// returns ErrBusy if too many requests wait.
func (b *Bucket) queueDiskRead(r paxos.Request, stub *paxos.Entry, p driver.WithoutQuorum) (operation, error) {
	d, queue := b.store.Driver, &b.store.diskReads
	size := queuedRequestBytes + len(r.Key) + len(r.Value)
	if !queue.waiting.Charge(size, d.Limits().UnderWay) {
		return operation{}, d.Busy()
	}
	weight := int64(min(stub.WholeWeight(), maxQueuedReadBytes))
	return operation{deferred: func(ctx context.Context) (paxos.Result, error) {
		defer queue.waiting.Refund(size)
		if queue.running.Acquire(ctx, weight) != nil {
			return paxos.Result{}, d.CancellationError(context.Cause(ctx), false)
		}
		defer queue.running.Release(weight)
		return b.Run(ctx, r, p)
	}}, nil
}

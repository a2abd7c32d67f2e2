package bucket

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The updates of one key on one node run one at a time, in order of arrival, so they never conflict
// with each other. While they conflict with those of other nodes, the node takes the key's permit
// from the coordinator, and keeps it for the updates that are waiting at that moment. Otherwise the
// node that wrote last would win every race, because only it knows the rev. A transaction that has
// had a conflict on the key waits in the same queue.

const (
	// maxUpdatesPerPermit and maxPermitTime limit how long the other nodes wait.
	maxUpdatesPerPermit, maxPermitTime = 64, 200 * time.Millisecond
	// conflictMemory is how long a node requests permits for a key after it has last noticed
	// another node's writes.
	conflictMemory = 300 * time.Millisecond
)

// updateQueues has the running updates of a bucket. The zero value is ready for use.
type updateQueues struct {
	mu    sync.Mutex
	byKey map[paxos.Key]*updateQueue
	// needsPermitUntil has the ends of conflictMemory, by status.Monotonic. Keys share them, so
	// that nothing remains of an idle key.
	needsPermitUntil [64]atomic.Int64
}

// updateQueue exists while an update of its key runs. updateQueues.mu protects waiting; only the
// running update uses the fields below it.
type updateQueue struct {
	bucket *Bucket
	key    paxos.Key
	// waiting has a channel for each waiting update, which is closed when it may run.
	waiting list.List

	// last is the entry that the previous update created, or nil.
	last *paxos.Entry
	// hasPermit reports that the node keeps the key's permit: for permitUpdates more updates, and
	// at most until permitEnd.
	hasPermit     bool
	permitUpdates int
	permitEnd     time.Duration
}

// enqueueUpdate waits until the earlier updates of a key have ended. Unless it fails, the caller
// must call leave.
func (b *Bucket) enqueueUpdate(ctx context.Context, key paxos.Key) (*updateQueue, error) {
	all := &b.updates
	all.mu.Lock()
	q := all.byKey[key]
	if q == nil {
		if all.byKey == nil {
			all.byKey = make(map[paxos.Key]*updateQueue)
		}
		q = &updateQueue{bucket: b, key: key}
		all.byKey[key] = q
		all.mu.Unlock()
		return q, nil
	}
	ready := make(chan struct{})
	place := q.waiting.PushBack(ready)
	all.mu.Unlock()
	select {
	case <-ready:
		return q, nil
	case <-ctx.Done():
	}
	all.mu.Lock()
	q.waiting.Remove(place)
	all.mu.Unlock()
	select {
	case <-ready: // at the last moment
		q.leave()
	default:
	}
	return nil, b.store.Driver.CancellationError(context.Cause(ctx), false)
}

// leave ends the running update, and starts the next one.
func (q *updateQueue) leave() {
	all := &q.bucket.updates
	all.mu.Lock()
	q.permitUpdates--
	if q.hasPermit && (q.waiting.Len() == 0 || q.permitUpdates <= 0 || status.Monotonic() > q.permitEnd) {
		all.mu.Unlock()
		q.endPermit()
		all.mu.Lock()
	}
	if first := q.waiting.Front(); first != nil {
		close(q.waiting.Remove(first).(chan struct{}))
	} else {
		delete(all.byKey, q.key)
	}
	all.mu.Unlock()
}

// lastEntry returns the newest live entry of the key that this node has learned, or nil.
func (q *updateQueue) lastEntry() *paxos.Entry {
	e, _ := q.bucket.Known(q.key)
	return later(q.last, e)
}

func (q *updateQueue) needsPermitUntil() *atomic.Int64 {
	times := &q.bucket.updates.needsPermitUntil
	return &times[paxos.SlotOf(q.key)%len(times)]
}

// markContended records that another write has intervened.
func (q *updateQueue) markContended() {
	q.needsPermitUntil().Store(int64(status.Monotonic() + conflictMemory))
}

// awaitPermit takes the key's permit if the key is contended, unless the node has it already.
func (q *updateQueue) awaitPermit(ctx context.Context, p driver.WithoutQuorum) error {
	if q.hasPermit || int64(status.Monotonic()) > q.needsPermitUntil().Load() {
		return nil
	}
	before := q.lastEntry()
	if err := q.takePermit(ctx, p); err != nil {
		return err
	}
	if e := q.lastEntry(); e != nil && (before == nil || e.Rev != before.Rev || e.Rev.Proposer.Name != q.bucket.store.Name()) {
		q.markContended()
	}
	return nil
}

// takePermit takes the key's permit, unless the node has it already.
func (q *updateQueue) takePermit(ctx context.Context, p driver.WithoutQuorum) error {
	if q.hasPermit {
		return nil
	}
	b := q.bucket
	if _, err := b.run(ctx, paxos.Request{Kind: paxos.TakePermit, Key: q.key}, p); err != nil {
		return err
	}
	b.updates.mu.Lock()
	defer b.updates.mu.Unlock()
	q.hasPermit, q.permitUpdates, q.permitEnd = true, min(1+q.waiting.Len(), maxUpdatesPerPermit), status.Monotonic()+maxPermitTime
	return nil
}

// endPermit returns the permit. It uses the store's own bucket, which runs even after the key's
// bucket has stopped.
func (q *updateQueue) endPermit() {
	s := q.bucket.store
	q.hasPermit = false
	op := s.Driver.Begin(context.Background(), &s.own.scope, &paxos.Request{Kind: paxos.EndPermit, Key: q.key}, driver.Retry)
	go op.Wait(context.Background()) // it may be queued behind calls that wait for a quorum
}

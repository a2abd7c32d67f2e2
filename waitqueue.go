package paxoskv

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// Calls that wait for the same lock on one node form a queue, and only its head competes for the lock.
// Otherwise each release would cost one put per waiter.

// waitQueues has the wait queues of all nodes of this program.
var waitQueues = struct {
	sync.Mutex
	of map[waitQueueID]*waitQueue
}{of: make(map[waitQueueID]*waitQueue)}

type waitQueueID struct {
	node        etf.Atom
	bucket, key string
}

type waitQueue struct {
	// head is a semaphore, held by the waiter at the head of the queue.
	head    chan struct{}
	waiters int // protected by the mutex of waitQueues
}

// enqueueWaiter blocks until session is at the head of its node's queue for key. waited reports that
// the queue was not empty. It fails if ctx is canceled or the session closes; otherwise the caller must
// call leave.
func (s *Store) enqueueWaiter(ctx context.Context, session *Session, key any) (leave func(), waited bool, err error) {
	encoded, err := term.Key(key)
	if err != nil {
		return nil, false, err
	}
	name := waitQueueID{session.PID().Node, s.bucket, string(encoded)}
	l, waited := name.join()
	select {
	case l.head <- struct{}{}:
		return func() {
			<-l.head
			name.leave(l)
		}, waited, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-session.Done():
		err = context.Cause(session.ctx)
	}
	name.leave(l)
	return nil, false, err
}

// join counts a new waiter and returns the queue. others reports that it already had waiters.
func (n waitQueueID) join() (l *waitQueue, others bool) {
	waitQueues.Lock()
	defer waitQueues.Unlock()
	if l, others = waitQueues.of[n]; !others {
		l = &waitQueue{head: make(chan struct{}, 1)}
		waitQueues.of[n] = l
	}
	l.waiters++
	return l, others
}

func (n waitQueueID) leave(l *waitQueue) {
	waitQueues.Lock()
	defer waitQueues.Unlock()
	if l.waiters--; l.waiters == 0 {
		delete(waitQueues.of, n)
	}
}

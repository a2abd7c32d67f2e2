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
var lines = struct {
	sync.Mutex
	of map[lineName]*line
}{of: make(map[lineName]*line)}

type lineName struct {
	node        etf.Atom
	bucket, key string
}

type line struct {
	// head is a semaphore, held by the waiter at the head of the queue.
	first chan struct{}
	calls int // protected by the mutex of waitQueues
}

// enqueueWaiter blocks until session is at the head of its node's queue for key. waited reports that
// the queue was not empty. It fails if ctx is canceled or the session closes; otherwise the caller must
// call leave.
func (s *Store) standInLine(ctx context.Context, session *Session, key any) (leave func(), waited bool, err error) {
	encoded, err := term.Key(key)
	if err != nil {
		return nil, false, err
	}
	name := lineName{session.PID().Node, s.bucket, string(encoded)}
	l, waited := name.join()
	select {
	case l.first <- struct{}{}:
		return func() {
			<-l.first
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
func (n lineName) join() (l *line, others bool) {
	lines.Lock()
	defer lines.Unlock()
	if l, others = lines.of[n]; !others {
		l = &line{first: make(chan struct{}, 1)}
		lines.of[n] = l
	}
	l.calls++
	return l, others
}

func (n lineName) leave(l *line) {
	lines.Lock()
	defer lines.Unlock()
	if l.calls--; l.calls == 0 {
		delete(lines.of, n)
	}
}

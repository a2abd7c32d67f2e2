package bucket

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// PutOrder submits the pipelined puts of one process to one key in the order in which they arrived, so that the first
// one wins. It tracks only puts that BeginPut cannot submit immediately. The zero value is ready for use.
type PutOrder struct {
	mu sync.Mutex
	// last is the latest put of each sender and key that has not been submitted yet.
	last map[senderKey]*turn
}

type senderKey struct {
	pid etf.Pid
	key paxos.Key
}

// Sender is the process that sent a put. The zero value is a caller that waits for each put before the next.
type Sender struct {
	Order *PutOrder
	PID   etf.Pid
}

// turn is the position of a put in a PutOrder. A nil turn waits for nothing.
type turn struct {
	order *PutOrder
	id    senderKey
	// previous is closed when all earlier puts have been submitted or have failed; nil if there are none.
	previous <-chan struct{}
	done     chan struct{}
}

// takeTurn queues a put behind the sender's earlier puts to the key. It returns nil if there are none and the put
// itself is not delayed.
func (s Sender) takeTurn(key paxos.Key, delayed bool) *turn {
	o, id := s.Order, senderKey{s.PID, key}
	if o == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	last := o.last[id]
	if last == nil && !delayed {
		return nil
	}
	t := &turn{order: o, id: id, done: make(chan struct{})}
	if last != nil {
		t.previous = last.done
	}
	if o.last == nil {
		o.last = make(map[senderKey]*turn)
	}
	o.last[id] = t
	return t
}

// wait blocks until the earlier puts have been submitted or have failed, or until ctx is done.
func (t *turn) wait(ctx context.Context) {
	if t == nil || t.previous == nil {
		return
	}
	select {
	case <-t.previous:
		t.previous = nil
	case <-ctx.Done():
	}
}

// finish lets the next put proceed. If this put failed before its turn, the next one still waits for the earlier ones.
func (t *turn) finish() {
	switch {
	case t == nil:
	case t.previous == nil:
		t.release()
	default:
		go func() {
			<-t.previous
			t.release()
		}()
	}
}

func (t *turn) release() {
	o := t.order
	o.mu.Lock()
	defer o.mu.Unlock()
	close(t.done)
	if o.last[t.id] == t {
		delete(o.last, t.id)
	}
}

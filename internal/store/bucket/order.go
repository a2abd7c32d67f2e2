package bucket

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// PutOrder submits the pipelined puts of one process to one key in the order in which they arrived,
// so that the first one wins. It tracks only puts that BeginPut cannot submit immediately. The zero
// value is ready for use.
type PutOrder struct {
	mu sync.Mutex
	// last is the latest put of each sender and key that has not been submitted yet.
	last map[senderKey]*position
}

type senderKey struct {
	pid etf.Pid
	key paxos.Key
}

// Sender is the process that sent a put. The zero value is a caller that waits for each put before
// the next.
type Sender struct {
	Order *PutOrder
	PID   etf.Pid
}

// position is the place of a put in a PutOrder. A nil position waits for nothing.
type position struct {
	order *PutOrder
	id    senderKey
	// previous is closed when all earlier puts have been submitted or have failed; nil if there are
	// none.
	previous <-chan struct{}
	done     chan struct{}
}

// enqueue queues a put behind the sender's earlier puts to the key. It returns nil if there are
// none and the put itself is not delayed.
func (s Sender) enqueue(key paxos.Key, delayed bool) *position {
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
	p := &position{order: o, id: id, done: make(chan struct{})}
	if last != nil {
		p.previous = last.done
	}
	if o.last == nil {
		o.last = make(map[senderKey]*position)
	}
	o.last[id] = p
	return p
}

// wait blocks until the earlier puts have been submitted or have failed, or until ctx is done.
func (p *position) wait(ctx context.Context) {
	if p == nil || p.previous == nil {
		return
	}
	select {
	case <-p.previous:
		p.previous = nil
	case <-ctx.Done():
	}
}

// finish lets the next put proceed. If this put failed while it waited, the next one still waits
// for the earlier ones.
func (p *position) finish() {
	switch {
	case p == nil:
	case p.previous == nil:
		p.release()
	default:
		go func() {
			<-p.previous
			p.release()
		}()
	}
}

func (p *position) release() {
	o := p.order
	o.mu.Lock()
	defer o.mu.Unlock()
	close(p.done)
	if o.last[p.id] == p {
		delete(o.last, p.id)
	}
}

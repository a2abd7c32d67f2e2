package dist

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Peer describes one live connection.
type Peer struct {
	Name     string
	Creation uint32 // from the peer's handshake
	Flags    uint64 // the distribution flags that both sides announced
	Address  string // the remote address of the socket
	Dialed   bool   // this node opened the connection
	Since    time.Time
	Serial   uint64 // increases with every connection of this node
}

// Event reports that a connection came up or went down.
//
// Events for one peer alternate, starting with Up, and a Down has the Serial of the preceding Up.
// Up is published once messages can be sent. Down is published after every process with a monitor
// or link across the connection has been notified.
type Event struct {
	Up     bool
	Peer   Peer
	Reason error // why the connection went down; nil for Up
}

// Subscription delivers connection events on C, in order and without loss; its buffer is unbounded.
// Close closes C.
type Subscription struct {
	C <-chan Event

	table *peerTable
	mu    sync.Mutex
	queue []Event
	wake  chan struct{}
	ctx   context.Context // canceled by Close
	end   context.CancelFunc
}

// Subscribe returns a subscription to connection events. It starts with an Up for every live
// connection.
func (w *Wire) Subscribe() *Subscription { return w.table.subscribe() }

// Peers returns the live connections, oldest first.
func (w *Wire) Peers() []Peer {
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	return w.table.peers()
}

// Close cancels the subscription. It is idempotent.
func (s *Subscription) Close() {
	s.table.unsubscribe(s)
	s.end()
}

func (s *Subscription) put(e Event) {
	s.mu.Lock()
	s.queue = append(s.queue, e)
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Subscription) run(out chan<- Event) {
	defer close(out)
	for {
		s.mu.Lock()
		events := s.queue
		s.queue = nil
		s.mu.Unlock()
		for _, e := range events {
			select {
			case out <- e:
			case <-s.ctx.Done():
				return
			}
		}
		select {
		case <-s.wake:
		case <-s.ctx.Done():
			return
		}
	}
}

// publish queues an event for every subscriber. The table's mutex must be held, so that a
// subscription's initial snapshot is consistent with later events.
func (t *peerTable) publish(e Event) {
	for _, s := range t.subscribers {
		s.put(e)
	}
}

// peers returns the connections that are up, oldest first. The mutex must be held.
func (t *peerTable) peers() (up []Peer) {
	for _, s := range t.entries {
		if s.connection != nil && s.connection.up {
			up = append(up, s.connection.peer)
		}
	}
	slices.SortFunc(up, func(a, b Peer) int { return int(a.Serial) - int(b.Serial) })
	return up
}

func (t *peerTable) subscribe() *Subscription {
	c := make(chan Event)
	s := &Subscription{C: c, table: t, wake: make(chan struct{}, 1)}
	s.ctx, s.end = context.WithCancel(context.Background())
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.peers() {
		s.put(Event{Up: true, Peer: p})
	}
	t.subscribers = append(t.subscribers, s)
	go s.run(c)
	return s
}

func (t *peerTable) unsubscribe(s *Subscription) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.subscribers = slices.DeleteFunc(t.subscribers, func(x *Subscription) bool { return x == s })
}

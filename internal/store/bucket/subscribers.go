package bucket

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// QuorumSubscribers are the processes that are notified when a node reaches or loses its quorum.
// They outlive the cluster service, and pass to the node's next store.
type QuorumSubscribers struct {
	// mu is held during a send, so that no message follows Remove.
	mu    sync.Mutex
	store *Store
	// quorum is the state that was last queued for the subscribers.
	quorum bool
	all    map[etf.Pid]*quorumSubscriber
}

// quorumSubscriber has the states that a process has yet to receive. While there are any, a
// goroutine delivers them.
type quorumSubscriber struct{ pending []bool }

// maxPendingStates bounds the states that wait for a full mailbox. Beyond it, a loss and the return
// of the quorum are merged with the previous ones.
const maxPendingStates = 16

// subscribersKey is the key of the QuorumSubscribers in the environment of a node.
const subscribersKey gen.EnvKey = "paxoskv:subscribers"

// QuorumSubscribers returns the subscribers of the store's node. Only the cluster service may call
// it.
func (s *Store) QuorumSubscribers() *QuorumSubscribers {
	q, ok := s.Node().Env(subscribersKey).(*QuorumSubscribers)
	if !ok {
		q = &QuorumSubscribers{all: make(map[etf.Pid]*quorumSubscriber)}
		s.Node().SetEnv(subscribersKey, q)
	}
	return q
}

// Attach makes the subscribers follow the quorum of s, and returns their pids.
func (q *QuorumSubscribers) Attach(s *Store) []etf.Pid {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.store = s
	q.refresh()
	return slices.Collect(maps.Keys(q.all))
}

// Refresh notifies the subscribers if the quorum has changed. It does not block.
func (q *QuorumSubscribers) Refresh() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refresh()
}

func (q *QuorumSubscribers) refresh() {
	if quorum := q.store != nil && q.store.Driver.Quorum(); quorum != q.quorum {
		q.quorum = quorum
		for pid, s := range q.all {
			q.enqueue(pid, s)
		}
	}
}

// Add subscribes a process unless it is subscribed, and sends it the current state. Attach must
// have been called.
func (q *QuorumSubscribers) Add(pid etf.Pid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.refresh()
	if q.all[pid] == nil {
		q.all[pid] = new(quorumSubscriber)
	}
	q.enqueue(pid, q.all[pid])
}

// Remove unsubscribes a process.
func (q *QuorumSubscribers) Remove(pid etf.Pid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.all, pid)
}

// enqueue sends the current state to a subscriber, after its pending ones.
func (q *QuorumSubscribers) enqueue(pid etf.Pid, s *quorumSubscriber) {
	if len(s.pending) == maxPendingStates {
		s.pending = s.pending[:maxPendingStates-2]
	}
	s.pending = append(s.pending, q.quorum)
	if len(s.pending) == 1 {
		go q.deliver(pid, s, q.send(pid, s))
	}
}

// send starts to send a subscriber's first pending state.
func (q *QuorumSubscribers) send(pid etf.Pid, s *quorumSubscriber) <-chan error {
	if s.pending[0] {
		return q.store.Driver.Deliver(pid, etf.Atom("quorum_reached"), 0)
	}
	return q.store.Driver.Deliver(pid, etf.Atom("quorum_lost"), 0)
}

// deliver waits for the result of a send, repeats it while the mailbox is full, and then sends the
// other pending states.
func (q *QuorumSubscribers) deliver(pid etf.Pid, s *quorumSubscriber, sent <-chan error) {
	for backoff := ergoext.MinBackoff; sent != nil; {
		busy := errors.Is(<-sent, status.ErrBusy)
		if busy {
			time.Sleep(backoff)
			backoff = min(2*backoff, ergoext.MaxBackoff)
		}
		q.mu.Lock()
		if sent = nil; !busy {
			s.pending = s.pending[1:]
		}
		if len(s.pending) > 0 && q.all[pid] == s {
			sent = q.send(pid, s)
		}
		q.mu.Unlock()
	}
}

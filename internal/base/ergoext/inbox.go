package ergoext

import (
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
)

// Inbox carries messages from goroutines to an actor. Unlike the mailbox it never drops a message,
// and it is safe to use after the actor has exited.
type Inbox[T any] struct {
	actor gen.Process

	mu     sync.Mutex
	queue  []T
	closed bool
	// woken is set from a Wake until the next Drain.
	woken bool
}

// Wake is the message that an actor receives when its Inbox becomes non-empty. It is lost if the
// mailbox is full, so the actor must also call Drain in other callbacks.
type Wake struct{}

// NewInbox returns an inbox for actor, which must call Close in Terminate.
func NewInbox[T any](actor gen.Process) *Inbox[T] { return &Inbox[T]{actor: actor} }

// Post queues a message without blocking. After Close it discards the message: ergo clears an
// exiting process without a lock, and a send would race with that.
func (i *Inbox[T]) Post(message T) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.closed {
		i.queue = append(i.queue, message)
		i.wake()
	}
}

// PostWithin is Post for a message that may wait for others. It wakes the actor after at most
// delay, which must be the same in all calls.
func (i *Inbox[T]) PostWithin(delay time.Duration, message T) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed {
		return
	}
	i.queue = append(i.queue, message)
	if len(i.queue) == 1 {
		time.AfterFunc(delay, func() {
			i.mu.Lock()
			defer i.mu.Unlock()
			i.wake()
		})
	}
}

// wake sends a Wake if there are messages and none has been sent for them. It is called with mu
// held.
func (i *Inbox[T]) wake() {
	if len(i.queue) > 0 && !i.woken {
		i.woken = true
		_ = i.actor.Send(i.actor.Self(), Wake{})
	}
}

// Drain removes and returns the queued messages, oldest first.
func (i *Inbox[T]) Drain() []T {
	i.mu.Lock()
	defer i.mu.Unlock()
	queue := i.queue
	i.queue, i.woken = nil, false
	return queue
}

// Close discards the queued messages and all later ones.
func (i *Inbox[T]) Close() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.closed, i.queue = true, nil
}

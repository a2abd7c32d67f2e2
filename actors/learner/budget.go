package learner

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"
	"golang.org/x/sync/semaphore"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

const (
	// subscriptionBytes is the size that is charged for each subscription, in addition to its key.
	// It approximates the memory of its goroutine, its monitor and its state in the store.
	subscriptionBytes = 9 << 10
	// keyCopies is how often a subscription keeps its key: in the request, as its subject, and in
	// the store.
	keyCopies = 3
	// windowBytes bounds the events that are being sent to one other node.
	windowBytes = 16 << 20
	// smallEventBytes is the size of the largest event that a window does not count. The
	// subscription is charged for it.
	smallEventBytes = 1 << 10
)

// budget counts the memory of the subscriptions of all buckets of a node, until their goroutines
// have returned.
type budget struct {
	// These are limited separately, so that watches cannot prevent a holder from moving to this
	// node, and the waiting messages of entities cannot prevent either.
	watches, losses, absences driver.Budget

	mu      sync.Mutex
	windows map[etf.Atom]*window
}

// usedBy returns the part that s is charged to.
func (b *budget) usedBy(s *subscription) *driver.Budget {
	switch {
	case s.subject == absentKeys:
		return &b.absences
	case s.rev.IsZero():
		return &b.watches
	}
	return &b.losses
}

func (s *subscription) weight() int { return subscriptionBytes + keyCopies*len(s.subject) }

// add charges s and gives it the window of its node. It returns false instead if that would exceed
// limit, in bytes.
func (b *budget) add(s *subscription, limit int) bool {
	if !b.usedBy(s).Charge(s.weight(), limit) {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.windows == nil {
		b.windows = make(map[etf.Atom]*window)
	}
	s.window = b.windows[s.pid.Node]
	if s.window == nil {
		s.window = &window{free: semaphore.NewWeighted(windowBytes)}
		b.windows[s.pid.Node] = s.window
	}
	s.window.subscriptions++
	return true
}

// remove is the reverse of add.
func (b *budget) remove(s *subscription) {
	b.usedBy(s).Refund(s.weight())
	b.mu.Lock()
	defer b.mu.Unlock()
	s.window.subscriptions--
	if s.window.subscriptions == 0 {
		delete(b.windows, s.pid.Node)
	}
}

// window limits the messages that are built for one node and not yet sent. Each is a copy of the
// value, so one write would otherwise take its size times the number of watchers. The processes of
// another node share its connection, so waiting for the window delays none that could be reached.
type window struct {
	free *semaphore.Weighted
	// subscriptions is the number of its users. budget.mu protects it.
	subscriptions int
}

// with calls send when there is room for size bytes, and returns its result, or false if ctx is
// done first.
func (w *window) with(ctx context.Context, size int, send func() bool) bool {
	bytes := int64(min(size, windowBytes))
	if w.free.Acquire(ctx, bytes) != nil {
		return false
	}
	defer w.free.Release(bytes)
	return send()
}

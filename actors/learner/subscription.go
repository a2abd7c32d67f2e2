package learner

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// subscription is a watch, a set of keys or a loss notification of one process. Each has a
// goroutine that sends one message at a time, so that a slow process does not delay others.
type subscription struct {
	bucket   *bucket.Bucket
	pid      etf.Pid
	encoding request.Encoding
	subject  subject
	rev      paxos.Rev
	window   *window
	// absences is set if the subject is absentKeys. Once hasEnded is set, further keys need a new
	// subscription.
	absences *bucket.Absences
	hasEnded atomic.Bool
	// stop cancels the context of the goroutine.
	stop context.CancelFunc
	// unreachable reports that the process has exited or its node is disconnected. The goroutine
	// sets it, and the actor reads it after the goroutine has returned.
	unreachable bool

	// mu orders sends against cancel, so that no message follows the reply to unwatch.
	mu       sync.Mutex
	canceled bool
}

// cancel stops the subscription. No message is sent after it has returned.
func (s *subscription) cancel() {
	s.mu.Lock()
	s.canceled = true
	s.mu.Unlock()
	s.stop()
}

// unlessCanceled calls send, which must not block, unless the subscription is canceled. It reports
// whether it did.
func (s *subscription) unlessCanceled(send func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.canceled {
		send()
	}
	return !s.canceled
}

// forwardEvents sends events to the process until it unsubscribes or becomes unreachable. If the
// actor or the store stops first, or an entry is lost, it sends closed.
func (s *subscription) forwardEvents(ctx context.Context, events *bucket.Subscription, r request.Watch) {
	defer events.Close()
	for !s.unreachable {
		e, err := events.Next(ctx)
		if damaged, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged {
			s.deliver(ctx, request.DamagedMessage(s.bucket.Name(), damaged, s.encoding), len(damaged.Keys[0]))
			sleep.For(ctx, damagedCloseDelay)
		}
		if err != nil || !s.deliverEvent(ctx, r, e) {
			s.sendLast(request.ClosedMessage(s.bucket.Name()))
			return
		}
	}
}

// damagedCloseDelay is the delay of closed after a lost entry. It slows down a subscriber that
// watches again after every closed.
const damagedCloseDelay = time.Second

// deliverEvent is deliver for an event. A large one for another node first waits for the window.
func (s *subscription) deliverEvent(ctx context.Context, r request.Watch, e watch.Event) bool {
	size := len(e.Key) + e.Entry.Weight()
	send := func() bool { return s.deliver(ctx, r.Message(s.bucket.Name(), e, s.encoding), size) }
	if size <= smallEventBytes || string(s.pid.Node) == s.bucket.Store().Name() {
		return send()
	}
	return s.window.with(ctx, size, send)
}

// awaitLoss sends one message when the entry is lost, unless the subscription is canceled first. If
// the actor exits, the reason is closed, as when the store stops. It calls confirmed when the
// process may rely on the entry, or else after the message.
func (s *subscription) awaitLoss(ctx context.Context, r request.Lost, confirmed func()) {
	reliable, lost := make(chan struct{}), make(chan error, 1)
	holder := driver.Holder{Rev: r.Rev, Node: string(r.PID.Node), Confirmed: func() { close(reliable) }}
	bucket.Rely(ctx, s.bucket, r.Key, holder, func(why error) { lost <- why })
	var err error
	select {
	case <-reliable:
		confirmed()
		err = <-lost
	case err = <-lost:
		defer confirmed()
	}
	if ctx.Err() != nil { // the actor has exited, or else the subscription is canceled and nothing is sent
		err = status.ErrClosed
	}
	s.sendLast(r.Message(s.bucket.Name(), err))
}

// deliver sends a message of about size bytes, and waits until the mailbox or the connection has
// accepted it. Meanwhile up to WatchMost events are queued. It returns false if ctx is done or the
// subscription is canceled first.
func (s *subscription) deliver(ctx context.Context, message etf.Term, size int) bool {
	message = s.encoding.Seal(message)
	for backoff := ergoext.MinBackoff; ; backoff = min(2*backoff, ergoext.MaxBackoff) {
		var sent <-chan error
		if !s.unlessCanceled(func() { sent = s.bucket.Store().Driver.Deliver(s.pid, message, size) }) {
			return false
		}
		select {
		case err := <-sent:
			if !errors.Is(err, status.ErrBusy) {
				s.unreachable = errors.Is(err, status.ErrClosed)
				return true
			}
		case <-ctx.Done():
			return false
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return false
		}
	}
}

// sendLast delivers the final message of a subscription, even after the actor has exited. It
// retries until the process exits or its node is disconnected, or else for lastMessageTimeout.
func (s *subscription) sendLast(message etf.Term) {
	ctx, cancel := context.WithTimeout(context.Background(), lastMessageTimeout)
	defer cancel()
	s.deliver(ctx, message, 0)
}

// lastMessageTimeout bounds the retries of a store that has stopped, and so does not notice a
// disconnection.
const lastMessageTimeout = time.Hour

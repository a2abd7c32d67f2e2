package entitytest

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// ErrNotRejected is the result of [RetryRejected] for a message that [Rejected] does not list.
var ErrNotRejected = errors.New("the message is not among the rejected ones")

// Rejected returns the messages whose handler in an entity has returned an entity.Error, the
// earliest first. Their Error is that reason. Each is kept for 30 days, or until it is retried.
func Rejected(ctx context.Context, on entity.Local, kind entity.Kind, id string) ([]Message, error) {
	a := address{kind.Name, id}
	if w, isWorld := on.(*World); isWorld {
		return describeAll(w.rejectedBy(a)), nil
	}
	ctx, cancel := withDefaultTimeout(ctx, hosting.DefaultTimeout)
	defer cancel()
	_, store, err := findMessages(ctx, on, a.kind)
	if err != nil {
		return nil, a.wrap(err)
	}
	found, err := store.Rejected(ctx, id)
	return describeAll(found), a.wrap(err)
}

// RetryRejected makes a rejected message pending again, as an operator can, and then waits for its
// handler like [FireMessage]. If that rejects it again, the result is nil, and [Rejected] lists it.
func RetryRejected(ctx context.Context, on entity.Local, ticket entity.Ticket) error {
	t, err := parseTicket(ticket)
	if err != nil {
		return err
	}
	if w, isWorld := on.(*World); isWorld {
		err = w.retry(t)
	} else {
		err = retryInCluster(ctx, on, t)
	}
	if err != nil {
		return receiverOf(t).wrap(err)
	}
	if err := FireMessage(ctx, on, ticket); !errors.Is(err, ErrNoMessage) { // it may have run already
		return err
	}
	return nil
}

func retryInCluster(ctx context.Context, on entity.Local, t entitykey.Ticket) error {
	ctx, cancel := withDefaultTimeout(ctx, hosting.DefaultTimeout)
	defer cancel()
	_, store, err := findMessages(ctx, on, string(t.Kind))
	if err == nil {
		err = store.Retry(ctx, t)
	}
	if errors.Is(err, paxoskv.ErrNotFound) {
		return ErrNotRejected
	}
	return err
}

// keptRejected forgets the expired messages, and returns the others. It is called with mu held.
func (w *World) keptRejected() []entitykey.Message {
	w.messages.rejected = slices.DeleteFunc(w.messages.rejected, func(m entitykey.Message) bool {
		return w.now.Sub(w.timeOf(m.LastFailure().FailedAt)) >= entitykey.RejectedRetention
	})
	return w.messages.rejected
}

func (w *World) rejectedBy(a address) []entitykey.Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := slices.DeleteFunc(slices.Clone(w.keptRejected()), func(m entitykey.Message) bool { return receiverOf(m.Ticket) != a })
	slices.SortStableFunc(found, func(x, y entitykey.Message) int { return cmp.Compare(x.At, y.At) })
	return found
}

// retry makes a rejected message wait for FireMessage.
func (w *World) retry(t entitykey.Ticket) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := w.keptRejected()
	i := slices.IndexFunc(kept, func(m entitykey.Message) bool { return m.Ticket == t })
	if i < 0 {
		return ErrNotRejected
	}
	w.messages.add(&message{Message: kept[i].Retried(), isWaiting: true})
	w.messages.rejected = slices.Delete(kept, i, i+1)
	return nil
}

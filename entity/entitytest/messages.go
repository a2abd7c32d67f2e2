package entitytest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// firedPollInterval is how often FireMessage reads its message in a cluster.
const firedPollInterval = 10 * time.Millisecond

// ErrNoMessage is the result of [FireMessage] for a message that has already ended.
var ErrNoMessage = errors.New("the message is not pending")

var errStillPending = fmt.Errorf("%w: the message is due, but has not run; check its predecessors and its receiver", paxoskv.ErrIndeterminate)

// Message is a message of entity.Method.Post that is pending or rejected.
type Message struct {
	Ticket entity.Ticket
	// Request is {Name, Argument}, with the name of the handler. term.Format prints it.
	Request term.Raw
	// At is the time of entity.At, or of the post if that is later, in UTC.
	At time.Time
	// Follows has the tickets of entity.After.
	Follows []entity.Ticket
	// Failures counts the failed attempts, including a rejection. Error is the beginning of the
	// last one's cause.
	Failures int
	Error    string
}

// Pending returns the messages to an entity that have not ended, including its timers, the earliest
// first.
func Pending(ctx context.Context, on entity.Local, kind entity.Kind, id string) ([]Message, error) {
	a := address{kind.Name, id}
	found, err := listMessages(ctx, on, a)
	return describeAll(found), a.wrap(err)
}

func listMessages(ctx context.Context, on entity.Local, a address) ([]entitykey.Message, error) {
	if w, isWorld := on.(*World); isWorld {
		return w.pending(a), nil
	}
	ctx, cancel := withDefaultTimeout(ctx, hosting.DefaultTimeout)
	defer cancel()
	_, store, err := findMessages(ctx, on, a.kind)
	if err != nil {
		return nil, err
	}
	return store.Pending(ctx, a.id)
}

func describeAll(found []entitykey.Message) (described []Message) {
	for i := range found {
		described = append(described, describe(&found[i]))
	}
	return described
}

func describe(m *entitykey.Message) Message {
	described := Message{Ticket: entity.Ticket(m.String()), Request: m.Request, At: time.UnixMilli(m.At).UTC(),
		Failures: int(m.Failures), Error: m.Error}
	for _, t := range m.Follows {
		described.Follows = append(described.Follows, entity.Ticket(t.String()))
	}
	return described
}

// FireMessage ends the wait of a message for its time or its backoff, and waits for its handler,
// for which the current time is at least that of the message. If the handler fails, the error is
// entity.ErrFailed, and the message stays pending. A rejection is no error; see [Rejected].
//
// The message still waits for its predecessors. The error is paxoskv.ErrIndeterminate if it has not
// run by the deadline of ctx, or in a World, if it cannot run now.
func FireMessage(ctx context.Context, on entity.Local, ticket entity.Ticket) error {
	t, err := parseTicket(ticket)
	if err != nil {
		return err
	}
	if w, isWorld := on.(*World); isWorld {
		return receiverOf(t).wrap(w.fireMessage(t))
	}
	return receiverOf(t).wrap(fireInCluster(ctx, on, t))
}

func parseTicket(ticket entity.Ticket) (entitykey.Ticket, error) {
	t, isTicket := entitykey.ParseTicket(string(ticket))
	if !isTicket {
		return t, fmt.Errorf("%w: %.64q is no ticket; pass a result of Post", paxoskv.ErrInvalidValue, ticket)
	}
	return t, nil
}

func fireInCluster(ctx context.Context, on entity.Local, t entitykey.Ticket) error {
	ctx, cancel := withDefaultTimeout(ctx, hosting.DefaultTimeout)
	defer cancel()
	h, store, err := findMessages(ctx, on, string(t.Kind))
	if err != nil {
		return err
	}
	failures, err := store.MakeDue(ctx, t)
	if errors.Is(err, paxoskv.ErrNotFound) {
		return ErrNoMessage
	} else if err != nil {
		return err
	}
	for {
		// The notification is repeated, because no poll finds a message before its time.
		_, notifyErr := h.Do(ctx, hosting.Request{Op: hosting.Mail, ID: t.ID, Payload: t.Append(nil)})
		if !sleep.Jittered(ctx, firedPollInterval) {
			return errStillPending
		}
		m, err := store.Read(ctx, t)
		switch {
		case errors.Is(err, paxoskv.ErrNotFound):
			return nil
		case err == nil && m.Failures > failures:
			return failureOf(&m.Message)
		case notifyErr != nil:
			return fmt.Errorf("%w: %w", errStillPending, notifyErr)
		}
	}
}

func failureOf(m *entitykey.Message) error {
	return fmt.Errorf("message %w: %s", entity.ErrFailed, m.Error)
}

func findMessages(ctx context.Context, on entity.Local, kind string) (*hosting.Host, messages.Store, error) {
	h, err := findHost(on, kind)
	if err != nil {
		return nil, messages.Store{}, err
	}
	store, err := h.Messages(ctx)
	return h, store, err
}

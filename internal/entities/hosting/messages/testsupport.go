package messages

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// This file has the operations for users' tests, which package entitytest offers.

// Pending returns the messages to an entity, the earliest first.
func (s Store) Pending(ctx context.Context, id string) (pending []entitykey.Message, _ error) {
	for t, err := range s.List(ctx, 0, entitykey.MaxTime+1, func(t Ticket) bool { return t.ID == id }) {
		if err != nil {
			return nil, err
		}
		if m, err := s.Read(ctx, t); err == nil {
			pending = append(pending, m.Message)
		} else if !errors.Is(err, status.ErrNotFound) {
			return nil, err
		}
	}
	return pending, nil
}

// MakeDue ends the wait of a message for its time and its backoff, and returns its number of
// failures. It does not change a due message, because that would fail the commit of a running
// attempt.
func (s Store) MakeDue(ctx context.Context, t Ticket) (failures uint64, _ error) {
	for {
		m, err := s.Read(ctx, t)
		if err == nil && s.timeLeft(ctx, &m.Message) > 0 {
			m.IsTimer, m.RetryAt = false, 1
			err = s.swap(ctx, &m.Message, m.Rev)
		}
		if !errors.Is(err, status.ErrChanged) {
			return m.Failures, err
		}
	}
}

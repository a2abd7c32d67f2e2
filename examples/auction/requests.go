package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
)

const (
	// maxRecent must exceed the number of changes that an entity gets while one caller retries.
	maxRecent = 100
	// maxAttempts limits the attempts of one request.
	maxAttempts = 5
	// retryDelay is the time between them.
	retryDelay = 200 * time.Millisecond
)

// RecentRequests has the ids of an entity's last changes, oldest first. It is part of the state, so
// a change and its id are saved together or not at all.
type RecentRequests []string

// Has reports whether a request has already been applied.
func (r RecentRequests) Has(id string) bool { return slices.Contains(r, id) }

// Add records a request, and drops the oldest one beyond maxRecent.
func (r *RecentRequests) Add(id string) {
	all := append(*r, id)
	*r = all[max(0, len(all)-maxRecent):]
}

// retry repeats a request until the entity replies. After paxoskv.ErrIndeterminate the entity may
// have applied it, so every attempt has the same request id. For the same reason, the outcome is
// unknown if no attempt gets a reply.
func retry[Q, R any](ctx context.Context, on entity.Local, method entity.Method[Q, R], id string, request Q) (R, error) {
	for attempt := 1; ; attempt++ {
		reply, err := method(ctx, on, id, request)
		if !isTransient(err) || attempt == maxAttempts || ctx.Err() != nil {
			return reply, err
		}
		time.Sleep(retryDelay)
	}
}

func isTransient(err error) bool {
	return errors.Is(err, paxoskv.ErrIndeterminate) || errors.Is(err, paxoskv.ErrBusy) || errors.Is(err, entity.ErrUnavailable)
}

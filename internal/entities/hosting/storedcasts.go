package hosting

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file finds the casts that hosts have stored. A claim takes them if the record has their
// mark. A pass starts their entities, and also covers a record without the mark: its host has
// failed before the release, or a host that does not know the mark has claimed it.

// castPassRetryDelay is the delay before a pass is repeated that has left stored casts.
const castPassRetryDelay = 2 * time.Second

// errCastsRemain is the result of a pass for an entity that has not taken its stored casts yet.
var errCastsRemain = errors.New("stored casts remain")

// takeStoredCasts follows a successful claim. It is called without the mutex.
func (e *hostedEntity) takeStoredCasts(r *fenced.Record) ([]term.Raw, error) {
	expected := &e.mandate.expectsCasts
	if _, isExpected := expected.LoadAndDelete(e.id); !isExpected && !r.HasStoredCasts() {
		return nil, nil
	}
	casts, err := r.TakeCasts()
	if err != nil {
		expected.Store(e.id, nil) // the claim has replaced the mark
	}
	return casts, err
}

// resumeStoredCasts runs a pass at once and after each change of the hosts, until ctx is canceled.
func (m *mandate) resumeStoredCasts(ctx context.Context) {
	for delay := castPassRetryDelay; ; {
		var retry <-chan time.Time
		if m.passOverStoredCasts(ctx) != nil {
			retry, delay = time.After(delay), min(2*delay, time.Minute)
		}
		select {
		case <-m.host.hostsChanged:
			delay = castPassRetryDelay
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// passOverStoredCasts starts the entities with stored casts that belong on this host.
func (m *mandate) passOverStoredCasts(ctx context.Context) error {
	h := m.host
	if !h.isKnownLive(m.owner) {
		return nil // hostsChanged follows
	}
	ids, err := m.records.IDsWithCasts(ctx, entitykey.CastsOf(h.kind))
	var starts errgroup.Group
	starts.SetLimit(maxConcurrent)
	for _, id := range ids {
		if h.members.Load().place(id, anyVersion) == h.self {
			starts.Go(func() error { return m.startForCasts(ctx, id) })
		}
	}
	return errors.Join(err, starts.Wait())
}

// startForCasts makes an entity take its stored casts, unless it has done so since the listing.
// Only a claim can take them, so a running instance has to stop. An entity that is between two
// instances gets no request, which could follow a delete and create it again.
func (m *mandate) startForCasts(ctx context.Context, id string) error {
	h := m.host
	in := m.instanceOf(id)
	ids, err := m.records.IDsWithCasts(ctx, entitykey.CastsOfEntity(h.kind, id))
	if len(ids) == 0 {
		return err
	}
	m.expectsCasts.Store(id, nil)
	if in != nil {
		in.entity.report(lifecycle.Misplaced)
	} else if !m.hosts(id) {
		h.restart(ctx, id, nil)
	}
	if _, remains := m.expectsCasts.Load(id); remains || in != nil {
		return errCastsRemain
	}
	return nil
}

// hosts reports whether an entity is on this host. It takes the mutex.
func (m *mandate) hosts(id string) bool {
	m.host.mu.Lock()
	defer m.host.unlock()
	return m.entities[id] != nil
}

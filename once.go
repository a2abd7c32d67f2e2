package paxoskv

import (
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Once runs do once per cluster, for example to initialize a database, and returns its result
// regardless of which program ran it. The result is stored permanently under key.
//
//	e, err := kv.Once(ctx, "schema 7", func(ctx context.Context) (any, error) {
//		return "done", migrate(ctx)
//	})
//
// One program at a time runs do while the others wait. If do fails, Once returns its error and the
// next program tries.
//
// All callers get the same result, and do is not called once a result exists. However, do may run
// more than once, so it must be safe to repeat: a program may crash or be partitioned after do has
// finished and before the result is chosen. The context of do is canceled as soon as another
// program may start.
func (s *Store) Once(ctx context.Context, key any, do func(ctx context.Context) (any, error)) (Entry, error) {
	if e, err := s.Get(ctx, key); !errors.Is(err, ErrNotFound) { // a stored result needs no session
		return e, err
	}
	lockUnlessStored := func(ctx context.Context, b *bucket.Bucket, c coord.Claim) (*coord.Hold, error) {
		result, err := s.storedKey(ctx, b, key, c.Policy)
		if err != nil {
			return nil, err
		}
		return coord.LockUnless(ctx, b, c, result)
	}
	l, err := s.lock(ctx, etf.Tuple{etf.Atom("once"), key}, true, lockUnlessStored)
	if found := new(coord.FoundError); errors.As(err, &found) {
		return s.entryOf(key, found.Answer, nil)
	}
	if err != nil {
		return Entry{}, err
	}
	defer l.session.end(nil) // not Unlock, which waits until the lock is free
	alone, unbind := l.within(ctx)
	defer unbind()
	result, err := do(alone)
	if err != nil {
		return Entry{}, err
	}
	return s.putUntilDecided(ctx, key, result)
}

// putUntilDecided puts a permanent value, and retries while the outcome is indeterminate.
func (s *Store) putUntilDecided(ctx context.Context, key, value any) (Entry, error) {
	return untilDecided(ctx, func() (Entry, error) { return s.Put(ctx, key, value) })
}

// untilDecided repeats a change while its outcome is indeterminate. Any error after that is
// indeterminate too, because the earlier attempt may still take effect.
func untilDecided(ctx context.Context, change func() (Entry, error)) (Entry, error) {
	e, err := change()
	for errors.Is(err, ErrIndeterminate) && ctx.Err() == nil {
		if e, err = change(); err != nil && !errors.Is(err, ErrIndeterminate) {
			return e, fmt.Errorf("%w (%w)", ErrIndeterminate, err)
		}
	}
	return e, err
}

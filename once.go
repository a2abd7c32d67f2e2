package paxoskv

import (
	"context"
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store"
)

// Once does something once in the cluster, such as the first filling of a database, and
// returns the result, whichever program did it. key holds the result for ever.
//
//	e, err := kv.Once(ctx, "schema 7", func(ctx context.Context) (any, error) {
//		return "done", migrate(ctx)
//	})
//
// One program does it at a time, and others wait. If do fails, its error is returned
// here, and the next program tries.
//
// Guaranteed: everybody gets the same result, and do is not called any more once there is
// a result. Not guaranteed: that do is called only once. A program may end, or be cut
// off, after do has finished and before the result was chosen. The context of do ends as
// soon as another program may begin. So do must be safe to repeat.
func (s *Store) Once(ctx context.Context, key any, do func(ctx context.Context) (any, error)) (Entry, error) {
	e, err := s.Get(ctx, key)
	if !errors.Is(err, ErrNotFound) {
		return e, err
	}
	free, stop, err := s.whileFree(ctx, key)
	if err != nil {
		return Entry{}, err
	}
	defer stop()
	l, err := s.Lock(free, etf.Tuple{etf.Atom("once"), key})
	switch {
	case err == nil:
	case free.Err() != nil && ctx.Err() == nil: // there is a result
		return s.Once(ctx, key, do)
	default:
		return Entry{}, err
	}
	defer l.session.end(nil) // without Unlock, which waits until the lock is free
	alone, unbind := l.within(ctx)
	defer unbind()
	if e, err = s.Get(ctx, key); !errors.Is(err, ErrNotFound) {
		return e, err
	}
	result, err := do(alone)
	if err != nil {
		return Entry{}, err
	}
	return s.insist(ctx, key, result)
}

// whileFree returns a context that ends as soon as key has a value.
func (s *Store) whileFree(ctx context.Context, key any) (context.Context, context.CancelFunc, error) {
	free, end := context.WithCancel(ctx)
	events, err := s.Watch(free, key)
	if err != nil {
		end()
		return nil, nil, err
	}
	go func() {
		defer end()
		for e := range events {
			if e.Kind == Chosen {
				return
			}
		}
	}()
	return free, end, nil
}

// insist puts a value without ties, and repeats that until the outcome is known.
func (s *Store) insist(ctx context.Context, key, value any) (Entry, error) {
	e, err := s.Put(ctx, key, value)
	for errors.Is(err, ErrIndeterminate) && ctx.Err() == nil {
		if e, err = s.Put(ctx, key, value); !errors.Is(err, ErrIndeterminate) {
			return e, store.Indeterminate(err) // after an error, the earlier put may still take effect
		}
	}
	return e, err
}

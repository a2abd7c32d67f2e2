package paxoskv

import (
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/actors/proposer"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// Put gets value chosen for key, unless the key already has one, and returns the entry
// that the key then has, whoever put it. It waits for a quorum until ctx ends. Errors:
// ErrBadTerm, ErrInvalidValue, ErrNoQuorum, ErrIndeterminate, ErrTooLarge,
// ErrUnknownBucket, ErrClosed, ErrBusy, and that of the context.
func (s *Store) Put(ctx context.Context, key, value any, opts ...PutOption) (Entry, error) {
	q := store.Query{Key: key, Value: value}
	if len(opts) > 0 {
		q = withPut(q, opts)
	}
	b, err := s.findBucket(ctx)
	if err != nil {
		return Entry{}, err
	}
	a, err := proposer.Propose(ctx, b, q)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	return entryOf(key, a, value)
}

// Get returns the entry of key, or ErrNotFound. Other errors: ErrBadTerm, ErrNoQuorum,
// ErrTooLarge, ErrUnknownBucket, ErrClosed, ErrBusy, and that of the context.
func (s *Store) Get(ctx context.Context, key any, opts ...GetOption) (Entry, error) {
	q := store.Query{Key: key}
	if len(opts) > 0 {
		q = withGet(q, opts)
	}
	b, err := s.findBucket(ctx)
	if err != nil {
		return Entry{}, err
	}
	a, err := learner.Read(ctx, b, q)
	if errors.Is(err, ErrNotFound) {
		return Entry{}, &notFound{key}
	}
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	return entryOf(key, a, nil)
}

// Release gives up a key although what it is tied to goes on, such as one of several keys of a session.
// It is for whoever holds the key, with the entry that Put returned. When Release returns, the key is free on all nodes, or somebody has it
// who came later. What is tied to nothing stays: ErrRefused. Other errors are those of Put.
func (s *Store) Release(ctx context.Context, e Entry) error {
	b, err := s.findBucket(ctx)
	if err != nil {
		return err
	}
	if t := e.Ties; len(t.PIDs)+len(t.Nodes)+len(t.Keys) == 0 && t.Until.IsZero() {
		return fmt.Errorf("%w: %s is tied to nothing, so it stays", ErrRefused, term.Format(e.Key))
	}
	return explain(b.Store(), b.Release(ctx, e.Key, e.Rev.internal(), store.Retry))
}

// notFound is the ErrNotFound of a key. Most callers only compare it, so the text is made
// when it is asked for.
type notFound struct{ key any }

func (e *notFound) Error() string {
	return fmt.Sprintf("%v: the key %s holds nothing", ErrNotFound, term.Format(e.key))
}

func (e *notFound) Unwrap() error { return ErrNotFound }

// explain adds to an ErrNoQuorum who is missing.
func explain(on *store.Store, err error) error {
	if errors.Is(err, ErrNoQuorum) && !errors.Is(err, ErrIndeterminate) {
		report := on.Report()
		return fmt.Errorf("%w: %s", err, report.WithoutQuorum())
	}
	return err
}

// Empty erases all keys of the bucket at once, whatever they are tied to. When it returns, whoever
// gets or puts one of them finds it free, on any node. What is put at the same time may go, too. After
// ErrIndeterminate either all keys or none are erased; after any other error, none.
//
// The bucket has to be one that can be emptied, as EmptiableBuckets starts it; others return
// ErrRefused. Further errors: ErrNoQuorum, ErrUnknownBucket, ErrClosed, and that of the
// context.
func (s *Store) Empty(ctx context.Context) error {
	b, err := s.findBucket(ctx)
	if err != nil {
		return err
	}
	return explain(b.Store(), b.Empty(ctx))
}

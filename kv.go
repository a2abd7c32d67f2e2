package paxoskv

import (
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// Put proposes value for key and returns the chosen entry. If the key already has a value, Put
// returns the existing entry, with Created false. It waits for a quorum until ctx is canceled.
//
// Errors: ErrBadTerm, ErrInvalidValue, ErrNoQuorum, ErrIndeterminate, ErrTooLarge, ErrFull,
// ErrUnknownBucket, ErrClosed, ErrBusy, or the context's error.
func (s *Store) Put(ctx context.Context, key, value any, opts ...PutOption) (e Entry, err error) {
	q := s.write(key, value, opts)
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	q, err = s.storedTies(ctx, b, q, opts)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	if forms := s.formsOf(key); forms != nil {
		e, err := s.putEither(ctx, b, key, forms, q)
		return e, explain(b.Store(), err)
	}
	a, err := bucket.Propose(ctx, b, q)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	err = e.fill(key, &a, value)
	s.convert(&e)
	return e, err
}

// write returns the query of a put, swap or set.
func (v *view) write(key, value any, opts []PutOption) bucket.Query {
	q := bucket.Query{Key: v.toTerm(key), Value: v.toTerm(value), Text: v.text}
	if len(opts) > 0 {
		q = withPut(q, opts)
	}
	// Named bytes may replace any term, because a text handle of release 0.4 stores them as a list.
	q.Text = v.text && !isNamedBytes(value)
	return q
}

// Get returns the entry of key, or ErrNotFound. A permanent entry that this node has learned is
// read from memory, except in an emptiable bucket. Any other read waits for a quorum, unless it has
// [Stale].
//
// Other errors: ErrBadTerm, ErrNoQuorum, ErrTooLarge, ErrUnknownBucket, ErrClosed, ErrBusy, or the
// context's error.
func (s *Store) Get(ctx context.Context, key any, opts ...GetOption) (e Entry, err error) {
	q := bucket.Query{Key: s.toTerm(key)}
	if len(opts) > 0 {
		q = withGet(q, opts)
	}
	b, err := s.findBucket(ctx)
	if err != nil {
		return Entry{}, err
	}
	if forms := s.formsOf(key); forms != nil {
		return s.getEither(ctx, b, key, forms, q)
	}
	a, err := bucket.Read(ctx, b, q)
	switch {
	case err == nil:
		err = e.fill(key, &a, nil)
		s.convert(&e)
	case errors.Is(err, ErrNotFound):
		err = &notFound{q.Key}
	default:
		err = explain(b.Store(), err)
	}
	return e, err
}

// Release erases a tied entry while its ties still hold, for example one of several keys of a
// session. The holder calls it with the entry that Put returned, or any later one of its tenure.
// When Release returns nil, the key is free on all nodes or has another holder.
//
// A permanent entry cannot be released: the error is ErrRefused. Other
// errors are those of Put.
func (s *Store) Release(ctx context.Context, e Entry) error {
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	if e.isPermanent() {
		return fmt.Errorf("%w: cannot release %s: the key is permanent; only tied keys can be released", ErrRefused, term.FormatStrict(e.Key))
	}
	key, err := s.storedKey(ctx, b, e.Key, driver.Retry)
	if err != nil {
		return explain(b.Store(), err)
	}
	return explain(b.Store(), b.Release(ctx, key, e.tenure(), driver.Retry))
}

// notFound is ErrNotFound for a specific key. Most callers only test for it, so the message is
// formatted lazily.
type notFound struct{ key any }

func (e *notFound) Error() string {
	return fmt.Sprintf("%v: the key %s has no value", ErrNotFound, term.FormatStrict(e.key))
}

func (e *notFound) Unwrap() error { return ErrNotFound }

// explain adds to an ErrNoQuorum which members are missing. It returns other errors unchanged.
func explain(on *bucket.Store, err error) error {
	switch {
	case !errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrIndeterminate):
		return err
	case on.LacksClusterService():
		return fmt.Errorf("%w: %s", err, on.MissingClusterService())
	}
	r := report.Of(on)
	return fmt.Errorf("%w: %s", err, r.WithoutQuorum())
}

// Empty atomically erases all keys of the bucket, tied or not. Once it has returned, a Get or Put
// on any node finds those keys free. Entries that are put concurrently may be erased too. After
// ErrIndeterminate either all keys or none are erased; after any other error, none.
//
// The bucket must be emptiable (see [EmptiableBuckets]); otherwise Empty returns ErrRefused. Other
// errors: ErrNoQuorum, ErrUnknownBucket, ErrClosed, or the context's error.
//
// [Store.WithPrefix] cannot restrict Empty. On such a handle it first lists the bucket, and returns
// ErrRefused if it finds a key outside the prefix. Use [Store.DeletePrefix] there.
func (s *Store) Empty(ctx context.Context) error {
	scope, err := s.scope()
	if err != nil {
		return err
	}
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	return explain(b.Store(), b.EmptyWithin(ctx, scope))
}

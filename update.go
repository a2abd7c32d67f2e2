package paxoskv

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Mutable lets a key that has no other ties be changed by Swap and Update, and erased by Delete.
// Any tie allows that too, so Put ignores Mutable if there is one. Unlike a permanent key, a
// mutable one is not read from memory: each Get queries the members, unless it has the option
// [Stale].
//
// As an option of Swap, Mutable removes the deadline.
func Mutable() PutOption { return putOption((*bucket.Query).Mutable) }

// Swap replaces the value of old.Key if its entry still has old.Rev, and returns the new entry.
// Otherwise it returns the current entry with ErrChanged, or ErrNotFound if the key has none. Of
// several swaps of one entry, at most one succeeds.
//
// Without options the new entry keeps the ties of the old one. [TTL] or [Until] alone replaces the
// deadline, and any other tie replaces all. If the ties stay the same and the deadline does not
// move to an earlier time, the new entry continues the tenure: [Entry.Since] stays, its holder
// keeps it, and keys that are tied to it remain. Otherwise the holder is notified with ErrErased
// and those keys are erased, as after Delete.
//
// The error is ErrRefused if the entry is permanent, or while the cluster has a node whose version
// cannot store changed values. Other errors are those of Put. After ErrIndeterminate, a second Swap
// of old returns ErrChanged if the first one took effect.
func (s *Store) Swap(ctx context.Context, old Entry, value any, opts ...PutOption) (Entry, error) {
	q := s.write(old.Key, value, opts)
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	q, err = s.storedTies(ctx, b, q, opts)
	if err == nil && s.formsOf(old.Key) != nil {
		q.Key, err = s.storedKey(ctx, b, old.Key, q.Policy)
	}
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	a, err := bucket.Swap(ctx, b, q, old.Rev.internal())
	return s.changeResult(b, old.Key, value, a, err)
}

// Delete erases the entry of old.Key if it still has old.Rev, even if another client holds it. A
// holder is notified with ErrErased. Of several deletes of one entry, at most one succeeds. Its
// errors are those of [Store.Swap].
//
// [Store.DeleteKey] needs no entry. A holder erases its own entry with [Store.Release], which also
// succeeds if the entry was renewed or is already erased.
func (s *Store) Delete(ctx context.Context, old Entry) error {
	b, err := s.admit(ctx)
	if err != nil {
		return err
	}
	defer leave(b)
	key, err := s.storedKey(ctx, b, old.Key, driver.Retry)
	if err != nil {
		return explain(b.Store(), err)
	}
	_, err = bucket.Delete(ctx, b, bucket.Query{Key: key, WithoutValue: true}, old.Rev.internal())
	return changeError(b, key, err)
}

// Update atomically replaces the value of key with the result of change, and returns the new entry.
// The entry keeps its ties. If the key has no value, change gets an Entry with a zero Rev and a nil
// Value, and the key is created as [Mutable].
//
// change is called again whenever another write intervenes, and may at first be given an outdated
// entry, so it must have no side effects. If it returns an error for the current entry, Update
// changes nothing and returns that error. The updates of a key run one at a time on each node, and
// the nodes alternate; change must therefore be quick, and must not update or renew the same key.
//
// Other errors are those of [Store.Swap], except ErrChanged and ErrNotFound.
func (s *Store) Update(ctx context.Context, key any, change func(Entry) (any, error)) (Entry, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	var rejected error // the last error of change
	update := func(q bucket.Query, mustExist bool) (bucket.Answer, error) {
		return bucket.Update(ctx, b, q, func(cur *bucket.Answer) (value any, _ error) {
			if mustExist && cur == nil {
				return nil, errListFormErased
			}
			e := Entry{Key: key}
			if rejected = nil; cur != nil {
				e, rejected = s.entryOf(key, *cur, nil)
			}
			if rejected == nil {
				value, rejected = change(e)
			}
			return s.toTerm(value), rejected
		})
	}
	a, err := s.writeEither(ctx, b, key, bucket.Query{Key: s.toTerm(key)}, update)
	if rejected != nil && errors.Is(err, rejected) {
		return Entry{}, err
	}
	return s.changeResult(b, key, nil, a, err)
}

// Renew moves the deadline of an entry to until, and returns the new entry. The tenure continues,
// so its holder keeps it, with the same fencing token and the keys that are tied to it. e may be
// any entry of the tenure; the current value is kept.
//
// Renew never shortens: if the entry has a later deadline or none, it changes nothing and returns
// the current entry. So it is safe to repeat after any error. It returns ErrErased if the tenure is
// over, and ErrInvalidValue if until has passed on the clocks of a quorum; an entry that lasts
// longer tolerates one second. Other errors are those of [Store.Update].
func (s *Store) Renew(ctx context.Context, e Entry, until time.Time) (Entry, error) {
	return s.renew(ctx, e, bucket.At(until))
}

// RenewFor is like [Store.Renew], with a deadline that counts as for [TTL]. After it has succeeded,
// the deadline is at least ttl after the start of the call.
func (s *Store) RenewFor(ctx context.Context, e Entry, ttl time.Duration) (Entry, error) {
	return s.renew(ctx, e, bucket.After(ttl))
}

func (s *Store) renew(ctx context.Context, e Entry, deadline paxos.Tie) (Entry, error) {
	b, err := s.admit(ctx)
	if err != nil {
		return Entry{}, err
	}
	defer leave(b)
	key, err := s.storedKey(ctx, b, e.Key, driver.Retry)
	if err != nil {
		return Entry{}, explain(b.Store(), err)
	}
	a, err := bucket.Extend(ctx, b, bucket.Query{Key: key}, e.Rev.internal(), deadline)
	return s.changeResult(b, e.Key, nil, a, err)
}

// changeResult converts the result of a change of key. value is as for entryOf.
func (v *view) changeResult(b *bucket.Bucket, key, value any, a bucket.Answer, err error) (Entry, error) {
	if err != nil && !errors.Is(err, ErrChanged) {
		return Entry{}, changeError(b, v.toTerm(key), err)
	}
	e, decodeErr := v.entryOf(key, a, value)
	if decodeErr != nil {
		return Entry{}, errors.Join(err, decodeErr)
	}
	return e, err
}

// changeError adds details to the error of a change of key, which may be nil.
func changeError(b *bucket.Bucket, key any, err error) error {
	if errors.Is(err, ErrNotFound) {
		return &notFound{key}
	}
	return explain(b.Store(), err)
}

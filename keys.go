package paxoskv

import (
	"context"
	"fmt"
	"iter"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Keys iterates over the entries of the bucket, ordered by encoded key. It yields every entry that
// exists for the whole iteration, may yield entries that are created or erased meanwhile, and
// yields no key twice. An error is yielded last, without an entry: ErrUnknownBucket, ErrClosed,
// ErrNoQuorum, or the context's error.
//
//	for e, err := range kv.Keys(ctx) {
//
// [Store.WithPrefix] restricts the iteration to a key prefix. If values are lost, ErrDamaged
// follows the other entries.
//
// To sort the keys, Keys must list them all before it yields the first entry. [Store.Scan] and
// [Store.Range] do not.
func (s *Store) Keys(ctx context.Context) iter.Seq2[Entry, error] {
	return s.list(ctx, bucket.Entries)
}

// Scan is like Keys but unordered: it yields the first entries immediately, whatever the size of
// the bucket, and uses little memory. The caller may take any time per entry; a deadline on ctx
// bounds the whole scan.
func (s *Store) Scan(ctx context.Context) iter.Seq2[Entry, error] { return s.list(ctx, bucket.Scan) }

func (s *Store) list(ctx context.Context, list func(context.Context, *bucket.Bucket, *bucket.Selection) iter.Seq2[watch.Event, error]) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		some, err := s.selection()
		if err != nil {
			yield(Entry{}, err)
			return
		}
		b, err := s.admit(ctx)
		if err != nil {
			yield(Entry{}, err)
			return
		}
		defer leave(b)
		some, err = s.withListForm(ctx, b, some)
		if err != nil {
			yield(Entry{}, explain(b.Store(), err))
			return
		}
		for c, err := range list(ctx, b, some.For(ctx)) {
			if err != nil {
				yield(Entry{}, explain(b.Store(), err))
				return
			}
			var e Entry
			s.fillFrom(&e, &c)
			if !yield(e, nil) {
				return
			}
		}
	}
}

// RangeOption is an option of [Store.Range].
type RangeOption interface{ applyToRange(*rangeOptions) }

type rangeOptions struct {
	// after is nil for a range from the first key, and limit is 0 for one without a limit.
	after *any
	limit int
	err   error
}

type rangeOption func(*rangeOptions)

func (set rangeOption) applyToRange(o *rangeOptions) { set(o) }

// StartAfter starts a range with the first key that follows key, which need not exist.
func StartAfter(key any) RangeOption {
	return rangeOption(func(o *rangeOptions) { o.after = &key })
}

// Limit ends a range after n entries. Unless n is positive, the range fails with ErrInvalidValue.
func Limit(n int) RangeOption {
	return rangeOption(func(o *rangeOptions) {
		o.limit = n
		if n < 1 {
			o.err = fmt.Errorf("%w: the limit of a range must be positive, got %d", ErrInvalidValue, n)
		}
	})
}

func rangeOptionsOf(opts []RangeOption) (o rangeOptions) {
	for _, opt := range opts {
		opt.applyToRange(&o)
	}
	return o
}

// Range is like Keys in key order: strings and binaries are sorted lexicographically, and tuples
// and lists by their encoded elements. It reads an index on the members, so a page costs the same
// wherever it starts:
//
//	users := kv.WithPrefix("user/")
//	for e, err := range users.Range(ctx, paxoskv.StartAfter(last), paxoskv.Limit(100)) {
//
// Fewer entries than the limit mean that no key follows. The next page may be read on any node.
func (s *Store) Range(ctx context.Context, opts ...RangeOption) iter.Seq2[Entry, error] {
	o := rangeOptionsOf(opts)
	return s.list(ctx, func(ctx context.Context, b *bucket.Bucket, some *bucket.Selection) iter.Seq2[watch.Event, error] {
		after, err := s.rangeStart(ctx, b, o)
		if err != nil {
			return func(yield func(watch.Event, error) bool) { yield(watch.Event{}, err) }
		}
		return bucket.Range(ctx, b, some, after, o.limit)
	})
}

// rangeStart returns the key after which a range starts, or "".
func (v *view) rangeStart(ctx context.Context, b *bucket.Bucket, o rangeOptions) (paxos.Key, error) {
	if o.err != nil || o.after == nil {
		return "", o.err
	}
	after, err := v.storedKey(ctx, b, *o.after, driver.Retry)
	if err != nil {
		return "", err
	}
	return b.Key(after)
}

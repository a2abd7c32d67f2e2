package paxoskv

import (
	"context"
	"iter"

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

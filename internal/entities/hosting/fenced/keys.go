package fenced

import (
	"context"
	"iter"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// keys is the part of the store that records use. Tests wrap it to lose replies.
type keys interface {
	get(ctx context.Context, key etf.Term) (bucket.Answer, error)
	revs(ctx context.Context, keys []etf.Term) ([]paxos.Rev, error)
	put(ctx context.Context, key, value etf.Term) (bucket.Answer, error)
	// swap deletes the key if value is nil.
	swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error)
	// remove deletes a key, whatever its rev is.
	remove(ctx context.Context, key etf.Term) error
	commit(ctx context.Context, steps []bucket.Step) error
	// list returns the encoded keys with a prefix: at least those that exist throughout the call.
	list(ctx context.Context, prefix etf.Term) ([]term.Raw, error)
	// entries is bucket.Entries.
	entries(ctx context.Context, some *bucket.Selection) iter.Seq2[watch.Event, error]
	// replica is Bucket.Replica.
	replica(ctx context.Context, key etf.Term) *paxos.Entry
}

// bucketKeys uses a bucket directly, because the Go API would decode every state.
type bucketKeys struct{ bucket *bucket.Bucket }

func (k bucketKeys) get(ctx context.Context, key etf.Term) (bucket.Answer, error) {
	return bucket.Read(ctx, k.bucket, bucket.Query{Key: key})
}

func (k bucketKeys) revs(ctx context.Context, keys []etf.Term) ([]paxos.Rev, error) {
	return bucket.Revs(ctx, k.bucket, keys)
}

// put fails while the cluster refuses swaps, because the record could be neither saved nor
// released.
func (k bucketKeys) put(ctx context.Context, key, value etf.Term) (bucket.Answer, error) {
	if err := k.bucket.Store().RequireSwaps(ctx, driver.Retry); err != nil {
		return bucket.Answer{}, err
	}
	q := bucket.Query{Key: key, Value: value}
	q.Mutable()
	return bucket.Propose(ctx, k.bucket, q)
}

func (k bucketKeys) swap(ctx context.Context, key etf.Term, rev paxos.Rev, value etf.Term) (bucket.Answer, error) {
	if value == nil {
		return bucket.Delete(ctx, k.bucket, bucket.Query{Key: key}, rev)
	}
	return bucket.Swap(ctx, k.bucket, bucket.Query{Key: key, Value: value}, rev)
}

func (k bucketKeys) remove(ctx context.Context, key etf.Term) error {
	_, err := bucket.DeleteIf(ctx, k.bucket, bucket.Query{Key: key}, bucket.Condition{})
	return err
}

// list reads the sorted indexes of the members, so other keys do not add to its cost.
func (k bucketKeys) list(ctx context.Context, prefix etf.Term) (keys []term.Raw, _ error) {
	some, err := bucket.WithPrefix(prefix)
	if err != nil {
		return nil, err
	}
	for e, err := range bucket.Range(ctx, k.bucket, some.WithoutValues(), "", 0) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, bucket.TermOf(e.Key))
	}
	return keys, nil
}

func (k bucketKeys) commit(ctx context.Context, steps []bucket.Step) error {
	return bucket.Commit(ctx, k.bucket, steps, driver.Retry)
}

func (k bucketKeys) replica(ctx context.Context, key etf.Term) *paxos.Entry {
	return k.bucket.Replica(ctx, key)
}

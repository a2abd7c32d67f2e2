package bucket

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Read returns the chosen value of q.Key, or store.ErrNotFound. It waits for that, or for
// the end of ctx.
func Read(ctx context.Context, b *store.Bucket, q store.Query) (store.Answer, error) {
	a, key, bytes, err := recall(b, &q)
	if err != nil || key == "" {
		return a, err
	}
	admission, err := b.Store().Admit(&b.Store().Stats.GetTime, bytes)
	if err != nil {
		return a, err
	}
	defer admission.End()
	return store.Outcome(b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key}, q.Policy))
}

// ReadThen is Read for callers that must not wait, such as actors. It calls end once with
// the result, from any goroutine; end must not block.
func ReadThen(ctx context.Context, b *store.Bucket, q store.Query, end func(store.Answer, error)) {
	a, key, bytes, err := recall(b, &q)
	if err != nil || key == "" {
		end(a, err)
		return
	}
	admission, err := b.Store().Admit(&b.Store().Stats.GetTime, bytes)
	if err != nil {
		end(a, err)
		return
	}
	b.Start(ctx, paxos.Request{Kind: paxos.Get, Key: key}, q.Policy, func(r paxos.Result, err error) {
		admission.End()
		end(store.Outcome(r, err))
	})
}

// Look is Read that does not wait for a quorum. If there is none, it returns what this node
// learned last, and unsure is true.
func Look(ctx context.Context, b *store.Bucket, key any) (a store.Answer, unsure bool, err error) {
	a, err = Read(ctx, b, store.Query{Key: key, Policy: store.Return})
	if unsure = errors.Is(err, status.ErrNoQuorum); unsure {
		a, err = Read(ctx, b, store.Query{Key: key, Policy: store.Return, Stale: true})
	}
	return a, unsure, err
}

// Resolve calls end with the current rev of a key of any bucket.
func Resolve(ctx context.Context, s *store.Store, key paxos.Key, end func(paxos.Rev, error)) {
	b := s.BucketOf(key)
	if b == nil {
		end(paxos.Rev{}, status.ErrUnknownBucket)
		return
	}
	b.Start(ctx, paxos.Request{Kind: paxos.Get, Key: key}, store.Retry, func(r paxos.Result, err error) {
		a, err := store.Outcome(r, err)
		end(a.Rev, err)
	})
}

// recall answers a read by what this node knows, if that is final or may be stale. Otherwise it
// returns the encoded key, and about how long the result will be: as long as what is known.
func recall(b *store.Bucket, q *store.Query) (a store.Answer, key paxos.Key, bytes int, err error) {
	stats := &b.Store().Stats
	stats.Gets.Add(1)
	e, final, key, err := b.Recall(q.Key)
	if err == nil && !final && (e == nil || q.Stale) { // who knows an entry that may go asks the members anyway
		e, final = b.Known(key)
	}
	if err != nil || !final && (e == nil || !q.Stale) {
		return a, key, len(key) + e.Weight(), err
	}
	stats.GetsKnown.Add(1)
	return store.Answer{Entry: *e, Stale: !final}, "", 0, nil
}

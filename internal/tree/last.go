package tree

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/actors/learner/watch"
	"github.com/paxoskv/paxoskv/actors/proposer"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// A bucket may end with its last supervisor. Then the store has a key for each node on which one was
// started, which goes when the supervisor is stopped in order, and not when its node is away. Whoever
// looks whether others are left holds the key ending meanwhile, and a supervisor that begins waits for
// that. So the one sees the other, or it begins with an empty bucket. A node that is cut off loses the key
// ending, and looks again when it is back.
const (
	supervisorKey = etf.Atom("supervisor")
	leaveLockKey  = etf.Atom("ending")
)

// stopping is how long a node has to go on after a supervisor for that to have been stopped alone. A
// program that ends may stop both, one after the other.
const leaveDelay = time.Second

// join records that this node has a supervisor of the bucket.
func register(ctx context.Context, b *store.Bucket) error {
	own := b.Store().Own()
	me := store.Query{Key: store.OwnKey(supervisorKey, b.Name(), b.Store().Name()), Value: true}
	me.Tie(store.TieToKey(store.OwnKey(store.Emptiable, b.Name()))) // what is tied to nothing could not go
	for {
		if _, err := proposer.Propose(ctx, own, me); err != nil {
			return err
		}
		_, err := learner.Read(ctx, own, store.Query{Key: store.OwnKey(leaveLockKey, b.Name())})
		if errors.Is(err, store.ErrNotFound) {
			return nil
		}
		select {
		case <-time.After(retryDelay):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// leave records that the supervisor was stopped in order, and empties the bucket if no other is left.
func (r *bucketRun) leave() {
	time.Sleep(leaveDelay)
	<-r.decided // or the supervisor might be recorded after it has left
	if !r.bucket.Store().Attached() {
		return // all of the store was stopped
	}
	own, node := r.bucket.Store().Own(), r.bucket.Store().Name()
	lock := store.Query{Key: store.OwnKey(leaveLockKey, r.bucket.Name()), Value: etf.Tuple{[]byte(node), r.start}}
	lock.Tie(paxos.Tie{Kind: paxos.TieNode, Node: node}, nil)
	mine, err := term.Encode(lock.Value)
	if err != nil {
		return
	}
	r.retryWhile(r.isCurrent, func(ctx context.Context) error {
		a, err := proposer.Propose(ctx, own, lock)
		switch {
		case err != nil:
			return err
		case string(a.Value) != string(mine):
			return errors.New("another node looks")
		case !r.isCurrent(): // the next one may have joined before the mark was there
			return nil
		}
		locked, lost := context.WithCancelCause(ctx)
		defer lost(nil)
		learner.Rely(locked, own, lock.Key, watch.Owner{Rev: a.Rev}, lost)
		return r.deregister(locked)
	})
	r.retryWhile(r.storeRunning, func(ctx context.Context) error {
		a, err := learner.Read(ctx, own, store.Query{Key: lock.Key})
		switch {
		case errors.Is(err, store.ErrNotFound) || err == nil && string(a.Value) != string(mine):
			return nil // it was lost
		case err != nil:
			return err
		}
		return own.Release(ctx, lock.Key, a.Rev, store.Retry)
	})
}

// last forgets this node's supervisor, and empties the bucket if there is no other.
func (r *bucketRun) deregister(ctx context.Context) error {
	own, name := r.bucket.Store().Own(), r.bucket.Name()
	if err := release(ctx, own, store.OwnKey(supervisorKey, name, r.bucket.Store().Name())); err != nil {
		return err
	}
	another, err := term.Prefix(store.OwnKey(supervisorKey, name))
	if err != nil {
		return err
	}
	for _, err := range acceptor.Scan(ctx, own, another) {
		return err
	}
	return r.bucket.Empty(ctx)
}

// release erases a key of the store's own.
func release(ctx context.Context, own *store.Bucket, key any) error {
	a, err := learner.Read(ctx, own, store.Query{Key: key})
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return own.Release(ctx, key, a.Rev, store.Retry)
}

package bucket

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
)

// A bucket with EndsWithLast is emptied when its last supervisor stops. The protocol uses two kinds
// of internal keys:
//
// Each supervisor registers under supervisorKey. The registration is released on a clean shutdown,
// not when the node disconnects.
//
// A leaving supervisor holds leaveLockKey while it checks for other registrations, and a starting
// supervisor waits for that lock after it registers. So either the leaving one sees the new
// registration, or the new one starts with an empty bucket. A partitioned node loses the lock and
// checks again when it reconnects.
const (
	supervisorKey = etf.Atom("supervisor")
	leaveLockKey  = etf.Atom("ending")
)

// leaveDelay is how long the node must outlive a supervisor for the stop to count as leaving the
// bucket. An exiting program may stop the supervisor first and the node right after it.
const leaveDelay = time.Second

// register records that this node has a supervisor of the bucket, and waits until no node holds the
// leave lock.
func register(ctx context.Context, b *Bucket) error {
	own := b.Store().Own()
	me := Query{Key: OwnKey(supervisorKey, b.Name(), b.Store().Name()), Value: true}
	me.Tie(TieToKey(OwnKey(Emptiable, b.Name()))) // a permanent key could not be released
	for {
		if _, err := Propose(ctx, own, me); err != nil {
			return err
		}
		_, err := Read(ctx, own, Query{Key: OwnKey(leaveLockKey, b.Name())})
		if errors.Is(err, status.ErrNotFound) {
			return nil
		}
		select {
		case <-time.After(retryDelay):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// leave deregisters a cleanly stopped supervisor under the leave lock, and empties the bucket if it
// was the last.
func (r *bucketRun) leave() {
	time.Sleep(leaveDelay)
	<-r.decided // otherwise the registration could land after the deregistration
	if !r.bucket.Store().Attached() {
		return // the whole store was stopped
	}
	own, node := r.bucket.Store().Own(), r.bucket.Store().Name()
	lock := Query{Key: OwnKey(leaveLockKey, r.bucket.Name()), Value: etf.Tuple{[]byte(node), r.start}}
	lock.Tie(paxos.Tie{Kind: paxos.TieNode, Node: node}, nil)
	mine, err := term.Encode(lock.Value)
	if err != nil {
		return
	}
	r.retryWhile(r.isCurrent, func(ctx context.Context) error {
		a, err := Propose(ctx, own, lock)
		switch {
		case err != nil:
			return err
		case string(a.Value) != string(mine):
			return errors.New("another node holds the leave lock")
		case !r.isCurrent(): // the next supervisor may have registered before the lock was taken
			return nil
		}
		locked, lost := context.WithCancelCause(ctx)
		defer lost(nil)
		Rely(locked, own, lock.Key, driver.Holder{Rev: a.Rev}, lost)
		return r.deregister(locked)
	})
	r.retryWhile(r.storeRunning, func(ctx context.Context) error {
		a, err := Read(ctx, own, Query{Key: lock.Key})
		switch {
		case errors.Is(err, status.ErrNotFound) || err == nil && string(a.Value) != string(mine):
			return nil // the lock was already lost
		case err != nil:
			return err
		}
		return own.Release(ctx, lock.Key, a.Rev, driver.Retry)
	})
}

// deregister releases this node's registration, and empties the bucket if no other remains.
func (r *bucketRun) deregister(ctx context.Context) error {
	own, name := r.bucket.Store().Own(), r.bucket.Name()
	if err := release(ctx, own, OwnKey(supervisorKey, name, r.bucket.Store().Name())); err != nil {
		return err
	}
	another, err := WithPrefix(OwnKey(supervisorKey, name))
	if err != nil {
		return err
	}
	for _, err := range Scan(ctx, own, another) {
		return err
	}
	return r.bucket.Empty(ctx)
}

// release erases an internal key if it exists.
func release(ctx context.Context, own *Bucket, key any) error {
	a, err := Read(ctx, own, Query{Key: key})
	if errors.Is(err, status.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return own.Release(ctx, key, a.Rev, driver.Retry)
}

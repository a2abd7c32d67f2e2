package txn

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Keys runs operations on single keys: those of a bucket, and the internal ones. Its values must be
// comparable.
type Keys interface {
	// Run returns the result of an operation, which may be an intent.
	Run(context.Context, paxos.Request) (paxos.Result, error)
}

// Bucket is the bucket of a transaction.
type Bucket interface {
	Keys
	// Begin starts Run without waiting for its result.
	Begin(context.Context, paxos.Request) Pending
	// Known returns a chosen, live entry that is probably still current and is no intent, or nil.
	// It sends no message.
	Known(paxos.Key) *paxos.Entry
	// IsPermanent reports whether a live entry must not be replaced.
	IsPermanent(*paxos.Entry) bool
	// ResolveTies checks the ties that a step names, and returns them as they are stored.
	ResolveTies(context.Context, []paxos.Tie) ([]paxos.Tie, error)
	// AwaitPermit waits until the contended updates and transactions of a key that arrived earlier
	// have ended. Later ones wait until end is called. Safety does not depend on it.
	AwaitPermit(context.Context, paxos.Key) (end func(), err error)
	// AwaitQueue waits until another attempt of this node closes ready. It fails when an operation
	// that waits for a quorum would.
	AwaitQueue(ctx context.Context, ready <-chan struct{}) error
	// PauseKey returns the internal key that exists while a backup of the bucket runs.
	PauseKey() paxos.Key
	// Now returns the time on the clocks of a quorum. Safety does not depend on it.
	Now(context.Context) (time.Time, error)
	// NewRecordKey returns an internal key that has never been used.
	NewRecordKey() paxos.Key
	// MaxBytes returns the limit on values, which also limits a transaction.
	MaxBytes() int
	// HasOverwriteRoom reports whether a quorum has room for paxos.ClassOverwrite.
	HasOverwriteRoom() bool
}

// Node is the state that the transactions and requests of one node share. It is safe for concurrent
// use.
type Node struct {
	// ctx lasts as long as the store. Work that must outlast its caller runs under it.
	ctx   context.Context
	stats *status.TxnStats

	queues       queues
	lastSequence atomic.Uint64
	waits        waits
	records      recordPool
	sweeper      sweeper
}

// NewNode returns a Node that runs until ctx is done.
func NewNode(ctx context.Context, stats *status.TxnStats) *Node { return &Node{ctx: ctx, stats: stats} }

// get returns the live entry of a key, which may be an intent, or nil.
func get(ctx context.Context, keys Keys, key paxos.Key) (*paxos.Entry, error) {
	return liveEntry(keys.Run(ctx, paxos.Request{Kind: paxos.Get, Key: key}))
}

func liveEntry(r paxos.Result, err error) (*paxos.Entry, error) {
	if err != nil || r.Kind != paxos.Found {
		return nil, err
	}
	return r.Entry, nil
}

// runUntilKnown repeats an idempotent write while it is overtaken so often that its outcome is
// unknown.
func runUntilKnown(ctx context.Context, keys Keys, r paxos.Request) (paxos.Result, error) {
	for {
		result, err := keys.Run(ctx, r)
		if err != nil || result.Kind != paxos.Indeterminate {
			return result, err
		}
	}
}

// definite removes ErrIndeterminate from the error of a write whose outcome changes no value.
func definite(err error) error {
	if e, ok := errors.AsType[*status.IndeterminateError](err); ok {
		return e.Reason
	}
	return err
}

// inParallel calls f for all items concurrently, and returns the error of the first item that has
// one.
func inParallel[T any](items []T, f func(T) error) error {
	if len(items) == 0 {
		return nil
	}
	errs := make([]error, len(items))
	var calls sync.WaitGroup
	for i := 1; i < len(items); i++ {
		calls.Go(func() { errs[i] = f(items[i]) })
	}
	errs[0] = f(items[0])
	calls.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

package cronkv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/paxoskv/paxoskv"
)

const (
	// maxElectionWait is how long a job that is due waits for the result of an election.
	maxElectionWait = 5 * time.Second
	// retryDelay is the delay before the next election after a failure.
	retryDelay = 100 * time.Millisecond
)

// Elector returns a gocron.Elector that lets one scheduler run all jobs: the holder of the lock on
// key, for which the schedulers compete until ctx is canceled. A job that is due during an
// election, such as one that starts immediately, waits up to 5 seconds for the result. When the
// leader fails, another scheduler takes over, and a job that was due at that moment may run twice
// or not at all.
//
//	gocron.NewScheduler(gocron.WithDistributedElector(cronkv.Elector(ctx, kv, "scheduler")))
func Elector(ctx context.Context, kv *paxoskv.Store, key any) gocron.Elector {
	e := &elector{kv: kv, key: key}
	e.current.Store(&term{replaced: make(chan struct{})})
	go e.campaign(ctx)
	return e
}

type elector struct {
	kv      *paxoskv.Store
	key     any
	current atomic.Pointer[term]
}

// term is the result of an election.
type term struct {
	// valid is canceled when the result is uncertain again. It is nil before the first election.
	valid context.Context
	// err is nil if this scheduler leads.
	err error
	// replaced is closed when there is a later term.
	replaced chan struct{}
}

// publish replaces the current term.
func (e *elector) publish(valid context.Context, err error) {
	close(e.current.Swap(&term{valid: valid, err: err, replaced: make(chan struct{})}).replaced)
}

// campaign runs one election after the other, until ctx is canceled or the lock can never be
// acquired.
func (e *elector) campaign(ctx context.Context) {
	var lastToken uint64
	for {
		lock, err := e.kv.TryLock(ctx, e.key)
		switch {
		case err == nil:
			lastToken = lock.Token
			e.lead(ctx, lock)
		case errors.Is(err, paxoskv.ErrLocked):
			if err := e.follow(ctx, lastToken); !errors.Is(err, paxoskv.ErrErased) && !errors.Is(err, paxoskv.ErrNotFound) {
				time.Sleep(retryDelay)
			}
		default:
			e.publish(context.Background(), err)
			return
		}
	}
}

// lead publishes that this scheduler leads, and returns when the lock is lost or ctx is canceled.
func (e *elector) lead(ctx context.Context, lock *paxoskv.Lock) {
	defer lock.Unlock()
	leads, cancel := context.WithCancel(lock.Context())
	defer cancel()
	e.publish(leads, nil)
	select {
	case <-leads.Done():
	case <-ctx.Done():
	}
}

// follow publishes that another scheduler leads, and returns why that has become uncertain. It
// publishes nothing for the entry with lastToken: this scheduler has lost that lock, and the key is
// about to be erased.
func (e *elector) follow(ctx context.Context, lastToken uint64) error {
	leader, err := e.kv.Get(ctx, e.key)
	if err != nil {
		return err
	}
	follows, stop := e.kv.While(ctx, leader)
	defer stop()
	if leader.Since.Token != lastToken {
		e.publish(follows, paxoskv.ErrLocked)
	}
	<-follows.Done()
	return context.Cause(follows)
}

// IsLeader returns nil if this scheduler leads. gocron discards the error, so it is logged here.
func (e *elector) IsLeader(ctx context.Context) error {
	err := e.awaitResult(ctx)
	if err != nil && !errors.Is(err, paxoskv.ErrLocked) {
		slog.Warn(skipped, "election", e.key, "err", err)
	}
	return err
}

// awaitResult returns the result of the current term, and waits for the next term if the current
// one is over.
func (e *elector) awaitResult(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, maxElectionWait)
	defer cancel()
	for {
		t := e.current.Load()
		if t.valid != nil && t.valid.Err() == nil {
			return t.err
		}
		select {
		case <-t.replaced:
		case <-ctx.Done():
			return fmt.Errorf("no leader is known: %w; check that the cluster has a quorum", ctx.Err())
		}
	}
}

// Package cronkv coordinates job schedulers on several machines, so that each scheduled run
// executes once. It supports github.com/go-co-op/gocron/v2 and github.com/robfig/cron/v3.
//
// If another run has claimed the job, the error is paxoskv.ErrLocked. A run that is skipped for any
// reason other than another node's claim is logged as a warning to the default logger of log/slog.
package cronkv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/go-co-op/gocron/v2"

	"github.com/paxoskv/paxoskv"
)

// skipped is the log message for a skipped run.
const skipped = "cronkv: a scheduled run is skipped on this node"

// Locker returns a gocron.Locker that lets one scheduler at a time run a job, identified by its
// name.
//
// Schedulers do not fire at exactly the same moment, so no run starts within minInterval of the
// start of the previous run, even if that run has finished. minInterval must be longer than the
// clock skew between the machines and shorter than the job's period. For a DurationJob, which each
// scheduler times from its own start, use nearly the whole period.
//
//	gocron.NewScheduler(gocron.WithDistributedLocker(cronkv.Locker(kv, 30*time.Second)))
//
// A run is skipped if it cannot be claimed within half of minInterval, for example without a
// quorum; AfterLockError receives the reason. If a machine fails during a run, no other machine
// repeats the run.
func Locker(kv *paxoskv.Store, minInterval time.Duration) gocron.Locker {
	return &locker{kv: kv, minInterval: minInterval}
}

type locker struct {
	kv          *paxoskv.Store
	minInterval time.Duration
	// node is the name of this node, as a string. It is set by the first run.
	node atomic.Value
}

// Lock claims a run. If that fails, it logs the reason, unless another node has claimed the run.
func (l *locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, l.minInterval/2) // a later claim could overlap the next run
	defer cancel()
	lock, elsewhere, err := l.claim(ctx, job)
	if err == nil {
		return run{lock}, nil
	}
	if !elsewhere {
		slog.Warn(skipped, "job", job, "err", err)
	}
	return nil, fmt.Errorf("run %s: %w", job, err)
}

// claim acquires a lock for the duration of the run, and puts a key that expires after minInterval,
// which covers short runs. elsewhere reports whether it failed because another node has claimed the
// run.
func (l *locker) claim(ctx context.Context, job string) (lock *paxoskv.Lock, elsewhere bool, err error) {
	key, self := etf.Tuple{etf.Atom("job"), job}, l.node.Load()
	lock, err = l.kv.TryLock(ctx, key)
	if errors.Is(err, paxoskv.ErrLocked) {
		if e, getErr := l.kv.Get(ctx, key); getErr != nil || e.Rev.Node != self {
			return nil, true, err
		}
		return nil, false, fmt.Errorf("%w: the previous run is still running on this node", paxoskv.ErrLocked)
	}
	if err != nil {
		return nil, false, err
	}
	began, err := l.kv.Put(ctx, etf.Tuple{etf.Atom("began"), job}, true, paxoskv.TTL(l.minInterval))
	if err == nil && !began.Created {
		elsewhere, err = began.Rev.Node != self, fmt.Errorf("%w: %s has just run it", paxoskv.ErrLocked, began.Rev.Node)
	}
	if err != nil {
		lock.Unlock()
		return nil, elsewhere, err
	}
	l.node.Store(began.Rev.Node)
	return lock, false, nil
}

// run is a claimed run of a job. It implements gocron.Lock.
type run struct{ lock *paxoskv.Lock }

// Unlock does not wait for a quorum, because its context is never canceled.
func (r run) Unlock(context.Context) error {
	r.lock.Unlock()
	return nil
}

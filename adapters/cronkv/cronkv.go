// Package cronkv lets schedulers on several machines run each job once. It is for
// github.com/go-co-op/gocron/v2 and for github.com/robfig/cron/v3, on which that is built.
//
// If another run has the job, the error is paxoskv.ErrLocked. A run that is skipped for any reason
// other than that another node has it is logged as a warning, with the default logger of log/slog.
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

// Locker lets one scheduler run a job of a name when several want to. For a time after such a run
// began, none begins another, however short it was: schedulers do not come at the same moment. So
// apart has to be longer than their clocks differ, and shorter than the time from one run to the
// next. For jobs with a DurationJob, which each scheduler counts from its own start, take nearly
// that whole duration.
//
//	gocron.NewScheduler(gocron.WithDistributedLocker(cronkv.Locker(kv, 30*time.Second)))
//
// A run is skipped if it cannot be claimed in time, such as without a quorum; AfterLockError gets
// the reason. If the machine that runs a job fails, no other runs it instead.
func Locker(kv *paxoskv.Store, apart time.Duration) gocron.Locker {
	return &locker{kv: kv, apart: apart}
}

type locker struct {
	kv    *paxoskv.Store
	apart time.Duration
	// node is the name of this node, as a string. It is set by the first run.
	node atomic.Value
}

// Lock claims a run, and logs the reason if it is skipped although no other node has it.
func (l *locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, l.apart/2) // it would be too late for this run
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

// claim takes a lock for as long as the job runs, and puts a key that stays longer if the job is
// short. elsewhere reports whether it failed because another node has the run.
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
	began, err := l.kv.Put(ctx, etf.Tuple{etf.Atom("began"), job}, true, paxoskv.Until(time.Now().Add(l.apart)))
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

type run struct{ lock *paxoskv.Lock }

// Unlock does not wait until there is a quorum, because its context never ends.
func (r run) Unlock(context.Context) error {
	r.lock.Unlock()
	return nil
}

package hosting

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// bucketTimeout is how long a host waits for the default bucket before it logs an error. A
	// later child of its supervisor may start the bucket.
	bucketTimeout = 10 * time.Second
	// lastingErrorDelay is the time between two attempts that fail with one of lastingLockErrors.
	lastingErrorDelay = time.Second
	// unlockTimeout is how long a host waits for the erasure of its key. The exit of the holder
	// erases it in any case.
	unlockTimeout = time.Second
)

// lockAttempts has an element for each first attempt at a host key in this program. It paces the
// start of many singletons.
var lockAttempts = make(chan struct{}, maxConcurrent)

// hostKey is a host key that this node has locked.
//
// Its holder is a process of its own. Unlike the session of a paxoskv.Lock, that process does not
// exit when the key may be lost. After a false alarm, as in a fast rolling restart, the key thus
// keeps successors out until the instances have saved.
type hostKey struct {
	bucket *bucket.Bucket
	key    etf.Term
	hold   *coord.Hold
	// held is canceled as soon as the key may be lost, and by unlock.
	held context.Context
	// exit terminates the holder.
	exit context.CancelFunc
}

// lastingLockErrors are those that only a change of the program or of the data ends.
var lastingLockErrors = []error{status.ErrUnknownBucket, status.ErrNeverFree, status.ErrTooLarge, term.ErrBadTerm}

// await waits until a condition holds for the store.
func (h *Host) await(ctx context.Context, condition func(*bucket.Store) bool) error {
	return bucket.Await(ctx, func() *bucket.Store { return h.store }, condition)
}

// awaitBucket returns the default bucket once it is running.
func (h *Host) awaitBucket(ctx context.Context) (b *bucket.Bucket, _ error) {
	limited, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	err := h.await(limited, func(s *bucket.Store) bool {
		b = s.Bucket(bucket.DefaultBucket)
		return b != nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = h.store.ErrUnknownBucket(bucket.DefaultBucket)
	}
	return b, err
}

// lock waits for the host key, until the drain begins.
func (h *Host) lock(value etf.Term) (*hostKey, error) {
	for {
		k, err := h.tryLock(value)
		if err == nil {
			h.lockError.Store(nil)
		}
		if err == nil || !h.backOffAfter(err) {
			return k, err
		}
	}
}

// backOffAfter follows a failed attempt to get the host key, and reports false if the drain has
// begun. A host outlasts every such error, because its exits could make its supervisor stop the
// store.
func (h *Host) backOffAfter(err error) bool {
	isLasting := slices.ContainsFunc(lastingLockErrors, func(lasting error) bool { return errors.Is(err, lasting) })
	if !isLasting || errors.Is(err, status.ErrIndeterminate) || h.active.Err() != nil || h.store.Driver.IsStopped() {
		return sleep.Jittered(h.active, lifecycle.MinDelay)
	}
	if last := h.lockError.Swap(&err); last == nil || (*last).Error() != err.Error() {
		h.log().Error("cannot run instances on this node", "err", err)
	}
	if h.singleton {
		h.recordFailure(false, "cannot lock its key: "+err.Error(), 0)
	}
	return sleep.Jittered(h.active, lastingErrorDelay)
}

func (h *Host) tryLock(value etf.Term) (*hostKey, error) {
	b, err := h.awaitBucket(h.active)
	if err == nil {
		err = h.await(h.active, bucket.HasQuorum)
	}
	if err == nil && !h.singleton {
		err = h.putInfo(h.active, b)
	}
	if err != nil {
		return nil, err
	}
	lifetime, exit := context.WithCancel(h.alive)
	holder, err := h.store.Node().Spawn("", ergoext.IdleOptions, &ergoext.Idle{End: lifetime.Done(), Ended: func(pid etf.Pid) {
		exit()
		h.store.ProcessEnded(pid)
	}})
	k := &hostKey{bucket: b, key: h.keyOf(h.self), exit: exit}
	if err == nil {
		k.hold, err = lockThrottled(h.active, b, coord.Claim{Key: k.key, Value: value, Holder: holder.Self(), Lifetime: lifetime})
	}
	if err != nil {
		exit() // if the put took effect anyway, this erases the key
		return nil, err
	}
	held, lose := context.WithCancelCause(lifetime)
	k.held = held
	k.hold.OnLoss(lose)
	return k, nil
}

// putInfo puts the info key, unless it exists. It is tied to the router, and so outlives the host
// key.
func (h *Host) putInfo(ctx context.Context, b *bucket.Bucket) error {
	info := entitykey.Info{Version: h.Version, Index: h.hasIndex(), Options: true, Casts: true, Repeatable: h.isRepeatable()}
	q := bucket.Query{Key: entitykey.InfoKey(h.kind, h.self), Value: info}
	q.Tie(bucket.TieToPID(h.self))
	_, err := bucket.Propose(ctx, b, q)
	return err
}

// keepInfo puts the info key again after each erasure, until ctx is canceled. The erasure that
// follows a partition may come after the next lock.
func (h *Host) keepInfo(ctx context.Context, b *bucket.Bucket) {
	for {
		select {
		case <-h.infoErased:
		case <-ctx.Done():
			return
		}
		if h.putInfo(ctx, b) != nil {
			h.infoErased.send()
		}
		sleep.Jittered(ctx, lifecycle.MinDelay)
	}
}

// lockThrottled makes one attempt within the limit of lockAttempts, and waits for another holder
// outside it.
func lockThrottled(ctx context.Context, b *bucket.Bucket, c coord.Claim) (*coord.Hold, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	select {
	case lockAttempts <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	c.Policy = driver.Return
	hold, err := coord.Lock(ctx, b, c)
	<-lockAttempts
	if !errors.Is(err, status.ErrLocked) {
		return hold, err
	}
	c.Policy, c.Queue = driver.Retry, true
	return coord.Lock(ctx, b, c)
}

// set replaces the value, and keeps the token.
func (k *hostKey) set(ctx context.Context, value etf.Term) error {
	_, err := bucket.SetValue(ctx, k.bucket, bucket.Query{Key: k.key, Value: value}, k.hold.Rev)
	return err
}

func (k *hostKey) unlock() {
	defer k.exit()
	ctx, cancel := context.WithTimeout(context.Background(), unlockTimeout)
	defer cancel()
	_ = k.hold.Release(ctx, driver.Return) // see unlockTimeout
}

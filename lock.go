package paxoskv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// Lock is a distributed lock that this program holds.
type Lock struct {
	// Token is the fencing token, higher than that of every earlier holder. Pass it to each
	// resource that the lock protects, which must reject any token lower than the highest it has
	// seen.
	Token   uint64
	store   *Store
	key     any
	rev     Rev
	session *Session
	hold    *coord.Hold
	list    *listLock   // nil unless the key has two forms, and both are held
	held    *cancelable // a pointer, so that Lock stays comparable
}

// cancelable is a context with its cancel function.
type cancelable struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// Lock blocks until this program holds the lock named key, or ctx is canceled. The value of the key
// is the name of this node, or the value given to [Store.WithValue]. Waiters acquire the lock
// approximately in order of arrival, on whichever nodes they run. Concurrent calls within one
// program also exclude each other.
//
// Lock returns ErrNeverFree immediately if the key cannot become free while the caller waits: the
// key is permanent or mutable, or is tied only to this node and to locks that the caller holds.
// Lock detects those locks if ctx is derived from their [Lock.Context].
//
// If a full cluster has no room even for a lock, Lock waits for room. Its error then also matches
// ErrFull.
//
// A later holder always has a higher Token, so a resource that checks tokens accepts no write from
// an earlier holder after one from a later holder. An earlier holder is not guaranteed to know that
// it has lost the lock: if a program is paused or its connections break, two programs may briefly
// both believe that they hold it. The lock's Context is canceled as soon as the program can detect
// the loss.
func (s *Store) Lock(ctx context.Context, key any) (*Lock, error) {
	return s.lock(ctx, key, true, coord.Lock)
}

// TryLock is like Lock, but returns ErrLocked instead of waiting for another holder. It does not
// queue, so it may acquire the lock between two waiters. It returns ErrRefused if the cluster
// refuses writes because it has met an older one, whereas Lock waits.
func (s *Store) TryLock(ctx context.Context, key any) (*Lock, error) {
	return s.lock(ctx, key, false, coord.Lock)
}

// fullRetryDelay is the delay after a full or a younger cluster has refused a lock, before jitter.
// The call does not return, because elections treat each of its errors as final.
const fullRetryDelay = time.Second

// lockFunc is coord.Lock, or a variant of it.
type lockFunc func(context.Context, *bucket.Bucket, coord.Claim) (*coord.Hold, error)

func (s *Store) lock(ctx context.Context, key any, wait bool, acquire lockFunc) (*Lock, error) {
	for {
		l, err := s.tryLock(ctx, key, wait, acquire)
		if cause := context.Cause(ctx); cause != nil && errors.Is(err, ErrErased) && !errors.Is(err, cause) {
			return nil, fmt.Errorf("%w (%w)", err, cause) // the session has exited, and only ctx prevents the retry
		}
		if err == nil || isPermanentError(ctx, err) || !wait && errors.Is(err, ErrRefused) {
			return l, err
		}
		if !errors.Is(err, ErrFull) && !errors.Is(err, ErrRefused) {
			sleepBeforeRetry(ctx)
		} else if !sleep.Jittered(ctx, fullRetryDelay) {
			return nil, fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

func (s *Store) tryLock(ctx context.Context, key any, wait bool, acquire lockFunc) (*Lock, error) {
	session, err := s.NewSession(ctx)
	if err != nil {
		return nil, err
	}
	b, err := s.admit(ctx)
	var hold *coord.Hold
	var list *listLock
	claim := s.claim(ctx, session, key, wait)
	if err == nil {
		list, err = s.lockListForm(ctx, b, key, claim)
		if err == nil {
			hold, err = acquire(ctx, b, claim)
		}
		leave(b)
	}
	if err = cmp.Or(err, context.Cause(session.ctx)); err != nil {
		session.end(nil) // if the put took effect anyway, this erases the key
		return nil, explain(session.on, err)
	}
	held := new(cancelable)
	held.ctx, held.cancel = context.WithCancelCause(claim.Lifetime)
	hold.OnLoss(held.cancel)
	if list != nil {
		list.hold.OnLoss(held.cancel)
	}
	return &Lock{Token: hold.Rev.Counter, store: s, key: claim.Key, rev: revOf(hold.Rev), session: session, hold: hold, list: list, held: held}, nil
}

// claim returns the request for a lock that is tied to session.
func (s *Store) claim(ctx context.Context, session *Session, key any, wait bool) coord.Claim {
	before := holderIn(ctx)
	c := coord.Claim{Key: s.toTerm(key), Value: session.pid.Node, Holder: session.pid, Queue: wait, Held: before.has,
		Lifetime: context.WithValue(session.ctx, holder{}, &holder{session, before})}
	switch {
	case s.lockValue != nil:
		c.Value = s.toTerm(*s.lockValue)
	case s.text:
		c.Value = []byte(session.pid.Node)
	}
	return c
}

// holder is the value in a lock's Context that identifies the lock's session. It links to the locks
// that the caller already held, so that Lock can detect a self-deadlock.
type holder struct {
	session *Session
	before  *holder
}

func holderIn(ctx context.Context) *holder {
	h, _ := ctx.Value(holder{}).(*holder)
	return h
}

// has reports whether p is the session process of a lock in the chain that is still held.
func (h *holder) has(p etf.Pid) bool {
	return h != nil && (h.session.pid == p && h.session.ctx.Err() == nil || h.before.has(p))
}

// Context returns a context that is canceled when the lock is released, or as soon as another
// holder may have acquired it (see [Store.While]). Use it for all work that requires the lock.
func (l *Lock) Context() context.Context { return l.held.ctx }

// Set replaces the value of the lock's key, for example with a new address of the holder. The lock,
// its Token and the keys that are tied to it stay. Set returns ErrErased if the lock was released
// or lost. Other errors are those of [Store.Update].
func (l *Lock) Set(ctx context.Context, value any) error {
	b, err := (&Store{on: l.session.on, bucket: l.store.bucket}).admit(ctx) // l.store may resolve to another node
	if err != nil {
		return err
	}
	defer leave(b)
	_, err = bucket.SetValue(ctx, b, bucket.Query{Key: l.key, Value: l.store.toTerm(value)}, l.rev.internal())
	if err == nil && l.list != nil {
		_, err = bucket.SetValue(ctx, b, bucket.Query{Key: l.list.key, Value: l.store.toTerm(value)}, l.list.hold.Rev)
		err = status.Indeterminate(err)
	}
	return explain(b.Store(), err)
}

// Unlock releases the lock and waits until it is free, as [Session.Close] does. The next waiter
// acquires it immediately.
func (l *Lock) Unlock() {
	ctx, cancel := context.WithTimeout(context.Background(), maxCloseWait)
	defer cancel()
	if !l.release(ctx) {
		_ = l.session.close(ctx)
	}
}

// UnlockContext is like Unlock, but waits until the lock is free or ctx is canceled, as
// [Session.CloseContext] does.
func (l *Lock) UnlockContext(ctx context.Context) error {
	if l.release(ctx) {
		return nil
	}
	return l.session.CloseContext(ctx)
}

// release cancels the lock's Context, erases its key in one round, and reports whether that has
// succeeded. It closes the session in either case, so that the members erase the key if it has not.
func (l *Lock) release(ctx context.Context) bool {
	defer l.session.end(nil)
	if gate := l.session.on.Gate; gate.Enter() == nil { // a stopping node still releases
		defer gate.Leave()
	}
	l.held.cancel(nil) // a concurrent loss may not have done that yet
	if l.list != nil && l.list.hold.Release(ctx, driver.Return) != nil {
		return false
	}
	return l.hold.Release(ctx, driver.Return) == nil
}

// within returns a child of the lock's Context that is also canceled with ctx.
func (l *Lock) within(ctx context.Context) (context.Context, context.CancelFunc) {
	both, end := context.WithCancelCause(l.Context())
	stop := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	return both, func() {
		stop()
		end(nil)
	}
}

// isPermanentError reports whether a retry is pointless: ctx is canceled, or another attempt would
// fail with the same error.
func isPermanentError(ctx context.Context, err error) bool {
	if ctx.Err() != nil || errors.Is(err, ErrIndeterminate) {
		return ctx.Err() != nil
	}
	for _, final := range []error{ErrClosed, ErrBadTerm, ErrTooLarge, ErrUnknownBucket, ErrNeverFree, ErrLocked} {
		if errors.Is(err, final) {
			return true
		}
	}
	return errors.As(err, new(*coord.FoundError))
}

// sleepBeforeRetry sleeps for about 100 ms. The jitter keeps the waiters for a key from all
// retrying at once.
func sleepBeforeRetry(ctx context.Context) { sleep.Jittered(ctx, 100*time.Millisecond) }

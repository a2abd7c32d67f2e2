package paxoskv

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// Lock is a distributed lock that this program holds.
type Lock struct {
	// Token is the fencing token, higher than that of every earlier holder. Pass it to each resource
	// that the lock protects, which must reject any token lower than the highest it has seen.
	Token   uint64
	session *Session
	holds   context.Context
}

// Lock blocks until this program holds the lock named key, or ctx is canceled. The value of the key is
// the name of this node, or the value given to [Store.WithValue]. The lock is not fair: any waiter may
// acquire it next. Concurrent calls within one program also exclude each other.
//
// Lock returns ErrNeverFree immediately if the key cannot become free while the caller waits: the key
// is permanent, or is tied only to this node and to locks that the caller holds. Lock detects those
// locks if ctx is derived from their [Lock.Context].
//
// A later holder always has a higher Token, so a resource that checks tokens accepts no write from an
// earlier holder after one from a later holder. An earlier holder is not guaranteed to know that it has
// lost the lock: if a program is paused or its connections break, two programs may briefly both believe
// that they hold it. The lock's Context is canceled as soon as the program can detect the loss.
func (s *Store) Lock(ctx context.Context, key any) (*Lock, error) { return s.lock(ctx, key, true) }

// TryLock is like Lock, but returns ErrLocked instead of waiting for another holder.
func (s *Store) TryLock(ctx context.Context, key any) (*Lock, error) { return s.lock(ctx, key, false) }

func (s *Store) lock(ctx context.Context, key any, wait bool) (*Lock, error) {
	for {
		l, err := s.tryLock(ctx, key, wait)
		if err == nil || isPermanentError(ctx, err) {
			return l, err
		}
		sleepBeforeRetry(ctx)
	}
}

func (s *Store) tryLock(ctx context.Context, key any, wait bool) (*Lock, error) {
	session, err := s.NewSession(ctx)
	if err != nil {
		return nil, err
	}
	e, err := s.acquire(ctx, session, key, wait)
	if err != nil {
		session.end(nil) // if the put took effect anyway, this erases the key
		return nil, err
	}
	mine := context.WithValue(session.ctx, holder{}, &holder{session, holderIn(ctx)})
	holds, _ := s.While(mine, e) // canceled with the session
	return &Lock{Token: e.Rev.Token, session: session, holds: holds}, nil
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

// acquire repeats the put until the session holds the key. It fails if the session may have been lost,
// or if the key cannot become free.
func (s *Store) acquire(ctx context.Context, session *Session, key any, wait bool) (Entry, error) {
	var value any = session.PID().Node
	if s.lockValue != nil {
		value = *s.lockValue
	}
	var reported Rev // the last entry that was reported as erased
	first := false
	for {
		e, err := s.Put(ctx, key, value, TiedToPID(session.PID()))
		switch {
		case err != nil || e.HeldBy(session.PID()):
			return e, err
		case s.outlastsWait(ctx, session, e):
			return e, fmt.Errorf("%w: key %s has the value %s, and is permanent or tied only to this node or to locks that the caller holds",
				ErrNeverFree, term.Format(key), term.Format(e.Value))
		case !wait:
			return e, fmt.Errorf("%w: key %s has the value %s", ErrLocked, term.Format(key), term.Format(e.Value))
		}
		if !first { // queue only now, so that no call queues for a key that is never free
			leave, waited, err := s.enqueueWaiter(ctx, session, key)
			if err != nil {
				return e, err
			}
			defer leave()
			if first = true; waited {
				continue // the holder may have changed meanwhile
			}
		}
		held, stop := s.while(ctx, e, e.Rev != reported) // if that entry survived, wait for a confirmed erasure
		reported = e.Rev
		select {
		case <-held.Done():
		case <-session.Done():
		}
		stop()
		if err := context.Cause(held); !errors.Is(err, ErrErased) {
			return e, err
		}
	}
}

// outlastsWait reports whether e cannot be erased while the caller waits: it has no deadline, and each
// of its ties leads to this node or to a lock that the caller holds.
func (s *Store) outlastsWait(ctx context.Context, mine *Session, e Entry) bool {
	t, before := e.Ties, holderIn(ctx)
	ends := func(p etf.Pid) bool { return !before.has(p) }
	// A tie to this node's name refers to this incarnation only if this incarnation put the entry.
	other := func(node string) bool { return node != string(mine.PID().Node) || !mine.sameIncarnation(e.Rev) }
	if !t.Until.IsZero() || slices.ContainsFunc(t.PIDs, ends) || slices.ContainsFunc(t.Nodes, other) {
		return false
	}
	return !slices.ContainsFunc(t.Keys, func(key any) bool {
		e, err := s.Get(ctx, key)
		return err != nil || !s.outlastsWait(ctx, mine, e)
	})
}

// Context returns a context that is canceled when the lock is released, or as soon as another holder
// may have acquired it (see [Store.While]). Use it for all work that requires the lock.
func (l *Lock) Context() context.Context { return l.holds }

// Unlock releases the lock and waits until it is free, as [Session.Close] does. The next waiter
// acquires it immediately.
func (l *Lock) Unlock() { l.session.Close() }

// UnlockContext is like Unlock, but waits until the lock is free or ctx is canceled, as
// [Session.CloseContext] does.
func (l *Lock) UnlockContext(ctx context.Context) error { return l.session.CloseContext(ctx) }

// within returns a child of the lock's Context that is also canceled with ctx.
func (l *Lock) within(ctx context.Context) (context.Context, context.CancelFunc) {
	both, end := context.WithCancelCause(l.holds)
	stop := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	return both, func() {
		stop()
		end(nil)
	}
}

// isPermanentError reports whether a retry is pointless: ctx is canceled, or another attempt would fail
// with the same error.
func isPermanentError(ctx context.Context, err error) bool {
	if ctx.Err() != nil || errors.Is(err, ErrIndeterminate) {
		return ctx.Err() != nil
	}
	for _, final := range []error{ErrClosed, ErrBadTerm, ErrTooLarge, ErrUnknownBucket, ErrNeverFree, ErrLocked} {
		if errors.Is(err, final) {
			return true
		}
	}
	return false
}

// sleepBeforeRetry sleeps for about 100 ms. The jitter keeps the waiters for a key from all retrying at
// once.
func sleepBeforeRetry(ctx context.Context) { sleepJittered(ctx, 100*time.Millisecond) }

// sleepJittered sleeps for a random time between 0.5 and 1.5 times d, or until ctx is canceled.
func sleepJittered(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d/2 + rand.N(d)):
	case <-ctx.Done():
	}
}

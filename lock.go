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

// Lock is a key that this program holds and others wait for.
type Lock struct {
	// Token is higher than that of all earlier holders of the lock. Pass it to each
	// resource that the lock protects, which has to refuse a lower token than it has
	// seen.
	Token   uint64
	session *Session
	holds   context.Context
}

// Lock waits until this program holds key, or ctx ends. The key holds the name of its
// node, or the value of WithValue. Any of those who wait may be next. If one program waits
// several times for the same lock, only one of these calls holds it at a time.
//
// It returns ErrNeverFree at once if the key will not be free while the caller waits: it is
// tied to nothing, or to nothing but this node and the locks that the caller holds. Lock knows
// of these if ctx is the Context of a Lock, or comes from it.
//
// Guaranteed: a later holder of the lock has a higher Token. So if the resource compares
// tokens, nobody can write after a later holder has written. Not guaranteed: that an
// earlier holder knows that it has lost the lock. If a program is paused, or its
// connections are broken, two may believe for a moment that they hold the lock. The
// Context ends as soon as the program can know.
func (s *Store) Lock(ctx context.Context, key any) (*Lock, error) { return s.lock(ctx, key, true) }

// TryLock is Lock that does not wait for another holder, but returns ErrLocked.
func (s *Store) TryLock(ctx context.Context, key any) (*Lock, error) { return s.lock(ctx, key, false) }

func (s *Store) lock(ctx context.Context, key any, wait bool) (*Lock, error) {
	for {
		l, err := s.tryLock(ctx, key, wait)
		if err == nil || hopeless(ctx, err) {
			return l, err
		}
		pause(ctx)
	}
}

func (s *Store) tryLock(ctx context.Context, key any, wait bool) (*Lock, error) {
	session, err := s.NewSession(ctx)
	if err != nil {
		return nil, err
	}
	e, err := s.acquire(ctx, session, key, wait)
	if err != nil {
		session.end(nil) // if the put took effect after all, this erases the key
		return nil, err
	}
	mine := context.WithValue(session.ctx, holder{}, &holder{session, holderIn(ctx)})
	holds, _ := s.While(mine, e) // ends with the session
	return &Lock{Token: e.Rev.Token, session: session, holds: holds}, nil
}

// holder is in the Context of a lock: its session, and the locks that were held before.
type holder struct {
	session *Session
	before  *holder
}

func holderIn(ctx context.Context) *holder {
	h, _ := ctx.Value(holder{}).(*holder)
	return h
}

// has says whether a process is that of a lock that is still held.
func (h *holder) has(p etf.Pid) bool {
	return h != nil && (h.session.pid == p && h.session.ctx.Err() == nil || h.before.has(p))
}

// acquire repeats the put until the session holds the key. It fails if the session may
// have ended, or if the key will not be free.
func (s *Store) acquire(ctx context.Context, session *Session, key any, wait bool) (Entry, error) {
	var value any = session.PID().Node
	if s.held != nil {
		value = *s.held
	}
	var told Rev // the entry whose end was told last
	first := false
	for {
		e, err := s.Put(ctx, key, value, TiedToPID(session.PID()))
		switch {
		case err != nil || e.HeldBy(session.PID()):
			return e, err
		case s.lasts(ctx, session, e):
			return e, fmt.Errorf("%w: %s holds %s, which is tied to nothing that ends while the caller waits",
				ErrNeverFree, term.Format(key), term.Format(e.Value))
		case !wait:
			return e, fmt.Errorf("%w: %s holds %s", ErrLocked, term.Format(key), term.Format(e.Value))
		}
		if !first { // only now, so that nobody waits behind others for what is never free
			leave, waited, err := s.standInLine(ctx, session, key)
			if err != nil {
				return e, err
			}
			defer leave()
			if first = true; waited {
				continue // another one may hold it by now
			}
		}
		held, stop := s.while(ctx, e, e.Rev != told) // if it has stayed, only what is certain counts now
		told = e.Rev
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

// lasts says that an entry stays for as long as the caller waits: whatever it is tied to is this
// node, or what the caller holds.
func (s *Store) lasts(ctx context.Context, mine *Session, e Entry) bool {
	t, before := e.Ties, holderIn(ctx)
	ends := func(p etf.Pid) bool { return !before.has(p) }
	// A tie that this start of the node has made to its own name is to this start.
	other := func(node string) bool { return node != string(mine.PID().Node) || !mine.beside(e.Rev) }
	if !t.Until.IsZero() || slices.ContainsFunc(t.PIDs, ends) || slices.ContainsFunc(t.Nodes, other) {
		return false
	}
	return !slices.ContainsFunc(t.Keys, func(key any) bool {
		e, err := s.Get(ctx, key)
		return err != nil || !s.lasts(ctx, mine, e)
	})
}

// Context ends when the lock is released, and as soon as somebody else may have it: see
// While. Use it for all work that only the holder may do.
func (l *Lock) Context() context.Context { return l.holds }

// Unlock releases the lock, and returns when it is free, as Close of a Session does. The
// next one gets it at once.
func (l *Lock) Unlock() { l.session.Close() }

// UnlockContext is Unlock that waits until the lock is free or ctx ends, as CloseContext of
// a Session does.
func (l *Lock) UnlockContext(ctx context.Context) error { return l.session.CloseContext(ctx) }

// within returns the Context of the lock, which here also ends with ctx.
func (l *Lock) within(ctx context.Context) (context.Context, context.CancelFunc) {
	both, end := context.WithCancelCause(l.holds)
	stop := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	return both, func() {
		stop()
		end(nil)
	}
}

// hopeless says whether another attempt would fail for the same reason.
func hopeless(ctx context.Context, err error) bool {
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

// pause waits for about a tenth of a second. The time is random, so that those who wait
// for the same key do not all try at once.
func pause(ctx context.Context) { pauseFor(ctx, 100*time.Millisecond) }

// pauseFor waits for between half of d and one and a half.
func pauseFor(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d/2 + rand.N(d)):
	case <-ctx.Done():
	}
}

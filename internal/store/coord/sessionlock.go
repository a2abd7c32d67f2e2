package coord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
	"github.com/paxoskv/paxoskv/term"
)

// sessionLockKind is a lock whose holder is a session.
type sessionLockKind struct {
	lockKind
	session *Session
}

func (k sessionLockKind) isOwn(_ *claim, e *paxos.Entry) bool { return k.session.holds(e) }

// holds reports whether an entry is tied to the session.
func (s *Session) holds(e *paxos.Entry) bool { return slices.Contains(e.Ties, s.resolvedTie()) }

// resolvedTie returns the tie to the session as entries store it.
func (s *Session) resolvedTie() paxos.Tie {
	key, _ := s.bucket.Key(SessionKey(s.ID)) // it has been read or put
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(key), Rev: s.since}
}

// A SessionLock names a lock, and the session of an owner that requests or holds it.
type SessionLock struct {
	Bucket         *bucket.Bucket
	Session, Owner string
	Key            any
}

// A LockRequest is one request of a session for a lock.
type LockRequest struct {
	lock    SessionLock
	key     paxos.Key
	session *Session
	unlocks unlockCheck
	// wait is how long the request may be queued, and timestamp the place that it resumes, or 0.
	wait      time.Duration
	timestamp uint64
	// follows is the state of the lock before the last check. It is nil once a put has used it.
	follows *paxos.Ballot
}

// Request finds the session, and its place in the queue if the request may wait. Its errors are
// those of FindSession and Acquire, which must follow.
func (l SessionLock) Request(ctx context.Context, arrived time.Time, wait time.Duration) (*LockRequest, error) {
	key, err := l.Bucket.Key(l.Key)
	if err != nil {
		return nil, err
	}
	s := l.Bucket.Store()
	r := &LockRequest{lock: l, key: key, wait: wait}
	r.unlocks = unlockCheck{store: s, record: unlockRecord(l.Session, key), arrived: arrived, pause: s.RecentPause()}
	var place *bucket.PendingRead
	if wait > 0 {
		place = bucket.BeginRead(ctx, s.Own(), r.placeRecord())
	}
	r.session, err = r.check(ctx, r.localState())
	if place != nil {
		r.timestamp = r.awaitPlace(ctx, place)
	}
	return r, err
}

// localState returns the state of the lock in the local acceptor.
func (r *LockRequest) localState() (latest paxos.Ballot) {
	r.lock.Bucket.Store().Driver.View(func(v machine.View) { latest = v.Latest(r.key) })
	return latest
}

// check reads the session and its unlock record in one round trip. The result holds for as long as
// the lock keeps the state latest.
func (r *LockRequest) check(ctx context.Context, latest paxos.Ballot) (*Session, error) {
	l := r.lock
	read := bucket.BeginRead(ctx, l.Bucket.Store().Own(), r.unlocks.record)
	s, err := FindSession(ctx, l.Bucket, l.Session, l.Owner)
	record, readErr := read.Wait(ctx)
	if err != nil {
		return nil, err
	}
	r.follows = &latest
	return s, r.unlocks.evaluate(ctx, record, readErr)
}

// put runs a put of the request, on the condition that the lock has not changed since a check.
func (r *LockRequest) put(ctx context.Context, q bucket.Query, hasWaited bool) (a bucket.Answer, err error) {
	if r.follows == nil || hasWaited {
		_, err = r.check(ctx, r.localState())
	}
	for err == nil {
		q.TiesChecked, q.Follows, r.follows = true, r.follows, nil
		a, err = bucket.Propose(ctx, r.lock.Bucket, q)
		overtaken, isOvertaken := errors.AsType[*bucket.OvertakenError](err)
		if !isOvertaken {
			break
		}
		_, err = r.check(ctx, overtaken.Latest)
	}
	return a, err
}

// Acquire ties the key to the session, and returns the first rev of its tenure. If another holder
// has the key, it waits in the key's queue for the request's time, keeps the place for the next
// request, and returns ErrLocked. A session that holds the key gets the same rev again, so a
// request is safe to repeat. The error is ErrErased if the session ends first, and ErrBusy if it
// has unlocked the key since the request.
func (r *LockRequest) Acquire(ctx context.Context, value any) (paxos.Rev, error) {
	s := r.session
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := &claim{Claim: Claim{Key: r.lock.Key, Value: value, Queue: r.wait > 0, Resume: true},
		kind: sessionLockKind{session: s}, bucket: s.bucket, key: r.key, ties: []paxos.Tie{s.resolvedTie()}, timestamp: r.timestamp}
	c.OnLongWait = s.endWatcher(ctx, cancel)
	c.send = func(ctx context.Context, q bucket.Query) (bucket.Answer, error) {
		return r.put(ctx, q, c.checkAt != nil)
	}
	if c.Queue {
		timer := time.NewTimer(r.wait)
		defer timer.Stop()
		c.waitEnd = timer.C
	}
	e, err := c.obtain(ctx)
	switch {
	case err == nil:
		return e.Since(), nil
	case errors.Is(context.Cause(ctx), status.ErrErased):
		return paxos.Rev{}, s.errEnded()
	case c.uncertain:
		return paxos.Rev{}, status.Indeterminate(err)
	case c.timestamp != 0 && (errors.Is(err, status.ErrLocked) || errors.Is(err, stopstate.ErrStopping)):
		r.keepPlace(ctx, c.timestamp)
	}
	return paxos.Rev{}, err
}

// endWatcher returns a function that subscribes to the end of the session, unless a subscription
// exists. cancel gets the cause.
//
// A node also reports an erasure when the deadline passes by its own estimate, which a wrong clock
// or a missed renewal makes too early. So the members have to confirm it.
func (s *Session) endWatcher(ctx context.Context, cancel context.CancelCauseFunc) func() {
	var subscribed atomic.Bool
	confirm := func(why error) {
		if s.hasEnded(ctx) {
			cancel(why)
		}
		subscribed.Store(false)
	}
	return func() {
		if subscribed.Swap(true) {
			return
		}
		bucket.Rely(ctx, s.bucket, SessionKey(s.ID), driver.Holder{Rev: s.since}, func(why error) {
			if errors.Is(why, status.ErrErased) {
				go confirm(why)
			} else {
				cancel(why)
			}
		})
	}
}

// ErrTokenRequired is the error of an unlock that does not name the acquisition to release.
var ErrTokenRequired = errors.New("the unlock has no fencing token")

// Unlock erases the key if it is tied to the session and has that fencing token. If the session
// holds the key and token is 0, it returns ErrTokenRequired: a delayed request could release a
// later acquisition. Otherwise it returns ErrErased, or an error of FindSession. After it has
// succeeded, no earlier request of the session acquires the lock.
//
// The session is only recalled, because the key is erased with it.
func (l SessionLock) Unlock(ctx context.Context, token uint64) error {
	b := l.Bucket
	s, err := RecallSession(ctx, b, l.Session, l.Owner)
	if err != nil {
		return err
	}
	a, err := bucket.Read(ctx, b, bucket.Query{Key: l.Key, WithoutValue: true})
	isHeld := err == nil && s.holds(&a.Entry)
	switch {
	case isHeld && token == 0:
		return ErrTokenRequired
	case isHeld && token != a.Since().Counter:
		return fmt.Errorf("%w: the session holds %s with the fencing token %d, not %d; the lock is unchanged",
			status.ErrErased, term.FormatStrict(l.Key), a.Since().Counter, token)
	case isHeld:
		return l.release(ctx, a.Since())
	case err != nil && !errors.Is(err, status.ErrNotFound):
		return err
	}
	if _, err := FindSession(ctx, b, l.Session, l.Owner); err != nil {
		return err
	}
	return fmt.Errorf("%w: the session does not hold %s", status.ErrErased, term.FormatStrict(l.Key))
}

// release ends a tenure of the session. The record comes first, so a request that finds the lock
// free also finds the record.
func (l SessionLock) release(ctx context.Context, since paxos.Rev) error {
	key, _ := l.Bucket.Key(l.Key) // it has been read
	if err := recordUnlock(ctx, l.Bucket.Store(), l.Session, key); err != nil {
		return err
	}
	return l.Bucket.Release(ctx, l.Key, since, driver.Retry)
}

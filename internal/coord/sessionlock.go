package coord

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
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
	key, _ := s.bucket.Key(sessionKey(s.ID)) // it has been read or put
	return paxos.Tie{Kind: paxos.TieKey, Subject: string(key), Rev: s.since}
}

// Lock ties a key to the session, and returns the first rev of its tenure. If another holder has the key, it waits in the
// key's queue for at most wait, and then returns ErrLocked. A session that holds the key gets the same rev again, so the
// call is safe to repeat. The error is ErrErased if the session ends first.
//
// The session must have been found just before: that read replaces the check of the tie, unless the call has to wait.
func (s *Session) Lock(ctx context.Context, key, value any, wait time.Duration) (paxos.Rev, error) {
	tie, err := s.Tie()
	if err != nil {
		return paxos.Rev{}, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := &claim{Claim: Claim{Key: key, Value: value, Queue: wait > 0, Resume: true},
		kind: sessionLockKind{session: s}, bucket: s.bucket, ties: []paxos.Tie{tie}, checkedTies: []paxos.Tie{s.resolvedTie()}}
	c.OnLongWait = s.endWatcher(ctx, cancel)
	c.key, err = s.bucket.Key(key)
	if err != nil {
		return paxos.Rev{}, err
	}
	if c.Queue {
		timer := time.NewTimer(wait)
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
	}
	return paxos.Rev{}, s.Explain(err)
}

// endWatcher returns a function that subscribes to the end of the session, unless a subscription exists. cancel gets the cause.
//
// A node also reports an erasure when the deadline passes by its own estimate, which a wrong clock or a missed renewal makes
// too early. So the members have to confirm it.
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
		bucket.Rely(ctx, s.bucket, sessionKey(s.ID), driver.Holder{Rev: s.since}, func(why error) {
			if errors.Is(why, status.ErrErased) {
				go confirm(why)
			} else {
				cancel(why)
			}
		})
	}
}

// UnlockInSession erases a key that is tied to a session of an owner, or returns ErrErased. Its other errors are those of
// FindSession.
//
// A stale read of the session suffices, because its owner and its tenure never change, and the key is erased with it.
func UnlockInSession(ctx context.Context, b *bucket.Bucket, id, owner string, key any) error {
	s, err := readSession(ctx, b, id, owner, true)
	if err != nil {
		return err
	}
	a, err := bucket.Read(ctx, b, bucket.Query{Key: key})
	switch {
	case err == nil && s.holds(&a.Entry):
		return b.Release(ctx, key, a.Since(), driver.Retry)
	case err != nil && !errors.Is(err, status.ErrNotFound):
		return err
	}
	if _, err := FindSession(ctx, b, id, owner); err != nil {
		return err
	}
	return fmt.Errorf("%w: the session does not hold %s", status.ErrErased, term.FormatStrict(key))
}

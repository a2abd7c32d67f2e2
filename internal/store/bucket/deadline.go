package bucket

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/clocks"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A request gives a deadline as a time, or as a TTL. Only this file converts a TTL to a time, by
// the clocks of a quorum, so neither the caller's clock nor that of the serving node matters.

// ttlSubject marks a tie whose Deadline is a TTL in milliseconds. Such a tie is resolved before it
// reaches the state machine.
const ttlSubject = "ttl"

// At returns the deadline t.
func At(t time.Time) paxos.Tie {
	return paxos.Tie{Kind: paxos.TieTime, Deadline: min(milliseconds(t), paxos.Forever)}
}

// After returns the deadline that is ttl, rounded up to a millisecond, after the request.
func After(ttl time.Duration) paxos.Tie {
	ms := ttl.Milliseconds()
	if ttl%time.Millisecond > 0 {
		ms++
	}
	return paxos.Tie{Kind: paxos.TieTime, Subject: ttlSubject, Deadline: ms}
}

// IsTTL reports whether a tie is a result of After. Its Deadline is then the TTL in milliseconds.
func IsTTL(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime && tie.Subject == ttlSubject }

// CheckTTL returns ErrInvalidValue if one of the ties is a TTL that is not positive.
func CheckTTL(ties ...paxos.Tie) error {
	for _, tie := range ties {
		if IsTTL(tie) && tie.Deadline <= 0 {
			return invalid("the TTL must be positive, not %d ms", tie.Deadline)
		}
	}
	return nil
}

// Expire replaces the deadline of a write with a result of At or After.
func (q *Query) Expire(deadline paxos.Tie) {
	q.Ties = append(slices.DeleteFunc(q.Ties, func(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime }), deadline)
}

// resolveTTL converts a TTL to a time, and returns any other deadline unchanged.
func resolveTTL(ctx context.Context, s *Store, tie paxos.Tie, policy driver.WithoutQuorum) (paxos.Tie, error) {
	if !IsTTL(tie) {
		return tie, nil
	}
	if err := CheckTTL(tie); err != nil {
		return tie, err
	}
	now, err := s.quorumNow(ctx, policy)
	return paxos.Tie{Kind: paxos.TieTime, Deadline: now.UnixMilli() + 1 + tie.Deadline}, err
}

// quorumNow returns an upper bound of the quorum's time. It first waits for a quorum, so that an
// outage does not use up a TTL.
func (s *Store) quorumNow(ctx context.Context, policy driver.WithoutQuorum) (now time.Time, err error) {
	for now.IsZero() && err == nil {
		if policy != driver.Retry && s.Driver.Err() == nil && !s.Driver.Serves() {
			s.Driver.Stats.NoQuorum.Add(1)
			return now, status.ErrNoQuorum
		}
		err = Await(ctx, func() *Store { return s }, Serves)
		if err != nil {
			break
		}
		attempt, cancel := context.WithTimeout(ctx, clocks.ReadTimeout) // so that a lost quorum is noticed
		now, _ = s.Driver.Clocks.Now(attempt)
		cancel()
		err = context.Cause(ctx)
	}
	if ctx.Err() != nil {
		err = s.Driver.CancellationError(context.Cause(ctx), false)
	}
	return now, err
}

// LocalTime returns what this node's clock shows when the clocks of a quorum reach a deadline.
func (s *Store) LocalTime(ctx context.Context, deadline int64) (time.Time, error) {
	now, err := s.quorumNow(ctx, driver.Retry)
	return time.Now().Add(time.UnixMilli(deadline).Sub(now)), err
}

// maxClockError is the difference between two estimates of the quorum's time that is attributed to
// their uncertainty, or to a delay of the request.
const maxClockError = time.Second

// keepLaterDeadline gives the swap r, whose TTL has been resolved, the deadline of the entry that
// it replaces if that is only slightly later. An earlier deadline would end the tenure, although
// the caller has repeated the same TTL.
func (b *Bucket) keepLaterDeadline(ctx context.Context, r *paxos.Request, ttl int64, p driver.WithoutQuorum) error {
	cur := b.KnownOrStub(r.Key)
	if cur == nil || cur.Rev != r.Rev {
		found, err := b.run(ctx, paxos.Request{Kind: paxos.Get, Key: r.Key, WithoutValue: true}, p)
		if err != nil || found.Kind != paxos.Found {
			return err
		}
		cur = found.Entry
	}
	next := &r.Ties[slices.IndexFunc(r.Ties, func(tie paxos.Tie) bool { return tie.Kind == paxos.TieTime })]
	if old := paxos.Deadline(cur.Ties); old > next.Deadline && old-next.Deadline <= min(ttl, maxClockError.Milliseconds()) {
		next.Deadline = old
	}
	return nil
}

// TimeLeft returns how long the holder of the tenure of rev may rely on its deadline, counted from
// the start of the call. expires is false if the entry has none. The error is ErrErased if the
// tenure is over.
//
// A holder on another node needs this for a timer of its own, because no notification reaches it
// during a partition.
func TimeLeft(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) (left time.Duration, expires bool, err error) {
	began := time.Now()
	key, err := b.Key(q.Key)
	if err != nil {
		return 0, false, err
	}
	if e := b.KnownOrStub(key); e.Covers(rev) && paxos.Deadline(e.Ties) == paxos.Forever {
		return 0, false, nil // a deadline never moves to an earlier time within a tenure
	}
	q.WithoutValue = true
	a, err := Read(ctx, b, q)
	switch {
	case errors.Is(err, status.ErrNotFound), err == nil && !a.Covers(rev):
		return 0, false, status.ErrErased
	case err != nil || paxos.Deadline(a.Ties) == paxos.Forever:
		return 0, false, err
	}
	elapsed := time.Since(began)
	now, err := b.store.quorumNow(ctx, q.Policy)
	return max(time.UnixMilli(paxos.Deadline(a.Ties)).Sub(now.Add(-elapsed)), 0), true, err
}

// awaitClocks waits until the clocks of a quorum are known, for at most clocks.ReadTimeout, or
// until ctx is done. Before that, this node would use its own clock, which may be wrong.
func awaitClocks(ctx context.Context, s *Store) {
	if s.Driver.Clocks.KnowsQuorum() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, clocks.ReadTimeout)
	defer cancel()
	_ = Await(ctx, func() *Store { return s }, func(*Store) bool { return s.Driver.Clocks.KnowsQuorum() })
}

// checkDeadline rejects a deadline that has passed on the clocks of a quorum, at least grace ago.
// The error mentions a skew of the local clock, from which the caller may have computed the
// deadline.
func checkDeadline(s *Store, deadline int64, grace time.Duration) error {
	until := time.UnixMilli(deadline)
	switch quorum, _ := s.Driver.Clocks.QuorumTime(); {
	case quorum.Add(-grace).Before(until):
		return nil
	case s.Driver.Clocks.DescribeSkew() != "":
		return invalid("the deadline %s has passed: %s; give a TTL instead", until.Format(time.RFC3339Nano), s.Driver.Clocks.DescribeSkew())
	}
	return invalid("the deadline %s has passed", until.Format(time.RFC3339Nano))
}

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Extend moves the deadline of q.Key to a result of At or After as long as the tenure of rev lasts,
// and otherwise returns ErrErased. It changes nothing if the entry would last that long anyway, so
// it is safe to repeat. It returns ErrInvalidValue for a time that has passed.
func Extend(ctx context.Context, b *Bucket, q Query, rev paxos.Rev, deadline paxos.Tie) (Answer, error) {
	return BeginExtend(b, q, rev, deadline).Wait(ctx)
}

// PendingExtend is a renewal between BeginExtend and Wait.
type PendingExtend struct {
	bucket   *Bucket
	query    Query
	rev      paxos.Rev
	deadline paxos.Tie
	// err is why it was not admitted.
	err         error
	reservation driver.Reservation
}

// BeginExtend is the first half of Extend, like BeginSwap.
func BeginExtend(b *Bucket, q Query, rev paxos.Rev, deadline paxos.Tie) *PendingExtend {
	p := &PendingExtend{bucket: b, query: q, rev: rev, deadline: deadline}
	_, p.reservation, p.err = b.Reserve(context.Background(), q.Key, 0)
	return p
}

// Done reports whether the renewal was rejected, so that Wait does not block.
func (p *PendingExtend) Done() bool { return p.err != nil }

// Wait runs the renewal and returns its result.
func (p *PendingExtend) Wait(ctx context.Context) (Answer, error) {
	if p.Done() {
		return Answer{}, p.err
	}
	defer p.reservation.End()
	return extendReserved(p.reservation.Cover(ctx), p.bucket, p.query, p.rev, p.deadline)
}

// extendReserved is Extend after its admission. It repeats the renewal if it has predicted too
// early a deadline.
func extendReserved(ctx context.Context, b *Bucket, q Query, rev paxos.Rev, requested paxos.Tie) (Answer, error) {
	// A renewal need not know whether an earlier attempt took effect, so ballots above its windows
	// are enough.
	q.Window.From, q.Earlier = max(q.Window.From, q.Earlier.To), paxos.Window{}
	var predicted prediction
	a, err := extendTo(ctx, b, q, rev, requested, func(cur *paxos.Entry) (paxos.Tie, error) {
		predicted = predictDeadline(b.store, requested, cur)
		if !predicted.isZero() {
			return predicted.deadline, nil
		}
		return resolveTTL(ctx, b.store, requested, q.Policy)
	})
	if err != nil || predicted.isZero() {
		return a, err
	}
	suffices, err := predicted.suffices(ctx, b.store, requested, q.Policy)
	if err == nil && !suffices {
		a, err = extendTo(ctx, b, q, rev, requested, func(*paxos.Entry) (paxos.Tie, error) {
			return resolveTTL(ctx, b.store, requested, q.Policy)
		})
	}
	if err != nil && !errors.Is(err, status.ErrErased) {
		return Answer{}, status.Indeterminate(err) // the first swap has taken effect
	}
	return a, err
}

// extendTo is a renewal to the time to which resolve converts the requested deadline.
func extendTo(ctx context.Context, b *Bucket, q Query, rev paxos.Rev, requested paxos.Tie,
	resolve func(cur *paxos.Entry) (paxos.Tie, error)) (Answer, error) {
	extend := func(key paxos.Key, cur *paxos.Entry, next *Query) error {
		if err := checkTenure(key, cur, rev); err != nil {
			return err
		}
		deadline, err := resolve(cur)
		if err != nil {
			return err
		}
		if deadline.Deadline <= paxos.Deadline(cur.Ties) {
			return checkUnextended(ctx, b.store, deadline, cur)
		}
		next.Value, next.Ties, next.TiesChecked = term.Raw(cur.Value), []paxos.Tie{deadline}, IsTTL(requested)
		return nil
	}
	a, err := b.modify(ctx, tracing.Renew, q, extend)
	for err == status.ErrIndeterminate { // overtaken, and not canceled
		if a, err = b.modify(ctx, tracing.Renew, q, extend); !errors.Is(err, status.ErrErased) && err != status.ErrIndeterminate {
			err = status.Indeterminate(err)
			break
		}
	}
	if err == nil && a.Created && checkDeadline(b.store, paxos.Deadline(a.Ties), 0) != nil {
		if err := checkLateRenewal(ctx, b, q, rev); err != nil {
			return Answer{}, err
		}
	}
	return a, err
}

// checkLateRenewal returns ErrErased if the members have erased a key whose new deadline seems to
// have passed. This node's estimate of their clocks may be wrong, for example if its own clock
// jumps while a member is down.
func checkLateRenewal(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) error {
	cur, err := entryOrNil(Read(ctx, b, q))
	switch {
	case err != nil:
		return status.Indeterminate(err)
	case !cur.Covers(rev):
		return fmt.Errorf("%w: the new deadline of %s passed before the renewal was complete", status.ErrErased, term.FormatStrict(q.Key))
	}
	return nil
}

// checkUnextended returns errUnchanged for a renewal to a deadline that is not later than that of
// cur, or an error if the caller could take that for a success: cur has expired, or the caller's
// clock is slow, so its renewals extend nothing.
func checkUnextended(ctx context.Context, s *Store, deadline paxos.Tie, cur *paxos.Entry) error {
	awaitClocks(ctx, s)
	if err := checkDeadline(s, deadline.Deadline, maxClockError); err != nil {
		return err
	}
	return cmp.Or(checkDeadline(s, paxos.Deadline(cur.Ties), 0), errUnchanged)
}

package bucket

import (
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Update replaces the value of q.Key with the result of change, and returns the new entry. If the
// key has no entry, change gets nil and the key is created as mutable. change is called again
// whenever another write intervenes, and its first argument may be outdated; its error is returned
// only if it was given the current state.
func Update(ctx context.Context, b *Bucket, q Query, change func(cur *Answer) (value any, err error)) (Answer, error) {
	ctx, reservation, err := b.Reserve(ctx, q.Key, 0)
	if err != nil {
		return Answer{}, err
	}
	defer reservation.End()
	return b.modify(ctx, tracing.Update, q, func(key paxos.Key, cur *paxos.Entry, next *Query) (err error) {
		switch {
		case cur == nil:
			next.Value, err = change(nil)
		case isPermanent(cur):
			err = errPermanent(key)
		default:
			next.Value, err = change(&Answer{Entry: *cur})
		}
		return err
	})
}

// SetValue replaces the value of q.Key with q.Value as long as the tenure of rev lasts, and
// otherwise returns ErrErased.
func SetValue(ctx context.Context, b *Bucket, q Query, rev paxos.Rev) (Answer, error) {
	ctx, reservation, err := b.reserveWrite(ctx, &q)
	if err != nil {
		return Answer{}, err
	}
	defer reservation.End()
	q.replacesLost = true
	return b.modify(ctx, tracing.Update, q, func(key paxos.Key, cur *paxos.Entry, _ *Query) error { return checkTenure(key, cur, rev) })
}

// reserveWrite is Reserve for a write. It checks the limits, and replaces q.Value with its
// encoding.
func (b *Bucket) reserveWrite(ctx context.Context, q *Query) (context.Context, driver.Reservation, error) {
	value, err := encode(q.Value)
	if err != nil {
		return ctx, driver.Reservation{}, fmt.Errorf("value: %w", err)
	}
	size, err := checkLimits(b, q, value)
	if err != nil {
		return ctx, driver.Reservation{}, err
	}
	q.Value = term.Raw(value)
	return b.Reserve(ctx, q.Key, size)
}

// Reserve admits a request of several steps on a key, before it waits for anything: see
// driver.Reservation. The request is charged for a value of the given size, or for the one that
// this node has learned last if that is larger.
func (b *Bucket) Reserve(ctx context.Context, key any, size int) (context.Context, driver.Reservation, error) {
	k, err := b.Key(key)
	if err != nil {
		return ctx, driver.Reservation{}, err
	}
	return b.store.Driver.Reserve(ctx, len(k)+max(size, b.cachedWeight(k)))
}

// checkTenure returns an error unless cur, which may be nil, belongs to the tenure of rev and can
// be swapped.
func checkTenure(key paxos.Key, cur *paxos.Entry, rev paxos.Rev) error {
	switch {
	case !cur.Covers(rev):
		return fmt.Errorf("%w: the entry of %s was erased or has another holder", status.ErrErased, term.FormatStrict(TermOf(key)))
	case isPermanent(cur):
		return errPermanent(key)
	}
	return nil
}

// A modification sets the value and ties of next, the write that replaces cur. cur is nil if the
// key has no entry.
type modification func(key paxos.Key, cur *paxos.Entry, next *Query) error

// errUnchanged is the result of a modification that leaves a live entry as it is.
var errUnchanged = errors.New("unchanged")

// modify runs a read-modify-write loop, after the earlier ones of this node on the key. It starts
// from the last entry that the node has learned, so an uncontended one takes a single swap. ctx
// must be a result of Reserve.
func (b *Bucket) modify(ctx context.Context, op tracing.Operation, q Query, change modification) (result Answer, err error) {
	ctx, span := b.startSpan(ctx, op, q.Key)
	defer func() { span.End(result.Created, err) }()
	key, err := b.Key(q.Key)
	if err != nil {
		return Answer{}, err
	}
	queue, err := b.enqueueUpdate(ctx, key)
	if err != nil {
		return Answer{}, err
	}
	defer queue.leave()
	if err := queue.awaitPermit(ctx, q.Policy); err != nil {
		return Answer{}, err
	}
	// current reports that cur was the state of the key at some moment of this call.
	cur, current := queue.lastEntry(), false
	for conflicts := 0; ; {
		if cur == nil && !current && !q.presumeAbsent {
			found, err := Read(ctx, b, q)
			if cur, err = q.entryToModify(key, nil, found, err); err != nil {
				return Answer{}, err
			}
			current = true
		}
		presumed := q.presumeAbsent && cur == nil
		q.presumeAbsent = false
		next := q
		switch err := change(key, cur, &next); {
		case err != nil && !current:
			cur = nil
			continue
		case err == errUnchanged:
			return Answer{Entry: *cur}, nil
		case err != nil:
			return Answer{}, err
		}
		a, err := b.replace(ctx, cur, next)
		if err == nil {
			queue.last = &a.Entry
			return a, nil
		}
		if cur, err = q.entryToModify(key, cur, a, err); err != nil {
			return Answer{}, err
		}
		current = true
		if presumed { // the put has served as the read
			continue
		}
		queue.markContended()
		conflicts++
		if conflicts > 1 && !queue.hasPermit {
			if err := queue.awaitPermit(ctx, q.Policy); err != nil {
				return Answer{}, err
			}
			cur, current = queue.lastEntry(), false
		}
	}
}

// entryToModify returns the entry that a read, or a failed replacement of tried, has found.
func (q *Query) entryToModify(key paxos.Key, tried *paxos.Entry, a Answer, err error) (*paxos.Entry, error) {
	switch {
	case !q.replacesLost:
		return entryOrNil(a, err)
	case tried == nil:
		return entryOrLost(key, paxos.Rev{}, a, err)
	}
	return entryOrLost(key, tried.Rev, a, err)
}

// replace swaps cur, or creates the key if cur is nil: as mutable, unless next has ties. Its errors
// are those of Swap.
func (b *Bucket) replace(ctx context.Context, cur *paxos.Entry, next Query) (Answer, error) {
	if cur != nil {
		return Swap(ctx, b, next, cur.Rev)
	}
	if err := b.store.RequireSwaps(ctx, next.Policy); err != nil { // the key could not be updated again
		return Answer{}, err
	}
	next.Mutable()
	a, err := Propose(ctx, b, next)
	if err == nil && !a.Created {
		err = status.ErrChanged
	}
	return a, err
}

// entryOrNil returns the entry that a read or a failed swap has found, or nil if the key has none.
func entryOrNil(a Answer, err error) (*paxos.Entry, error) {
	switch {
	case err == nil, errors.Is(err, status.ErrChanged):
		return &a.Entry, nil
	case errors.Is(err, status.ErrNotFound):
		return nil, nil
	}
	return nil, err
}

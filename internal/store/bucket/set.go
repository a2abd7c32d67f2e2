package bucket

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// Set stores q.Value under q.Key without a rev, and reports whether it has replaced an entry. A new
// key has the ties of q, or else is mutable. In a replacement the ties of q, if it has any, replace
// all of the entry.
//
// If c does not hold, the results are those of WriteIf. Unless c names revs, Set returns ErrLocked
// for an entry with a tie that q does not name, because the caller does not know of that holder.
// Other errors are those of Swap. A lost entry is replaced too, unless it is permanent.
func Set(ctx context.Context, b *Bucket, q Query, c Condition) (a Answer, replaced bool, err error) {
	p := BeginSet(b, q, c)
	a, err = p.Wait(ctx)
	return a, err == nil && p.found != nil, err
}

// PendingSet is a set between BeginSet and Wait.
type PendingSet struct {
	bucket    *Bucket
	query     Query
	condition Condition
	// err is why it was not admitted.
	err         error
	reservation driver.Reservation
	// found is the entry that its last attempt has examined, or nil.
	found *paxos.Entry
}

// BeginSet is the first half of Set, like BeginSwap.
func BeginSet(b *Bucket, q Query, c Condition) *PendingSet {
	p := &PendingSet{bucket: b, query: q, condition: c}
	p.query.replacesTies, p.query.replacesLost = len(q.Ties) > 0, true
	p.query.presumeAbsent = c.Holds(paxos.Rev{})
	_, p.reservation, p.err = b.reserveWrite(context.Background(), &p.query)
	return p
}

// Done reports whether the set was rejected, so that Wait does not block.
func (p *PendingSet) Done() bool { return p.err != nil }

// Wait runs the set and returns its result.
func (p *PendingSet) Wait(ctx context.Context) (Answer, error) {
	if p.Done() {
		return Answer{}, p.err
	}
	defer p.reservation.End()
	a, err := p.bucket.modify(p.reservation.Cover(ctx), tracing.Update, p.query, func(key paxos.Key, cur *paxos.Entry, next *Query) error {
		p.found = cur
		return p.bucket.checkSet(key, cur, next, p.condition)
	})
	if errors.Is(err, status.ErrChanged) {
		return Answer{Entry: *p.found}, err
	}
	return a, err
}

// checkSet returns why the write q must not replace cur, which may be nil.
func (b *Bucket) checkSet(key paxos.Key, cur *paxos.Entry, q *Query, c Condition) error {
	switch {
	case cur == nil && !c.Holds(paxos.Rev{}):
		return status.ErrNotFound
	case cur == nil:
		return nil
	case cur.IsLost() && (!c.Holds(cur.Rev) || isPermanent(cur)):
		return errDamaged(key, cur)
	case !c.Holds(cur.Rev):
		return status.ErrChanged
	case isPermanent(cur):
		return errPermanent(key)
	case c.In != nil && !c.In.All:
		return nil
	case slices.ContainsFunc(cur.Ties, func(tie paxos.Tie) bool { return isHolder(tie) && !b.namesTie(q, tie) }):
		return fmt.Errorf("%w: cannot set %s: it has a holder or a deadline that the request does not name; "+
			"give the same ties, or change the entry by its rev", status.ErrLocked, term.FormatStrict(TermOf(key)))
	case q.Text && !cur.IsLost():
		return checkText(key, cur, paxos.Value(q.Value.(term.Raw)))
	}
	return nil
}

// checkText returns ErrRefused if next is a binary, and the value of cur is a term of another type.
func checkText(key paxos.Key, cur *paxos.Entry, next paxos.Value) error {
	if termfmt.IsBinary(next) && !termfmt.IsBinary(cur.Value) {
		return fmt.Errorf("%w: cannot set %s to text: its value is a term of another type; change the entry by its rev, or delete it",
			status.ErrRefused, term.FormatStrict(TermOf(key)))
	}
	return nil
}

// isHolder reports whether a tie can end its entry. Some client then relies on the entry until that
// happens.
func isHolder(tie paxos.Tie) bool { return !tie.IsMutable() && !IsGeneration(tie) }

// namesTie reports whether one of the unresolved ties of q has the subject of a stored tie. Any
// deadline names a deadline.
func (b *Bucket) namesTie(q *Query, stored paxos.Tie) bool {
	return slices.ContainsFunc(q.Ties, func(named paxos.Tie) bool {
		switch {
		case named.Kind != stored.Kind:
			return false
		case named.Kind == paxos.TieKey:
			return b.prefix+named.Subject == stored.Subject
		case named.Kind == paxos.TieTime:
			return !named.IsMutable()
		}
		return named.Subject == stored.Subject && named.Node == stored.Node
	})
}

// SetPermanent stores q.Value under a key that has no entry, and reports whether this call has
// created it. It is safe to repeat: the error is ErrRefused only if the key has another value, or
// ties.
func SetPermanent(ctx context.Context, b *Bucket, q Query) (Answer, error) {
	value, err := encode(q.Value)
	if err != nil {
		return Answer{}, fmt.Errorf("value: %w", err)
	}
	q.Value, q.Ties = term.Raw(value), nil
	a, err := Propose(ctx, b, q)
	switch {
	case err != nil:
		return Answer{}, err
	case !isPermanent(&a.Entry):
		return Answer{}, fmt.Errorf("%w: cannot make %s permanent: it has a value; delete it first", status.ErrRefused, term.FormatStrict(q.Key))
	case a.Value != value:
		key, _ := b.Key(q.Key) // Propose has checked it
		return Answer{}, errPermanent(key)
	}
	return a, nil
}

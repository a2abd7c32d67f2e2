package bucket

import (
	"context"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// RevSet is a set of entries of one key: all of them, or those with the listed revs.
type RevSet struct {
	All  bool
	Revs []paxos.Rev
}

// Contains reports whether the entry with that rev is in the set. The zero rev stands for a key
// without an entry, and is in no set.
func (s RevSet) Contains(rev paxos.Rev) bool {
	return !rev.IsZero() && (s.All || slices.Contains(s.Revs, rev))
}

// Condition restricts a write to some states of its key. A nil set is no restriction.
type Condition struct {
	// In requires an entry of the set. NotIn requires an entry outside the set, or none.
	In, NotIn *RevSet
}

// Holds reports whether the condition allows a write to the entry with that rev, or to a key
// without one if rev is zero.
func (c Condition) Holds(rev paxos.Rev) bool {
	return (c.In == nil || c.In.Contains(rev)) && (c.NotIn == nil || !c.NotIn.Contains(rev))
}

// soleRev returns the only argument for which Holds is true, if there is exactly one.
func (c Condition) soleRev() (rev paxos.Rev, ok bool) {
	if c.In != nil && !c.In.All && len(c.In.Revs) == 1 {
		return c.In.Revs[0], c.Holds(c.In.Revs[0])
	}
	return rev, c.In == nil && c.NotIn != nil && c.NotIn.All
}

// WriteIf atomically checks c and stores q.Value: by a put if the key has no entry, and otherwise
// by a swap. replaced reports which. If c does not hold, it returns the current entry with
// ErrChanged, or ErrNotFound if the key has none. Other errors are those of Swap.
func WriteIf(ctx context.Context, b *Bucket, q Query, c Condition) (a Answer, replaced bool, err error) {
	a, err = b.changeIf(ctx, q, c, func(rev paxos.Rev) (Answer, error) {
		if replaced = !rev.IsZero(); replaced {
			return Swap(ctx, b, q, rev)
		}
		a, err := Propose(ctx, b, q)
		if err == nil && !a.Created {
			err = status.ErrChanged
		}
		return a, err
	})
	return a, replaced, err
}

// DeleteIf atomically checks c and erases the entry of q.Key. Its errors are those of WriteIf, but
// the current entry may be a stub.
func DeleteIf(ctx context.Context, b *Bucket, q Query, c Condition) (Answer, error) {
	q.WithoutValue = true
	if c.In == nil {
		c.In = &RevSet{All: true}
	}
	return b.changeIf(ctx, q, c, func(rev paxos.Rev) (Answer, error) { return Delete(ctx, b, q, rev) })
}

// guessRev returns the rev of the last entry of q.Key that this node has learned, if c allows it.
// It returns none if a swap would be refused, because the condition may be false instead.
func (b *Bucket) guessRev(q Query, c Condition) (rev paxos.Rev, ok bool) {
	key, err := b.Key(q.Key)
	if err != nil {
		return rev, false
	}
	e := b.KnownOrStub(key)
	if e == nil || !c.Holds(e.Rev) || b.store.support(paxos.CapSwap).lacking != "" {
		return rev, false
	}
	return e.Rev, true
}

// changeIf calls change with the rev of the key's entry until it succeeds, or c does not hold for
// the entry that it has found instead. It needs no read if the condition allows only one state, or
// the entry that this node has learned last: the change of an outdated rev has no effect, and
// returns the current entry.
func (b *Bucket) changeIf(ctx context.Context, q Query, c Condition, change func(paxos.Rev) (Answer, error)) (Answer, error) {
	key, err := b.Key(q.Key)
	if err != nil {
		return Answer{}, err
	}
	rev, holds := c.soleRev()
	if !holds && len(q.Ties) == 0 { // a false condition takes precedence over a tie that has ended
		rev, holds = b.guessRev(q, c)
	}
	for {
		var found Answer
		if !holds {
			rev = paxos.Rev{}
			found, err = Read(ctx, b, q)
		} else if found, err = change(rev); err == nil {
			return found, nil
		}
		cur, err := entryOrLost(key, rev, found, err)
		if err != nil {
			return Answer{}, err
		}
		if cur.IsLost() && !c.Holds(cur.Rev) && found.Rev != cur.Rev { // no entry can be returned
			return Answer{}, errDamaged(key, cur)
		}
		rev, err = paxos.Rev{}, status.ErrNotFound
		if cur != nil {
			rev, err = cur.Rev, status.ErrChanged
		}
		if holds = c.Holds(rev); !holds {
			return found, err
		}
	}
}

package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/term"
)

// MaxConcurrentDeletes is the number of keys that DeletePrefix erases at a time.
const MaxConcurrentDeletes = 64

// Deletion counts the keys that DeletePrefix has found.
type Deletion struct {
	// Deleted keys were erased. Kept keys are permanent, or have a holder or a deadline.
	Deleted, Kept int
}

// Add adds the counts of other to d.
func (d *Deletion) Add(other Deletion) {
	d.Deleted += other.Deleted
	d.Kept += other.Kept
}

// DeletedPage is the result of DeletePrefixPage.
type DeletedPage struct {
	Deletion
	// Next is the cursor of the next page, or nil after the last.
	Next []byte
}

// DeletePrefix erases the mutable keys that begin with a term, one by one. A key that is created
// meanwhile may stay. It returns ErrInvalidValue for a prefix that is empty or no sequence, and
// ErrIndeterminate if it fails after it has erased a key.
func DeletePrefix(ctx context.Context, b *Bucket, prefix any) (Deletion, error) {
	page, err := deleteUntil(ctx, b, prefix, paxos.Place{}, func() bool { return false })
	return page.Deletion, err
}

// maxDeletionPageTime is the time after which a page starts no further delete.
const maxDeletionPageTime = time.Second

// DeletePrefixPage is DeletePrefix for the next keys after a cursor of Page. It leaves most of the
// time of ctx to the deletes in flight, so that their outcomes are known.
func DeletePrefixPage(ctx context.Context, b *Bucket, prefix any, cursor []byte) (DeletedPage, error) {
	from, ok := b.Place(cursor)
	if !ok {
		return DeletedPage{}, errInvalidCursor
	}
	began, limit := time.Now(), maxDeletionPageTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, deadline.Sub(began)/4)
	}
	return deleteUntil(ctx, b, prefix, from, func() bool { return time.Since(began) >= limit })
}

// deleteUntil erases the keys after a position, as far as visitUntil lists them.
func deleteUntil(ctx context.Context, b *Bucket, prefix any, from paxos.Place, isOver func() bool) (page DeletedPage, _ error) {
	some, err := nonEmptyPrefix(prefix)
	if err != nil {
		return page, err
	}
	var mu sync.Mutex
	var deleteErrs error
	var deletes errgroup.Group // a failure cancels no other delete, which would make that one indeterminate
	deletes.SetLimit(MaxConcurrentDeletes)
	scanning, stopScan := context.WithCancel(ctx)
	defer stopScan()
	l := List(b, from)
	l.Select(some.WithoutValues())
	next, scanErr := l.visitUntil(scanning, isOver, func(e watch.Event) {
		deletes.Go(func() error {
			one, err := deleteIfMutable(ctx, b, TermOf(e.Key), e.Entry)
			mu.Lock()
			defer mu.Unlock()
			page.Add(one)
			if err != nil && !errors.Is(deleteErrs, status.ErrIndeterminate) {
				deleteErrs = err
				stopScan()
			}
			return nil
		})
	})
	_ = deletes.Wait() // the errors are in deleteErrs
	page.Next, err = next, cmp.Or(deleteErrs, scanErr)
	if err != nil && page.Deleted > 0 {
		err = status.Indeterminate(fmt.Errorf("only %d keys were deleted, so repeat the request: %w", page.Deleted, err))
	}
	return page, err
}

// visitUntil passes entries to visit until isOver returns true, and returns the cursor of the
// others, or nil if there are none. It always makes progress.
func (l *Listing) visitUntil(ctx context.Context, isOver func() bool, visit func(watch.Event)) (next []byte, _ error) {
	for {
		entries, err := l.Next(ctx)
		if err != nil {
			return nil, err
		}
		for i, e := range entries {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			visit(e)
			if (i+1)%MaxConcurrentDeletes == 0 && isOver() {
				return l.bucket.Cursor(placeOf(e.Key)), nil
			}
		}
		switch {
		case l.Done():
			return nil, nil
		case isOver():
			return l.bucket.Cursor(l.At()), nil
		}
	}
}

// nonEmptyPrefix is WithPrefix for a change. An empty prefix usually comes from an unset variable.
func nonEmptyPrefix(prefix any) (*Selection, error) {
	canonical, err := term.Key(prefix)
	if err != nil {
		return nil, fmt.Errorf("prefix: %w", err)
	}
	if !termfmt.IsSequence(canonical) || termfmt.IsEmptySequence(canonical) {
		return nil, invalid("cannot delete by the prefix %s: it must be a string, binary, tuple or list that is not empty", term.FormatStrict(prefix))
	}
	return WithPrefix(prefix)
}

// deleteIfMutable erases the entry e of a key, or the one that has replaced it, unless it is
// permanent or has a holder.
func deleteIfMutable(ctx context.Context, b *Bucket, key term.Raw, e *paxos.Entry) (Deletion, error) {
	for e != nil {
		if isPermanent(e) || slices.ContainsFunc(e.Ties, isHolder) {
			return Deletion{Kept: 1}, nil
		}
		a, err := Delete(ctx, b, Query{Key: key, WithoutValue: true}, e.Rev)
		if err == nil {
			return Deletion{Deleted: 1}, nil
		}
		e, err = entryOrNil(a, err)
		if err != nil {
			return Deletion{}, err
		}
	}
	return Deletion{}, nil
}

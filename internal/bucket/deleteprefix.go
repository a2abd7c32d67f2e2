package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// maxConcurrentDeletes is the number of keys that DeletePrefix erases at a time.
const maxConcurrentDeletes = 64

// Deletion counts the keys that DeletePrefix has found.
type Deletion struct {
	// Deleted keys were erased. Kept keys are permanent, or have a holder or a deadline.
	Deleted, Kept int
}

// DeletePrefix erases the mutable keys that begin with a term, one by one. A key that is created
// meanwhile may stay. It returns ErrInvalidValue for a prefix that is empty or no sequence, and
// ErrIndeterminate if it fails after it has erased a key.
func DeletePrefix(ctx context.Context, b *Bucket, prefix any) (Deletion, error) {
	some, err := nonEmptyPrefix(prefix)
	if err != nil {
		return Deletion{}, err
	}
	var mu sync.Mutex
	var count Deletion
	var deleteErrs, scanErr error
	var deletes errgroup.Group // a failure cancels no other delete, which would make that one indeterminate
	deletes.SetLimit(maxConcurrentDeletes)
	scanning, stopScan := context.WithCancel(ctx)
	defer stopScan()
	for e, err := range Scan(scanning, b, some) {
		if scanErr = cmp.Or(err, context.Cause(scanning)); scanErr != nil {
			break
		}
		deletes.Go(func() error {
			one, err := deleteIfMutable(ctx, b, TermOf(e.Key), e.Entry)
			mu.Lock()
			defer mu.Unlock()
			count.Deleted, count.Kept = count.Deleted+one.Deleted, count.Kept+one.Kept
			if err != nil && !errors.Is(deleteErrs, status.ErrIndeterminate) {
				deleteErrs = err
				stopScan()
			}
			return nil
		})
	}
	_ = deletes.Wait() // the errors are in deleteErrs
	err = cmp.Or(deleteErrs, scanErr)
	if err != nil && count.Deleted > 0 {
		err = status.Indeterminate(fmt.Errorf("only %d keys were deleted, so repeat the request: %w", count.Deleted, err))
	}
	return count, err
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
		a, err := Delete(ctx, b, Query{Key: key}, e.Rev)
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

package coord

import (
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// FoundError is the error of LockUnless, with the entry that makes the lock unnecessary.
type FoundError struct {
	Key any
	bucket.Answer
}

func (e *FoundError) Error() string {
	return fmt.Sprintf("the lock was not acquired: %s", describeValue(e.Key, e.Value))
}

// LockUnless is Lock for a caller that would compute the value of another key, result. It returns a
// *FoundError instead as soon as that key has a value, which with many waiters is long before each
// of them could acquire the lock.
func LockUnless(ctx context.Context, b *bucket.Bucket, c Claim, result any) (*Hold, error) {
	q := bucket.Query{Key: result, Policy: c.Policy}
	if err := checkAbsent(ctx, b, q); err != nil {
		return nil, err
	}
	sub, err := bucket.Subscribe(b, result)
	if err != nil {
		return nil, err
	}
	absent, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		stop(sub.Each(absent, func(e watch.Event) error {
			if e.Kind == watch.Chosen {
				return &FoundError{result, bucket.Answer{Entry: *e.Entry}}
			}
			return nil
		}))
	}()
	h, err := Lock(absent, b, c)
	if err != nil {
		if found := new(FoundError); errors.As(context.Cause(absent), &found) && !errors.Is(err, status.ErrIndeterminate) {
			err = found
		}
		return nil, err
	}
	if err := checkAbsent(ctx, b, q); err != nil { // the previous holder may have just stored the result
		if failed := h.Release(ctx, c.Policy); failed != nil {
			err = status.Indeterminate(failed)
		}
		return nil, err
	}
	return h, nil
}

// checkAbsent returns a *FoundError if q.Key has a value.
func checkAbsent(ctx context.Context, b *bucket.Bucket, q bucket.Query) error {
	switch a, err := bucket.Read(ctx, b, q); {
	case err == nil:
		return &FoundError{q.Key, a}
	case !errors.Is(err, status.ErrNotFound):
		return err
	}
	return nil
}

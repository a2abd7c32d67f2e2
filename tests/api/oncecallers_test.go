package api_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

// After an error, the next caller tries.
func TestOnceGivesAllCallersOneResult(t *testing.T) {
	t.Parallel()
	ctx, stores := apptest.Context(t), storetest.StartThree(t)
	failed := errors.New("not today")
	_, err := stores[0].Once(ctx, "schema", func(context.Context) (any, error) { return nil, failed })
	require.ErrorIs(t, err, failed)
	var (
		wait  sync.WaitGroup
		calls atomic.Int32
	)
	for i := range 9 {
		wait.Go(func() {
			e, err := stores[i%3].Once(ctx, "schema", func(context.Context) (any, error) { return int(calls.Add(1)), nil })
			if err != nil || e.Value != 1 || e.Key != "schema" {
				t.Errorf("%v, %v", e, err)
			}
		})
	}
	wait.Wait()
	require.EqualValues(t, 1, calls.Load())

	// A waiter sees the result without acquiring the lock.
	_, err = stores[0].Lock(ctx, etf.Tuple{etf.Atom("once"), "later"})
	require.NoError(t, err)
	results := make(chan error, 3)
	for _, kv := range stores {
		go func() {
			e, err := kv.Once(ctx, "later", func(context.Context) (any, error) { return nil, failed })
			if err == nil && e.Value != "there" {
				err = errors.New("another result")
			}
			results <- err
		}()
	}
	_, err = stores[1].Put(ctx, "later", "there")
	require.NoError(t, err)
	for range stores {
		require.NoError(t, expect.Receive(t, "the result", results))
	}
}

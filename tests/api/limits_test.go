package api_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A spare has only its cache. It reads an evicted entry from the member, so that is not stale.
func TestLimitLearnedBoundsReadsFromMemory(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 32, 1 << 10
	ctx, m := apptest.Context(t), startSoleMember(t)
	readsFromMemory := func(name string, limits paxoskv.Limits) (n int) {
		spare := m.admit(name, limits)
		for i := range keys {
			_, err := spare.Set(ctx, fmt.Sprint(name, i), make([]byte, valueBytes))
			require.NoError(t, err)
		}
		for i := range keys {
			e, err := spare.Get(ctx, fmt.Sprint(name, i), paxoskv.Stale())
			require.NoError(t, err)
			require.Len(t, e.Value, valueBytes)
			if e.Stale {
				n++
			}
		}
		return n
	}
	require.Equal(t, keys, readsFromMemory("default@127.0.0.1", paxoskv.Limits{}))
	require.LessOrEqual(t, readsFromMemory("small@127.0.0.1", paxoskv.Limits{Learned: 4 * valueBytes}), 4)
}

// An outbox of one byte takes one message at a time.
func TestLimitOutboxDropsMessagesAndLosesNoWrite(t *testing.T) {
	t.Parallel()
	const name = "narrow@127.0.0.1"
	ctx, m := apptest.Context(t), startSoleMember(t)
	spare := m.admit(name, paxoskv.Limits{Outbox: 1})
	dropped := &bucket.Any(name).Driver.Stats.Dropped
	before, keys := dropped.Load(), 0
	expect.Eventually(t, "a dropped message", func() bool {
		var writers sync.WaitGroup
		for range 4 {
			key := keys
			keys++
			writers.Go(func() {
				_, err := spare.Put(ctx, key, key)
				assert.NoError(t, err)
			})
		}
		writers.Wait()
		return dropped.Load() > before
	})
	for key := range keys {
		e, err := m.Get(ctx, key)
		require.NoError(t, err)
		require.EqualValues(t, key, e.Value)
	}
}

package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// transactWithReadLocks runs a transaction whose optimistic attempts have a conflict.
func transactWithReadLocks(t *testing.T, kv, rival *paxoskv.Store, keys []any, change func(*paxoskv.Txn)) {
	t.Helper()
	ctx, attempts := apptest.Context(t), 0
	busy, err := rival.Set(ctx, "busy", 0)
	require.NoError(t, err)
	require.NoError(t, kv.Transact(ctx, append(keys, "busy"), func(tx *paxoskv.Txn, _ []paxoskv.Entry) (err error) {
		attempts++
		if attempts <= 2 {
			busy, err = rival.Swap(ctx, busy, 0)
			return err
		}
		change(tx)
		return nil
	}))
	locked, err := kv.Get(ctx, "busy")
	require.NoError(t, err)
	require.NotEqual(t, busy.Rev, locked.Rev, "the transaction has taken no read lock")
}

func TestReadLocksKeepTiesAndGeneration(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Buckets: map[string]sup.BucketOptions{"jobs": {Emptiable: true}}})
	kv, ctx := c.Store(0).Bucket("jobs"), apptest.Context(t)
	permanent, err := kv.Put(ctx, "permanent", 1)
	require.NoError(t, err)
	lock, err := kv.Lock(ctx, "lock")
	require.NoError(t, err)
	transactWithReadLocks(t, kv, c.Store(1).Bucket("jobs"), []any{"permanent", "lock", "child", "absent"}, func(tx *paxoskv.Txn) {
		tx.IfHeld("lock", lock.Token).Create("child", 1, paxoskv.TiedToKey("lock")).Create("tied", 1, paxoskv.TiedToNode(c.Node(0).Name()))
	})
	e, err := kv.Get(ctx, "permanent")
	require.NoError(t, err)
	require.Equal(t, permanent.Rev, e.Rev)
	require.NoError(t, kv.Txn().IfHeld("lock", lock.Token).IfAbsent("absent").Commit(ctx))
	require.Subset(t, listed(t, kv), []string{"child=1", "tied=1"})

	lock.Unlock()
	expect.Eventually(t, "the child is erased with the lock", func() bool { return len(listed(t, kv)) == 3 })
	require.NoError(t, kv.Empty(ctx))
	require.Empty(t, listed(t, kv))
}

func TestWatchReportsNoGapForReadLock(t *testing.T) {
	t.Parallel()
	c, ctx := paxoskvtest.Start(t, 1), apptest.Context(t)
	kv := c.Store(0)
	_, err := kv.Set(ctx, "a", 0)
	require.NoError(t, err)
	events, err := kv.Watch(ctx, "a")
	require.NoError(t, err)
	for (<-events).Kind != paxoskv.Current {
	}
	for value := 1; value <= 20; value++ {
		transactWithReadLocks(t, kv, kv, []any{"a"}, func(tx *paxoskv.Txn) { tx.Set("a", value) })
		e := <-events
		for e.Kind == paxoskv.Chosen && e.Value == value-1 { // the watch has aborted a slow attempt
			e = <-events
		}
		require.Equal(t, []any{paxoskv.Chosen, value}, []any{e.Kind, e.Value})
	}
}

package api_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestTxnAppliesAllWritesOrNone(t *testing.T) {
	t.Parallel()
	c, ctx, ok := storetest.WithSpare(t), apptest.Context(t), succeeding(t)
	for node := range 4 {
		kv, other := c.Store(node), c.Store((node+1)%4)
		lock, err := other.Lock(ctx, "leader")
		require.NoError(t, err)
		outdated := ok(kv.Set(ctx, "from", "old"))
		from := ok(other.Set(ctx, "from", "job"))
		move := func() *paxoskv.Txn { return kv.Txn().Delete("from").Set("state", node) }
		for _, c := range []struct {
			tx   *paxoskv.Txn
			want paxoskv.ConditionError
		}{
			{move().IfHeld("leader", lock.Token+1).IfAbsent("from"), paxoskv.ConditionError{Key: "leader", Err: paxoskv.ErrErased}},
			{move().IfHeld("nobody", lock.Token), paxoskv.ConditionError{Key: "nobody", Err: paxoskv.ErrErased}},
			{move().IfUnchanged(outdated), paxoskv.ConditionError{Key: "from", Err: paxoskv.ErrChanged}},
			{move().IfUnchanged(paxoskv.Entry{Key: 7, Rev: from.Rev}), paxoskv.ConditionError{Key: 7, Err: paxoskv.ErrNotFound}},
			{move().IfAbsent("leader"), paxoskv.ConditionError{Key: "leader", Err: paxoskv.ErrChanged}},
			{move().Create("leader", 1), paxoskv.ConditionError{Key: "leader", Err: paxoskv.ErrChanged}},
		} {
			require.Equal(t, &c.want, c.tx.Commit(ctx))
			from = ok(other.Get(ctx, "from"))
			require.Equal(t, "job", from.Value)
		}
		require.NoError(t, move().IfHeld("leader", lock.Token).IfUnchanged(from).IfAbsent("nobody").
			Create("to", "job", paxoskv.TiedToKey("leader")).Commit(ctx))
		state := ok(other.Get(ctx, "state"))
		require.Equal(t, []any{node, true}, []any{state.Value, state.Ties.Mutable})
		require.Equal(t, []any{"leader"}, ok(other.Get(ctx, "to")).Ties.Keys)
		require.NoError(t, other.Txn().IfAbsent("from").IfAbsent("nobody").Commit(ctx))
		lock.Unlock()
		requireErasedSoon(t, kv, "to")
	}
	stats := &bucket.OfNode(c.Node(0)).Driver.Stats.Txns
	require.Equal(t, []uint64{2, 6}, []uint64{stats.Commits.Load(), stats.Conflicts.Load()})
}

func TestTxnIsRefusedBeforeAnythingIsWritten(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv, ctx, ok := apptest.Handle(t, n), apptest.Context(t), succeeding(t)
	fixed, before := ok(kv.Put(ctx, "fixed", 1)), ok(kv.Set(ctx, "a", 1))
	ok(kv.Set(ctx, "large", make([]byte, 1500<<10)))
	withSteps := func(n int) *paxoskv.Txn {
		tx := kv.Txn().Set("a", 2)
		for i := 1; i < n; i++ {
			tx.Set(i, make([]byte, 16_000))
		}
		return tx
	}
	for name, c := range map[string]struct {
		tx   *paxoskv.Txn
		want error
	}{
		"129 steps":         {withSteps(129), paxoskv.ErrTooLarge},
		"large value":       {withSteps(1).Set("b", make([]byte, 2<<20)), paxoskv.ErrTooLarge},
		"large old value":   {withSteps(1).Set("large", make([]byte, 600<<10)), paxoskv.ErrTooLarge},
		"permanent key":     {withSteps(1).Set("fixed", 2), paxoskv.ErrRefused},
		"permanent delete":  {withSteps(1).Delete("fixed"), paxoskv.ErrRefused},
		"two writes":        {withSteps(1).Delete("a"), paxoskv.ErrInvalidValue},
		"tie to a new key":  {withSteps(2).Create("b", 1, paxoskv.TiedToKey(1)), paxoskv.ErrInvalidValue},
		"past deadline":     {withSteps(1).Create("b", 1, paxoskv.Until(time.Unix(1, 0))), paxoskv.ErrInvalidValue},
		"not a term":        {withSteps(1).Set("b", make(chan int)), paxoskv.ErrBadTerm},
		"an unknown bucket": {kv.Bucket("none").Txn().Set("a", 2), paxoskv.ErrUnknownBucket},
	} {
		require.ErrorIs(t, c.tx.Commit(ctx), c.want, name)
		require.Equal(t, before.Rev, ok(kv.Get(ctx, "a")).Rev, name)
	}
	require.NoError(t, kv.Txn().Commit(ctx))
	require.NoError(t, withSteps(127).IfUnchanged(fixed).Commit(ctx))
}

func TestTextTxnUsesBinaries(t *testing.T) {
	t.Parallel()
	kv, ctx, ok := apptest.Handle(t, apptest.Store(t)), apptest.Context(t), succeeding(t)
	require.NoError(t, kv.Text().Transact(ctx, []any{"a"}, func(tx *paxoskv.Txn, _ []paxoskv.Entry) error {
		tx.Set("a", "x").Set("number", 1)
		return nil
	}))
	require.Equal(t, []byte("x"), ok(kv.Get(ctx, []byte("a"))).Value)
	require.Equal(t, &paxoskv.ConditionError{Key: "a", Err: paxoskv.ErrChanged}, kv.Text().Txn().IfAbsent("a").Commit(ctx))
	require.ErrorIs(t, kv.Text().Txn().Set("number", "2").Commit(ctx), paxoskv.ErrRefused)
}

func balanceOf(e paxoskv.Entry) (balance int) {
	if e.Value != nil && e.Decode(&balance) != nil {
		panic(fmt.Sprint("not a balance: ", e.Value))
	}
	return balance
}

// transfer moves one unit between two accounts, which start at zero.
func transfer(ctx context.Context, kv *paxoskv.Store, from, to any) error {
	return kv.Transact(ctx, []any{from, to}, func(tx *paxoskv.Txn, entries []paxoskv.Entry) error {
		for i, e := range entries {
			tx.Set(e.Key, balanceOf(e)+2*i-1)
		}
		return nil
	})
}

func TestConcurrentTransfersLoseNothing(t *testing.T) {
	c, ctx := storetest.WithSpare(t), apptest.Context(t)
	const transfers = 30
	errUneven := errors.New("the sum is not zero")
	var clients sync.WaitGroup
	for client := range 8 {
		clients.Go(func() {
			kv := c.Store(client % 4)
			for range transfers {
				assert.NoError(t, transfer(ctx, kv, client%2, 2))
				assert.NoError(t, kv.Transact(ctx, []any{0, 1, 2}, func(_ *paxoskv.Txn, entries []paxoskv.Entry) error {
					sum := 0
					for _, e := range entries {
						sum += balanceOf(e)
					}
					if sum != 0 {
						return errUneven
					}
					return nil
				}))
			}
		})
	}
	clients.Wait()
	require.Equal(t, 8*transfers, balanceOf(succeeding(t)(c.Store(0).Get(ctx, 2))))
}

func TestTransactReturnsErrorsOfItsFunction(t *testing.T) {
	t.Parallel()
	kv, ctx := apptest.Handle(t, apptest.Store(t)), apptest.Context(t)
	errOwn := errors.New("insufficient funds")
	require.Equal(t, errOwn, kv.Transact(ctx, []any{"a", "b"}, func(tx *paxoskv.Txn, _ []paxoskv.Entry) error {
		require.ErrorIs(t, tx.Set("a", 1).Commit(ctx), paxoskv.ErrInvalidValue)
		return errOwn
	}))
	require.Equal(t, &paxoskv.ConditionError{Key: "leader", Err: paxoskv.ErrErased},
		kv.Transact(ctx, []any{"a", "b"}, func(tx *paxoskv.Txn, _ []paxoskv.Entry) error {
			tx.Set("a", 1).IfHeld("leader", 1)
			return nil
		}))
	require.Zero(t, storetest.Count(t, kv.Keys(ctx)))
}

// Each kind of write runs in a loop on the key "hot", against a loop of another kind on another
// node.
func TestContendedWritesShareTheKey(t *testing.T) {
	parts.Long(t)
	c := apptest.Cluster(t, 3)
	writes := map[string]func(context.Context, *paxoskv.Store) error{
		"update": func(ctx context.Context, kv *paxoskv.Store) error {
			_, err := kv.Update(ctx, "hot", increment)
			return err
		},
		"commit": func(ctx context.Context, kv *paxoskv.Store) error {
			return kv.Txn().Set("hot", 0).Set("cold", 0).Commit(ctx)
		},
		"transact": func(ctx context.Context, kv *paxoskv.Store) error { return transfer(ctx, kv, "hot", "other") },
	}
	for _, pair := range [][2]string{{"update", "commit"}, {"update", "transact"}, {"commit", "transact"}, {"transact", "transact"}} {
		t.Run(fmt.Sprint(pair), func(t *testing.T) {
			ctx := apptest.Context(t)
			var counts [2]atomic.Int64
			var loops sync.WaitGroup
			for i, name := range pair {
				loops.Go(func() {
					for min(counts[0].Load(), counts[1].Load()) < 200 {
						if !assert.NoError(t, writes[name](ctx, c.Store(i))) {
							return
						}
						counts[i].Add(1)
					}
				})
			}
			loops.Wait()
			share := float64(min(counts[0].Load(), counts[1].Load())) / float64(counts[0].Load()+counts[1].Load())
			t.Logf("the slower loop has made %.0f %% of the writes", 100*share)
			require.Greater(t, share, 0.06)
		})
	}
}

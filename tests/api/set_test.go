package api_test

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestSetCreatesOrReplacesOnAnyNode(t *testing.T) {
	t.Parallel()
	c, ctx, ok := storetest.WithSpare(t), apptest.Context(t), succeeding(t)
	for i := range 8 {
		e := ok(c.Store(i%4).Set(ctx, "k", i))
		require.Equal(t, []any{i, i%4 == 0, true}, []any{e.Value, e.Created, e.Ties.Mutable})
		require.Equal(t, i, ok(c.Store((i+1)%4).Get(ctx, "k")).Value)
		if i == 3 {
			require.NoError(t, c.Store(1).Delete(ctx, e))
		}
	}
}

func TestSetTakesNoKeyFromItsHolder(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv, ctx, ok := apptest.Handle(t, n), apptest.Context(t), succeeding(t)
	ok(kv.Put(ctx, "permanent", 1))
	_, err := kv.Set(ctx, "permanent", 2)
	require.ErrorIs(t, err, paxoskv.ErrRefused)

	ties := []paxoskv.PutOption{paxoskv.TiedToPID(apptest.Spawn(t, n).Self()), paxoskv.TiedToPID(apptest.Spawn(t, n).Self()),
		paxoskv.TiedToNode(n.Name()), paxoskv.TiedToKey("permanent"), paxoskv.TTL(time.Hour)}
	for key, own := range ties {
		first := ok(kv.Set(ctx, key, 1, own))
		for i, other := range append(ties, paxoskv.Mutable()) {
			if i != key {
				_, err := kv.Set(ctx, key, 2, other)
				require.ErrorIs(t, err, paxoskv.ErrLocked, "tie %d, set with %d", key, i)
			}
		}
		require.Equal(t, first.Since, ok(kv.Set(ctx, key, 3, own)).Since)
	}
}

func TestDeleteKeyErasesAnyEntryOnAnyNode(t *testing.T) {
	t.Parallel()
	c, ctx, ok := storetest.WithSpare(t), apptest.Context(t), succeeding(t)
	for i := range 4 {
		ok(c.Store(i).Set(ctx, "k", 1))
		ok(c.Store((i+1)%4).Set(ctx, "k", 2))
		require.NoError(t, c.Store(i).DeleteKey(ctx, "k"))
		require.ErrorIs(t, c.Store((i+2)%4).DeleteKey(ctx, "k"), paxoskv.ErrNotFound)
	}
	kv := c.Store(0)
	ok(kv.Put(ctx, "permanent", 1))
	require.ErrorIs(t, kv.DeleteKey(ctx, "permanent"), paxoskv.ErrRefused)
	require.ErrorIs(t, kv.DeleteKey(ctx, make(chan int)), paxoskv.ErrBadTerm)

	l, err := kv.Text().Lock(ctx, "lock")
	require.NoError(t, err)
	require.ErrorIs(t, c.Store(1).DeleteKey(ctx, "lock"), paxoskv.ErrNotFound, "it is another key without Text")
	require.NoError(t, c.Store(1).Text().DeleteKey(ctx, "lock"))
	expect.Receive(t, "the loss of the lock", l.Context().Done())
	require.ErrorIs(t, context.Cause(l.Context()), paxoskv.ErrErased)
}

func TestDeletePrefixErasesOnlyMutableKeys(t *testing.T) {
	t.Parallel()
	kv, ctx, ok := apptest.Handle(t, apptest.Store(t)), apptest.Context(t), succeeding(t)
	for i := range 200 {
		ok(kv.Set(ctx, etf.Tuple{"job", i}, i))
	}
	ok(kv.Set(ctx, etf.Tuple{"jobs"}, 0))
	ok(kv.Put(ctx, etf.Tuple{"job", "permanent"}, 0))
	l, err := kv.Lock(ctx, etf.Tuple{"job", "lock"})
	require.NoError(t, err)
	for _, prefix := range []any{nil, "", []byte{}, etf.Tuple{}, etf.Atom("job")} {
		_, _, err := kv.DeletePrefix(ctx, prefix)
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue, "%v", prefix)
	}
	deleted, kept, err := kv.DeletePrefix(ctx, etf.Tuple{"job"})
	require.NoError(t, err)
	require.Equal(t, []int{200, 2, 3}, []int{deleted, kept, storetest.Count(t, kv.Scan(ctx))})
	require.NoError(t, l.Context().Err())
}

// The spare has not learned the entry, so its put finds it.
func TestSetOfUnknownKeyNeedsNoRead(t *testing.T) {
	t.Parallel()
	c, ctx, ok := storetest.WithSpare(t), apptest.Context(t), succeeding(t)
	for _, node := range []int{0, 3} {
		reads := &bucket.OfNode(c.Node(node)).Driver.Stats.Gets
		before := reads.Load()
		require.Equal(t, node == 0, ok(c.Store(node).Set(ctx, "k", node)).Created)
		require.Equal(t, before, reads.Load())
	}
}

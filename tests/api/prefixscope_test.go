package api_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestDeletePrefixStaysWithinPrefixOfHandle(t *testing.T) {
	t.Parallel()
	kv, ctx, ok := apptest.Handle(t, apptest.Store(t)), apptest.Context(t), succeeding(t)
	for _, c := range []struct {
		handle          *paxoskv.Store
		inside, outside any
	}{
		{kv.WithPrefix("tenant/"), "tenant/tmp/", "tmp/"},
		{kv.WithPrefix("tenant/"), "tenant/", "ten"},
		{kv.WithPrefix("a/"), "a/", []byte("a/")},
		{kv.WithPrefix("b/").Text(), []byte("b/tmp/"), "tmp/"},
		{kv.Text().WithPrefix([]byte("c/")), "c/tmp/", "tmp/"},
		{kv.WithPrefix("d/").WithPrefix("d/e/"), "d/e/f", "d/f"},
		{kv.WithPrefix(etf.Tuple{"job"}), etf.Tuple{"job", 1}, etf.Tuple{"jobs"}},
	} {
		ok(c.handle.Set(ctx, c.inside, 1))
		ok(c.handle.Set(ctx, c.outside, 1))
		_, _, err := c.handle.DeletePrefix(ctx, c.outside)
		require.ErrorIs(t, err, paxoskv.ErrInvalidValue, "%v", c.outside)
		deleted, _, err := c.handle.DeletePrefix(ctx, c.inside)
		require.NoError(t, err)
		require.Equal(t, 1, deleted)
		ok(c.handle.Get(ctx, c.outside))
	}
}

func TestEmptyKeepsKeysOutsidePrefixOfHandle(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t, app.NewWith(app.Options{Size: 1, InMemory: true}, map[string]sup.BucketOptions{"jobs": {Emptiable: true}}))
	kv, ctx, ok := apptest.Handle(t, n).Bucket("jobs").Text(), apptest.Context(t), succeeding(t)
	require.NoError(t, kv.WaitForBucket(ctx))
	ok(kv.Put(ctx, "tenant/a", 1))
	other := ok(kv.Set(ctx, "other", 1))
	require.ErrorIs(t, kv.WithPrefix("tenant/").Empty(ctx), paxoskv.ErrRefused)
	require.Equal(t, 2, storetest.Count(t, kv.Scan(ctx)))

	require.NoError(t, kv.Delete(ctx, other))
	require.NoError(t, kv.WithPrefix("tenant/").Empty(ctx))
	require.Zero(t, storetest.Count(t, kv.Scan(ctx)))
}

package api_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestFullStoreServesAllThatDoesNotGrowTheData(t *testing.T) {
	t.Parallel()
	c := apptest.ClusterWith(t, 1, paxoskvtest.Options{
		Store:   app.Options{DataDir: t.TempDir(), Limits: paxoskv.Limits{Stored: 100_000, Cache: 1}},
		Buckets: map[string]sup.BucketOptions{"Bulk": {Emptiable: true}}})
	kv, ctx, ok := c.Store(0), apptest.Context(t), succeeding(t)
	value, bulk := make([]byte, 2500), kv.Bucket("Bulk")
	ok(kv.Set(ctx, "a", value))
	lease := ok(kv.Put(ctx, "lease", value, paxoskv.TTL(time.Hour)))
	var err error
	for i := 0; err == nil && i < 100; i++ {
		_, err = bulk.Put(ctx, i, value)
	}
	require.ErrorIs(t, err, paxoskv.ErrFull)
	require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.ErrorContains(t, err, "limit stored")

	require.Equal(t, value, ok(bulk.Put(ctx, 0, "other")).Value)
	ok(kv.RenewFor(ctx, lease, 2*time.Hour))
	before := ok(kv.Set(ctx, "a", value))
	require.ErrorIs(t, kv.Txn().Set("a", value).Create("b", 1).Commit(ctx), paxoskv.ErrFull)
	require.Equal(t, before.Rev, ok(kv.Get(ctx, "a")).Rev)
	require.NoError(t, kv.Txn().IfAbsent("c").Delete("a").Create("b", value).Commit(ctx))
	lock, err := kv.TryLock(ctx, "lock")
	require.NoError(t, err)
	defer lock.Unlock()
	session, err := kv.NewSession(ctx)
	require.NoError(t, err)
	defer session.Close()
	require.NoError(t, kv.Register(ctx, "name", session.PID()))

	require.NoError(t, bulk.Empty(ctx))
	expect.Eventually(t, "writes resume", func() (bool, any) {
		_, err := bulk.Put(ctx, "new", value)
		return err == nil, err
	})
}

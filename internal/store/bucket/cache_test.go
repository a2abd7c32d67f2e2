package bucket_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// putMutableKey creates the mutable key "k", and returns its encoding and its entry.
func putMutableKey(t *testing.T, b *bucket.Bucket) (paxos.Key, *paxos.Entry) {
	q := bucket.Query{Key: "k", Value: "v"}
	q.Mutable()
	a, err := bucket.Propose(apptest.Context(t), b, q)
	require.NoError(t, err)
	key, err := b.Key(q.Key)
	require.NoError(t, err)
	return key, &a.Entry
}

func isInCache(b *bucket.Bucket, key paxos.Key) bool {
	e, _ := bucket.CacheOf(b).Get(key)
	return e != nil
}

func TestMemberStoresMutableEntryOnce(t *testing.T) {
	t.Parallel()
	net, buckets := buckettest.NewNet(t, 3, 3, nil)
	key, e := putMutableKey(t, buckets[0])
	for _, b := range buckets {
		expect.Eventually(t, "the acceptor alone has the entry", func() bool {
			_, err := bucket.Read(t.Context(), b, bucket.Query{Key: "k"}) // repairs a member that has missed the put
			known, _ := b.Known(key)
			return err == nil && known != nil && !isInCache(b, key)
		})
	}
	net.Cut(buckets[1], buckets[0], true)
	net.Cut(buckets[1], buckets[2], true)
	a, err := bucket.Read(apptest.Context(t), buckets[1], bucket.Query{Key: "k", Stale: true, Policy: driver.Return})
	require.NoError(t, err)
	require.True(t, a.Stale)
	require.Equal(t, *e, a.Entry)
}

// The cache has an entry that the acceptor has missed, or an older one whose notification came
// late.
func TestKnownIsTheLaterOfCacheAndAcceptor(t *testing.T) {
	t.Parallel()
	host := buckettest.Alone(t, driver.Options{})
	cfg, _, _ := host.Driver.Membership()
	key, e := putMutableKey(t, host.Bucket)
	earlier, later := *e, *e
	earlier.Rev.Counter--
	later.Rev.Counter++
	for _, c := range []struct{ cached, want *paxos.Entry }{{&earlier, e}, {&later, &later}} {
		require.True(t, bucket.CacheOf(host.Bucket).Add(paxos.Learned{Cluster: cfg.Cluster, Key: key, Entry: c.cached}))
		known, final := host.Bucket.Known(key)
		require.Equal(t, c.want, known)
		require.False(t, final)
	}
}

func TestFirstReadOfPermanentKeyNeedsNoOperation(t *testing.T) {
	t.Parallel()
	b, ctx := buckettest.Alone(t, driver.Options{}).Bucket, apptest.Context(t)
	_, err := bucket.Propose(ctx, b, bucket.Query{Key: "k", Value: "v"})
	require.NoError(t, err)
	require.True(t, bucket.BeginRead(ctx, b, bucket.Query{Key: "k"}).Done())
}

func TestStaleReadDoesNotReturnDeletedEntry(t *testing.T) {
	t.Parallel()
	b, ctx := buckettest.Alone(t, driver.Options{}).Bucket, apptest.Context(t)
	_, e := putMutableKey(t, b)
	_, err := bucket.Delete(ctx, b, bucket.Query{Key: "k"}, e.Rev)
	require.NoError(t, err)
	_, err = bucket.Read(ctx, b, bucket.Query{Key: "k", Stale: true})
	require.ErrorIs(t, err, status.ErrNotFound)
}

func TestStoppedBucketServesNoRememberedEntry(t *testing.T) {
	t.Parallel()
	b := buckettest.Alone(t, driver.Options{}).Bucket
	putMutableKey(t, b)
	b.MarkStopped()
	_, err := bucket.Read(apptest.Context(t), b, bucket.Query{Key: "k", Stale: true})
	require.ErrorIs(t, err, status.ErrUnknownBucket)
}

func TestTransactionStartsFromRememberedEntry(t *testing.T) {
	t.Parallel()
	b := buckettest.Alone(t, driver.Options{}).Bucket
	key, e := putMutableKey(t, b)
	var first atomic.Pointer[paxos.Request]
	require.NoError(t, bucket.CommitThrough(apptest.Context(t), b, setSteps("w", "k", "other"), func(r paxos.Request) {
		if r.Key == key {
			first.CompareAndSwap(nil, &r)
		}
	}))
	require.True(t, first.Load().Swaps())
	require.Equal(t, e.Rev, first.Load().Rev)
}

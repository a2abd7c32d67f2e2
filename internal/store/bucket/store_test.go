package bucket_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A program that starts one node after another keeps none of their stores.
func TestStoreOfStoppedNodeIsReleased(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	host.Node.Connect(host.Driver, "other@host")
	require.True(t, host.Driver.Linked("other@host"))
	cfg, _, _ := host.Driver.Membership()
	require.True(t, bucket.CacheOf(host.Bucket).Add(paxos.Learned{Cluster: cfg.Cluster, Key: "k", Entry: &paxos.Entry{Value: "v"}}))

	host.Driver.Close()
	bucket.Deregister(host.Store)
	require.Empty(t, host.Driver.Peers().Connections())
	cached, _ := bucket.CacheOf(host.Bucket).Get("k")
	require.Nil(t, cached)
	require.Nil(t, bucket.Any(host.Name()))
}

// The ticker of a store that was never attached does not keep it in memory.
func TestUnattachedStoreIsReleased(t *testing.T) {
	forgotten := make(chan struct{})
	func() {
		p := &drivertest.Process{On: drivertest.NodeName(t)}
		host := bucket.Of(&drivertest.Node{Called: p.On}, p)
		runtime.AddCleanup(host, func(c chan struct{}) { close(c) }, forgotten)
		host.Driver.Close()
		bucket.Deregister(host)
	}()
	require.Eventually(t, func() bool {
		runtime.GC()
		select {
		case <-forgotten:
			return true
		default:
			return false
		}
	}, expect.Timeout, time.Millisecond)
}

// A batch reports an entry of the former cluster after another batch has switched the cache to the
// new one.
func TestEntryOfFormerClusterIsNotCached(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	cfg, _, _ := host.Driver.Membership()
	key, err := host.Bucket.Key("k")
	require.NoError(t, err)
	bucket.CacheOf(host.Bucket).SetCluster(cfg.Cluster + 2)
	entry := &paxos.Entry{Rev: paxos.Ballot{Counter: 9, Proposer: host.Driver.Self()}, Value: "\x83a\x01"}
	bucket.ListenerOf(host.Store).Learned([]paxos.Learned{{Cluster: cfg.Cluster, Key: key, Entry: entry}})
	_, final := host.Bucket.Known(key)
	require.False(t, final)
}

// actorPut puts a key as a gen_server request does, under the context of the bucket's proposer.
func actorPut(b *bucket.Bucket, key any) error {
	_, err := buckettest.Put(b.ProposerContext(), b, bucket.Query{Key: key, Value: 1})
	return err
}

func TestActorPutFailsWithoutProposer(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	host.Bucket.Close(bucket.Proposer)
	require.ErrorIs(t, actorPut(host.Bucket, 1), status.ErrClosed)
	require.Nil(t, host.Store.Bucket("B"), "a bucket that lacks an actor is not up")
	host.Open("B", bucket.Proposer)
	require.NoError(t, actorPut(host.Bucket, 1))
}

func TestActorPutReturnsWheneverProposerRestarts(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	for i := range 1000 {
		done := make(chan error, 1)
		go func() { done <- actorPut(host.Bucket, i) }()
		host.Open("B", bucket.Proposer)
		if err := expect.Receive(t, "the result of the put", done); err != nil && !errors.Is(err, status.ErrIndeterminate) {
			require.ErrorIs(t, err, status.ErrClosed)
		}
	}
}

// A proposer that crashed has not called Close. Its successor cancels its requests, and the bucket
// stays available.
func TestProposerRestartCancelsRequestsOfPredecessor(t *testing.T) {
	host := buckettest.Alone(t, driver.Options{})
	bucket.BackdateProposerExit(host.Bucket)
	before := host.Bucket.ProposerContext()
	host.Open("B", bucket.Proposer)
	require.Equal(t, status.ErrClosed, context.Cause(before))
	require.NoError(t, host.Bucket.ProposerContext().Err())
	require.False(t, bucket.Gone(host.Bucket))
}

func TestStoppedBucketCancelsOnlyItsOwnCalls(t *testing.T) {
	host := buckettest.Start(t, driver.Options{Size: 3}) // without a quorum, calls stay pending
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	stopped := bucket.BeginRead(ctx, host.Bucket, bucket.Query{Key: 1})
	other := bucket.BeginRead(ctx, buckettest.Open(host.Store, "C"), bucket.Query{Key: 1})
	host.Bucket.MarkStopped()
	_, err := stopped.Wait(ctx)
	require.ErrorIs(t, err, status.ErrUnknownBucket)
	_, err = bucket.Read(ctx, host.Bucket, bucket.Query{Key: 2})
	require.ErrorIs(t, err, status.ErrUnknownBucket)
	cancel(errGone)
	_, err = other.Wait(ctx)
	require.ErrorIs(t, err, errGone)
}

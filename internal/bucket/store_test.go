package bucket_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// A program that starts one node after another keeps none of their stores.
func TestStoreOfStoppedNodeIsReleased(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	h.Node.Connect(h, "other@host")
	require.True(t, h.Linked("other@host"))
	cfg, _, _ := h.Membership()
	require.True(t, bucket.CacheOf(h.Bucket).Add(paxos.Learned{Cluster: cfg.Cluster, Key: "k", Entry: &paxos.Entry{Value: "v"}}))

	h.Close()
	bucket.Forget(h.Store)
	require.Empty(t, h.Peers().Connections())
	cached, _ := bucket.CacheOf(h.Bucket).Get("k")
	require.Nil(t, cached)
	require.Nil(t, bucket.Any(h.Name()))
}

// That also holds for one that never began: its clock does not keep it.
func TestStoreThatNeverBegan(t *testing.T) {
	forgotten := make(chan struct{})
	func() {
		p := &drivertest.Process{On: drivertest.NodeName(t)}
		h := bucket.Of(&drivertest.Node{Called: p.On}, p)
		runtime.AddCleanup(h, func(c chan struct{}) { close(c) }, forgotten)
		h.Close()
		bucket.Forget(h)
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

// A batch reports an entry of the former cluster after another batch has switched the cache to the new one.
func TestEntryOfFormerClusterIsNotCached(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	cfg, _, _ := h.Membership()
	key, err := h.Bucket.Key("k")
	require.NoError(t, err)
	bucket.CacheOf(h.Bucket).SetCluster(cfg.Cluster + 2)
	entry := &paxos.Entry{Rev: paxos.Ballot{Counter: 9, Proposer: h.Self()}, Value: "\x83a\x01"}
	bucket.ListenerOf(h.Store).Learned([]paxos.Learned{{Cluster: cfg.Cluster, Key: key, Entry: entry}})
	_, final := h.Bucket.Remembered(key)
	require.False(t, final)
}

// actorPut puts a key as a gen_server request does, under the context of the bucket's proposer.
func actorPut(b *bucket.Bucket, key any) error {
	_, err := buckettest.Put(b.ProposerContext(), b, bucket.Query{Key: key, Value: 1})
	return err
}

func TestActorPutFailsWithoutProposer(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	h.Bucket.Close(bucket.Proposer)
	require.ErrorIs(t, actorPut(h.Bucket, 1), status.ErrClosed)
	require.Nil(t, h.Store.Bucket("B"), "a bucket that lacks an actor is not up")
	h.Open("B", bucket.Proposer)
	require.NoError(t, actorPut(h.Bucket, 1))
}

func TestActorPutReturnsWheneverProposerRestarts(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	for i := range 1000 {
		done := make(chan error, 1)
		go func() { done <- actorPut(h.Bucket, i) }()
		h.Open("B", bucket.Proposer)
		if err := expect.Receive(t, "the result of the put", done); err != nil && !errors.Is(err, status.ErrIndeterminate) {
			require.ErrorIs(t, err, status.ErrClosed)
		}
	}
}

// A proposer that crashed has not called Close. Its successor cancels its requests, and the bucket stays available.
func TestProposerRestartCancelsRequestsOfPredecessor(t *testing.T) {
	h := buckettest.Alone(t, driver.Options{})
	bucket.BackdateProposerExit(h.Bucket)
	before := h.Bucket.ProposerContext()
	h.Open("B", bucket.Proposer)
	require.Equal(t, status.ErrClosed, context.Cause(before))
	require.NoError(t, h.Bucket.ProposerContext().Err())
	require.False(t, bucket.Gone(h.Bucket))
}

func TestStoppedBucketCancelsOnlyItsOwnCalls(t *testing.T) {
	h := buckettest.Start(t, driver.Options{Size: 3}) // without a quorum, calls stay pending
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	stopped := bucket.BeginRead(ctx, h.Bucket, bucket.Query{Key: 1})
	other := bucket.BeginRead(ctx, buckettest.Open(h.Store, "C"), bucket.Query{Key: 1})
	h.Bucket.Stopped()
	_, err := stopped.Wait(ctx)
	require.ErrorIs(t, err, status.ErrUnknownBucket)
	_, err = bucket.Read(ctx, h.Bucket, bucket.Query{Key: 2})
	require.ErrorIs(t, err, status.ErrUnknownBucket)
	cancel(errGone)
	_, err = other.Wait(ctx)
	require.ErrorIs(t, err, errGone)
}

package coord_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func lockAndUnlock(t *testing.T, l coord.SessionLock) {
	t.Helper()
	token, err := acquire(t, l, time.Minute)
	require.NoError(t, err)
	require.NoError(t, l.Unlock(t.Context(), token))
}

func requireFree(t *testing.T, l coord.SessionLock) {
	t.Helper()
	_, err := bucket.Read(t.Context(), l.Bucket, bucket.Query{Key: l.Key})
	require.ErrorIs(t, err, status.ErrNotFound)
}

// The request stalls between its check and its put, on each member and on a spare.
func TestStalledRequestFailsOnlyAfterUnlockOfItsSession(t *testing.T) {
	cluster, nodes := storetest.WithSpare(t), make([]*bucket.Bucket, 4)
	for i := range nodes {
		nodes[i] = bucket.OfNode(cluster.Node(i)).Bucket(bucket.DefaultBucket)
	}
	s, err := coord.OpenSession(t.Context(), nodes[0], "owner", time.Hour)
	require.NoError(t, err)
	other, err := coord.OpenSession(t.Context(), nodes[0], "owner", time.Hour)
	require.NoError(t, err)
	for i, stalled := range nodes {
		key, elsewhere := fmt.Sprint("job", i), nodes[(i+1)%len(nodes)]
		lock := lockOf(stalled, s, key)
		for _, wait := range []time.Duration{0, time.Minute} {
			earlier, err := lock.Request(t.Context(), time.Now())
			require.NoError(t, err)
			lockAndUnlock(t, lockOf(elsewhere, s, key))
			_, err = earlier.Acquire(t.Context(), "value", wait)
			require.ErrorIs(t, err, status.ErrBusy)
			requireFree(t, lock)

			later, err := lock.Request(t.Context(), time.Now())
			require.NoError(t, err)
			lockAndUnlock(t, lockOf(elsewhere, other, key))
			lockAndUnlock(t, lockOf(elsewhere, s, "another key"))
			_, err = later.Acquire(t.Context(), "value", wait)
			require.NoError(t, err)
			require.NoError(t, lock.Unlock(t.Context(), 0))
		}
	}
}

func TestQueuedRequestDoesNotAcquireAfterUnlock(t *testing.T) {
	b, holder := lockedBySession(t)
	s, err := coord.OpenSession(t.Context(), b, "owner", time.Hour)
	require.NoError(t, err)
	lock, results := lockOf(b, s, "k"), make(chan error, 2)
	for range 2 {
		go func() {
			_, err := acquire(t, lock, time.Minute)
			results <- err
		}()
	}
	expect.Eventually(t, "both requests are queued", func() bool { return b.Store().Waiters() == 2 })
	require.NoError(t, lockOf(b, holder, "k").Unlock(t.Context(), 0))
	require.NoError(t, expect.Receive(t, "the first result", results))
	require.NoError(t, lock.Unlock(t.Context(), 0))
	if err := expect.Receive(t, "the second result", results); err != nil { // or it has shared the tenure
		require.ErrorIs(t, err, status.ErrBusy)
	}
	requireFree(t, lock)
}

func TestRequestWithDelayedFirstCheckFailsAfterUnlock(t *testing.T) {
	b, s := lockedBySession(t)
	lock, arrived := lockOf(b, s, "k"), time.Now().Add(-time.Second)
	_, err := lock.Request(t.Context(), arrived)
	require.NoError(t, err)
	_, err = lock.Request(t.Context(), arrived.Add(-time.Hour))
	require.ErrorIs(t, err, status.ErrBusy, "the record of an unlock may have expired")
	require.NoError(t, lock.Unlock(t.Context(), 0))
	_, err = lock.Request(t.Context(), arrived)
	require.ErrorIs(t, err, status.ErrBusy)
}

func TestUnlockWithTokenKeepsLaterAcquisition(t *testing.T) {
	b, s := lockedBySession(t)
	lock := lockOf(b, s, "k")
	first, err := acquire(t, lock, 0)
	require.NoError(t, err)
	require.NoError(t, lock.Unlock(t.Context(), first))
	second, err := acquire(t, lock, 0)
	require.NoError(t, err)
	require.ErrorIs(t, lock.Unlock(t.Context(), first), status.ErrErased)
	require.NoError(t, lock.Unlock(t.Context(), second))
}

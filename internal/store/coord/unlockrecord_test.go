package coord_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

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
	expect.Eventually(t, "both requests are queued", func() bool { return b.Store().Driver.Waiters() == 2 })
	unlock(t, lockOf(b, holder, "k"))
	require.NoError(t, expect.Receive(t, "the first result", results))
	unlock(t, lock)
	if err := expect.Receive(t, "the second result", results); err != nil { // or it has shared the tenure
		require.ErrorIs(t, err, status.ErrBusy)
	}
	_, err = bucket.Read(t.Context(), b, bucket.Query{Key: "k"})
	require.ErrorIs(t, err, status.ErrNotFound)
}

func TestRequestWithDelayedFirstCheckFailsAfterUnlock(t *testing.T) {
	b, s := lockedBySession(t)
	lock, arrived := lockOf(b, s, "k"), time.Now().Add(-time.Second)
	_, err := lock.Request(t.Context(), arrived, 0)
	require.NoError(t, err)
	_, err = lock.Request(t.Context(), arrived.Add(-time.Hour), 0)
	require.ErrorIs(t, err, status.ErrBusy, "the record of an unlock may have expired")
	unlock(t, lock)
	_, err = lock.Request(t.Context(), arrived, 0)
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
	require.ErrorIs(t, lock.Unlock(t.Context(), 0), coord.ErrTokenRequired)
	require.NoError(t, lock.Unlock(t.Context(), second))
}

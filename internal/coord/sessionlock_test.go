package coord_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/coord"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// lockedBySession returns a bucket in which a new session holds the key "k".
func lockedBySession(t *testing.T) (*bucket.Bucket, *coord.Session) {
	_, bs := buckettest.NewNet(t, 1, 1, nil)
	s, err := coord.OpenSession(t.Context(), bs[0], "owner", time.Hour)
	require.NoError(t, err)
	_, err = s.Lock(t.Context(), "k", 1, time.Minute)
	require.NoError(t, err)
	return bs[0], s
}

func TestFreeLockAndUnlockReadOnlyTheLock(t *testing.T) {
	b, s := lockedBySession(t)
	require.ErrorIs(t, coord.UnlockInSession(t.Context(), b, s.ID, "another owner", "k"), coord.ErrForeignSession)
	stats := &b.Store().Stats
	quorumReads := func() uint64 { return stats.Gets.Load() - stats.GetsKnown.Load() }
	before := quorumReads()
	_, err := s.Lock(t.Context(), "free", 1, 0)
	require.NoError(t, err)
	require.NoError(t, coord.UnlockInSession(t.Context(), b, s.ID, "owner", "free"))
	require.Equal(t, before+1, quorumReads())
}

func TestSessionThatEndsWhileItWaitsGetsNoLock(t *testing.T) {
	b, holder := lockedBySession(t)
	waiter, err := coord.OpenSession(t.Context(), b, "owner", time.Hour)
	require.NoError(t, err)
	result := make(chan error, 1)
	go func() {
		_, err := waiter.Lock(t.Context(), "k", 2, time.Minute)
		result <- err
	}()
	expect.Eventually(t, "the session is queued", func() bool { return b.Store().Waiters() == 1 })
	require.NoError(t, waiter.Close(t.Context()))
	require.NoError(t, coord.UnlockInSession(t.Context(), b, holder.ID, "owner", "k"))
	require.ErrorIs(t, expect.Receive(t, "the result", result), status.ErrErased)
}

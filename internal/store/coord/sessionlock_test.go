package coord_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func lockOf(b *bucket.Bucket, s *coord.Session, key string) coord.SessionLock {
	return coord.SessionLock{Bucket: b, Session: s.ID, Owner: "owner", Key: key}
}

// acquire makes a lock request, and returns the fencing token.
func acquire(t *testing.T, l coord.SessionLock, wait time.Duration) (uint64, error) {
	r, err := l.Request(t.Context(), time.Now(), wait)
	if err != nil {
		return 0, err
	}
	since, err := r.Acquire(t.Context(), "value")
	return since.Counter, err
}

// unlock releases the current acquisition of a lock.
func unlock(t *testing.T, l coord.SessionLock) {
	held, err := bucket.Read(t.Context(), l.Bucket, bucket.Query{Key: l.Key})
	require.NoError(t, err)
	require.NoError(t, l.Unlock(t.Context(), held.Since().Counter))
}

// lockedBySession returns a bucket in which a new session holds the key "k".
func lockedBySession(t *testing.T) (*bucket.Bucket, *coord.Session) {
	_, bs := buckettest.NewNet(t, 1, 1, nil)
	s, err := coord.OpenSession(t.Context(), bs[0], "owner", time.Hour)
	require.NoError(t, err)
	_, err = acquire(t, lockOf(bs[0], s, "k"), time.Minute)
	require.NoError(t, err)
	return bs[0], s
}

func TestFreeLockAndUnlockReadEachKeyOnce(t *testing.T) {
	b, s := lockedBySession(t)
	foreign := coord.SessionLock{Bucket: b, Session: s.ID, Owner: "another owner", Key: "k"}
	require.ErrorIs(t, foreign.Unlock(t.Context(), 0), coord.ErrForeignSession)
	stats := &b.Store().Driver.Stats
	quorumReads := func() uint64 { return stats.Gets.Load() - stats.GetsKnown.Load() }
	before := quorumReads()
	token, err := acquire(t, lockOf(b, s, "free"), 0)
	require.NoError(t, err)
	require.NoError(t, lockOf(b, s, "free").Unlock(t.Context(), token))
	require.Equal(t, before+3, quorumReads(), "the session, the unlock record and the lock")
}

func TestSessionThatEndsWhileItWaitsGetsNoLock(t *testing.T) {
	b, holder := lockedBySession(t)
	waiter, err := coord.OpenSession(t.Context(), b, "owner", time.Hour)
	require.NoError(t, err)
	result := make(chan error, 1)
	go func() {
		_, err := acquire(t, lockOf(b, waiter, "k"), time.Minute)
		result <- err
	}()
	expect.Eventually(t, "the session is queued", func() bool { return b.Store().Driver.Waiters() == 1 })
	require.NoError(t, waiter.Close(t.Context()))
	unlock(t, lockOf(b, holder, "k"))
	require.ErrorIs(t, expect.Receive(t, "the result", result), status.ErrErased)
}

package api_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func sessionLock(b *bucket.Bucket, s *coord.Session, key string) coord.SessionLock {
	return coord.SessionLock{Bucket: b, Session: s.ID, Owner: "owner", Key: key}
}

func lockAndUnlock(t *testing.T, l coord.SessionLock) {
	t.Helper()
	r, err := l.Request(t.Context(), time.Now(), time.Minute)
	require.NoError(t, err)
	since, err := r.Acquire(t.Context(), "value")
	require.NoError(t, err)
	require.NoError(t, l.Unlock(t.Context(), since.Counter))
}

// The request stalls between its check and its put, on each member and on a spare.
func TestStalledRequestFailsOnlyAfterUnlockByItsSession(t *testing.T) {
	t.Parallel()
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
		lock := sessionLock(stalled, s, key)
		for _, wait := range []time.Duration{0, time.Minute} {
			earlier, err := lock.Request(t.Context(), time.Now(), wait)
			require.NoError(t, err)
			lockAndUnlock(t, sessionLock(elsewhere, s, key))
			_, err = earlier.Acquire(t.Context(), "value")
			require.ErrorIs(t, err, status.ErrBusy)
			_, err = bucket.Read(t.Context(), stalled, bucket.Query{Key: key})
			require.ErrorIs(t, err, status.ErrNotFound)

			later, err := lock.Request(t.Context(), time.Now(), wait)
			require.NoError(t, err)
			lockAndUnlock(t, sessionLock(elsewhere, other, key))
			lockAndUnlock(t, sessionLock(elsewhere, s, "another key"))
			since, err := later.Acquire(t.Context(), "value")
			require.NoError(t, err)
			require.NoError(t, lock.Unlock(t.Context(), since.Counter))
		}
	}
}

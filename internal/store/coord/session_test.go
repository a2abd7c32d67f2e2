package coord_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

func TestWrongEstimateOfQuorumTimeEndsNoSession(t *testing.T) {
	b, s := lockedBySession(t)
	s.TTL = time.Minute // the renewal does not extend the deadline, as after one that a wrong clock has postponed
	b.Store().Driver.Clocks.Record(b.Store().Name(), time.Now(), 3*time.Hour, time.Microsecond)
	require.ErrorIs(t, s.Renew(t.Context()), status.ErrIndeterminate)
	require.NoError(t, s.Close(t.Context()))
	require.ErrorIs(t, s.Renew(t.Context()), status.ErrErased)
}

func TestWrongEstimateOfQuorumTimeEndsNoWait(t *testing.T) {
	b, _ := lockedBySession(t)
	waiter, err := coord.OpenSession(t.Context(), b, "owner", time.Hour)
	require.NoError(t, err)
	b.Store().Driver.Clocks.Record(b.Store().Name(), time.Now(), 3*time.Hour, time.Microsecond)
	_, err = acquire(t, lockOf(b, waiter, "k"), 600*time.Millisecond) // long enough to subscribe to the session's end
	require.ErrorIs(t, err, status.ErrLocked)
}

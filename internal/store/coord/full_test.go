package coord_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

func TestFullNodeOpensSessionsAndPausesForBackups(t *testing.T) {
	t.Parallel()
	b := buckettest.Alone(t, driver.Options{Limits: driver.Limits{Stored: 1}}).Bucket
	_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: "k", Value: 1})
	require.ErrorIs(t, err, status.ErrFull)
	_, err = coord.OpenSession(t.Context(), b, "owner", time.Minute)
	require.NoError(t, err)
	_, err = bucket.PauseCommits(t.Context(), b, []byte("backup"))
	require.NoError(t, err)
}

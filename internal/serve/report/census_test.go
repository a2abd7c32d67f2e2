package report

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestCensusPausesOnlyInALargeStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		batches := func(ctx context.Context, keysPerSlot int) int {
			starts := make(map[time.Time]bool)
			scanPaced(ctx, func(int) int {
				starts[time.Now()] = true
				return keysPerSlot
			})
			return len(starts)
		}
		require.Equal(t, 1, batches(t.Context(), 0))
		require.Equal(t, paxos.Slots/2, batches(t.Context(), censusBatch/2))
		require.Equal(t, paxos.Slots, batches(t.Context(), 2*censusBatch))

		stopped, stop := context.WithCancel(t.Context())
		stop()
		require.Equal(t, 1, batches(stopped, censusBatch), "the census outlasts its store")
	})
}

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDamageIsRepairedOrReported(t *testing.T) {
	const seeds = 80
	stats := runSeeds(t, Damage, 1, seeds, time.Time{}).Damage
	for _, n := range []int{stats.Values, stats.Restored, stats.Rejoins, stats.Fetched, stats.Reaccepted, stats.Copied, stats.Withheld,
		stats.Failed, stats.Deleted, stats.Stranded} {
		require.Positive(t, n, "%+v", stats)
	}
	require.Less(t, stats.Unrecoverable, seeds/10)
}

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The profile has surveys of every kind and with every result, and they decide most keys despite
// its faults.
func TestSurveysDecideMostKeys(t *testing.T) {
	stats := runSeeds(t, Surveys, 1, 30, time.Time{}).Surveys
	for _, n := range []int{stats.Found, stats.NotFound, stats.Undecided, stats.Ranges, stats.ForWatches} {
		require.Positive(t, n, "%+v", stats)
	}
	require.Greater(t, stats.Found+stats.NotFound, stats.Undecided)
}

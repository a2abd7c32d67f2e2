package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEvictionsReadValuesAndSendStubs(t *testing.T) {
	stats := runSeeds(t, Evictions, 1, 60, time.Time{}).Evictions
	for _, n := range []int{stats.Reads, stats.Overtaken, stats.StubReplies, stats.StubResults} {
		require.Positive(t, n, "%+v", stats)
	}
}

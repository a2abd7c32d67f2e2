package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestRepairProfilesCoverTheirRules(t *testing.T) {
	parts.Long(t)
	stats := runSeeds(t, Repairs, 1, 100, time.Time{}).Repairs
	require.Positive(t, stats.Proven)
	require.Positive(t, stats.Inherited)
	require.Positive(t, stats.VotesInMerges)
	require.Positive(t, stats.FaultsInMerges)
	require.Positive(t, stats.Ahead)
	require.Positive(t, runSeeds(t, OneDisk, 1, 100, time.Time{}).Repairs.FromFormer)
}

package sim

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Intents occur in merges, resizes, provisional votes, disks, watches and listings.
func TestTransactionsCoverEveryCounter(t *testing.T) {
	parts.Long(t)
	stats := runSeeds(t, Transactions, 1, 60, time.Time{})
	for field, count := range reflect.ValueOf(stats.Txns).Fields() {
		require.Positive(t, count.Int(), field.Name)
	}
}

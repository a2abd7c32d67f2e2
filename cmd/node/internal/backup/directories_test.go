package backup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSalvageSummaryAdvisesOnlyForKeysToCheck(t *testing.T) {
	require.Equal(t, "keys saved: 9, keys to check: 0", salvageSummary(9, 0))
	require.Regexp(t, `^keys saved: 9, keys to check: 2; .*after the restore`, salvageSummary(9, 2))
}

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFillsRefuseWrites(t *testing.T) {
	require.Positive(t, runSeeds(t, Fills, 1, 60, time.Time{}).Refused)
}

package hosting

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAlarmsThatFailTogetherRetryApart(t *testing.T) {
	for failures, bounds := range map[uint64][2]float64{0: {0.5, 1.5}, 3: {4, 12}, math.MaxUint64: {30, 60}} {
		tenths := make(map[int]bool)
		for range 1000 {
			position := (alarmBackoff(failures).Seconds() - bounds[0]) / (bounds[1] - bounds[0])
			require.InDelta(t, 0.5, position, 0.5)
			tenths[int(10*position)] = true
		}
		require.Len(t, tenths, 10)
	}
}

package hosting

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAlarmsThatFailTogetherRetryApart(t *testing.T) {
	for failures, mean := range map[uint64]time.Duration{0: time.Second, 3: 8 * time.Second, math.MaxUint64: 40 * time.Second} {
		tenths := make(map[time.Duration]bool)
		for range 1000 {
			delay := alarmBackoff(failures)
			require.InDelta(t, mean, delay, float64(mean/2))
			tenths[delay/(mean/10)] = true
		}
		require.Len(t, tenths, 10)
	}
}

package proposer

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBaseRTTDoesNotGrowUnderLoad(t *testing.T) {
	var b baseRTT
	add := func(times int, sample int64, loaded bool, want int64) {
		t.Helper()
		for range times {
			b.add(sample, loaded)
		}
		require.Equal(t, want, b.value)
	}
	add(1, 900, true, 0) // one sample is not enough
	add(1, 50, true, 50)
	add(100, 90, true, 50)
	add(1, 40, true, 40)
	add(raisingSamples-1, 90, false, 40)
	add(1, 90, true, 40) // load restarts the count
	add(raisingSamples-1, 90, false, 40)
	add(1, 40, false, 40) // and so does a fast sample
	add(1, 80, false, 40)
	add(raisingSamples-1, 90, false, 80)
}

func TestQuorumBaseRTTFollowsNearestConnectedQuorum(t *testing.T) {
	const disconnected = -1
	for name, c := range map[string]struct {
		need  int
		bases []int64
		want  int64
	}{
		"single member":            {0, nil, 0},
		"both are far":             {1, []int64{50, 50}, 50},
		"one is near":              {1, []int64{200, 1}, 1},
		"too few samples":          {2, []int64{50, 0, 0, 0}, 0},
		"second of four decides":   {2, []int64{200, 10, 100, 20}, 20},
		"near one is disconnected": {1, []int64{disconnected, 200}, 200},
	} {
		x := rttEstimator{need: c.need}
		for _, base := range c.bases {
			m := memberRTT{up: true, base: baseRTT{value: base}}
			if base == disconnected {
				m = memberRTT{base: baseRTT{value: 1}}
			}
			x.members = append(x.members, m)
		}
		require.Equal(t, c.want, x.quorumBaseRTT(), name)
	}
}

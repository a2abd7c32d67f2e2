package parts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestConsecutiveSamplesCoverEverythingOnce(t *testing.T) {
	const shares = 4
	var seeds []uint64
	selections := 0
	for s := Sample(7); s < 7+shares; s++ {
		first, count := s.Seeds(10, shares)
		for i := range count {
			seeds = append(seeds, first+i)
		}
		if s.Has("search", shares) {
			selections++
		}
	}
	require.ElementsMatch(t, []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, seeds)
	require.Equal(t, 1, selections)
}

func TestEverythingRunsWithoutSample(t *testing.T) {
	t.Setenv(SampleEnv, "")
	first, count := CurrentSample(t).Seeds(10, 4)
	require.Equal(t, []uint64{1, 10}, []uint64{first, count})
	require.True(t, CurrentSample(t).Has("search", 1000))
}

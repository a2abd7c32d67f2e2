package status

import (
	"maps"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLabelsBeyondLimitShareOneValue(t *testing.T) {
	var counts Labeled[int]
	require.Empty(t, maps.Collect(counts.All()))
	for range 2 {
		for i := range maxLabels + 5 {
			*counts.Of(strconv.Itoa(i))++
		}
	}
	all := maps.Collect(counts.All())
	require.Len(t, all, maxLabels+1)
	require.Equal(t, 2, *all["0"])
	require.Equal(t, 10, *all[OtherLabel])
}

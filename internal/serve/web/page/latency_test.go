package page

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func TestLatencyBuckets(t *testing.T) {
	require.True(t, slices.IsSorted(status.LatencyBounds[:]))
	var h status.Histogram
	for _, d := range []time.Duration{-1, 0, 10 * time.Microsecond, 10*time.Microsecond + 1, 10 * time.Second, time.Hour} {
		h.Observe(d)
	}
	c := h.Read()
	last := len(status.LatencyBounds)
	require.Equal(t, []uint64{3, 1, 1, 1}, []uint64{c.Buckets[0], c.Buckets[1], c.Buckets[last-1], c.Buckets[last]})
	require.EqualValues(t, 6, c.Total())
	require.EqualValues(t, 4, c.UpTo(time.Millisecond))

	h.Observe(time.Millisecond)
	later := h.Read().Since(c)
	require.EqualValues(t, 1, later.Total())
	require.Equal(t, time.Millisecond, later.Sum)
}

func TestLatencyQuantile(t *testing.T) {
	var h status.Histogram
	require.Zero(t, h.Read().Quantile(0.5))
	for range 98 {
		h.Observe(60 * time.Microsecond)
	}
	h.Observe(4 * time.Millisecond)
	h.Observe(time.Minute)
	c := h.Read()
	require.InDelta(t, 60*time.Microsecond, c.Quantile(0.5), float64(time.Microsecond))
	require.Equal(t, 5*time.Millisecond, c.Quantile(0.99))
	require.Equal(t, 10*time.Second, c.Quantile(1))
}

func TestLatencyAllocatesNothing(t *testing.T) {
	var h status.Histogram
	require.Zero(t, testing.AllocsPerRun(100, func() { h.Since(status.Monotonic()) }))
}

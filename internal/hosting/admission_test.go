package hosting

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/status"
)

func TestEstimateIgnoresOneStall(t *testing.T) {
	var times serviceTimes
	times.add(time.Minute)
	for range minSamples - 1 {
		require.Zero(t, times.estimate(10))
		times.add(time.Millisecond)
	}
	require.Equal(t, 10*time.Millisecond, times.estimate(10))
	for range maxSamples {
		times.add(time.Second)
	}
	require.Equal(t, 10*time.Second, times.estimate(10))
}

func TestAdmissionByDeadline(t *testing.T) {
	h := &Host{stats: new(status.KindStats), spec: spec{Options: Options{Shutdown: 6 * time.Hour}}}
	s := (&tenure{host: h, slots: make(map[string]*slot)}).newSlot("id")
	for range 6 {
		s.times.add(time.Hour)
		s.waiting.push(new(attempt))
	}
	within := func(op Op, d time.Duration) *attempt {
		return &attempt{Request: Request{Op: op}, deadline: time.Now().Add(d)}
	}
	require.True(t, s.admits(within(Call, 9*time.Hour)))
	require.False(t, s.admits(within(Call, 7*time.Hour)))
	require.True(t, s.admits(within(Cast, 5*time.Hour)), "it is acknowledged after 3 h")
	require.False(t, s.admits(within(Cast, 3*time.Hour)))
	require.True(t, s.admits(within(Delete, time.Minute)))

	a := within(Call, 30*time.Minute)
	require.Empty(t, s.refusal(a, time.Now()))
	a.hasWaited = true
	require.Equal(t, busy, s.refusal(a, time.Now()))
	require.EqualValues(t, 1, h.stats.Refusals.Load())
	require.Equal(t, unavailable, s.refusal(a, time.Now().Add(time.Hour)))
}

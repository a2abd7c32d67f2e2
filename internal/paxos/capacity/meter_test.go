package capacity_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// SetLimits always evaluates the state, so the second meter skips nothing.
func TestSkippedEvaluationsChangeNoDecision(t *testing.T) {
	chance := rand.New(rand.NewPCG(1, 1))
	size := func() int64 { return chance.Int64N(1 << chance.IntN(36)) }
	var lazy, eager capacity.Meter
	var limits capacity.Limits
	var usage capacity.Usage
	skipped := 0
	for i := range 50_000 {
		if i%10 == 0 {
			limits = capacity.Limits{Disk: size(), DiskUsed: usage.Stored, Durable: usage.Stored}
			lazy.SetLimits(limits)
			eager.SetLimits(limits)
		} else {
			usage.Stored = max(usage.Stored+chance.Int64N(2*mb)-mb, 0)
			usage.Footprint = usage.Stored
			usage.Heap++
			if !lazy.SetUsage(&usage) {
				skipped++
			}
			eager.SetUsage(&usage)
			eager.SetLimits(limits)
		}
		growth := size()
		require.Equal(t, eager.Space(), lazy.Space())
		require.Equal(t, eager.HasRoomFor(growth), lazy.HasRoomFor(growth))
		require.Equal(t, eager.CanSurvive(growth), lazy.CanSurvive(growth))
	}
	require.Greater(t, skipped, 100)
}

package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// Without marks, a rolled-back member breaks its promises, and the checks of safety find that.
func TestRollbacksAreUnsafeWithoutMarks(t *testing.T) {
	parts.Long(t)
	rules := []string{"a promise fell", "a promise that is not kept", "agreement", "not linearizable"}
	for seed := uint64(1); seed <= 300; seed++ {
		o := Draw(Rollbacks, seed)
		o.Marks = false
		if _, v := Run(o, nil); v != nil && slices.Contains(rules, v.Rule) {
			t.Logf("seed %d: %v", seed, v)
			return
		}
	}
	t.Fatal("no schedule broke a rule of safety")
}

// A schedule ends at a rollback that cannot be detected, so those must be the exception.
func TestMostRollbacksAreDetected(t *testing.T) {
	parts.Long(t)
	stats := runSeeds(t, Rollbacks, 1, 200, time.Time{})
	require.Greater(t, stats.Rejoins, 2*stats.Undetectable)
}

// In this schedule c is rolled back, loses its seat and takes a new one. Then b restarts with marks
// of c's first seat.
func TestMarksOfAnEarlierSeatAreNoEvidence(t *testing.T) {
	runSeeds(t, Rollbacks, 103566, 1, time.Time{})
}

package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestVacanciesProfileVacatesAndRefillsSeats(t *testing.T) {
	parts.Long(t)
	total := runSeeds(t, Vacancies, 1, 60, time.Time{})
	stats := total.Vacancies
	require.Greater(t, stats.Vacated, total.Schedules/2)
	require.Positive(t, stats.Second)
	require.Positive(t, stats.Retaken)
	require.Positive(t, stats.Refilled)
	require.Positive(t, stats.Collected)
	require.Positive(t, stats.Absences)
	require.Positive(t, stats.LostDisks)
}

// The schedules that vacate seats for lack of room keep all of them if there is enough.
func TestOutagesVacateNoSeatWithAmpleRoom(t *testing.T) {
	parts.Long(t)
	for seed := uint64(1); seed <= 20; seed++ {
		o := Draw(Vacancies, seed)
		o.Room, o.LongAbsence, o.Refills, o.Faults[faultResize] = ampleRoom, false, false, 0
		stats, v := Run(o, nil)
		require.Nil(t, v, "seed %d", seed)
		require.Zero(t, stats.Vacancies.Vacated, "seed %d", seed)
	}
}

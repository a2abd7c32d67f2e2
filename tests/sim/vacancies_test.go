package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestVacanciesProfileVacatesAndRefillsSeats(t *testing.T) {
	parts.Long(t)
	total := runSeeds(t, Vacancies, 1, 200, time.Time{})
	stats := total.Vacancies
	require.Greater(t, stats.Vacated, total.Schedules/2)
	require.Positive(t, stats.Second)
	require.Positive(t, stats.Hanging)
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

// A member has voted to vacate a seat, and stops before that is chosen. The absent member returns,
// and the writes continue without the voter. When the voter is back but has not caught up, the
// third member loses its disk. Its replacement finds the vote, and has to complete it.
func TestUndecidedVacancyLosesNoKey(t *testing.T) {
	for seed := uint64(1); seed <= 120; seed++ {
		o := interruption{change: changeNamed("vacate"), seed: seed}.begin(nil)
		w, absent := o.w, o.w.hostOf("c")
		o.retired = true
		w.turnover.runWhile(60, func() bool { return w.faulty })
		for w.violation == nil && !slices.ContainsFunc(w.hosts, (*host).hasStoredConfigVote) {
			w.runEvent()
		}
		require.Nil(t, w.violation, "seed %d", seed)
		voter, victim := w.hostOf("a"), w.hostOf("b")
		if victim.hasStoredConfigVote() {
			voter, victim = victim, voter
		}
		w.setLink(voter, victim, false)
		voter.running.crash()
		absent.start(3)
		w.turnover.put(func(*call) {})
		w.runUntil(w.now + 600)

		w.opt.SlowCopies, w.forbidsBootstrap = 300, true
		w.setLink(voter, victim, true)
		voter.start(3)
		require.True(t, w.await(progressTimeout, w.allConnected), "seed %d", seed)
		victim.running.crash()
		victim.wipe()
		victim.start(3)
		w.runUntil(w.now + 1500)

		w.heal()
		w.requireProgress()
		if w.violation == nil {
			w.checkHistories()
		}
		require.Nil(t, w.verdict(), "seed %d", seed)
	}
}

// hasStoredConfigVote reports whether the host's disk has a vote on the next configuration.
func (h *host) hasStoredConfigVote() bool {
	for _, write := range slices.Backward(h.disk.writes) {
		if write.Kind == paxos.WriteMember {
			return write.Member.Next.Vote.Config != nil
		}
	}
	return false
}

package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// leaseTTL is long enough for a spare to read the key twice, in milliseconds.
const leaseTTL = 4000

// newLaggingLease returns a scenario whose spare holds a key with a deadline, and gets no
// inventory.
func newLaggingLease(t *testing.T, seed uint64) (s *holderScenario, put *call, deadline int64) {
	s = newHolderScenario(t, seed, 3, 1)
	s.dropInventories = true
	deadline = s.node.running.clockNow() + leaseTTL
	return s, s.putTied(s.node.running, "x", deadlineTie(deadline)), deadline
}

// requireNoticeBy runs until all clocks have passed a deadline. holder.onLoss reports an early
// notice.
func (s *holderScenario) requireNoticeBy(deadline int64) {
	hasPassed := s.await(progressTimeout, func() bool {
		return !slices.ContainsFunc(s.hosts, func(h *host) bool { return !s.clockReached(h, deadline+2) })
	})
	require.Nil(s.t, s.violation, "seed %d", s.opt.Seed)
	require.True(s.t, hasPassed, "seed %d", s.opt.Seed)
	require.True(s.t, s.holders[0].notified, "seed %d: the holder outlasts its deadline", s.opt.Seed)
}

func TestHolderOnLaggingSpareIsNotifiedAtDeadline(t *testing.T) {
	for seed := range uint64(10) {
		s, _, deadline := newLaggingLease(t, seed)
		s.requireNoticeBy(deadline)
	}
}

func TestHolderOnLaggingSpareFollowsRenewalOfMember(t *testing.T) {
	for seed := range uint64(10) {
		s, first, deadline := newLaggingLease(t, seed)
		s.runUntil(s.now + leaseTTL/2)
		deadline += leaseTTL
		renewal := &call{w: s.world, put: true, key: "x", on: s.hosts[0].running, over: first, value: "renewed",
			ties: []paxos.Tie{deadlineTie(deadline)}}
		s.puts[renewal.value] = renewal
		renewal.start()
		require.True(t, s.await(leaseTTL/4, func() bool { return renewal.mine }), "seed %d", seed)
		s.holders[0].ties = renewal.ties // so a notice at the first deadline is a violation
		s.requireNoticeBy(deadline)
	}
}

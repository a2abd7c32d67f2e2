package hosting

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// simulatedCall is a call that arrives and takes its time on a simulated clock.
type simulatedCall struct{ arrival, cost, timeout time.Duration }

// simulate serves calls in order, and counts their results.
func simulate(calls []simulatedCall) map[verdict]int {
	e := &hostedEntity{mandate: &mandate{host: &Host{stats: new(status.KindStats)}}}
	results, start := make(map[verdict]int), time.Unix(0, 0)
	now := start
	for _, c := range calls {
		a := &attempt{Request: Request{Op: Call}, arrivedAt: start.Add(c.arrival), deadline: start.Add(c.arrival + c.timeout)}
		if a.arrivedAt.After(now) {
			now = a.arrivedAt
		}
		if v := e.refusal(a, now); v != "" {
			results[v]++
			continue
		}
		now = now.Add(c.cost)
		e.overload.onEnded(a, now)
		if now.Before(a.deadline) {
			results[succeeded]++
		} else {
			results[indeterminate]++
		}
	}
	return results
}

func TestOverloadedEntityWorksForWaitingCallers(t *testing.T) {
	const timeout, capacity = time.Second, 10000
	for _, cost := range []time.Duration{timeout / 1000, timeout / 100, timeout / 10, timeout / 4} {
		for _, factor := range []time.Duration{2, 10} {
			var calls []simulatedCall
			for i := range factor * capacity {
				calls = append(calls, simulatedCall{i * cost / factor, cost, timeout})
			}
			require.Greater(t, simulate(calls)[succeeded], capacity*8/10, "cost %v at %d times the capacity", cost, factor)
		}
	}
}

// Neither a call that is slow by itself nor one that expires in the queue shows an overload.
func TestLateCallsSucceedWithoutOverload(t *testing.T) {
	calls := []simulatedCall{{cost: 4 * time.Second, timeout: 3 * time.Second}, {timeout: 3 * time.Second}}
	for range 50 {
		calls = append(calls, simulatedCall{timeout: DefaultTimeout})
	}
	require.Equal(t, map[verdict]int{indeterminate: 1, unavailable: 1, succeeded: 50}, simulate(calls))
}

func TestOverloadEndsAlthoughQueueRemains(t *testing.T) {
	require.Equal(t, map[verdict]int{succeeded: 3, indeterminate: 1, busy: 1}, simulate([]simulatedCall{
		{cost: 3 * time.Second, timeout: time.Minute},
		{cost: 2 * time.Second, timeout: 4 * time.Second},
		{timeout: 6 * time.Second},
		{cost: 40 * time.Second, timeout: time.Minute},
		{timeout: time.Minute},
	}))
}

func TestWaitingDeletesDoNotKeepOutForcedOne(t *testing.T) {
	s := hostedEntity{dismissals: make([]*attempt, maxEntityRequests)}
	require.False(t, s.admits(&attempt{Request: Request{Op: Delete}}))
	require.True(t, s.admits(&attempt{Request: Request{Op: Delete, Force: true}}))
}

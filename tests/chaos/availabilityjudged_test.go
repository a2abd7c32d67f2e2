//go:build linux

package chaos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// The calls in this file last from second 100 to second 110. The Erlang nodes run on machine 3.

func faultOf(why string, a, b int, from, to float64) *disturbance {
	return &disturbance{a: a, b: b, from: int64(from * 1e9), to: int64(to * 1e9), why: why}
}

func isolationOf(machine int) (ds []*disturbance) {
	for other := range 4 {
		if other != machine {
			ds = append(ds, faultOf("isolate", machine, other, 101, 120))
		}
	}
	return ds
}

func threeMembers(ds ...*disturbance) *availability {
	return &availability{record: record{nodes: 3, size: 3, disturbances: ds}, names: []string{"n0", "n1", "n2"}}
}

func judgeCall(a *availability, node string, o transfers.Outcome) ([]string, judgedCalls) {
	return a.judge([]*transfers.Call{{Node: node, Begin: time.Unix(100, 0), End: time.Unix(110, 0), Outcome: o, Hosts: []string{"n1"}}})
}

func TestKeyedCallMustSucceedWhileQuorumAndHostAreReachable(t *testing.T) {
	type faults = []*disturbance
	for name, c := range map[string]struct {
		faults
		inGo, inErlang bool
	}{
		"no fault":                       {nil, true, true},
		"another member crashes":         {faults{faultOf("crash", 1, all, 101, 0)}, true, true},
		"another member is paused":       {faults{faultOf("pause", 1, all, 101, 120)}, true, true},
		"another member is isolated":     {isolationOf(1), true, true},
		"the Erlang hosts are isolated":  {isolationOf(3), true, false},
		"the Go caller is isolated":      {isolationOf(0), false, true},
		"the Go caller is killed":        {faults{faultOf("kill", 0, all, 109, 120)}, false, true},
		"it is killed after the call":    {faults{faultOf("kill", 0, all, 111, 120)}, true, true},
		"it has just restarted":          {faults{faultOf("kill", 0, all, 90, 97)}, false, true},
		"it has restarted long before":   {faults{faultOf("kill", 0, all, 90, 95)}, true, true},
		"the other members are apart":    {faults{faultOf("cut", 1, 2, 90, 120)}, true, true},
		"the Go caller misses one host":  {faults{faultOf("oneway", 0, 1, 90, 120)}, false, true},
		"it misses that host briefly":    {faults{faultOf("cut", 0, 1, 101, 101.2)}, true, true},
		"it may not have reconnected":    {faults{faultOf("cut", 0, 1, 80, 90)}, false, true},
		"a short partition has healed":   {faults{faultOf("cut", 0, 1, 95, 96)}, true, true},
		"both other members fail":        {faults{faultOf("kill", 1, all, 101, 102), faultOf("pause", 2, all, 105, 107)}, false, false},
		"one fails, and the rest splits": {faults{faultOf("kill", 0, all, 101, 120), faultOf("cut", 1, 2, 105, 107)}, false, false},
	} {
		for node, mustSucceed := range map[string]bool{"n0": c.inGo, "erlang": c.inErlang} {
			findings, _ := judgeCall(threeMembers(c.faults...), node, transfers.Indeterminate)
			assert.Equal(t, mustSucceed, len(findings) > 0, "%s, for %s", name, node)
		}
	}
}

func TestKeyedCallNeedsOwnHostRoomAndAnyQuorum(t *testing.T) {
	isJudged := func(a *availability) bool {
		_, j := judgeCall(a, "n0", transfers.Refused)
		return j.calls == 1
	}
	a := threeMembers()
	a.hostFaults = []hostFault{{"n1", faultOf("stop", 0, 0, 101, 102)}, {"erlang", faultOf("kill", 0, 0, 101, 102)}}
	assert.True(t, isJudged(a))
	a.hostFaults[0].node = "n0"
	assert.False(t, isJudged(a))

	a = threeMembers(faultOf("cut", 0, 1, 80, 95))
	a.mayBeFull, a.settled = true, 99e9
	assert.True(t, isJudged(a))
	a.disturbances, a.settled = nil, 101e9
	assert.False(t, isJudged(a))

	a = threeMembers(faultOf("kill", 1, all, 101, 120), faultOf("kill", 2, all, 101, 120))
	a.nodes, a.names = 4, append(a.names, "n3")
	assert.False(t, isJudged(a), "the two nodes that run may include the spare")
}

func TestJudgeCountsCrashesAndExcuses(t *testing.T) {
	a := threeMembers(faultOf("kill", 1, all, 101, 120), faultOf("kill", 2, all, 112, 120))
	findings, j := judgeCall(a, "n0", transfers.Rejected)
	assert.Empty(t, findings)
	assert.Equal(t, judgedCalls{calls: 1, crashed: 1, crashedInHandler: 1}, j)

	a = threeMembers()
	findings, _ = judgeCall(a, "n0", transfers.Expired)
	assert.Len(t, findings, 1)
	a.clocks = []clock{{machine: 1, from: 101e9, offset: 50e9}}
	findings, j = judgeCall(a, "n0", transfers.Expired)
	assert.Empty(t, findings)
	assert.Equal(t, judgedCalls{calls: 1, throughout: 1, expired: 1}, j)
	findings, _ = judgeCall(a, "n0", transfers.Indeterminate)
	assert.Len(t, findings, 1)

	a.stalls = []*disturbance{faultOf("", 0, 0, 105, 106)}
	findings, j = judgeCall(a, "n0", transfers.Indeterminate)
	assert.Empty(t, findings)
	assert.Equal(t, 1, j.stalled)
}

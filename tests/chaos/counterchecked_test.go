//go:build linux

package chaos

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/batching"
)

// added returns an increment without a receipt. It begins after all with lower numbers have ended.
func added(number int, result outcome) *increment {
	i := &increment{begin: int64(10 * number), end: int64(10*number + 5), outcome: result}
	i.Number = number
	return i
}

func counted(number, count int) *increment {
	i := added(number, found)
	i.receipt = agent.Receipt{Count: count, Node: "a", Token: 1}
	return i
}

// confirmed returns a read that has seen some increments.
func confirmed(number int, seen ...int) *increment {
	i := counted(number, len(seen))
	i.Then, i.receipt.Numbers = batching.Read, seen
	return i
}

// as returns the read as another call without a save.
func (i *increment) as(then agent.Sequel) *increment {
	i.Then = then
	if then == batching.Reject {
		i.receipt.Numbers = nil
	}
	return i
}

// failing returns a call of a handler that fails.
func failing(number int, result outcome) *increment {
	i := added(number, result)
	i.Then = batching.Fail
	return i
}

func (i *increment) by(node etf.Atom, token uint64) *increment {
	i.receipt.Node, i.receipt.Token = node, token
	return i
}

func (i *increment) endingAt(end int64) *increment {
	i.end = end
	return i
}

func TestCounterChecker(t *testing.T) {
	type calls = []*increment
	for name, c := range map[string]struct {
		calls   calls
		applied []int
		want    string
	}{
		"in order":                     {calls{counted(1, 1), counted(2, 2)}, []int{1, 2}, ""},
		"concurrent":                   {calls{counted(1, 2).endingAt(21), counted(2, 1)}, []int{2, 1}, ""},
		"refused":                      {calls{added(1, refused), counted(2, 1)}, []int{2}, ""},
		"indeterminate, never applied": {calls{added(1, unknown), counted(2, 1)}, []int{2}, ""},
		"indeterminate, applied":       {calls{added(1, unknown), counted(2, 2)}, []int{1, 2}, ""},
		"indeterminate, applied late":  {calls{added(1, unknown), counted(2, 1)}, []int{2, 1}, ""},
		"moved":                        {calls{counted(1, 1), counted(2, 2).by("b", 2), counted(3, 3).by("a", 3)}, []int{1, 2, 3}, ""},

		"overwritten":                  {calls{counted(1, 1), counted(2, 1)}, []int{2}, lostIncrement},
		"last one lost":                {calls{counted(1, 1), counted(2, 2)}, []int{1}, lostIncrement},
		"acknowledged, applied twice":  {calls{counted(1, 2)}, []int{1, 1}, repeatedIncrement},
		"indeterminate, applied twice": {calls{added(1, unknown), counted(2, 2)}, []int{1, 2, 1}, repeatedIncrement},
		"a loss that a repeat hides":   {calls{counted(1, 1), counted(2, 2)}, []int{1, 1}, repeatedIncrement},
		"refused, applied":             {calls{added(1, refused)}, []int{1}, refusedIncrement},
		"of another counter":           {calls{counted(1, 1)}, []int{1, 7}, strayIncrement},
		"counted with a lost one":      {calls{added(1, unknown), counted(2, 2)}, []int{2}, wrongCount},
		"reordered":                    {calls{counted(1, 2), counted(2, 1)}, []int{2, 1}, reorderedIncrement},
		"indeterminate, applied early": {calls{counted(1, 2), added(2, unknown)}, []int{2, 1}, reorderedIncrement},
		"lower token":                  {calls{counted(1, 1).by("a", 2), counted(2, 2)}, []int{1, 2}, staleToken},
		"same token on another node":   {calls{counted(1, 1), counted(2, 2).by("b", 1)}, []int{1, 2}, staleToken},

		"read":                     {calls{counted(1, 1), failing(2, refused), confirmed(3, 1), counted(4, 2)}, []int{1, 4}, ""},
		"concurrent read":          {calls{counted(1, 1).endingAt(21), confirmed(2)}, []int{1}, ""},
		"failed, applied":          {calls{failing(1, unknown)}, []int{1}, failedIncrement},
		"read of a lost one":       {calls{added(1, unknown), confirmed(2, 1)}, nil, unsavedRead},
		"read of an undone one":    {calls{failing(1, refused), confirmed(2, 1), counted(3, 1)}, []int{3}, unsavedRead},
		"stale after an increment": {calls{counted(1, 1), confirmed(2)}, []int{1}, staleRead},
		"rejection":                {calls{counted(1, 1), confirmed(2, 1).as(batching.Reject)}, []int{1}, ""},
		"stale rejection":          {calls{counted(1, 1), confirmed(2).as(batching.Reject)}, []int{1}, staleRead},
		"stale equal write":        {calls{counted(1, 1), confirmed(2).as(batching.Keep)}, []int{1}, staleRead},
		"stale after a read":       {calls{added(1, unknown), confirmed(2, 1), confirmed(3)}, []int{1}, staleRead},
	} {
		t.Run(name, func(t *testing.T) {
			if finding := checkCounter(c.calls, c.applied); c.want == "" {
				require.Empty(t, finding)
			} else {
				require.Contains(t, finding, c.want)
			}
		})
	}
}

func TestIdleCounterWorkloadIsReported(t *testing.T) {
	const goNode, erlangNode = "node1@h", erlangHostPrefix + "0@h"
	var calls []*increment
	// add has a host acknowledge an increment of each counter in a group.
	add := func(group, caller string, host etf.Atom) {
		for index := range minWork {
			i := counted(len(calls)+1, len(calls)+1).by(host, 1)
			i.ID, i.caller = group+counterID(index), caller
			calls = append(calls, i)
		}
	}
	require.Equal(t, "0 acknowledged increments from Go to Go", tallyCounters(calls).missing(false))
	add("a", goNode, goNode)
	require.Empty(t, tallyCounters(calls).missing(false))
	add("b", goNode, erlangNode)
	add("b", erlangNode, erlangNode)
	require.Equal(t, "0 acknowledged increments from Erlang to Go", tallyCounters(calls).missing(true))
	add("a", erlangNode, goNode)
	require.Equal(t, "0 takeovers from Go to Erlang", tallyCounters(calls).missing(true))
	add("a", goNode, erlangNode)
	require.Equal(t, "0 takeovers from Erlang to Go", tallyCounters(calls).missing(true))
	add("b", goNode, goNode)
	require.Empty(t, tallyCounters(calls).missing(true))
}

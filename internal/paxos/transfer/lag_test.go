package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// Each put reaches b or c a second late, so both have room when the cluster has none.
func TestLaggingMembersAdmitNoDataBeyondTheLimit(t *testing.T) {
	const putInterval, putsPerSecond = 20, 50
	c := newCluster(t, "a", "b", "c")
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c")
	var late [][]paxos.Envelope
	c.filter = func(e *paxos.Envelope) bool {
		i := len(late) - 1
		_, isAboutKey := paxos.KeyOf(e.Body)
		isLate := isAboutKey && e.To.Name == []string{"b", "c"}[i%2]
		if isLate {
			late[i] = append(late[i], *e)
		}
		return !isLate && drop[paxos.SummaryRequest](e)
	}
	for i := range 10 * putsPerSecond {
		late = append(late, nil)
		c.Begin(c.Nodes["a"], putOf(i, valueBytes))
		c.pass(putInterval)
		if i >= putsPerSecond {
			for _, e := range late[i-putsPerSecond] {
				c.Deliver(e)
			}
		}
	}
	require.InDelta(t, oneMB, c.count(paxos.Found)*valueBytes, oneMB/16, "the accepted bytes")
}

func TestMemberThatMissesDeletesStopsNoWrite(t *testing.T) {
	c := newFullCluster(t)
	c.pass(3000)
	c.filter = func(e *paxos.Envelope) bool {
		_, isAboutKey := paxos.KeyOf(e.Body)
		return !(isAboutKey && e.To.Name == "c") && drop[paxos.SummaryRequest](e)
	}
	c.change(paxos.Delete, 0, 10)
	c.pass(100)
	require.Less(t, c.each(c.Nodes["a"], 1000, 1001, func(paxos.Key) paxos.Request { return putOf(1000, 1) }), int64(100))
	require.Equal(t, 1, c.count(paxos.Found))
}

func TestDeletesEndTheWaitForLaggingMembers(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 100, valueBytes)
	for _, name := range []string{"a", "b", "c"} { // c becomes full last, and then hangs
		c.limit(capacity.Limits{Quota: 100 * valueBytes}, name)
	}
	c.filter = func(e *paxos.Envelope) bool { return e.To.Name != "c" && e.From.Name != "c" }
	c.change(paxos.Delete, 0, 10)
	require.Less(t, c.each(c.Nodes["a"], 1000, 1001, func(paxos.Key) paxos.Request { return putOf(1000, 1) }), int64(100))
	require.Equal(t, 1, c.count(paxos.Found))
}

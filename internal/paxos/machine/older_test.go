package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// newTwoClusters returns the cluster of a, and the younger one of x, which has a key.
func newTwoClusters(t *testing.T) *lab {
	l := running(t, 1, "a")
	older := l.Nodes["a"]
	l.Remove("a")
	l.Run(2000)
	l.start("x", 1, 1)
	l.Run(1000)
	require.True(t, l.op("x", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: paxos.MutableTies}).Mine)
	l.Join(older)
	l.Run(100)
	return l
}

// request runs a request through the whole node.
func (l *lab) request(name string, r paxos.Request) paxos.Result {
	op := l.Begin(l.Nodes[name], r)
	l.Run(500)
	return l.Results[op]
}

var newPut = paxos.Request{Kind: paxos.Put, Key: "new", Value: "v"}

func TestYoungerClusterRefusesWritesOfClients(t *testing.T) {
	l := newTwoClusters(t)
	found := l.request("x", paxos.Request{Kind: paxos.Get, Key: "k"})
	require.Equal(t, paxos.Found, found.Kind)
	for _, kind := range []paxos.Kind{paxos.Put, paxos.Swap, paxos.Delete} {
		result := l.request("x", paxos.Request{Kind: kind, Key: "k", Value: "w", Rev: found.Entry.Rev})
		require.Equal(t, paxos.Result{Op: l.LastOp, Kind: paxos.Refused}, result)
	}

	retry, internal := newPut, newPut
	retry.Earlier, internal.Internal = paxos.Window{From: 1, To: 2}, true
	require.True(t, l.request("x", retry).Sent, "an earlier attempt may have taken effect")
	require.True(t, l.request("x", internal).Mine)
	require.True(t, l.request("a", newPut).Mine)
}

func TestDisconnectedNodeOfOlderClusterCountsOnlyIfItIsASeed(t *testing.T) {
	l := newTwoClusters(t)
	l.setSeeds("x", "a")
	l.Stop("a")
	require.Equal(t, paxos.Refused, l.request("x", newPut).Kind)
	l.setSeeds("x")
	require.True(t, l.request("x", newPut).Mine)
}

// All members of an in-memory cluster stop, and two bootstrap before their spare has reconnected.
func TestSpareOfEndedClusterBlocksNoWrite(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.start("x", 1, 3)
	l.Run(2000)
	spare := l.Nodes["x"]
	for _, name := range []string{"x", "a", "b", "c"} {
		l.Stop(name)
	}
	for _, name := range []string{"a", "b"} {
		l.start(name, 2, 3)
	}
	l.Run(3000)
	l.Join(spare)
	l.Run(1000)
	require.NotEmpty(t, l.Nodes["a"].Member.Foreign())
	require.True(t, l.request("a", newPut).Mine)
}

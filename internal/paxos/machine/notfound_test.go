package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Only a voting member has merged everything that was chosen before.
func TestNonVotingMemberServesNoInventory(t *testing.T) {
	l := newLab(t, 1, "a")
	l.Run(3000)
	a := l.Nodes["a"].r
	ask := func(epoch paxos.Epoch) int {
		var out paxos.Output
		a.Step(0, paxos.Envelope{From: paxos.NodeID{Name: "c", Incarnation: 1}, To: paxos.NodeID{Name: a.self.Name}, Cluster: a.Member.Config().Cluster, Epoch: epoch,
			Body: paxos.InventoryRequest{}}, &out)
		n := 0
		for _, m := range out.Messages {
			if _, ok := m.Body.(paxos.Inventory); ok {
				n++
			}
		}
		return n
	}
	require.Equal(t, 1, ask(1))
	require.Zero(t, ask(0), "nor to one of another epoch")
	l.start("b", 1, 1)
	l.Run(1000)
	a = l.Nodes["b"].r
	require.Zero(t, ask(1), "it has no seat")
}

func TestNotFoundBoundsEarlierRevs(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	g := paxos.Tie{Kind: paxos.TieTime, Deadline: l.Now + 10}
	put := l.op("a", paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: []paxos.Tie{g}})
	require.True(t, put.Mine)
	l.Run(1000)
	res := l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"})
	require.Equal(t, paxos.NotFound, res.Kind)
	require.True(t, res.Entry.Tombstone)
	require.Equal(t, put.Entry.Rev, res.Entry.Prev)
	stone := res.Entry
	again := l.op("c", paxos.Request{Kind: paxos.Get, Key: "k"}) // by a query
	require.Equal(t, paxos.NotFound, again.Kind)
	require.Equal(t, stone, again.Entry)

	l.Run(1000) // until the tombstone is collected
	for _, n := range l.All() {
		require.Zero(t, n.r.Acceptor.Len())
	}
	res = l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"})
	require.Equal(t, paxos.NotFound, res.Kind)
	require.Nil(t, res.Entry)
	require.False(t, res.Floor.Less(stone.Rev))

	// Promises alone do not hide it.
	l.do(l.Nodes["a"], func(out *paxos.Output) {
		b := paxos.Ballot{Counter: 1 << 30, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}
		for _, n := range l.All() {
			out.Messages = append(out.Messages, paxos.Envelope{From: paxos.NodeID{Name: "a", Incarnation: 1}, To: n.id, Cluster: n.r.Member.Config().Cluster,
				Epoch: n.r.Member.Config().Epoch, Body: paxos.Prepare{Key: "k", Ballot: b}})
		}
	})
	l.Run(100)
	res = l.op("c", paxos.Request{Kind: paxos.Get, Key: "k"})
	require.Equal(t, paxos.NotFound, res.Kind)
	require.False(t, res.Floor.Less(stone.Rev))
}

package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Otherwise a quorum could suspect the ties just after it voted, and the holder would be notified
// too late.
func TestTiedPutsAreNotRelayed(t *testing.T) {
	l := newLab(t, 5, "a", "b", "c", "d", "e")
	l.Run(5000)
	b := l.Nodes["b"]
	node, key := paxos.Tie{Kind: paxos.TieNode, Node: "c", Creation: 1}, paxos.Tie{Kind: paxos.TieKey, Subject: "k", Rev: paxos.Rev{Counter: 1}}
	for i, c := range []struct {
		r        paxos.Request
		straight bool
	}{
		{paxos.Request{}, false}, {paxos.Request{Ties: []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1 << 40}}}, false},
		{paxos.Request{Ties: []paxos.Tie{node}}, true}, {paxos.Request{Ties: []paxos.Tie{key}}, true}, {paxos.Request{Ties: []paxos.Tie{key}, Relayable: true}, false},
	} {
		var out paxos.Output
		c.r.Kind, c.r.Key = paxos.Put, paxos.Key(rune('k'+i))
		b.Start(l.Now, paxos.OpID(i+1), c.r, &out)
		require.Len(t, out.Messages, 4)
		for _, e := range out.Messages {
			require.Equal(t, c.straight, e.Direct, i)
		}
	}
}

// A member suspects a disconnected node even if it reaches that node through a relay.
func TestSuspicionsFollowDirectConnections(t *testing.T) {
	l := hub(t)
	b := l.Nodes["b"]
	require.Contains(t, b.Member.Reached(), paxos.NodeID{Name: "c", Incarnation: 1})
	require.Equal(t, paxos.Suspect, b.Acceptor.Ties.State(l.Now, paxos.Tie{Kind: paxos.TieNode, Node: "c", Creation: 1}))
	b.RecordRoute("c", "a")
	require.Equal(t, paxos.Suspect, b.Acceptor.Ties.State(l.Now, paxos.Tie{Kind: paxos.TieNode, Node: "c", Creation: 1}))
}

package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// again restarts a node of the lab as the same member, from its writes.
func (l *lab) again(name string, life uint64) *labNode {
	old := l.Nodes[name]
	l.Stop(name)
	node := NewNode(old.id, uint32(life), 3, life*77, paxos.DefaultTiming)
	for w := range old.r.State {
		node.Load(w)
	}
	var out paxos.Output
	node.Continue(l.Now, paxos.NodeID{Name: name, Incarnation: life}, &out)
	l.Queue = append(l.Queue, out.Messages...)
	n := newLabNode(old.id, node)
	l.Join(n)
	return n
}

// Members that restart together wait for the node of a tie to connect. A node that has connected
// and disconnected is suspected at once.
func TestStartupGraceDelaysSuspicion(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.start("d", 9, 3)
	l.Run(1000)
	g := paxos.Tie{Kind: paxos.TieNode, Node: "d", Creation: 9}
	restart := func(key paxos.Key, life uint64) {
		require.True(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: key, Value: "1", Ties: []paxos.Tie{g}}).Mine)
		for i, name := range []string{"a", "b", "c"} {
			l.again(name, life+uint64(i))
		}
	}
	late := func(e paxos.Envelope) bool { return e.From.Name == "d" }

	restart("k", 20)
	l.RunDropping(paxos.DefaultTiming.StartupGrace/2, late)
	require.EqualValues(t, 0, l.Nodes["b"].r.Acceptor.Ties.Creation("d"))
	require.Equal(t, paxos.Found, l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)
	l.Run(2000)
	require.EqualValues(t, 9, l.Nodes["b"].r.Acceptor.Ties.Creation("d"))
	require.Equal(t, paxos.Found, l.op("b", paxos.Request{Kind: paxos.Get, Key: "k"}).Kind)

	restart("m", 30)
	l.RunDropping(paxos.DefaultTiming.StartupGrace+1000, late)
	require.Equal(t, paxos.NotFound, l.op("b", paxos.Request{Kind: paxos.Get, Key: "m"}).Kind)

	l.Run(2000)
	restart("n", 40)
	l.Run(1000)
	l.Stop("d")
	require.Equal(t, paxos.NotFound, l.op("b", paxos.Request{Kind: paxos.Get, Key: "n"}).Kind)
}

// The Hello is from an earlier incarnation of the same member.
func TestStaleHelloDoesNotRestoreOldCreation(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a, b := l.Nodes["a"], l.Nodes["b"]
	late := paxos.Envelope{From: b.id, To: paxos.NodeID{Name: "a"}, Body: paxos.Hello{Size: 3, Incarnation: 1, Creation: 1, Config: *b.r.Member.Config()}}
	l.again("b", 2)
	l.Run(1000)
	require.EqualValues(t, 2, a.r.Acceptor.Ties.Creation("b"))
	l.do(a, func(out *paxos.Output) { a.r.Step(l.Now, late, out) })
	require.EqualValues(t, 2, a.r.Acceptor.Ties.Creation("b"))
	require.True(t, a.r.Member.Connected(b.id))
}

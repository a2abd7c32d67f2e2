package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The get has to start a round while the put is in flight.
func TestGetAndPutOfOneKeyBothComplete(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	b := l.Nodes["b"]
	tied := []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1 << 60}}
	put := func(n *labNode, id paxos.OpID) {
		l.Input(n, func(out *paxos.Output) {
			n.Start(l.Now, id, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: tied}, out)
		})
	}
	put(l.Nodes["a"], 500)
	l.RunDropping(100, func(e paxos.Envelope) bool { return e.To.Name == "b" || e.To.Name == "c" && len(l.Results) > 0 })
	require.True(t, l.Results[500].Mine)

	silent := func(e paxos.Envelope) bool { return e.To.Name == "c" || e.From.Name == "c" }
	cut := false
	l.Input(b, func(out *paxos.Output) { b.Start(l.Now, 501, paxos.Request{Kind: paxos.Get, Key: "k"}, out) })
	pass := func() { // 5 ms, in which c is silent
		for ; len(l.Queue) > 0; l.Queue = l.Queue[1:] {
			if e := l.Queue[0]; !cut && !silent(e) {
				l.Deliver(e)
			}
		}
		l.Now += 5
		l.Tick(b)
	}
	pass()
	put(b, 502)
	for i := range 400 {
		cut = i < 20 // until the get stops waiting for c
		pass()
	}
	require.Equal(t, l.Results[500].Entry.Rev, l.Results[501].Entry.Rev)
	require.Equal(t, l.Results[500].Entry.Rev, l.Results[502].Entry.Rev)
}

// The node's clock was set back before it restarted, so its new member ID is lower than the old
// one. It gets its seat like any spare.
func TestNodeWithLowerIncarnationRegainsSeat(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.Stop("c")
	l.start("c", 9, 3)
	l.Run(3000)
	require.True(t, l.Nodes["c"].r.Member.Voting())
	l.Stop("c")
	l.start("c", 5, 3)
	l.Run(paxos.DefaultTiming.Replace + 3000)
	require.True(t, l.Nodes["c"].r.Member.Voting())
}

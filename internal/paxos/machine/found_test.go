package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A get of a key has to open a round while a put of that key is under way. Both get their answer.
func TestGetBesideAPutOfItsKey(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	b := l.nodes["b"]
	tied := []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1 << 60}}
	put := func(n *labNode, id paxos.OpID) {
		l.step(n, func(out *paxos.Output) {
			n.Start(l.now, id, paxos.Request{Kind: paxos.Put, Key: "k", Value: "v", Ties: tied}, out)
		})
	}
	put(l.nodes["a"], 500)
	l.runDrop(100, func(e paxos.Envelope) bool { return e.To.Name == "b" || e.To.Name == "c" && len(l.last) > 0 })
	require.True(t, l.last[500].Mine)

	silent := func(e paxos.Envelope) bool { return e.To.Name == "c" || e.From.Name == "c" }
	cut := false
	l.step(b, func(out *paxos.Output) { b.Start(l.now, 501, paxos.Request{Kind: paxos.Get, Key: "k"}, out) })
	pass := func() { // 5 ms, in which c is silent
		for ; len(l.queue) > 0; l.queue = l.queue[1:] {
			if e := l.queue[0]; !cut && !silent(e) {
				l.deliver(e)
			}
		}
		l.now += 5
		l.step(b, func(out *paxos.Output) { b.Tick(l.now, out) })
	}
	pass()
	put(b, 502)
	for i := range 400 {
		cut = i < 20 // until the get gives up waiting for c
		pass()
	}
	require.Equal(t, l.last[500].Entry.Rev, l.last[501].Entry.Rev)
	require.Equal(t, l.last[500].Entry.Rev, l.last[502].Entry.Rev)
}

// The clock of a node went back before it started again, so its identity is lower than that
// of its earlier life. It gets its seat all the same, as any waiting node does.
func TestRestartAfterTheClockWentBack(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	l.stop("c")
	l.start("c", 9, 3)
	l.run(3000)
	require.True(t, l.nodes["c"].r.Member.Voting())
	l.stop("c")
	l.start("c", 5, 3)
	l.run(paxos.DefaultTiming.Replace + 3000)
	require.True(t, l.nodes["c"].r.Member.Voting())
}

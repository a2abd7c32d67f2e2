package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// hungDisk returns a cluster of three in which no write of node a completes.
func hungDisk(t *testing.T) (*lab, *labNode) {
	l := running(t, 3, "a", "b", "c")
	a := l.Nodes["a"]
	require.True(t, a.Member.Voting())
	a.EnablePersistence()
	return l, a
}

func putOf(key string) paxos.Request {
	return paxos.Request{Kind: paxos.Put, Key: paxos.Key(key), Value: "v"}
}

func TestStalledNodeServesThroughOtherMembers(t *testing.T) {
	l, a := hungDisk(t)
	waiting := l.Begin(a, putOf("in flight"))
	require.LessOrEqual(t, a.Next(), paxos.DefaultTiming.Stall)
	l.Run(paxos.DefaultTiming.Stall + 300)
	require.True(t, l.Results[waiting].Mine, "the put that waited for the local promise")

	later := l.Begin(a, putOf("later"))
	l.DeliverAll()
	require.True(t, l.Results[later].Mine, "a later put waits for no timer")

	for a.Writes() != nil {
		l.Input(a, func(out *paxos.Output) { a.Written(l.Now, out) })
		l.DeliverAll()
	}
	require.False(t, a.Stalled())
	require.NotNil(t, a.Acceptor.Entry("later"))
}

func TestStalledNodeNotifiesObserver(t *testing.T) {
	l, a := hungDisk(t)
	h := &heard{}
	a.SetObserver(h)
	l.op("b", putOf("first"))
	l.Run(paxos.DefaultTiming.Stall + 200)
	l.Begin(l.Nodes["b"], putOf("second"))
	l.DeliverAll()
	require.Equal(t, heard{missed: 1}, *h)
}

func TestStalledNodeFollowsNewEpoch(t *testing.T) {
	l := running(t, 5, "a", "b", "c", "d", "e")
	a := l.Nodes["a"]
	a.EnablePersistence()
	l.op("b", putOf("first"))
	epoch := a.Member.Config().Epoch
	l.Stop("e")
	l.start("e", 2, 5)
	l.Run(10_000)
	require.Greater(t, l.Nodes["b"].Member.Config().Epoch, epoch)
	require.True(t, l.op("a", putOf("second")).Mine)
}

func TestStalledNodeBoundsBacklog(t *testing.T) {
	l, a := hungDisk(t)
	l.op("b", putOf("first"))
	l.Run(shedFactor*paxos.DefaultTiming.Stall + 200)
	idle := a.Backlog()
	l.Run(5000)
	require.Equal(t, idle, a.Backlog(), "ticks and greetings do not accumulate")

	const size = 1 << 20
	value := paxos.Value(strings.Repeat("v", size))
	for i := range MaxBacklog/size + 10 {
		require.True(t, l.op("a", paxos.Request{Kind: paxos.Put, Key: paxos.Key(fmt.Sprint(i)), Value: value}).Mine)
	}
	require.Less(t, a.Backlog(), MaxBacklog+2*size)
}

func TestStalledNodeDoesNotVote(t *testing.T) {
	l, a := hungDisk(t)
	l.op("b", putOf("first"))
	l.Run(paxos.DefaultTiming.Stall + 200)
	require.True(t, a.Stalled())
	l.Stop("c")
	put := l.Begin(l.Nodes["b"], putOf("second"))
	l.Run(2000)
	require.False(t, l.Results[put].Mine, "the put counted a vote that is not durable")
}

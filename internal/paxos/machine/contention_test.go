package machine

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// race puts one key on all nodes, and interleaves the starts and the messages at random until none
// is left. Each connection keeps its order, and no time passes.
func (x *trio) race(key paxos.Key, random *rand.Rand) {
	for idle := slices.Clone(x.All()); len(idle)+len(x.Queue) > 0; {
		i := random.IntN(len(idle) + len(x.Queue))
		if i < len(idle) {
			x.Begin(idle[i], paxos.Request{Kind: paxos.Put, Key: key, Value: paxos.Value(idle[i].Name())})
			idle = slices.Delete(idle, i, i+1)
			continue
		}
		picked := x.Queue[i-len(idle)]
		i = slices.IndexFunc(x.Queue, func(e paxos.Envelope) bool { return e.From == picked.From && e.To == picked.To })
		next := x.Queue[i]
		x.Queue = slices.Delete(x.Queue, i, i+1)
		x.Deliver(next)
	}
}

// A backoff takes ten times as long as a put on a local network, and a resend timeout hundreds of
// times.
func TestContendedPutsSeldomWaitForTimers(t *testing.T) {
	const races = 2000
	x, random := newTrio(), rand.New(rand.NewPCG(1, 2))
	x.advance(1000)
	x.DeliverAll()
	x.Results = make(map[paxos.OpID]paxos.Result)
	waited := 0
	for i := range races {
		clear(x.Results)
		x.race(benchKey(i), random)
		waited += len(trioNames) - len(x.Results)
		for began := x.Now; len(x.Results) < len(trioNames); x.advance(1) {
			require.Less(t, x.Now-began, paxos.DefaultTiming.Delays.RelayAfter, "race %d waits for a timeout", i)
		}
		x.DeliverAll()
		for _, r := range x.Results {
			require.Equal(t, x.Results[x.LastOp].Entry.Value, r.Entry.Value)
		}
	}
	require.Less(t, waited, races*len(trioNames)/1000, "puts that waited for a backoff")
}

// lockPut is the put of a lock.
var lockPut = paxos.Request{Kind: paxos.Put, Key: benchKey(0), Value: "holder", Ties: []paxos.Tie{paxos.Mutable}}

// beginHandoff lets node a acquire the lock and begin its release. Only b has voted for the
// tombstone, and a has not received that vote.
func beginHandoff() (x *trio, a, b, c *labNode, release paxos.OpID) {
	x = newTrio()
	x.advance(1000)
	x.Results = make(map[paxos.OpID]paxos.Result)
	a, b, c = x.All()[0], x.All()[1], x.All()[2]
	put := x.Begin(a, lockPut)
	x.DeliverAll()
	release = x.Begin(a, paxos.Request{Kind: paxos.Release, Key: lockPut.Key, Rev: x.Results[put].Entry.Rev})
	x.deliverLinks([2]*labNode{a, b})
	return x, a, b, c, release
}

// A waiter gets its turn as soon as the coordinator has voted for the tombstone. Its put can
// therefore arrive before the tombstone, find the entry, and make the release lose its round. No
// time passes in this test.
func TestInterruptedReleaseNeedsNoBackoff(t *testing.T) {
	x, a, _, c, release := beginHandoff()
	put := x.Begin(c, lockPut)
	x.deliverLinks([2]*labNode{c, a})
	x.deliverLinks([2]*labNode{a, c})
	require.Equal(t, paxos.Found, x.Results[put].Kind)
	require.False(t, x.Results[put].Mine)

	x.DeliverAll()
	require.Equal(t, paxos.Done, x.Results[release].Kind)
	put = x.Begin(c, lockPut)
	x.DeliverAll()
	require.True(t, x.Results[put].Mine)
}

// The next holders can overtake a release. Further rounds of that release would interrupt theirs,
// and delay the next put of its node.
func TestOvertakenReleaseNeedsNoFurtherRound(t *testing.T) {
	x, a, b, c, release := beginHandoff()
	put := x.Begin(b, lockPut)
	x.deliverLinks([2]*labNode{b, c}, [2]*labNode{c, b})
	x.Begin(c, paxos.Request{Kind: paxos.Release, Key: lockPut.Key, Rev: x.Results[put].Entry.Rev})
	x.deliverLinks([2]*labNode{c, a})
	require.NotContains(t, x.Results, release, "a does not know yet that a later entry is chosen")

	x.deliverLinks([2]*labNode{b, c}, [2]*labNode{c, b}, [2]*labNode{c, a})
	require.Equal(t, paxos.Done, x.Results[release].Kind)
	put = x.Begin(a, lockPut)
	x.DeliverAll()
	require.True(t, x.Results[put].Mine)
}

// deliverLinks delivers the messages from the first to the second node of each pair, until none is
// left.
func (x *trio) deliverLinks(links ...[2]*labNode) {
	for i := 0; i < len(x.Queue); i++ {
		m := x.Queue[i]
		if slices.Contains(links, [2]*labNode{x.Nodes[m.From.Name], x.Nodes[m.To.Name]}) {
			x.Queue = slices.Delete(x.Queue, i, i+1)
			x.Deliver(m)
			i--
		}
	}
}

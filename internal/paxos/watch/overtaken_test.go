package watch

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// closes is the earliest moment at which a silent connection is given up.
const closes = 2 * ConfirmDefault * 2 / 3

// erasedBy is a key whose erasure is begun by one of some members.
func erasedBy(n *testNode, others ...*testNode) paxos.Key {
	up := []paxos.NodeID{n.ProposerID()}
	for _, o := range others {
		up = append(up, o.ProposerID())
	}
	key := k
	for i := 0; paxos.Coordinator(key, up).Name != n.name; i++ {
		key = k + paxos.Key(fmt.Sprint(i))
	}
	return key
}

// b suspects a for a moment only, and its erasure gets to another member much later, when that one has lost a. These are no
// quorum, however short the silence is, and also for an owner who came too late to know of that moment.
func TestLateSuspicionEndsNothing(t *testing.T) {
	for _, silence := range []int64{1000, 2 * ConfirmDefault} {
		c := newClusterWithTimeout(t, silence, 3, "a", "b", "c")
		members, _ := c.seated()
		a, b, m := members[0], members[1], members[2]
		key := erasedBy(b, m)
		rev := a.put(key, a.tie())
		c.stalled = func(e paxos.Envelope) bool { return e.From.Name == b.name && e.To.Name == m.name }
		c.Partition(a, b)
		c.pass(5)
		c.Connect(a, b)
		c.pass(5)
		x := a.own(Holder{Key: key, Rev: rev})
		c.Mute(a, m)
		c.pass(silence * 2 / 3)
		c.Partition(a, m)
		c.stalled = nil
		c.pass(3)
		id := m.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "next"})
		c.pass(5)
		require.False(t, c.Results[id].Mine && x.at == 0, "silence %d: another one has the key, and the owner does not know", silence)
	}
}

// During a cut an erasure got its tombstone to one member, which is away since. The holder puts the key again, finds it his, and
// relies on it. The tombstone must not take it from him when that member is back, however much later.
func TestHalfAnErasureEndsNothingAfterAPut(t *testing.T) {
	c := newCluster(t)
	members, spare := c.seated()
	a, b, m := members[0], members[1], members[2]
	key := erasedBy(b, m)
	rev := a.put(key, a.tie())
	c.Partition(a, m)
	c.pass(1)
	c.stalled = func(e paxos.Envelope) bool { return e.From.Name == m.name }
	c.Partition(a, b)
	c.pass(5)
	require.True(t, m.Acceptor.HoldsTombstone(key))
	require.False(t, b.Acceptor.HoldsTombstone(key))
	c.Partition(b, m)
	c.Partition(spare, m)
	c.stalled = nil
	c.Connect(a, b)
	c.pass(2000)

	id := a.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "v", Ties: []paxos.Tie{a.tie()}})
	c.pass(100)
	require.Equal(t, rev, c.Results[id].Entry.Rev)
	x := a.own(Holder{Key: key, Rev: rev})
	c.pass(2000)
	c.Connect(a, m)
	c.Connect(b, m)
	id = m.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "next"})
	c.stays(x)
	require.Equal(t, rev, c.Results[id].Entry.Rev)
}

// A node that gets a seat confirms nothing before it has answered.
func TestToldThoughASeatHasAnotherNode(t *testing.T) {
	c := newClusterOf(t, 5, "a", "b", "c", "e", "f", "d")
	members, d := c.seated()
	a, b, m, e, f := members[0], members[1], members[2], members[3], members[4]
	x := a.own(Holder{Key: k, Rev: a.put(k, a.tie())})
	c.pass(5000)
	for _, n := range []*testNode{a, b, m, e, d} {
		c.Partition(n, f)
	}
	c.pass(10_000)
	for _, n := range []*testNode{b, m, d} {
		c.Mute(a, n)
	}
	c.within(closes, false, x)
	require.True(t, d.Member.Voting())
}

// Ballots do not tell how old an entry is: the clock of another member may be ahead.
func TestToldWhenHeComesLateBesideAWrongClock(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	c.ClockOffset[members[1].name] = 20_000
	members[1].put(k + "2")
	c.pass(1000)
	rev := n.put(k, n.tie())
	c.Mute(n, members[1])
	c.Mute(n, members[2])
	c.pass(ConfirmDefault * 3 / 4)
	c.within(ConfirmDefault/2, false, n.own(Holder{Key: k, Rev: rev}))
}

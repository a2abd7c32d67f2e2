package observer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/confirm"
)

// closes is the earliest moment at which a silent connection is given up.
const closes = 2 * validity * 2 / 3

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

// b suspects a briefly, and its erasure reaches another member much later, when that member has
// lost a. The two are no quorum for any silence timeout, even for a holder that registered after
// b's suspicion.
func TestSuspicionsFarApartEraseNothing(t *testing.T) {
	for _, silence := range []int64{1000, 2 * validity} {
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
		x := a.own(confirm.Target{Key: key, Rev: rev})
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

// During a partition one member accepted a tombstone, and it is still disconnected. The holder puts
// the key again, finds its own entry and relies on it. The tombstone must not erase the entry when
// that member returns, however late.
func TestMinorityTombstoneErasesNothingAfterRepeatedPut(t *testing.T) {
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
	x := a.own(confirm.Target{Key: key, Rev: rev})
	c.pass(2000)
	c.Connect(a, m)
	c.Connect(b, m)
	id = m.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "next"})
	c.stays(x)
	require.Equal(t, rev, c.Results[id].Entry.Rev)
}

func TestNewMemberConfirmsNothingBeforeItReplies(t *testing.T) {
	c := newClusterOf(t, 5, "a", "b", "c", "e", "f", "d")
	members, d := c.seated()
	a, b, m, e, f := members[0], members[1], members[2], members[3], members[4]
	x := a.own(confirm.Target{Key: k, Rev: a.put(k, a.tie())})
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

// A ballot does not show the age of an entry, because the clock of another member may be ahead.
func TestLateHolderNotifiedDespiteClockSkew(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	n := members[0]
	c.ClockOffset[members[1].name] = 20_000
	members[1].put(k + "2")
	c.pass(1000)
	rev := n.put(k, n.tie())
	c.Mute(n, members[1])
	c.Mute(n, members[2])
	c.pass(validity * 3 / 4)
	c.within(validity/2, false, n.own(confirm.Target{Key: k, Rev: rev}))
}

// The same holds while ballots are ahead of all clocks, so that a ballot does not show the age of a
// suspicion.
func TestDelayedSuspicionErasesNothingAfterTokensAreRaised(t *testing.T) {
	c := newCluster(t)
	members, _ := c.seated()
	for _, n := range members {
		n.step(func(out *paxos.Output) { n.PromiseTokens(n.time(), 1<<55, out) })
	}
	a, b, m := members[0], members[1], members[2]
	key := erasedBy(b, m)
	rev := a.put(key, a.tie())
	c.stalled = func(e paxos.Envelope) bool { return e.From.Name == b.name && e.To.Name == m.name }
	c.Partition(a, b)
	c.pass(5)
	c.Connect(a, b)
	c.pass(5)
	x := a.own(confirm.Target{Key: key, Rev: rev})
	c.Mute(a, m)
	c.pass(closes)
	c.Partition(a, m)
	c.stalled = nil
	c.pass(3)
	id := m.start(paxos.Request{Kind: paxos.Put, Key: key, Value: "next"})
	c.pass(5)
	require.False(t, c.Results[id].Mine && x.at == 0, "the key has a new holder, and the old one was not notified")
}

package transfer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// A node with oneMB has room for about a hundred values of valueBytes.
const oneMB, valueBytes = 1 << 20, 10_000

// limit sets the limits of the named nodes, and delivers their announcements.
func (c *cluster) limit(l capacity.Limits, names ...string) {
	for _, name := range names {
		n := c.Nodes[name]
		c.Input(n, func(out *paxos.Output) { n.SetLimits(c.Now, l, out) })
	}
	c.pass(2 * step)
}

// run returns the result of a request on the named node.
func (c *cluster) run(name string, r paxos.Request) paxos.Result {
	c.t.Helper()
	id := c.Begin(c.Nodes[name], r)
	c.await("the request ends", func() bool { return c.Results[id].Kind != 0 })
	return c.Results[id]
}

// count returns the number of results of one kind.
func (c *cluster) count(kind paxos.ResultKind) (n int) {
	for _, r := range c.Results {
		if r.Kind == kind {
			n++
		}
	}
	return n
}

func (n *node) stored() int { return int(n.Acceptor.Usage().Stored) }

func putOf(i, bytes int) paxos.Request {
	return paxos.Request{Kind: paxos.Put, Key: key(i), Value: paxos.Value(strings.Repeat("v", bytes)), Ties: []paxos.Tie{paxos.Mutable}}
}

// newFullCluster returns three members that have reached their quota, and the node "spare". The
// first ten keys exist.
func newFullCluster(t *testing.T) *cluster {
	c := newCluster(t, "a", "b", "c")
	c.start("spare", paxos.Seatless)
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c")
	c.put(0, 10, valueBytes)
	c.put(10, 150, valueBytes)
	c.pass(100)
	require.Positive(t, c.count(paxos.Full), "no put was refused")
	return c
}

func TestFullClusterRefusesOnlyGrowth(t *testing.T) {
	c := newFullCluster(t)
	for _, name := range []string{"a", "spare"} {
		writes := c.writes
		require.Equal(t, paxos.Full, c.run(name, putOf(1000, 1)).Kind)
		require.Equal(t, writes, c.writes, "a refused put has left a record")
		existing := c.run(name, putOf(0, 2*valueBytes))
		require.Equal(t, valueBytes, existing.Entry.ValueBytes())
		swap := paxos.Request{Kind: paxos.Swap, Key: key(0), Rev: existing.Entry.Rev, Value: existing.Entry.Value + "+"}
		require.Equal(t, paxos.Full, c.run(name, swap).Kind, "a swap has grown the data")
		swap.Value = swap.Value[1:]
		require.True(t, c.run(name, swap).Mine)
	}
	c.change(paxos.Delete, 0, 10)
	c.pass(100)
	require.True(t, c.run("spare", putOf(1000, 1)).Mine)
}

// While there is some room, a swap takes the fast path.
func TestSwapBeyondTheRoomIsRefused(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c")
	swap := putOf(0, oneMB+3*oneMB/64) // the members would store it
	swap.Kind, swap.Rev = paxos.Swap, c.run("a", putOf(0, 1)).Entry.Rev
	require.Equal(t, paxos.Full, c.run("a", swap).Kind, "a swap has grown the data")
}

func TestRetryIsNeverRefused(t *testing.T) {
	c := newFullCluster(t)
	retry := putOf(1000, 1)
	retry.Earlier = paxos.Window{From: uint64(c.Now) * paxos.Micro, To: uint64(c.Now+1) * paxos.Micro}
	require.True(t, c.run("a", retry).Mine, "a retry was refused")
}

func TestLocksHaveBoundedRoom(t *testing.T) {
	c := newFullCluster(t)
	lock := func(i int) paxos.ResultKind {
		r := putOf(i, 1000)
		r.Ties, r.Class = []paxos.Tie{{Kind: paxos.TieNode, Node: "a", Creation: 1}}, paxos.ClassUpkeep
		return c.run("a", r).Kind
	}
	locks := 0
	for locks < 400 && lock(1000+locks) != paxos.Full {
		locks++
	}
	require.InDelta(t, 230, locks, 10, "the number of locks")
	c.change(paxos.Delete, 1000, 1005)
	require.Equal(t, paxos.Found, lock(2000))
	require.Equal(t, paxos.Full, c.run("a", putOf(2001, 1)).Kind)
}

func TestConcurrentLargeWritesStayWithinTheMargin(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c")
	for i := range 150 {
		c.Begin(c.All()[i%3], putOf(i, 4*valueBytes))
	}
	c.await("the puts end", func() bool { return len(c.Results) == 150 })
	require.InDelta(t, oneMB, c.Nodes["a"].stored(), oneMB/8, "the stored bytes")
}

func TestLostAnnouncementsAreRepeated(t *testing.T) {
	c := newFullCluster(t)
	for _, limits := range []capacity.Limits{{}, {Quota: oneMB}} {
		c.pass(2000)
		c.filter = drop[paxos.Space]
		c.limit(limits, "a", "b", "c")
		c.filter = nil
		c.await("the spare knows the state", func() bool { return c.Nodes["spare"].View().RefusesGrowth() == (limits.Quota > 0) })
	}
}

// The members are not nearly full, so nothing else repeats the announcement.
func TestLostAnnouncementOfRaisedLimitIsRepeated(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c")
	c.pass(5000)
	c.filter = drop[paxos.Space]
	c.limit(capacity.Limits{}, "a", "b", "c")
	c.filter = nil
	c.pass(2000)
	require.Equal(t, paxos.Found, c.run("a", putOf(0, 2*oneMB)).Kind)
}

func TestReorderedAnnouncementIsIgnored(t *testing.T) {
	c := newFullCluster(t)
	var earlier []paxos.Envelope
	c.filter = func(e *paxos.Envelope) bool {
		if _, is := e.Body.(paxos.Space); is {
			earlier = append(earlier, *e)
		}
		return true
	}
	c.pass(2000)
	c.filter = nil
	c.limit(capacity.Limits{}, "a", "b", "c")
	require.NotEmpty(t, earlier)
	for _, e := range earlier {
		c.Deliver(e)
	}
	require.False(t, c.Nodes["spare"].View().RefusesGrowth())
}

// newClusterWithSmallMember returns a cluster with 300 keys, of which member "a" has a third.
func newClusterWithSmallMember(t *testing.T) (c *cluster, small *node) {
	c = newCluster(t, "a", "b", "c")
	c.limit(capacity.Limits{Memory: oneMB}, "a")
	for i := range 300 {
		require.True(t, c.run(c.All()[i%3].name, putOf(i, valueBytes)).Mine, "a minority has stopped the writes")
	}
	require.Positive(t, c.Nodes["a"].View().Behind(), "it counts as caught up")
	c.pass(20_000)
	require.Less(t, c.Nodes["a"].Acceptor.Usage().Heap, int64(oneMB), "the small member has exceeded its memory")
	return c, c.Nodes["a"]
}

func TestSmallMemberFallsBehindAndCatchesUp(t *testing.T) {
	c, small := newClusterWithSmallMember(t)
	require.Positive(t, small.View().Behind())
	c.each(small, 0, 250, func(k paxos.Key) paxos.Request {
		return paxos.Request{Kind: paxos.Delete, Key: k, Rev: c.Nodes["b"].Acceptor.Entry(k).Rev}
	})
	c.awaitMembers("a", "b", "c")
	require.Equal(t, 50, small.live())
}

func TestSmallMemberServesReadsWhenTheQuorumNeedsIt(t *testing.T) {
	c, small := newClusterWithSmallMember(t)
	c.Stop("c")
	c.pass(100)
	require.Equal(t, paxos.Full, c.run("b", putOf(1000, 1)).Kind)
	require.Equal(t, paxos.Found, c.run("b", get(key(299))).Kind)
	for i := range 300 {
		c.Begin(c.Nodes["b"], get(key(i)))
	}
	c.pass(500)
	require.Less(t, small.stored(), oneMB*3/2, "reads have exhausted its memory")
}

func TestSpareWithoutRoomGetsNoSeatAndCopiesNothing(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 200, valueBytes)
	small := c.start("small", paxos.Standby)
	c.limit(capacity.Limits{Disk: oneMB}, "small")
	c.pass(1000)
	require.Zero(t, small.live(), "it has copied keys")
	var refused string
	c.OnOutput = func(_ *node, out *paxos.Output) {
		for _, r := range out.Resized {
			refused = r.Refused
		}
	}
	c.resize(4)
	require.Contains(t, refused, "small (disk)")
	c.Stop("c")
	c.pass(20_000)
	require.False(t, small.hasSeat())
	c.limit(capacity.Limits{Disk: 20 * oneMB}, "small")
	c.awaitMembers("a", "b", "small")
}

func TestMemberBeyondItsQuotaCanBeReplaced(t *testing.T) {
	c := newFullCluster(t)
	successor := c.start("d", paxos.Ordinary)
	c.limit(capacity.Limits{Quota: oneMB / 2}, "a", "b", "c", "d")
	c.Stop("c")
	c.awaitMembers("a", "b", "d")
	require.Equal(t, c.Nodes["a"].stored(), successor.stored())
}

// Keys with deadlines look like sessions to the meter of a node that copies them.
func TestMergedKeysTakeNoRoomFromLocks(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	for i := range 1500 {
		lease := putOf(i, 1000)
		lease.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: c.Now + 1e9}}
		c.Begin(c.Nodes["a"], lease)
	}
	c.pass(100)
	successor := c.start("d", paxos.Ordinary)
	c.limit(capacity.Limits{Quota: oneMB}, "a", "b", "c", "d")
	c.Stop("c")
	c.awaitMembers("a", "b", "d")
	require.Equal(t, c.Nodes["a"].stored(), successor.stored())
	require.False(t, successor.View().Space("d").RefusesUpkeep)
}

func TestMassDeleteWaitsForCollections(t *testing.T) {
	const keys = 3000
	c := newCluster(t, "a", "b", "c")
	c.put(0, keys, 16)
	memory := c.Nodes["a"].Acceptor.Usage().Heap * 8 / 7
	c.limit(capacity.Limits{Memory: memory}, "a", "b", "c")
	var peak int64
	c.OnOutput = func(n *node, _ *paxos.Output) { peak = max(peak, n.Acceptor.Usage().Heap) }
	for from := 0; from < keys; from += 30 {
		c.change(paxos.Delete, from, from+30)
		require.Equal(t, 30, c.count(paxos.NotFound))
	}
	require.Less(t, peak, memory*11/10, "tombstones have exhausted the memory")
}

// newClusterWithOlderPeers returns a cluster in which the peers of "a" lack a capability.
func newClusterWithOlderPeers(t *testing.T, lacked paxos.Capability) *cluster {
	c := newCluster(t, "a", "b", "c")
	a := c.suspend("a")
	c.Join(a)
	c.DeliverAll()
	older := slices.DeleteFunc(paxos.Supported(), func(x paxos.Capability) bool { return x == lacked })
	for _, n := range c.All() {
		for _, peer := range c.All() {
			incarnation, _ := n.Member.NeedsCapabilities(peer.name)
			c.Input(n, func(out *paxos.Output) { n.SetCapabilities(c.Now, peer.name, incarnation, older, out) })
		}
	}
	return c
}

func TestOlderMembersCountAsHavingRoom(t *testing.T) {
	c := newClusterWithOlderPeers(t, paxos.CapSpace)
	c.limit(capacity.Limits{Quota: 1}, "a")
	require.Nil(t, c.Nodes["b"].View().Space("a"))
	require.True(t, c.run("a", putOf(0, 1)).Mine)
}

// The value takes more than the margin of the disk, and more than a third of its room.
func TestDataOfFullMemberFitsEqualDisk(t *testing.T) {
	const diskBytes, longBytes = 3 * oneMB, 1_000_000
	for _, role := range []paxos.Role{paxos.Standby, paxos.Ordinary} {
		c := newCluster(t, "a", "b", "c")
		for i := range 2 {
			require.Equal(t, paxos.Found, c.run("a", putOf(1000+i, longBytes)).Kind)
		}
		c.put(0, (diskBytes*7/8-2*longBytes)/(valueBytes+200), valueBytes)
		measure := func(name string) {
			stored := int64(c.Nodes[name].stored())
			c.limit(capacity.Limits{Disk: diskBytes, DiskUsed: stored, Durable: stored}, name)
		}
		spare := c.start("spare", role)
		for _, name := range []string{"spare", "a", "b", "c"} {
			measure(name)
		}
		if role != paxos.Standby {
			c.Stop("c")
		}
		c.await("the spare has all keys", func() bool {
			measure("spare")
			return spare.live() == c.Nodes["a"].live()
		})
	}
}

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
	c.limit(capacity.Limits{Disk: oneMB, Persistent: true}, "small")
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
	c.limit(capacity.Limits{Disk: 20 * oneMB, Persistent: true}, "small")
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
			c.limit(capacity.Limits{Disk: diskBytes, DiskUsed: stored, Durable: stored, Persistent: true}, name)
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

func restoreOf(i, bytes int) paxos.Request {
	r := putOf(i, bytes)
	r.Class = paxos.ClassRestore
	return r
}

func TestRestoreEndsAtTheBackstopOfTheQuota(t *testing.T) {
	c := newFullCluster(t)
	for i := range 32 {
		c.Begin(c.Nodes["spare"], restoreOf(1000+i, 5*valueBytes))
	}
	c.pass(2000)
	for i := 0; c.run("spare", restoreOf(2000+i, 1000)).Kind != paxos.Full; i++ {
		require.Less(t, i, 1000, "the restore is never refused")
	}
	for _, name := range []string{"a", "b", "c"} {
		require.InDelta(t, capacity.MaxRestoredBytes(oneMB), c.Nodes[name].stored(), 1200, "the stored bytes")
	}
	require.Equal(t, paxos.Full, c.run("a", putOf(5000, 1)).Kind)
}

// The value takes more than the margin of the disk, and more than a third of its room.
func TestRestoreCountsValueAtItsOwnSizeUnlessMembersAreOlder(t *testing.T) {
	for want, c := range map[paxos.ResultKind]*cluster{
		paxos.Found: newCluster(t, "a", "b", "c"),
		paxos.Full:  newClusterWithOlderPeers(t, paxos.CapRestore),
	} {
		c.limit(capacity.Limits{Disk: 4 * oneMB, DiskUsed: 5 * oneMB / 2, Persistent: true}, "a", "b", "c")
		require.Equal(t, paxos.Full, c.run("a", putOf(0, oneMB)).Kind)
		require.Equal(t, paxos.Full, c.run("a", restoreOf(0, 3*oneMB/2)).Kind)
		require.Equal(t, want, c.run("a", restoreOf(0, oneMB)).Kind, "the result of the restore")
	}
}

// diskCluster has three members on equal disks, which small keys have filled.
type diskCluster struct {
	*cluster
	diskBytes int64
	keys      int
}

func newDiskCluster(t *testing.T) *diskCluster {
	c := &diskCluster{cluster: newCluster(t, "a", "b", "c"), diskBytes: oneMB / 8}
	c.measure()
	for c.write("a", putOf(c.keys, 8)).Kind != paxos.Full {
		c.keys++
	}
	return c
}

// measure gives each node the footprint of its entries as the use of its disk.
func (c *diskCluster) measure() {
	for _, n := range c.All() {
		used := n.View().Footprint()
		c.Input(n, func(out *paxos.Output) {
			n.SetLimits(c.Now, capacity.Limits{Disk: c.diskBytes, DiskUsed: used, Durable: used, Persistent: true}, out)
		})
	}
	c.DeliverAll()
}

// write is run with a measurement afterwards.
func (c *diskCluster) write(name string, r paxos.Request) paxos.Result {
	defer c.measure()
	return c.run(name, r)
}

// swapOf returns a swap that keeps the length of a value.
func (c *diskCluster) swapOf(i int, class paxos.Class) paxos.Request {
	return paxos.Request{Kind: paxos.Swap, Key: key(i), Rev: c.Nodes["a"].Acceptor.Entry(key(i)).Rev, Value: "12345678", Class: class}
}

// swapUntilFull swaps the keys from an index on, and returns the index of the refused one.
func (c *diskCluster) swapUntilFull(from int, class paxos.Class) int {
	for i := from; i < c.keys; i++ {
		if c.write("b", c.swapOf(i, class)).Kind == paxos.Full {
			return i
		}
	}
	require.Fail(c.t, "overwrites have filled the disk")
	return 0
}

// eighthsOfMargin returns how far the first member is beyond its limit.
func (c *diskCluster) eighthsOfMargin() float64 {
	g := c.Nodes["a"].View().Space("a").Gauges[paxos.Disk]
	return 8 * float64(g.Used-g.Limit) / float64(g.Margin)
}

func TestEachClassEndsAtItsPositionInTheMargin(t *testing.T) {
	c := newDiskCluster(t)
	lease := putOf(5000, 8)
	lease.Ties, lease.Class = []paxos.Tie{{Kind: paxos.TieTime, Deadline: c.Now + 1e6}}, paxos.ClassUpkeep
	require.True(t, c.write("a", lease).Mine)

	refused := c.swapUntilFull(0, paxos.ClassData)
	require.InDelta(t, 4, c.eighthsOfMargin(), 0.2, "the end of overwrites")
	writes := c.writes
	require.Equal(t, paxos.Full, c.run("c", c.swapOf(refused+1, paxos.ClassData)).Kind)
	require.False(t, c.run("c", paxos.Request{Kind: paxos.Delete, Key: key(refused + 2), Rev: paxos.Rev{Counter: 1}}).Mine)
	require.Equal(t, writes, c.writes, "a write without an entry has left a promise")
	shorter := c.swapOf(0, paxos.ClassData)
	shorter.Value = "1"
	require.Equal(t, paxos.Full, c.run("c", shorter).Kind, "its lineage grows by more than its value shrinks")

	refused = c.swapUntilFull(refused, paxos.ClassUpkeep)
	require.InDelta(t, 5, c.eighthsOfMargin(), 0.5, "the end of upkeep")
	renewal := c.swapOf(5000, paxos.ClassData)
	renewal.Value, renewal.Ties = lease.Value, []paxos.Tie{{Kind: paxos.TieTime, Deadline: c.Now + 2e6}}
	require.True(t, c.write("c", renewal).Mine, "a renewal was refused")

	refused = c.swapUntilFull(refused, paxos.ClassRecovery)
	require.InDelta(t, 6, c.eighthsOfMargin(), 0.2, "the end of recovery")
	renewal.Rev = c.Nodes["a"].Acceptor.Entry(renewal.Key).Rev
	require.Equal(t, paxos.Full, c.write("b", renewal).Kind)
	renewal.Class = paxos.ClassUpkeep
	require.True(t, c.write("b", renewal).Mine, "a session was not renewed")
	require.True(t, c.write("b", c.swapOf(refused, paxos.ClassRelease)).Mine)
	require.True(t, c.write("b", c.swapOf(refused, paxos.ClassRelease)).Mine)
	require.True(t, c.write("b", c.swapOf(refused, paxos.ClassData)).Mine, "an overwrite that adds nothing was refused")

	c.change(paxos.Delete, 0, c.keys/2)
	c.await("writes resume", func() bool {
		c.measure()
		return !c.Nodes["a"].View().RefusesGrowth()
	})
}

func TestDataBeyondTheMiddleOfTheMarginFitsEqualDisk(t *testing.T) {
	for _, role := range []paxos.Role{paxos.Standby, paxos.Ordinary} {
		c := newDiskCluster(t)
		c.swapUntilFull(0, paxos.ClassRecovery)
		spare := c.start("spare", role)
		c.measure()
		if role != paxos.Standby {
			c.Stop("c")
		}
		c.await("the spare has all keys", func() bool {
			c.measure()
			return spare.live() == c.keys
		})
	}
}

// A transaction that does not grow the data gives its intents the class of an overwrite.
func TestIntentOfOverwriteNeedsRoomOnlyForItsLineage(t *testing.T) {
	c := newDiskCluster(t)
	intentOn := func(i int) paxos.Request {
		r := c.swapOf(i, paxos.ClassOverwrite)
		r.Value = paxos.Value([]byte{paxos.IntentTag}) + r.Value + r.Value
		return r
	}
	require.True(t, c.write("b", intentOn(0)).Mine)
	require.True(t, c.write("b", c.swapOf(0, paxos.ClassRelease)).Mine)
	refused := c.swapUntilFull(1, paxos.ClassData)
	require.Equal(t, paxos.Full, c.write("b", intentOn(refused)).Kind)
	require.True(t, c.write("b", intentOn(0)).Mine, "a transaction that adds nothing was refused")
}

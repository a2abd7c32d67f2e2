package transfer_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

// diskCluster has three members on equal disks, which keys have filled.
type diskCluster struct {
	*cluster
	diskBytes int64
	keys      int
}

// newDiskCluster fills the disks with small keys that have a holder. No room is kept for their
// lineages, so overwrites use the margin.
func newDiskCluster(t *testing.T) *diskCluster {
	return fillDisks(t, 8, paxos.Tie{Kind: paxos.TieNode, Node: "a", Creation: 1})
}

func fillDisks(t *testing.T, bytes int, tie paxos.Tie) *diskCluster {
	c := &diskCluster{cluster: newCluster(t, "a", "b", "c"), diskBytes: oneMB / 8}
	c.measure()
	for ; ; c.keys++ {
		put := putOf(c.keys, bytes)
		put.Ties = []paxos.Tie{tie}
		if c.write("a", put).Kind == paxos.Full {
			return c
		}
	}
}

// measure gives each node the footprint of its entries as the use of its disk.
func (c *diskCluster) measure() {
	for _, n := range c.All() {
		used := n.View().Footprint()
		c.Input(n, func(out *paxos.Output) {
			n.SetLimits(c.Now, capacity.Limits{Disk: c.diskBytes, DiskUsed: used, Durable: used}, out)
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

func TestFullDiskHasRoomToOverwriteEveryKeyThroughEveryMember(t *testing.T) {
	for _, bytes := range []int{200, 700, 2000} {
		c := fillDisks(t, bytes, paxos.Mutable)
		for _, name := range []string{"a", "b", "c", "a", "b"} {
			for i := range c.keys {
				swap := c.swapOf(i, paxos.ClassData)
				swap.Value = paxos.Value(strings.Repeat(name, bytes))
				require.True(t, c.write(name, swap).Mine, "an overwrite of %d bytes through %s was refused", bytes, name)
			}
		}
	}
}

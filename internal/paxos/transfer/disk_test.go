package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// disk is the disk of a persistent node. It evicts no value, because the tests store less than the
// cache holds.
type disk struct {
	// rate is what it writes in a millisecond, in bytes.
	rate int
	// durableAt is when the current batch is durable, or 0 if there is none.
	durableAt int64
	// maxBacklog is the highest backlog of the node so far.
	maxBacklog int
}

// startOnDisk starts a persistent node without state.
func (c *cluster) startOnDisk(name string, rate int) *node {
	n := c.newNode(name)
	n.disk = &disk{rate: rate}
	n.EnablePersistence()
	c.Join(n)
	return n
}

// runDisk completes the batch of a node when that is due, and begins the next one.
func (c *cluster) runDisk(n *node) {
	d := n.disk
	d.maxBacklog = max(d.maxBacklog, n.Backlog())
	if d.durableAt > c.Now {
		return
	}
	if d.durableAt != 0 {
		d.durableAt = 0
		c.Input(n, func(out *paxos.Output) { n.Written(c.Now, out) })
	}
	if writes := n.Writes(); writes != nil {
		d.durableAt = c.Now + int64((&paxos.Output{Writes: writes}).Weight()/d.rate)
	}
}

func TestCopyUsesLinkAndDiskTogether(t *testing.T) {
	const keys, valueBytes, rate = 2000, 9000, 2500
	c := newCluster(t, "a", "b", "c")
	c.put(0, keys, valueBytes)
	c.rate = rate
	c.Stop("c")
	n := c.startOnDisk("c", rate)
	took := c.await("the merge ends", func() bool { return n.View().Voting() })
	require.Equal(t, keys, n.live())
	require.Less(t, took, int64(keys*valueBytes/rate*3/2), "the link is idle while the disk writes")
}

func TestCopyIsAtMostTwoRepliesAheadOfTheDisk(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 2000, 9000)
	c.Stop("c")
	n := c.startOnDisk("c", 1<<30)
	c.await("the replies have grown", func() bool { return n.live() > 500 })
	n.disk.rate = 1
	c.pass(60_000)
	require.Less(t, n.disk.maxBacklog, 2*largestReply*11/10, "the backlog grows with the data")
}

// Each put needs the vote of the member that catches up, whose disk writes 20 Mbit/s.
func TestRepairLeavesASlowDiskToRequests(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.Stop("c")
	c.startOnDisk("c", 2500)
	c.awaitMembers("a", "b", "c")
	late := c.suspend("c")
	c.put(0, 2000, 9000)
	c.Stop("b")
	c.Join(late)
	var slowest int64
	for i := 2000; late.live() < i; i++ {
		slowest = max(slowest, c.put(i, i+1, 10))
	}
	require.Less(t, slowest, int64(200), "the slowest put")
}

package transfer_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var dataPercent = flag.Int("resize.percent", 2, "size of the data in the test of a resize's pause, in percent of the benchmark's")

// resizeRate is 20 Mbit/s, in bytes per millisecond.
const resizeRate = 2500

// growToFive resizes a cluster of three on slow links, while a client adds to its keys. It returns
// the duration of the slowest put and the bytes sent.
func (c *cluster) growToFive(keys int) (slowest int64, sent int) {
	c.start("d", paxos.Ordinary)
	c.start("e", paxos.Ordinary)
	c.pass(100)
	c.rate = resizeRate
	defer func() { c.rate = 0 }()
	sent = c.bytesOf(func() {
		c.resize(5)
		for i := keys; !c.hasMembers("a", "b", "c", "d", "e"); i++ {
			slowest = max(slowest, c.put(i, i+1, 10))
		}
	})
	return slowest, sent
}

func TestResizeDelaysNoRequestAndSendsEachValueOncePerMember(t *testing.T) {
	for _, keys := range []int{300, 3000} {
		c := newCluster(t, "a", "b", "c")
		c.put(0, keys, 9000)
		slowest, sent := c.growToFive(keys)
		require.Less(t, slowest, int64(300), "the slowest put")
		require.Less(t, sent, keys*9000*5/2, "bytes of the resize")
		c.pass(1000)
		c.requireCheapReads(keys)
	}
}

// A put waits behind at most one reply to each of the two new members, with any amount of data.
// Virtual time counts the waits for links and for the protocol, but not for CPUs or disks.
func TestPauseOfResizeIsBoundedByReplySize(t *testing.T) {
	const twoRoundTrips = 4 * step
	shortReply := paxos.DefaultTiming.ChunkBytes * paxos.DefaultTiming.Streams // the link is too slow for more
	limit := int64(2*shortReply/resizeRate + twoRoundTrips)
	for _, data := range []struct{ keys, valueBytes int }{{55_555, 9000}, {1_000_000, 16}} {
		whole := data.keys * *dataPercent / 100
		for _, keys := range []int{whole / 10, whole} {
			c := newCluster(t, "a", "b", "c")
			c.put(0, keys, data.valueBytes)
			slowest, _ := c.growToFive(keys)
			t.Logf("%d values of %d bytes: the slowest put took %d ms", keys, data.valueBytes, slowest)
			require.LessOrEqual(t, slowest, limit, "the pause grows with the data")
		}
	}
}

// grown returns a cluster that has grown to four members with some data.
func grown(t *testing.T, keys int) *cluster {
	c := newCluster(t, "a", "b", "c")
	c.start("d", paxos.Ordinary)
	c.resize(4)
	c.awaitMembers("a", "b", "c", "d")
	c.put(0, keys, 9000)
	c.pass(100)
	return c
}

// The quorum falls, so the earlier votes count only once they are proven.
func TestShrinkProvesVotesWithoutSendingValues(t *testing.T) {
	c := grown(t, 200)
	c.Stop("d")
	sent := c.bytesOf(func() {
		c.resize(3)
		c.awaitMembers("a", "b", "c")
	})
	require.Less(t, sent, 200*9000/10, "bytes of the shrink")
	c.requireCheapReads(200)
}

func TestMembersServeWhileTheirMergeIsStalled(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.start("d", paxos.Ordinary)
	c.start("e", paxos.Ordinary)
	c.pass(100)
	c.filter = drop[paxos.Summary]
	c.resize(5)
	c.pass(30_000)
	v := c.Nodes["a"].View()
	require.Len(t, v.Unmerged(), 3)
	require.True(t, v.Quorum(), "the resize has a pause")
	require.Equal(t, 4, v.Size(), "the second step has not waited for the merges")
	require.True(t, c.Nodes["a"].Member.State().Incremental, "an older release could continue the merge")
	c.put(0, 10, 10)
	successor := c.start("f", paxos.Ordinary)
	c.pass(5000)
	require.False(t, successor.View().Arrived(), "a deploy would stop a member that cannot hand over")
	c.filter = nil
	c.awaitMembers("a", "b", "c", "d", "e")
	require.False(t, c.Nodes["a"].Member.State().Incremental)
}

// Only a and b have the key. The survivors intersect every quorum of the new size, but d is empty.
func TestLossDuringOnlineResizeIsReported(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.filter = drop[paxos.Summary]
	late := c.suspend("c")
	c.put(0, 1, 10)
	c.Join(late)
	added := c.start("d", paxos.Ordinary)
	c.pass(100)
	c.resize(4)
	c.await("d has a seat", added.hasSeat)
	c.pass(100)
	for _, name := range []string{"a", "b"} {
		c.Stop(name)
	}
	c.start("a", paxos.Ordinary)
	c.start("b", paxos.Ordinary)
	c.filter = nil
	c.awaitMembers("a", "b", "c", "d")
	require.NotEmpty(t, late.View().Config().DataLoss())
}

func TestResizeBesideOlderNodesIsNotOnline(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.isOld = true
	c.start("d", paxos.Ordinary)
	c.pass(100)
	c.resize(4)
	c.awaitMembers("a", "b", "c", "d")
	require.False(t, c.Nodes["a"].View().Config().Reset.IsOnline(), "an online resize")
}

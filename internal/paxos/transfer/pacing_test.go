package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// largestReply is the size to which a reply grows on a fast link, in bytes.
const largestReply = 1 << 20

// recordLargest makes the cluster record the weight of its largest message.
func (c *cluster) recordLargest() *int {
	largest := new(int)
	c.filter = func(e *paxos.Envelope) bool {
		*largest = max(*largest, paxos.Weight(e.Body))
		return true
	}
	return largest
}

func TestRepliesGrowToAMebibyteOnAFastLink(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1000, 9000)
	largest := c.recordLargest()
	c.Stop("c")
	c.start("c", paxos.Ordinary)
	c.awaitMembers("a", "b", "c")
	require.InEpsilon(t, largestReply, *largest, 0.02, "the largest reply")
}

// At 50 to 200 Mbit/s, the link and not the limit decides how far a reply exceeds 256 KiB.
func TestLongRepliesYieldToRequests(t *testing.T) {
	for _, rate := range []int{6250, 12_500, 25_000} {
		c := newCluster(t, "a", "b", "c")
		late := c.suspend("c")
		c.put(0, 2000, 9000)
		c.rate = rate
		c.Join(late)
		var slowest int64
		for i := 2000; !c.hasMembers("a", "b", "c"); i++ {
			slowest = max(slowest, c.put(i, i+1, 10))
		}
		require.Less(t, slowest, int64(100), "the slowest put at %d bytes per millisecond", rate)
	}
}

// Listings and proofs use little of a link, so their durations do not show that it is fast.
func TestQuickExchangesWithoutEntriesAllowNoLongReply(t *testing.T) {
	const slots, valueBytes = 40, 50_000
	c := newCluster(t, "a", "b", "c")
	c.put(0, 40_000, 10)
	late := c.suspend("c")
	var inLastSlots []paxos.Key // c begins at two thirds of the slots
	for i := 40_000; len(inLastSlots) < 60; i++ {
		if before := 2*paxos.Slots/3 - paxos.SlotOf(key(i)); before > 0 && before < slots {
			inLastSlots = append(inLastSlots, key(i))
			c.put(i, i+1, valueBytes)
		}
	}
	c.change(paxos.Swap, 0, 3000)
	c.rate = 2500
	largest := c.recordLargest()
	c.Join(late)
	c.awaitMembers("a", "b", "c")
	require.Less(t, *largest, largestReply/4+2*valueBytes, "a long reply on a slow link")
}

// A source with a small outbox drops a long reply whenever another message is queued.
func TestLostLongReplyIsRequestedShorter(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1000, 9000)
	lost := 0
	c.filter = func(e *paxos.Envelope) bool {
		fits := paxos.Weight(e.Body) < largestReply/3
		if !fits {
			lost++
		}
		return fits
	}
	c.Stop("c")
	c.start("c", paxos.Ordinary)
	c.awaitMembers("a", "b", "c")
	require.Equal(t, 1, lost, "long replies that were lost")
}

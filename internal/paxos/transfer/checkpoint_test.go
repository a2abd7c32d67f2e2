package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func (c *cluster) setCheckpoint(n *node, isRunning bool) {
	c.Input(n, func(out *paxos.Output) { n.SetCheckpoint(c.Now, isRunning, out) })
}

func TestPassStoresOneShareDuringEachCheckpoint(t *testing.T) {
	const keys, valueBytes = 1000, 2000
	share := paxos.DefaultTiming.ChunkBytes * paxos.DefaultTiming.Streams / valueBytes
	c := newCluster(t, "a", "b", "c")
	late := c.suspend("c")
	c.put(0, keys, valueBytes)
	c.Join(late)
	for range 3 {
		before := late.live()
		c.setCheckpoint(late, true)
		c.pass(3000)
		require.LessOrEqual(t, late.live()-before, share, "the pass fills the journal")
		require.Greater(t, late.live(), before, "consecutive checkpoints stop the pass")
		require.Positive(t, late.View().Behind())
		require.Greater(t, late.Member.ReplicationDue(), int64(patience)+c.Now, "the waiting pass polls")
	}
	c.setCheckpoint(late, false)
	c.awaitMembers("a", "b", "c")
	require.Equal(t, keys, late.live())
}

func TestMemberThatCannotVoteIgnoresCheckpoints(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.put(0, 1000, 2000)
	spare := c.start("d", paxos.Ordinary)
	c.setCheckpoint(spare, true)
	c.Stop("c")
	c.await("the spare votes", func() bool { return spare.View().Voting() })
	require.Equal(t, 1000, spare.live())
}

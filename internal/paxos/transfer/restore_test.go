package transfer_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
)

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
		c.limit(capacity.Limits{Disk: 4 * oneMB, DiskUsed: 5 * oneMB / 2}, "a", "b", "c")
		require.Equal(t, paxos.Full, c.run("a", putOf(0, oneMB)).Kind)
		require.Equal(t, paxos.Full, c.run("a", restoreOf(0, 3*oneMB/2)).Kind)
		require.Equal(t, want, c.run("a", restoreOf(0, oneMB)).Kind, "the result of the restore")
	}
}

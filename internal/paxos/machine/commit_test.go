package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Replies about the keys of a hash slot are released in the order of their steps, whatever else is
// being written.
func TestRepliesOfOneSlotKeepTheirOrder(t *testing.T) {
	var c Commits
	write := func(key paxos.Key) bool {
		return c.Add(paxos.SlotOf(key), &paxos.Output{Writes: []paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: key}}}})
	}
	require.False(t, write("a"))
	batch, _ := c.Begin(cut{})
	require.Len(t, batch, 1)
	require.False(t, write("b"))
	require.False(t, c.Add(paxos.SlotOf("a"), &paxos.Output{}), "it may speak of the first write")
	require.Len(t, c.End(), 1)
	require.False(t, c.Add(paxos.SlotOf("a"), &paxos.Output{}), "the one before it still waits")
	batch, _ = c.Begin(cut{})
	require.Len(t, batch, 1)
	require.Len(t, c.End(), 3)
	require.True(t, c.Add(paxos.SlotOf("a"), &paxos.Output{}))
}

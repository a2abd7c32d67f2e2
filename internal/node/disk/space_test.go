package disk

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func shuffled(ws []paxos.Write) []paxos.Write {
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(ws), func(i, j int) { ws[i], ws[j] = ws[j], ws[i] })
	return ws
}

func appendInBatches(t *testing.T, s Store, ws []paxos.Write) {
	t.Helper()
	for batch := range slices.Chunk(ws, 50) {
		require.NoError(t, s.Append(batch))
	}
}

// reclaimAll calls Reclaim as an idle node does.
func reclaimAll(t *testing.T, s SpaceKeeper) {
	t.Helper()
	for hasMore := true; hasMore; {
		var err error
		hasMore, err = s.Reclaim()
		require.NoError(t, err)
	}
}

func TestSpaceOfDeletedValuesReturnsWithoutWrites(t *testing.T) {
	fsys, all := largeDirectory(t)
	s, _ := mustStart(t, fsys)
	before := fsys.Used()
	require.NoError(t, s.Append(drops(shuffled(all)[30:], 1)))
	require.True(t, s.NeedsReclaim())
	reclaimAll(t, s)
	require.False(t, s.NeedsReclaim())
	require.Less(t, fsys.Used(), before/4)
	require.InDelta(t, fsys.Used(), s.Space().Files, 32<<10)
	requireValues(t, s, all[:30]...)
}

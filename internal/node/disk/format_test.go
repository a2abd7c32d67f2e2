package disk

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// The other tests read what the same code has written, so they pass after a change of the format.
//
// Each directory has received treetest.Mixed, a wipe, treetest.Deep, a demotion, and one more vote.
// Its segments have 16 KiB, so there are pieces, and some segments were cleaned.
func TestDirectoriesOfFormat7Open(t *testing.T) {
	writes := slices.Concat(treetest.Deep.Batches...)
	for i := range writes {
		writes[i].Record.Held.Own = false
	}
	want := treetest.ContentOf(append(writes, treetest.Vote("after the demotion", 1, 10)))
	wantRuns := []paxos.Run{{Incarnation: 1, Commits: 33}, {Incarnation: 2, Commits: 19}, {Incarnation: 3, Commits: 21}}

	archive, err := os.ReadFile("testdata/format7.tar.gz")
	require.NoError(t, err)
	directories := treetest.Unpack(t, archive)
	for _, name := range []string{"separate", "packed"} {
		s, err := openOld(simulate(t, directories[name], vfstest.Options{}), treetest.Node)
		require.NoError(t, err, name)
		require.Equal(t, want, treetest.ContentOf(loaded(t, s)), name)
		require.Equal(t, wantRuns, s.Runs(), name)
		require.NoError(t, s.Close())
	}
}

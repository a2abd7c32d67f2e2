package tree

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestLoadReturnsWhatWasWritten(t *testing.T) {
	for _, h := range treetest.All {
		all := h.Snapshots(t)
		for i, files := range all {
			requireContent(t, h.Content(len(h.Batches)-len(all)+i+1), files, "%s, snapshot %d", h.Name, i)
		}
	}
}

func TestDeepHistoryCoversTheFormat(t *testing.T) {
	tree := open(t, treetest.Deep.Last(t))
	_, err := tree.Has("long")
	require.NoError(t, err)
	require.True(t, tree.values.(*finder).path[1].isBranch)
	require.Greater(t, tree.values.(*finder).path[2].length, uint64(maxWholeNode))
	plan, err := tree.Plan(func(int64) error { return nil })
	require.NoError(t, err)
	require.NotEmpty(t, plan.FreePages())
	for i := range JournalNames {
		require.NotContains(t, plan.ObsoleteSectors(i), Range{0, int64(treetest.Deep.Sectors) * sectorSize})
	}
}

func TestMetadata(t *testing.T) {
	deep := open(t, treetest.Deep.Last(t))
	require.Equal(t, Metadata{
		Self:        paxos.NodeID{Name: treetest.Node, Incarnation: 1},
		Incarnation: 3,
		Runs:        []paxos.Run{{Incarnation: 1, Commits: 20}, {Incarnation: 2, Commits: 19}, {Incarnation: 3, Commits: 19}},
		Member:      treetest.Deep.LastContent().Member,
	}, deep.Metadata)
	require.True(t, open(t, treetest.Unused.Last(t)).IsUnused)
	require.False(t, open(t, treetest.Sizes.Snapshots(t)[0]).IsUnused, "a commit is in a journal")
}

func TestLookupsAgreeWithLoad(t *testing.T) {
	all := []treetest.Files{treetest.Deep.Last(t)}
	for format := formatNoJournals; format <= formatIntents; format++ {
		archive, err := os.ReadFile(fmt.Sprintf("../testdata/format%d.tar.gz", format))
		require.NoError(t, err)
		for _, files := range treetest.Unpack(t, archive) {
			require.Equal(t, format == formatIntents, open(t, files).HadIntents)
			all = append(all, files)
		}
	}
	for _, files := range all {
		require.Positive(t, requireLookups(t, files))
	}
}

// requireLookups compares the keys, and returns their number.
func requireLookups(t *testing.T, files treetest.Files) int {
	content, err := read(t, files)
	require.NoError(t, err)
	want := make(map[paxos.Key]paxos.KeyRecord)
	for key, held := range content.Votes {
		want[key] = paxos.KeyRecord{Key: key, Held: held}
	}
	for key, vote := range content.Provisional {
		want[key] = paxos.KeyRecord{Key: key, Held: content.Votes[key], Provisional: &vote}
	}
	tree := open(t, files)
	for key := range content.Promises {
		has, err := tree.Has(key)
		require.NoError(t, err)
		require.Equal(t, want[key].Key == key, has)
	}
	got := make(map[paxos.Key]paxos.KeyRecord)
	require.NoError(t, tree.EachKey(func(key paxos.Key) (err error) {
		require.NotContains(t, got, key)
		got[key], err = tree.Record(key)
		return err
	}))
	require.Equal(t, want, got)
	return len(got)
}

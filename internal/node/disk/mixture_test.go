package disk

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// markedRun is a store that saves its marks after each batch, as a member does.
type markedRun struct {
	*disk
	commits uint64
}

func startMarked(t *testing.T, dir string) *markedRun {
	return &markedRun{disk: openSmall(t, dir, 1, smallSegment)}
}

// fill overwrites a key with values that each begin a segment.
func (r *markedRun) fill(t *testing.T, key string, count int) *markedRun {
	t.Helper()
	for range count {
		r.commits++
		require.NoError(t, r.Append([]paxos.Write{record(key, r.commits, smallSegment/2)}))
		require.NoError(t, r.SaveMarks(paxos.SavedMarks{Writer: paxos.Run{Incarnation: r.Incarnation(), Commits: r.commits}}))
	}
	return r
}

// stop closes the store, and returns its files.
func (r *markedRun) stop(t *testing.T) map[string][]byte {
	t.Helper()
	require.NoError(t, r.Close())
	return contentsOf(t, r.dir())
}

func unpack(t *testing.T, files map[string][]byte, dir string) {
	t.Helper()
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
}

// requireMixture requires that a start, a reader and a renaming refuse a directory unchanged.
func requireMixture(t *testing.T, dir, evidence string) {
	t.Helper()
	before := contentsOf(t, dir)
	_, startErr := Open(dir, nodeA, 1)
	_, readErr := OpenReader(dir)
	_, renameErr := Rename(dir, Names{New: map[string]string{nodeA: "b@127.0.0.1"}})
	for _, err := range []error{startErr, readErr, renameErr} {
		require.ErrorIs(t, err, ErrDamaged)
		require.Regexp(t, evidence+".*two copies were mixed.*empty directory", err.Error())
	}
	require.True(t, maps.EqualFunc(before, contentsOf(t, dir), slices.Equal), "the files are unchanged")
}

func TestOlderCopyOverDirectoryIsRefused(t *testing.T) {
	for name, test := range map[string]struct {
		// key is written after the copy. The copy's tail is retired if that overwrites its record.
		key          string
		count        int
		isCopiedLive bool
	}{
		"one more segment":       {"new", 1, false},
		"successor retired":      {"new", 12, false},
		"tail retired":           {"old", 12, false},
		"snapshot":               {"new", 1, true},
		"snapshot, tail retired": {"old", 12, true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := memoryDir(t)
			r := startMarked(t, dir).fill(t, "old", 2)
			copied, tail := contentsOf(t, dir), slices.Max(segmentsIn(t, vfs.OS{}, dir))
			if !test.isCopiedLive {
				copied, r = r.stop(t), startMarked(t, dir)
			}
			r.fill(t, test.key, test.count).stop(t)
			if test.key == "old" {
				require.NoFileExists(t, tail)
			}
			unpack(t, copied, dir)
			requireMixture(t, dir, filepath.Base(tail)+" .*older copy")

			require.NoError(t, os.Remove(filepath.Join(dir, MarksName))) // as the manual advises for the later state
			require.Contains(t, loaded(t, open(t, dir, 1)), record(test.key, r.commits, smallSegment/2))
		})
	}
}

func TestCopyOfAnotherDirectoryOverDirectoryIsRefused(t *testing.T) {
	for _, counts := range [][2]int{{1, 3}, {12, 1}} {
		copied, dir := startMarked(t, memoryDir(t)).fill(t, "other", counts[0]).stop(t), memoryDir(t)
		startMarked(t, dir).fill(t, "own", counts[1]).stop(t)
		unpack(t, copied, dir)
		requireMixture(t, dir, "another data directory")
	}
}

func TestCopyThatReplacesAllSegmentsIsAccepted(t *testing.T) {
	dir := memoryDir(t)
	copied := startMarked(t, dir).fill(t, "old", 2).stop(t)
	s := openSmall(t, dir, 1, smallSegment)
	require.NoError(t, s.Append([]paxos.Write{record("new", 1, 10)}))
	require.NoError(t, s.Close())
	unpack(t, copied, dir)
	require.Equal(t, []paxos.Write{record("old", 2, smallSegment/2)}, loaded(t, open(t, dir, 1)))
}

func TestZeroedEndOfSegmentIsNoMixture(t *testing.T) {
	dir := memoryDir(t)
	files := startMarked(t, dir).fill(t, "a", 1).fill(t, "b", 1).stop(t)
	first := files[stateFiles[1]]
	clear(first[smallSegment/4:])
	unpack(t, files, dir)
	require.Contains(t, loaded(t, open(t, dir, 1)), record("b", 2, smallSegment/2))
}

// Healing leaves the former tail without a seal, and the node may stop before it saves marks again.
func TestHealedDirectoryIsNoMixture(t *testing.T) {
	dir := memoryDir(t)
	startMarked(t, dir).fill(t, "a", 1).fill(t, "b", 1).stop(t)
	require.NoError(t, os.Remove(filepath.Join(dir, stateFiles[1])))
	s := openSmall(t, dir, 1, smallSegment)
	require.Error(t, s.LostState())
	require.NoError(t, s.Append(newID(s)))
	require.NoError(t, s.Close())
	require.FileExists(t, filepath.Join(dir, stateFiles[2]))
	require.NoError(t, open(t, dir, 1).LostState())
}

// A full volume reuses its retired segments. tryStart checks for a mixture.
func TestInterruptedErasureIsNoMixture(t *testing.T) {
	t.Parallel()
	initial := vfstest.New(vfstest.Options{Size: 1 << 20})
	s, _ := mustStart(t, initial)
	initial.TakeFreeSpace(true)
	overwrite := func(s *disk, count int) (err error) {
		for i := 0; i < count && err == nil; i++ {
			err = s.Append([]paxos.Write{record("key", 1, 14_000)})
		}
		return err
	}
	require.NoError(t, overwrite(s, 20))
	require.NoError(t, s.Close())
	crashEverywhere(t, initial, func(fsys *vfstest.FS) error {
		s, _, err := tryStart(fsys, nodeA, 1)
		if err != nil {
			return err
		}
		return overwrite(s, 8)
	}, func(fsys *vfstest.FS) { mustStart(t, fsys) })
}

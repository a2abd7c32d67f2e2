package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// reopened starts and stops a store, and returns its member ID and its content.
func reopened(t *testing.T, dir, name string) (self paxos.NodeID, content []paxos.Write) {
	t.Helper()
	s, err := Open(dir, name, 1)
	require.NoError(t, err)
	defer s.Close()
	return s.Self(), state(replica(t, s))
}

func TestIncarnationIncreasesWhenClockGoesBack(t *testing.T) {
	dir := memoryDir(t)
	for i, draw := range []uint64{500, 400, 501, 502, 1000} {
		s := open(t, dir, draw)
		require.EqualValues(t, 500, s.Self().Incarnation)
		require.Equal(t, []uint64{500, 501, 502, 503, 1000}[i], s.Incarnation())
		require.NoError(t, s.Close())
		require.ErrorIs(t, s.Append(nil), ErrClosed)
	}
}

// An operator who mistypes the name at the first start can correct it.
func TestUnusedDirectoryAcceptsAnotherName(t *testing.T) {
	dir := memoryDir(t)
	for incarnation, name := range []string{"mistyped@1", nodeA, nodeA} {
		s, err := Open(dir, name, uint64(incarnation+1))
		require.NoError(t, err)
		loaded(t, s)
		require.Equal(t, paxos.NodeID{Name: name, Incarnation: uint64(min(incarnation+1, 2))}, s.Self())
		require.NoError(t, s.Close())
	}
}

func TestOpenRejectsInvalidFiles(t *testing.T) {
	t.Parallel()
	write := func(b []byte) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, FileName), b, 0o600))
		}
	}
	usedBy := func(name string, w paxos.Write) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			s, err := Open(dir, name, 1)
			require.NoError(t, err)
			require.NoError(t, s.Append([]paxos.Write{w}))
			require.NoError(t, s.Close())
		}
	}
	takeFromOther := func(name string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			other := t.TempDir()
			usedBy(nodeA, record("k", 1, 10))(t, dir)
			usedBy(nodeA, record("k", 1, 10))(t, other)
			require.NoError(t, os.Rename(filepath.Join(other, name), filepath.Join(dir, name)))
		}
	}
	for name, test := range map[string]struct {
		make func(t *testing.T, dir string)
		want error
	}{
		"a text":                         {write([]byte("a text that is long enough to hold what could be a meta page of a file, but is not one at all")), ErrForeign},
		"an empty file":                  {write(nil), ErrDamaged},
		"zeros":                          {write(make([]byte, 32768)), ErrForeign},
		"the anchor of another log":      {takeFromOther(FileName), ErrDamaged},
		"a segment of another log":       {takeFromOther(seglog.FirstSegment(FileName)), ErrDamaged},
		"another node, with a slot":      {usedBy("b@127.0.0.1", paxos.Write{Kind: paxos.WriteSlot, Slot: &paxos.SlotState{}}), ErrOtherNode},
		"another node, with a member ID": {usedBy("b@127.0.0.1", paxos.Write{Kind: paxos.WriteMember, Member: clusterOf("b@1")}), ErrOtherNode},
		"in use":                         {func(t *testing.T, dir string) { open(t, dir, 1) }, ErrLocked},
		"in use, and its lock was deleted": {func(t *testing.T, dir string) {
			open(t, dir, 1)
			require.NoError(t, os.Remove(filepath.Join(dir, lockName)))
			// A process that reads a segment while it is written may find anything.
			require.NoError(t, os.WriteFile(filepath.Join(dir, seglog.FirstSegment(FileName)), []byte("anything"), 0o600))
		}, ErrLocked},
		"a link to a disk that is not mounted": {func(t *testing.T, dir string) {
			require.NoError(t, os.Symlink(filepath.Join(t.TempDir(), FileName), filepath.Join(dir, FileName)))
		}, fs.ErrNotExist},
		"a directory that is such a link": {func(t *testing.T, dir string) {
			require.NoError(t, os.Remove(dir))
			require.NoError(t, os.Symlink(filepath.Join(t.TempDir(), "away"), dir))
		}, fs.ErrNotExist},
		"a file instead of the directory": {func(t *testing.T, dir string) {
			require.NoError(t, os.Remove(dir))
			require.NoError(t, os.WriteFile(dir, nil, 0o600))
		}, ErrNotWritable},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			test.make(t, dir)
			s, err := Open(dir, nodeA, 5)
			require.ErrorIs(t, err, test.want)
			require.ErrorContains(t, err, dir)
			require.Nil(t, s)
		})
	}
}

// A later release may add kinds of records, or fields of the metadata. They must not be dropped.
func TestLoadRejectsWhatItDidNotWrite(t *testing.T) {
	change := func(kind seglog.Kind, key string, body ...byte) seglog.Batch {
		return seglog.Batch{Changes: []seglog.Change{{Record: seglog.Record{Name: seglog.Name{Kind: kind, Key: key}, Body: body}}}}
	}
	for name, b := range map[string]seglog.Batch{
		"an unknown kind":      change('?', "k"),
		"an invalid vote":      change(kindVote, "k", 0xff),
		"an invalid promise":   change(kindPromise, "k", 0xff),
		"an invalid slot":      change(kindSlot, "k"),
		"a longer metadata":    {State: append(new(metadata).encode(), 1)},
		"an invalid member":    {State: (&metadata{self: paxos.NodeID{Name: nodeA}, member: []byte{0xff}}).encode()},
		"a truncated metadata": {State: []byte{9}},
	} {
		fsys := vfstest.New(vfstest.Options{})
		s, _ := mustStart(t, fsys)
		require.NoError(t, s.log.Commit(&b))
		fsys.Kill()
		_, _, err := tryStart(fsys, nodeA, 1)
		require.ErrorIs(t, err, ErrDamaged, name)
	}
}

// Two first starts depend on the lock file, because the anchor does not exist yet.
func TestLockedDirectoryIsNotCreatedTwice(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lock, err := vfs.OS{}.Open(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE)
	require.NoError(t, err)
	require.NoError(t, lock.Lock(false))
	_, err = Open(dir, nodeA, 1)
	require.ErrorIs(t, err, ErrLocked)
	require.NoFileExists(t, filepath.Join(dir, FileName))
	require.NoError(t, lock.Close())
	open(t, dir, 1)
}

// An interrupted creation does not count as a start.
func TestOpenRecoversFromInterruptedCreation(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, newName), []byte("half"), 0o600))
	require.EqualValues(t, 9, open(t, dir, 9).Incarnation())
}

// The start after the crash crashes too, because it may have to replace what the first has left.
func TestFirstStartSurvivesCrashAtEveryCall(t *testing.T) {
	t.Parallel()
	var used uint64 // the incarnation of the first start, once it may have been sent
	first := func(fsys *vfstest.FS) error {
		s, _, err := tryStart(fsys, nodeA, 7)
		if used = 0; err == nil {
			used = s.Incarnation()
		}
		return err
	}
	crashes := 0
	crashEverywhere(t, vfstest.New(vfstest.Options{}), first, func(fsys *vfstest.FS) {
		crashes++
		fsys.CrashAt(1 + crashes%16)
		_, _, _ = tryStart(fsys, nodeA, 1)
		fsys.PowerCut()
		s, content := mustStart(t, fsys)
		require.Equal(t, stateAfter(), content)
		require.Greater(t, s.Incarnation(), used)
	})
}

// largeDirectory returns a file system with many segments, and their records.
func largeDirectory(t *testing.T) (*vfstest.FS, []paxos.Write) {
	fsys, all := vfstest.New(vfstest.Options{}), votes(300, 4000)
	s, err := openWith(simulatedDir, nodeA, 1, options{fs: fsys, segmentBytes: 256 << 10})
	require.NoError(t, err)
	for batch := range slices.Chunk(all, 10) {
		require.NoError(t, s.Append(batch))
	}
	require.NoError(t, s.Close())
	return fsys, all
}

func TestStartReadsRecordsOnce(t *testing.T) {
	fsys, all := largeDirectory(t)
	before := fsys.Counters().BytesRead
	s, content := mustStart(t, fsys)
	require.Equal(t, stateAfter(all), content)
	require.Less(t, fsys.Counters().BytesRead-before, s.Space().Used*3/2)
	require.Equal(t, []paxos.Run{{Incarnation: 1, Commits: 30}}, s.Runs())
}

func TestInterruptedLoadReturnsEarly(t *testing.T) {
	fsys, all := largeDirectory(t)
	s, err := openWith(simulatedDir, nodeA, 1, onSimulated(fsys))
	require.NoError(t, err)
	count := 0
	err = s.Load(func(paxos.Write) {
		count++
		s.InterruptLoad()
	})
	require.ErrorIs(t, err, ErrClosed)
	require.Equal(t, 1, count)
	require.NoError(t, s.Close())
	_, content := mustStart(t, fsys)
	require.Equal(t, stateAfter(all), content)
}

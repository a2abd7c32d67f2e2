//go:build unix

package disk

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stateFiles are the files of a usedStore: the anchor, a sealed segment and the tail.
var stateFiles = []string{FileName, FileName + ".log-00000001", FileName + ".log-00000002"}

// usedStore returns a store with the keys "first" and "second", in two segments.
func usedStore(t *testing.T, dir string) *disk { return usedStoreOn(t, vfs.OS{}, dir) }

func usedStoreOn(t *testing.T, fsys vfs.FS, dir string) *disk {
	s := openWithOptions(t, dir, 1, options{fs: fsys, segmentBytes: smallSegment})
	require.NoError(t, s.Append([]paxos.Write{record("first", 1, smallSegment/2)}))
	require.NoError(t, s.Append([]paxos.Write{record("second", 1, smallSegment/2)}))
	require.Len(t, segmentsIn(t, vfs.OS{}, dir), 2)
	return s
}

func requireUsed(t *testing.T, s Store) {
	t.Helper()
	require.Subset(t, loaded(t, s), []paxos.Write{record("first", 1, smallSegment/2), record("second", 1, smallSegment/2)})
}

// checkCounter counts the checks of the sealed segment of a usedStore.
type checkCounter struct {
	vfs.OS
	checks atomic.Int64
}

func (c *checkCounter) Stat(path string) (vfs.Info, error) {
	if filepath.Base(path) == stateFiles[1] {
		c.checks.Add(1)
	}
	return c.OS.Stat(path)
}

// settle appends until a usedStore no longer checks each file after a write.
func settle(t *testing.T, s *disk, checks *atomic.Int64) {
	expect.Eventually(t, "a write that skips the sealed segment", func() bool {
		before := checks.Load()
		require.NoError(t, s.Append([]paxos.Write{record("settled", 1, 1)}))
		return checks.Load() == before
	})
	require.Positive(t, checks.Load())
}

func TestNoWriteSucceedsWithoutItsFiles(t *testing.T) {
	t.Parallel()
	changes := map[string]func(dir string) error{
		"directory removed": os.RemoveAll,
		"directory renamed": func(dir string) error { return os.Rename(dir, dir+".old") },
		"directory swapped for a copy": func(dir string) error {
			require.NoError(t, os.Rename(dir, dir+".old"))
			return os.CopyFS(dir, os.DirFS(dir+".old"))
		},
		"directory replaced by a file": func(dir string) error {
			require.NoError(t, os.RemoveAll(dir))
			return os.WriteFile(dir, nil, 0o600)
		},
	}
	for _, name := range stateFiles {
		changes[name+" removed"] = func(dir string) error { return os.Remove(filepath.Join(dir, name)) }
		changes[name+" replaced"] = func(dir string) error {
			require.NoError(t, os.CopyFS(dir+".copy", os.DirFS(dir)))
			return os.Rename(filepath.Join(dir+".copy", name), filepath.Join(dir, name))
		}
	}
	for what, change := range changes {
		for how, operation := range operations {
			dir, counter := filepath.Join(memoryDir(t), "data"), new(checkCounter)
			s := usedStoreOn(t, counter, dir)
			if how == "append" {
				settle(t, s, &counter.checks)
			}
			require.NoError(t, s.CheckPaths())
			require.NoError(t, change(dir))
			require.ErrorIs(t, s.CheckPaths(), ErrMissing, what)
			if strings.Contains(what, ".log-") {
				requireSegmentIsReplaced(t, s, operation)
				continue
			}
			err := operation(s)
			require.ErrorIs(t, err, ErrMissing, "%s, %s", what, how)
			require.ErrorContains(t, err, dir)
		}
	}
}

// requireSegmentIsReplaced requires that no operation succeeds before the store has written the
// content of a missing segment again.
func requireSegmentIsReplaced(t *testing.T, s *disk, operation func(*disk) error) {
	t.Helper()
	if err := operation(s); err != nil {
		require.ErrorIs(t, err, ErrMissing)
		require.NoError(t, s.Probe())
	}
	require.NoError(t, s.CheckPaths())
	require.NoError(t, s.Close())
	restarted := open(t, s.dir(), 2)
	require.NoError(t, restarted.LostState())
	requireUsed(t, restarted)
}

// cp writes into the existing file, so the path still leads to the open file. Its source is older,
// or belongs to another directory, or is empty.
func TestOverwrittenFileIsNoticed(t *testing.T) {
	other := memoryDir(t)
	usedStore(t, other)
	for _, name := range stateFiles {
		for how, operation := range operations {
			for _, source := range []string{"older", "foreign", "empty"} {
				dir := memoryDir(t)
				s := usedStore(t, dir)
				sources := map[string][]byte{"older": contentsOf(t, dir)[name], "foreign": contentsOf(t, other)[name]}
				require.NoError(t, s.Append([]paxos.Write{record("third", 1, 10)}))
				path := filepath.Join(dir, name)
				require.NoError(t, os.WriteFile(path, sources[source], 0o600))
				require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Second))) // file times are coarse
				if source == "older" && name != stateFiles[2] {
					require.NoError(t, operation(s), "%s has not changed", name)
					continue
				}
				if name == FileName && source == "foreign" {
					require.ErrorIs(t, s.CheckPaths(), ErrDamaged)
					require.ErrorIs(t, operation(s), ErrDamaged, how)
					require.ErrorIs(t, s.Append(nil), ErrFailed)
					continue
				}
				require.NoError(t, operation(s), "%s, %s, %s", name, how, source)
				require.NoError(t, s.CheckPaths())
				require.Len(t, s.Condition().Incidents, 1, "%s, %s, %s", name, how, source)
				reclaimAll(t, s)
				require.Equal(t, name != FileName, s.Close() != nil, "%s, %s, %s", name, how, source)
				require.Equal(t, name != FileName, open(t, dir, 2).LostState() != nil, "%s, %s, %s", name, how, source)
			}
		}
	}
}

func TestScrubFindsRemovedSegment(t *testing.T) {
	for _, name := range stateFiles[1:] {
		dir := memoryDir(t)
		s := usedStore(t, dir)
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
		require.Equal(t, 1, scrubAll(t, s).Found, name)
		require.NoError(t, s.Probe())
		require.Zero(t, scrubAll(t, s).Found, name)
		require.NoError(t, s.Close())
		requireUsed(t, open(t, dir, 2))
	}
}

func TestStoreRecoversWhenDirectoryIsMovedBack(t *testing.T) {
	dir, meanwhile := filepath.Join(memoryDir(t), "data"), record("meanwhile", 1, 3*smallSegment)
	s := usedStore(t, dir)
	require.NoError(t, os.Rename(dir, dir+".old"))
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.ErrorIs(t, s.Append([]paxos.Write{meanwhile}), ErrMissing)
	require.NoError(t, os.Remove(dir), "the store has created a file in another directory")
	require.NoError(t, os.Rename(dir+".old", dir))
	require.NoError(t, s.Probe())
	require.NoError(t, operations["rotation"](s))
	require.NoError(t, s.Close())
	require.Contains(t, loaded(t, open(t, dir, 2)), meanwhile)
}

// The next start needs neither the lock file, the reserve, the times of the files nor the working
// directory.
func TestHarmlessChangesAreAccepted(t *testing.T) {
	top := t.TempDir()
	t.Chdir(top)
	s := usedStore(t, "data")
	require.NoError(t, os.CopyFS("backup", os.DirFS("data")))
	spares, err := filepath.Glob("data/*.spare-*")
	require.NoError(t, err)
	require.NotEmpty(t, spares)
	for _, path := range append(spares, filepath.Join("data", lockName)) {
		require.NoError(t, os.Remove(path))
	}
	for _, name := range stateFiles {
		require.NoError(t, os.Chtimes(filepath.Join("data", name), time.Unix(1, 0), time.Unix(1, 0)))
		require.NoError(t, os.Link(filepath.Join("data", name), name))
	}
	t.Chdir(t.TempDir())
	for how, operation := range operations {
		require.NoError(t, operation(s), how)
	}
	require.NoError(t, s.Close())
	for _, name := range []string{"data", "backup"} {
		requireUsed(t, open(t, filepath.Join(top, name), 2))
	}
}

func TestAnchorMayBeLink(t *testing.T) {
	for pattern, isLogMoved := range map[string]bool{FileName + "*": true, FileName: false} {
		dir, elsewhere := memoryDir(t), memoryDir(t)
		require.NoError(t, usedStore(t, dir).Close())
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		for _, path := range paths {
			require.NoError(t, os.Rename(path, filepath.Join(elsewhere, filepath.Base(path))))
		}
		require.NoError(t, os.Symlink(filepath.Join("..", filepath.Base(elsewhere), FileName), filepath.Join(dir, FileName)))
		require.Equal(t, 2, requireReaderEqualsLoad(t, dir))

		s := openSmall(t, dir, 1, smallSegment)
		require.NoError(t, operations["rotation"](s))
		requireUsed(t, s)
		require.Equal(t, isLogMoved, len(segmentsIn(t, vfs.OS{}, dir)) == 0)
		require.Equal(t, isLogMoved, len(segmentsIn(t, vfs.OS{}, elsewhere)) > 2)
		require.NoError(t, os.Remove(filepath.Join(elsewhere, FileName)))
		require.ErrorIs(t, s.Probe(), ErrMissing)
	}
}

// Each proper subset of a node's files is rejected or has a LostState. It stays as it is, so that
// the missing files can be put back.
func TestIncompleteDirectoryIsRejected(t *testing.T) {
	for removed := 1; removed < 1<<len(stateFiles); removed++ {
		dir, aside := memoryDir(t), memoryDir(t)
		s := usedStore(t, dir)
		if removed == 1<<len(stateFiles)-1 { // only the marks remain
			require.NoError(t, s.SaveMarks(paxos.SavedMarks{}))
		}
		require.NoError(t, s.Close())
		move := func(from, to string) {
			for i, name := range stateFiles {
				if removed>>i&1 == 1 {
					require.NoError(t, os.Rename(filepath.Join(from, name), filepath.Join(to, name)))
				}
			}
		}
		move(dir, aside)
		before := contentsOf(t, dir)
		s, err := openWith(dir, nodeA, 2, defaultOptions(dir))
		if removed == 0b010 || removed == 0b100 { // the other segment has the metadata
			loaded(t, s)
			err = s.LostState()
			require.NoError(t, s.Close())
		} else {
			require.ErrorContains(t, err, fault.ResetAdvice)
		}
		require.ErrorIs(t, err, ErrDamaged, "%03b", removed)
		require.ErrorContains(t, err, "is missing")
		require.Equal(t, before, contentsOf(t, dir))
		move(aside, dir)
		requireUsed(t, open(t, dir, 2))
	}
}

func TestOverwrittenAnchorIsDamaged(t *testing.T) {
	for name, content := range map[string][]byte{"zeros": make([]byte, 2*anchorBytes), "text": bytes.Repeat([]byte("text"), anchorBytes/4), "empty": nil} {
		dir := memoryDir(t)
		require.NoError(t, usedStore(t, dir).Close())
		require.NoError(t, os.WriteFile(filepath.Join(dir, FileName), content, 0o600))
		_, err := Open(dir, nodeA, 2)
		require.ErrorIs(t, err, ErrDamaged, name)
		require.ErrorContains(t, err, fault.ResetAdvice, name)
		if name == "zeros" {
			continue // see TestOnlyReaderAcceptsLongBlankAnchor
		}
		_, err = OpenReader(dir)
		require.ErrorIs(t, err, ErrDamaged, name)
		require.NotContains(t, err.Error(), fault.ResetAdvice, "the directory may be the last copy")
	}
}

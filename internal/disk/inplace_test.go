//go:build unix

package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var stateFiles = []string{FileName, JournalNames[0], JournalNames[1]}

// operations are the ways in which a store reports that its disk works.
var operations = map[string]func(*disk) error{
	"journal": func(s *disk) error { return s.Append([]paxos.Write{record("next", 1, 10)}) },
	"tree":    func(s *disk) error { return s.Append([]paxos.Write{record("next", 1, 9*sectorSize)}) },
	"probe":   (*disk).Probe,
}

// usedStore returns a store with journals of 8 sectors and one commit.
func usedStore(t *testing.T, dir string) *disk {
	s := openSmall(t, dir, 1, 8).(*disk)
	require.NoError(t, s.Append([]paxos.Write{record("first", 1, 10)}))
	return s
}

func TestNoWriteSucceedsWithoutItsFiles(t *testing.T) {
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
			dir := filepath.Join(memoryDir(t), "data")
			s := usedStore(t, dir)
			require.NoError(t, s.CheckPaths())
			require.NoError(t, change(dir))
			require.ErrorIs(t, s.CheckPaths(), ErrMissing, what)
			err := operation(s)
			require.ErrorIs(t, err, ErrMissing, "%s, %s", what, how)
			require.ErrorContains(t, err, dir)
		}
	}
}

// cp writes into the existing file, so the path still leads to the open file.
func TestNoWriteSucceedsAfterFileIsOverwritten(t *testing.T) {
	for _, name := range stateFiles {
		for how, operation := range operations {
			for _, truncated := range []bool{false, true} {
				dir := memoryDir(t)
				path := filepath.Join(dir, name)
				s := usedStore(t, dir)
				older, err := os.ReadFile(path)
				require.NoError(t, err)
				require.NoError(t, s.Append([]paxos.Write{record("in the tree", 1, 9*sectorSize)}))
				require.NoError(t, s.Append([]paxos.Write{record("in the journal", 1, 10)}))
				if truncated {
					older = nil
				}
				require.NoError(t, os.WriteFile(path, older, 0o600))
				err = operation(s)
				if !truncated && (name == JournalNames[1] || name == JournalNames[0] && how == "tree") {
					require.NoError(t, err, "%s has nothing that the next start needs", name)
					continue
				}
				require.ErrorIs(t, err, ErrDamaged, "%s, %s, truncated: %v", name, how, truncated)
				require.ErrorIs(t, s.Append(nil), ErrFailed)
			}
		}
	}
}

func TestStoreRecoversWhenDirectoryIsMovedBack(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := usedStore(t, dir)
	require.NoError(t, os.Rename(dir, dir+".old"))
	require.ErrorIs(t, s.Append([]paxos.Write{record("meanwhile", 1, 10)}), ErrMissing)
	require.NoError(t, os.Rename(dir+".old", dir))
	require.NoError(t, s.Probe())
	require.NoError(t, s.Close())
	require.NotNil(t, replica(t, open(t, dir, 2)).Acceptor.Entry("meanwhile"))
}

// Neither the lock file, the times of the files nor the working directory matter to the next start.
func TestHarmlessChangesAreAccepted(t *testing.T) {
	t.Chdir(t.TempDir())
	s := usedStore(t, "data")
	require.NoError(t, os.Remove(filepath.Join("data", lockName)))
	require.NoError(t, os.CopyFS("backup", os.DirFS("data")))
	for _, name := range stateFiles {
		require.NoError(t, os.Chtimes(filepath.Join("data", name), s.files[0].info.ModTime(), s.files[0].info.ModTime()))
		require.NoError(t, os.Link(filepath.Join("data", name), name))
	}
	t.Chdir(t.TempDir())
	for how, operation := range operations {
		require.NoError(t, operation(s), how)
	}
}

func TestRemovedTargetOfLinkIsDetected(t *testing.T) {
	dir, target := t.TempDir(), filepath.Join(t.TempDir(), FileName)
	require.NoError(t, usedStore(t, dir).Close())
	require.NoError(t, os.Rename(filepath.Join(dir, FileName), target))
	require.NoError(t, os.Symlink(target, filepath.Join(dir, FileName)))
	s := usedStore(t, dir)
	require.NoError(t, os.Remove(target))
	require.ErrorIs(t, s.Probe(), ErrMissing)
}

// Each proper subset of a node's files is rejected, and stays as it is, so that the missing files
// can be put back.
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
		_, err := Open(dir, nodeA, 2)
		require.ErrorIs(t, err, ErrDamaged, "%03b", removed)
		require.ErrorContains(t, err, "is missing")
		require.ErrorContains(t, err, resetAdvice)
		move(aside, dir)
		require.NotNil(t, replica(t, open(t, dir, 2)).Acceptor.Entry("first"))
	}
}

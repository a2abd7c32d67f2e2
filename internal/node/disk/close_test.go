package disk

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestCloseReportsFilesThatAreNotInPlace(t *testing.T) {
	for what, change := range map[string]func(dir string) error{
		"removed":        os.RemoveAll,
		"renamed":        func(dir string) error { return os.Rename(dir, dir+".old") },
		"anchor removed": func(dir string) error { return os.Remove(filepath.Join(dir, FileName)) },
		"covered by an empty directory": func(dir string) error {
			require.NoError(t, os.Rename(dir, dir+".old"))
			return os.Mkdir(dir, 0o700)
		},
		"swapped for a copy": func(dir string) error {
			require.NoError(t, os.Rename(dir, dir+".old"))
			return os.CopyFS(dir, os.DirFS(dir+".old"))
		},
	} {
		dir := filepath.Join(memoryDir(t), "data")
		s := usedStore(t, dir)
		require.NoError(t, change(dir))
		require.ErrorIs(t, s.Close(), ErrMissing, what)
	}
}

func TestCloseReportsOverwrittenSegment(t *testing.T) {
	dir := memoryDir(t)
	s := usedStore(t, dir)
	copied := contentsOf(t, dir)
	require.NoError(t, s.Append([]paxos.Write{record("third", 1, 10)}))
	unpack(t, copied, dir)
	require.ErrorIs(t, s.Close(), ErrDamaged)
}

func TestCloseWritesRemovedSegmentAgain(t *testing.T) {
	for _, name := range stateFiles[1:] {
		dir := memoryDir(t)
		s := usedStore(t, dir)
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
		require.NoError(t, s.Close())
		restarted := open(t, dir, 2)
		require.NoError(t, restarted.LostState())
		requireUsed(t, restarted)
	}
}

func TestCloseReportsFailedSync(t *testing.T) {
	fsys := vfstest.New(vfstest.Options{})
	s, _ := mustStart(t, fsys)
	require.NoError(t, s.Append([]paxos.Write{record("key", 1, 10)}))
	fsys.FailAt(1, vfstest.OpSync, syscall.EIO)
	require.ErrorIs(t, s.Close(), syscall.EIO)
}

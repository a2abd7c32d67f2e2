package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// bbolt locks only a tree that exists, and only after the tree has been read. So two first starts
// depend on this lock.
func TestLockedDirectoryIsNotCreatedTwice(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lock, err := lockFile(filepath.Join(dir, lockName), os.O_CREATE)
	require.NoError(t, err)
	_, err = Open(dir, nodeA, 1)
	require.ErrorIs(t, err, ErrLocked)
	require.NoFileExists(t, filepath.Join(dir, FileName))
	require.NoError(t, lock.Close())

	open(t, dir, 1)
	_, err = lockFile(filepath.Join(dir, FileName), 0)
	require.ErrorIs(t, err, ErrLocked, "the lock of bbolt")
}

package disk

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// mostlyDeleted returns a directory in which most pages are free, and its records.
func mostlyDeleted(t *testing.T) (string, []paxos.Write) {
	dir, all := memoryDir(t), votes(200, 4000)
	s := openSmall(t, dir, 1, 8)
	require.NoError(t, s.Append(all))
	require.NoError(t, s.Append(drops(all[20:], 1)))
	require.NoError(t, s.Close())
	return dir, all[:20]
}

func TestStartShrinksTreeBehindLink(t *testing.T) {
	dir, kept := mostlyDeleted(t)
	link, target := filepath.Join(dir, FileName), filepath.Join(memoryDir(t), "tree")
	require.NoError(t, os.Rename(link, target))
	require.NoError(t, os.Symlink(target, link))
	require.NoError(t, os.Chmod(target, 0o640))
	require.NoError(t, os.WriteFile(target+copySuffix, []byte("interrupted"), 0o600))
	old := filesIn(t, dir).tree

	s := open(t, dir, 1).(*disk)
	require.Equal(t, kept, loaded(t, s))
	require.NoError(t, s.Shrinkage().Err)
	info, err := os.Stat(target)
	require.NoError(t, err)
	require.Less(t, int(info.Size()), len(old)/4)
	require.EqualValues(t, 0o640, info.Mode())
	require.NoFileExists(t, target+copySuffix)
	require.Equal(t, []paxos.Run{{Incarnation: 1, Commits: 2}}, s.Runs())
	requireValues(t, s, kept...)
	later := record("later", 1, 10)
	require.NoError(t, s.Append([]paxos.Write{later}))
	require.NoError(t, s.Close())

	_, err = files{old, filesIn(t, dir).journals}.content(t, memoryDir(t))
	require.ErrorIs(t, err, ErrDamaged, "the tree before the shrinking is stale")
	s = open(t, dir, 1).(*disk)
	require.Equal(t, append(kept, later), loaded(t, s))
	require.Zero(t, s.Shrinkage())
}

func TestStartContinuesIfCopyFails(t *testing.T) {
	dir, kept := mostlyDeleted(t)
	require.NoError(t, os.MkdirAll(filepath.Join(dir, FileName+copySuffix, "obstacle"), 0o700))
	s := open(t, dir, 1).(*disk)
	require.Equal(t, kept, loaded(t, s))
	require.Error(t, s.Shrinkage().Err)
	require.NoError(t, s.Append(kept))
}

//go:build unix

package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
)

// createSharedFile returns a file that all users may read, as a shell creates it.
func createSharedFile(t *testing.T) *os.File {
	file, err := os.Create(filepath.Join(t.TempDir(), "keys.json"))
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	require.NoError(t, file.Chmod(0o644))
	return file
}

func assertPrivate(t *testing.T, file *os.File) {
	if info, err := file.Stat(); assert.NoError(t, err) {
		assert.EqualValues(t, 0o600, info.Mode().Perm())
	}
}

func TestOutputFileIsPrivateBeforeKeysAreRead(t *testing.T) {
	t.Parallel()
	file := createSharedFile(t)
	c := oldClusterOfOne(t, false, func(etf.Tuple) etf.Term {
		assertPrivate(t, file)
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, remotetest.AnyRev, etf.List{}}}, etf.Atom("done")}
	})
	require.NoError(t, writeAll(t, c, file))
	assertPrivate(t, file)
}

func TestOutputFileIsPrivateBeforeDirectoriesAreRead(t *testing.T) {
	t.Parallel()
	file := createSharedFile(t)
	_, err := Salvage(t.Context(), []string{t.TempDir()}, file, Options{})
	require.ErrorContains(t, err, "no backup was written")
	assertPrivate(t, file)
}

package release

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Directories unpacks the data directories of a fixture, such as "cluster-0.4", and returns their
// parent, for cluster.Setup.Disk. docs/internals/fixtures.md describes the fixtures.
func Directories(t testing.TB, fixture string) (parent string) {
	t.Helper()
	parent = t.TempDir()
	for node, files := range treetest.Unpack(t, readFixture(t, fixture+".tar.gz")) {
		require.NoError(t, os.Mkdir(filepath.Join(parent, node), 0o700))
		for name, content := range files {
			require.NoError(t, os.WriteFile(filepath.Join(parent, node, name), content, 0o600))
		}
	}
	return parent
}

// Backup returns the backup that the command of a release, such as "0.2", has written.
func Backup(t testing.TB, version string) string {
	t.Helper()
	unzipped, err := gzip.NewReader(bytes.NewReader(readFixture(t, "backup-"+version+".jsonl.gz")))
	require.NoError(t, err)
	text, err := io.ReadAll(unzipped)
	require.NoError(t, err)
	return string(text)
}

func readFixture(t testing.TB, file string) []byte {
	t.Helper()
	content, err := os.ReadFile(repo.Path("tests/support/release/testdata/" + file))
	require.NoError(t, err)
	return content
}

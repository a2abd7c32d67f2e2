// Package treetest has data directories with trees, for tests. Release 0.6 wrote them with
// shortened journals. To write them again, copy history.go and testdata/write_test.go into
// internal/disk/treetest and internal/disk of that release, and run there:
//
//	go test ./internal/disk -run TestWriteHistories -args /this/package/testdata
package treetest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

// FileName is the name of the tree in a directory.
const FileName = "paxoskv.db"

//go:embed testdata/*.tar.gz
var archives embed.FS

// Files are the contents of the files of a directory, by name.
type Files map[string][]byte

// Snapshots returns the files after each batch.
func (h History) Snapshots(t testing.TB) (all []Files) {
	t.Helper()
	archive, err := archives.ReadFile("testdata/" + h.Name + ".tar.gz")
	require.NoError(t, err)
	byDir := Unpack(t, archive)
	for i := range len(byDir) {
		all = append(all, byDir[strconv.Itoa(i)])
	}
	return all
}

// Last returns the files after the last batch.
func (h History) Last(t testing.TB) Files {
	t.Helper()
	all := h.Snapshots(t)
	return all[len(all)-1]
}

// Unpack returns the directories in a compressed tar archive, by name.
func Unpack(t testing.TB, archive []byte) map[string]Files {
	t.Helper()
	unzipped, err := gzip.NewReader(bytes.NewReader(archive))
	require.NoError(t, err)
	all := make(map[string]Files)
	for entries := tar.NewReader(unzipped); ; {
		header, err := entries.Next()
		if err == io.EOF {
			return all
		}
		require.NoError(t, err)
		if header.Typeflag == tar.TypeDir {
			continue
		}
		dir := path.Dir(header.Name)
		if all[dir] == nil {
			all[dir] = make(Files)
		}
		all[dir][path.Base(header.Name)], err = io.ReadAll(entries)
		require.NoError(t, err)
	}
}

// With returns the files with another content of one, or without it if that is nil.
func (f Files) With(name string, content []byte) Files {
	changed := maps.Clone(f)
	changed[name] = content
	if content == nil {
		delete(changed, name)
	}
	return changed
}

// Put writes the files into a directory of a simulated file system.
func (f Files) Put(t testing.TB, fsys *vfstest.FS, dir string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(f)) {
		require.NoError(t, fsys.WriteFile(filepath.Join(dir, name), f[name]))
	}
}

package tree

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/tree/treetest"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	dir      = "/data"
	pageSize = 4096
)

// place puts files into a new file system, and opens the tree's file.
func place(t *testing.T, files treetest.Files) (*vfstest.FS, vfs.File) {
	t.Helper()
	fsys := vfstest.New(vfstest.Options{})
	files.Put(t, fsys, dir)
	file, err := fsys.Open(filepath.Join(dir, treetest.FileName), os.O_RDWR)
	require.NoError(t, err)
	return fsys, file
}

func open(t *testing.T, files treetest.Files) *Tree {
	t.Helper()
	fsys, file := place(t, files)
	tree, err := Open(fsys, file, dir)
	require.NoError(t, err)
	return tree
}

// read returns what the files have, or why they are refused.
func read(t *testing.T, files treetest.Files) (treetest.Content, error) {
	t.Helper()
	fsys, file := place(t, files)
	return readFrom(fsys, file)
}

func readFrom(fsys vfs.FS, file vfs.File) (treetest.Content, error) {
	tree, err := Open(fsys, file, dir)
	if err != nil {
		return treetest.Content{}, err
	}
	ws := []paxos.Write{{Kind: paxos.WriteMember, Member: tree.Member}}
	err = tree.Load(func(w paxos.Write) { ws = append(ws, w) })
	return treetest.ContentOf(ws), err
}

func requireContent(t *testing.T, want treetest.Content, files treetest.Files, what ...any) {
	t.Helper()
	got, err := read(t, files)
	require.NoError(t, err, what...)
	require.Equal(t, want, got, what...)
}

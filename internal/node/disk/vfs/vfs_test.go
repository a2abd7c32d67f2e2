package vfs_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

// onBoth runs a test on the real file system and on its simulation, with a new file.
func onBoth(t *testing.T, test func(t *testing.T, s vfs.FS, path string, f vfs.File)) {
	for name, s := range map[string]vfs.FS{"OS": vfs.OS{}, "simulation": vfstest.New(vfstest.Options{})} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "file")
			f, err := s.Open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
			require.NoError(t, err)
			defer f.Close()
			test(t, s, path, f)
		})
	}
}

func readAll(t *testing.T, f vfs.File) []byte {
	info, err := f.Stat()
	require.NoError(t, err)
	data := make([]byte, info.Size+1)
	n, err := f.ReadAt(data, 0)
	require.Equal(t, io.EOF, err)
	return data[:n]
}

func TestContent(t *testing.T) {
	onBoth(t, func(t *testing.T, _ vfs.FS, _ string, f vfs.File) {
		want := bytes.Repeat([]byte("content"), 3000)
		_, err := f.WriteAt(want, 0)
		require.NoError(t, err)
		require.NoError(t, f.Truncate(15000))
		require.NoError(t, f.Allocate(15000, 6000))
		clear(want[15000:])
		require.NoError(t, vfs.WriteZeros(f, 10, 20))
		clear(want[10:30])
		if err := f.Deallocate(4000, 5000); !errors.Is(err, errors.ErrUnsupported) {
			require.NoError(t, err)
			clear(want[4000:9000])
		}
		require.NoError(t, f.Sync())
		require.Equal(t, want, readAll(t, f))

		require.NoError(t, f.Close())
		_, err = f.ReadAt(want, 0)
		require.ErrorIs(t, err, fs.ErrClosed)
		require.ErrorIs(t, f.Sync(), fs.ErrClosed)
	})
}

func TestEntries(t *testing.T) {
	onBoth(t, func(t *testing.T, s vfs.FS, path string, f vfs.File) {
		_, err := s.Open(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
		require.ErrorIs(t, err, fs.ErrExist)
		before, err := f.Stat()
		require.NoError(t, err)
		require.NoError(t, f.Close())

		require.NoError(t, s.Rename(path, path+".new"))
		require.NoError(t, s.SyncDir(filepath.Dir(path)))
		names, err := s.List(filepath.Dir(path))
		require.NoError(t, err)
		require.Equal(t, []string{"file.new"}, names)
		after, err := s.Stat(path + ".new")
		require.NoError(t, err)
		require.True(t, before.Identity.IsSame(after.Identity))
		dir, err := s.Stat(filepath.Dir(path))
		require.NoError(t, err)
		require.False(t, dir.Identity.IsSame(after.Identity))

		require.NoError(t, s.Remove(path+".new"))
		require.ErrorIs(t, s.Remove(path+".new"), fs.ErrNotExist)
		_, err = s.Open(path, os.O_RDONLY)
		require.ErrorIs(t, err, fs.ErrNotExist)
	})
}

func TestLock(t *testing.T) {
	onBoth(t, func(t *testing.T, s vfs.FS, path string, f vfs.File) {
		require.NoError(t, f.Lock(true))
		reader, err := s.Open(path, os.O_RDONLY)
		require.NoError(t, err)
		require.NoError(t, reader.Lock(true))
		require.NoError(t, reader.Close())

		writer, err := s.Open(path, os.O_RDWR)
		require.NoError(t, err)
		defer writer.Close()
		require.ErrorIs(t, writer.Lock(false), fault.ErrLocked)
		require.NoError(t, f.Close())
		require.NoError(t, writer.Lock(false))
	})
}

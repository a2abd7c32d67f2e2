package packfs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

// The model test of package seglog runs on this package too.

const hostPath, first, second = "/data/host", "/data/host.first", "/data/host.second"

// noHoles is a host on a file system that cannot deallocate.
type noHoles struct{ vfs.File }

func (noHoles) Deallocate(_, _ int64) error { return errors.ErrUnsupported }

func newVolume(t *testing.T) *vfstest.FS {
	outer := vfstest.New(vfstest.Options{Size: 1 << 20})
	require.NoError(t, outer.WriteFile(hostPath, make([]byte, blockSize)))
	return outer
}

// start returns a file system that packs all new files.
func start(t *testing.T, outer vfs.FS) *FS {
	host, err := outer.Open(hostPath, os.O_RDWR)
	require.NoError(t, err)
	s, err := New(Options{Outer: outer, Host: noHoles{host}, RootsAt: []int64{0, vfs.SectorSize}, Prefix: hostPath})
	require.NoError(t, err, "a file is wrong")
	s.noteRefusal(fs.ErrPermission)
	return s
}

func write(t *testing.T, s *FS, path string, content []byte) vfs.File {
	f, err := s.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	require.NoError(t, err)
	_, err = f.WriteAt(content, 0)
	require.NoError(t, errors.Join(err, f.Sync()))
	return f
}

func read(t *testing.T, s *FS, path string) []byte {
	f, err := s.Open(path, os.O_RDONLY)
	require.NoError(t, err, "a file is wrong")
	info, err := f.Stat()
	require.NoError(t, err)
	content := make([]byte, info.Size)
	_, err = f.ReadAt(content, 0)
	require.NoError(t, err, "a file is wrong")
	return content
}

func filled(length int) []byte { return bytes.Repeat([]byte{'x'}, length) }

func TestNewBytesAreZero(t *testing.T) {
	s := start(t, newVolume(t))
	f := write(t, s, first, filled(5*blockSize))
	write(t, s, second, filled(100))
	require.NoError(t, f.Truncate(1000))
	require.NoError(t, f.Allocate(1000, 7*blockSize))
	require.True(t, bytes.Equal(append(filled(1000), make([]byte, 7*blockSize)...), read(t, s, first)), "the rest is not zero")
	require.Equal(t, filled(100), read(t, s, second))
}

func TestGapsThatCannotBeReturnedAreAvailable(t *testing.T) {
	s := start(t, newVolume(t))
	write(t, s, first, filled(50*blockSize))
	write(t, s, second, filled(blockSize))
	_, before := s.Space("/data")
	require.NoError(t, s.Remove(first))
	_, after := s.Space("/data")
	require.EqualValues(t, 50*blockSize, after-before)
	write(t, s, first, filled(int(after)))
}

// Each trimmed file leaves a short gap. If new files took those, they would get ever more extents.
func TestFilesKeepFewExtents(t *testing.T) {
	const files, blocks, rounds = 60, 32, 1000
	outer, random := newVolume(t), rand.New(rand.NewPCG(1, 1))
	outer.Resize(4 * files * blocks * blockSize)
	s := start(t, outer)
	s.options.Host = s.options.Host.(noHoles).File
	for range rounds {
		f := write(t, s, fmt.Sprint(first, random.IntN(files)), filled(blocks*blockSize))
		require.NoError(t, f.Truncate(int64(blocks-random.IntN(3))*blockSize))
	}
	for _, p := range s.table.Load().files {
		require.LessOrEqual(t, len(p.extents), 5)
	}
	host, err := s.options.Host.Stat()
	require.NoError(t, err)
	require.Less(t, host.Size, int64(files*blocks*blockSize*3/2))
}

// A removal fails at each of its calls, with or without a restart. Whatever the file system then
// reports must outlast the next sync.
func TestPowerCutAfterFailedChange(t *testing.T) {
	initial := newVolume(t)
	write(t, start(t, initial), first, filled(3*blockSize))
	const calls, seeds = 8, 16
	for i := range calls * seeds {
		outer := initial.Clone(uint64(i))
		s := start(t, outer)
		outer.FailAt(1+i%calls, vfstest.OpWrite|vfstest.OpSync, syscall.EIO)
		_ = s.Remove(first) // the result is checked below
		outer.CancelFaults()
		if i/calls%2 == 0 {
			outer.Kill()
			s = start(t, outer)
		}
		require.NoError(t, s.SyncDir("/data"))
		want, err := s.List("/data")
		require.NoError(t, err)

		outer.PowerCut()
		s = start(t, outer)
		found, err := s.List("/data")
		require.NoError(t, err)
		require.Equal(t, want, found, "a file is wrong")
		if len(found) > 1 {
			require.Equal(t, filled(3*blockSize), read(t, s, first), "a file is wrong")
		}
	}
}

func FuzzTable(f *testing.F) {
	files := map[*inode]packed{new(inode): {"name", 5000, []extent{{8192, 4096}, {1 << 40, 4096}}}}
	f.Add((&table{own: 4096, files: files}).encode())
	f.Fuzz(func(t *testing.T, encoded []byte) {
		decoded, again := table{files: map[*inode]packed{}}, table{files: map[*inode]packed{}}
		if decoded.decode(encoded) {
			require.True(t, again.decode(decoded.encode()))
			require.ElementsMatch(t, decoded.used(), again.used())
		}
	})
}

package vfs_test

import (
	"bytes"
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// badRange is a file of ones, whose reads fail if they touch a range.
type badRange struct {
	from, to int64
	err      error
	failures int
}

func (f *badRange) ReadAt(b []byte, at int64) (int, error) {
	if at < f.to && f.from < at+int64(len(b)) {
		f.failures++
		return 0, f.err
	}
	return copy(b, bytes.Repeat([]byte{1}, len(b))), nil
}

func TestBadSectorCostsOnlyItself(t *testing.T) {
	const at, bad = 100, 9 * vfs.SectorSize
	b := make([]byte, 20_000)
	damage, err := vfs.ReadAround(&badRange{from: bad, to: bad + 1, err: syscall.EIO}, b, at)
	require.NoError(t, err)
	require.ErrorIs(t, damage, syscall.EIO)
	require.True(t, vfs.IsFiller(b[bad-at:]))
	require.Equal(t, len(b)-vfs.SectorSize, bytes.Count(b, []byte{1}))
}

func TestDeadDeviceCostsFewReads(t *testing.T) {
	f := &badRange{to: 16 << 20, err: syscall.EIO}
	_, err := vfs.ReadAround(f, make([]byte, f.to), 0)
	require.NoError(t, err)
	require.Less(t, f.failures, 64)
}

func TestOtherErrorsAreNoDamage(t *testing.T) {
	for _, cause := range []error{fs.ErrClosed, fs.ErrPermission, syscall.EBADF} {
		damage, err := vfs.ReadAround(&badRange{to: 1, err: cause}, make([]byte, 1), 0)
		require.NoError(t, damage)
		require.ErrorIs(t, err, cause)
	}
}

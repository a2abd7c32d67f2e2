//go:build unix

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// noSpaceErrors are the errors of a full disk and of a full quota.
var noSpaceErrors = []error{unix.ENOSPC, unix.EDQUOT}

// deviceErrors are the errors of a bad sector and of a failed checksum.
var deviceErrors = []error{unix.EIO, unix.EBADMSG, unix.EILSEQ}

// noDescriptorErrors are the errors of too many open files.
var noDescriptorErrors = []error{unix.EMFILE, unix.ENFILE}

// MaxOpenFiles returns the process's limit on file descriptors, or 0 if it has none.
func MaxOpenFiles() int64 {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return max(int64(limit.Cur), 0)
}

// tryLock locks a file, or returns fault.ErrLocked.
func tryLock(f *os.File, isShared bool) error {
	mode := unix.LOCK_EX
	if isShared {
		mode = unix.LOCK_SH
	}
	err := unix.Flock(int(f.Fd()), mode|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) || errors.Is(err, unix.EINTR) {
		return fault.ErrLocked
	}
	return err
}

// copyAccess gives a file the owner and the permissions of another, as far as the process may.
// Another group gets no permissions.
func copyAccess(f *os.File, from fs.FileInfo) {
	stat, mode := from.Sys().(*syscall.Stat_t), from.Mode().Perm()|0o600
	if f.Chown(-1, int(stat.Gid)) != nil {
		mode &^= 0o070
	}
	_ = f.Chmod(mode)
	_ = f.Chown(int(stat.Uid), -1)
}

// occupiedBytes returns Info.Occupied.
func occupiedBytes(info fs.FileInfo) int64 {
	const blockUnit = 512
	return info.Sys().(*syscall.Stat_t).Blocks * blockUnit
}

// syncDir makes the entries of a directory durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

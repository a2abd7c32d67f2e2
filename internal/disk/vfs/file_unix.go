//go:build unix

package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/paxoskv/paxoskv/internal/disk/fault"
)

// noSpaceErrors are the errors of a full disk and of a full quota.
var noSpaceErrors = []error{unix.ENOSPC, unix.EDQUOT}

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

// syncDir makes the entries of a directory durable.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

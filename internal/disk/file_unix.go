//go:build unix

package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// noSpaceErrors are the errors of a full disk and of a full quota.
var noSpaceErrors = []error{syscall.ENOSPC, syscall.EDQUOT}

// occupiedBytes returns the length of the blocks of a file; 0 if that is unknown.
func occupiedBytes(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Sys().(*syscall.Stat_t).Blocks * 512
}

// shortenMapped truncates a file that is mapped into memory. Nothing may access the removed part.
func shortenMapped(f *os.File, length int64) error { return f.Truncate(length) }

// copyOwner gives a file the user and the group of another, if this process may do that.
func copyOwner(path string, of fs.FileInfo) error {
	stat := of.Sys().(*syscall.Stat_t)
	if err := os.Chown(path, int(stat.Uid), int(stat.Gid)); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

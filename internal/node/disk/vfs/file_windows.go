package vfs

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"syscall"

	"golang.org/x/sys/windows"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// noSpaceErrors are the errors of a full disk and of a full quota.
var noSpaceErrors = []error{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED}

// deviceErrors are the errors of a bad sector and of a failed checksum.
var deviceErrors = []error{syscall.EIO, windows.ERROR_CRC, windows.ERROR_SECTOR_NOT_FOUND, windows.ERROR_READ_FAULT,
	windows.ERROR_IO_DEVICE, windows.ERROR_DEVICE_HARDWARE_ERROR, windows.ERROR_DATA_CHECKSUM_ERROR, windows.ERROR_FILE_CORRUPT}

// noDescriptorErrors are the errors of too many open files.
var noDescriptorErrors = []error{windows.ERROR_TOO_MANY_OPEN_FILES}

// MaxOpenFiles returns the process's limit on file descriptors, or 0 if it has none.
func MaxOpenFiles() int64 { return 0 }

// tryLock locks a file, or returns fault.ErrLocked. Windows enforces a lock on reads and writes of
// its range, so the range is one byte beyond any content. It is the byte that bbolt locks, so the
// lock of an earlier release is detected too.
func tryLock(f *os.File, isShared bool) error {
	flags := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if !isShared {
		flags |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	at := &windows.Overlapped{Offset: math.MaxUint32, OffsetHigh: math.MaxUint32}
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, at)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return fault.ErrLocked
	}
	return err
}

// copyAccess does nothing, because a file inherits the permissions of its directory.
func copyAccess(*os.File, fs.FileInfo) {}

// occupiedBytes returns Info.Occupied, which is unknown.
func occupiedBytes(fs.FileInfo) int64 { return 0 }

// syncDir does nothing: Windows has no documented way to sync a directory.
func syncDir(string) error { return nil }

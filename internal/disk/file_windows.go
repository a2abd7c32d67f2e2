package disk

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/windows"
)

// noSpaceErrors are the errors of a full disk and of a full quota.
var noSpaceErrors = []error{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED}

// occupiedBytes returns the length of the blocks of a file; 0 if that is unknown.
func occupiedBytes(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// shortenMapped fails, because SetEndOfFile requires that no view of the file is mapped.
func shortenMapped(*os.File, int64) error { return errors.ErrUnsupported }

// copyOwner does nothing, because a file inherits the permissions of its directory.
func copyOwner(string, fs.FileInfo) error { return nil }

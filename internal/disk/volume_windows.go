package disk

import (
	"path/filepath"

	"golang.org/x/sys/windows"
)

// volumeSpace returns the size of the volume that has a file, and the bytes that are available to
// this user; zeros if they are unknown.
func volumeSpace(path string) (size, available int64) {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return 0, 0
	}
	dir, err := windows.UTF16PtrFromString(filepath.Dir(target))
	var free, total uint64
	if err != nil || windows.GetDiskFreeSpaceEx(dir, &free, &total, nil) != nil {
		return 0, 0
	}
	return int64(total), int64(free)
}

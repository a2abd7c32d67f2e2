package vfs

import "golang.org/x/sys/windows"

// volumeSpace returns the size of the volume that has a directory, and the bytes that are available
// to this user; zeros if they are unknown.
func volumeSpace(path string) (size, available int64) {
	dir, err := windows.UTF16PtrFromString(path)
	var free, total uint64
	if err != nil || windows.GetDiskFreeSpaceEx(dir, &free, &total, nil) != nil {
		return 0, 0
	}
	return int64(total), int64(free)
}

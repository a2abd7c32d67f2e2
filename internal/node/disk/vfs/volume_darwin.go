package vfs

import "golang.org/x/sys/unix"

// volumeSpace returns the size of the file system that has a file, and the bytes that are available
// to an unprivileged user; zeros if they are unknown.
func volumeSpace(path string) (size, available int64) {
	var fs unix.Statfs_t
	if unix.Statfs(path, &fs) != nil {
		return 0, 0
	}
	return int64(fs.Blocks * uint64(fs.Bsize)), int64(fs.Bavail * uint64(fs.Bsize))
}

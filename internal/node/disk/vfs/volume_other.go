//go:build !linux && !darwin && !windows

package vfs

// volumeSpace reports that the size of the file system is unknown.
func volumeSpace(string) (size, available int64) { return 0, 0 }

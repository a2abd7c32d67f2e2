//go:build !linux

package vfs

import (
	"errors"
	"os"
)

// These functions use system calls that only Linux has: see file_linux.go.

var fileSystemErrors []error

func disableReadahead(*os.File) {}

func prefetch(*os.File, int64, int64) {}

func evict(*os.File, int64, int64) {}

func allocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

func deallocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

// IsMountPoint reports whether a file is mounted at a path.
func IsMountPoint(string) bool { return false }

func syncData(f *os.File) error { return f.Sync() }

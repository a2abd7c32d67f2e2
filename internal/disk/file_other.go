//go:build !linux

package disk

import (
	"errors"
	"os"
)

// These functions use system calls that only Linux has: see file_linux.go.

func disableReadahead(*os.File) {}

func startReading(*os.File, int64, int64) {}

func preallocate(*os.File, int64, int64) error { return errors.ErrUnsupported }

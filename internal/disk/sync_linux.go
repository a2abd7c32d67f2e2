package disk

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// syncData makes the content of a file durable. It uses fdatasync, which skips the modification
// time.
func syncData(f *os.File) error {
	for {
		err := syscall.Fdatasync(int(f.Fd()))
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, syscall.EINTR):
			return &fs.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}

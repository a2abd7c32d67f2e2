package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// disableReadahead makes reads through f fetch only the pages that they request.
func disableReadahead(f *os.File) {
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM) // only advice
}

// startReading starts to read a range of a file into the page cache.
func startReading(f *os.File, at, length int64) {
	const maxAdvised = 128 << 10 // Linux ignores what exceeds the readahead of the device
	for end := at + length; at < end; at += maxAdvised {
		_ = unix.Fadvise(int(f.Fd()), at, min(maxAdvised, end-at), unix.FADV_WILLNEED) // only advice
	}
}

// preallocate allocates a range of a file, and changes neither its content nor its length.
func preallocate(f *os.File, at, length int64) error {
	for {
		if err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, at, length); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// fileSystemErrors are the errors of a file whose metadata is corrupt.
var fileSystemErrors = []error{unix.EUCLEAN}

// disableReadahead makes reads through f fetch only the pages that they request.
func disableReadahead(f *os.File) {
	_ = control(f, "fadvise", func(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_RANDOM) }) // only advice
}

func prefetch(f *os.File, at, length int64) {
	const maxAdvised = 128 << 10 // Linux ignores what exceeds the readahead of the device
	for end := at + length; at < end; at += maxAdvised {
		_ = control(f, "fadvise", func(fd int) error { // only advice
			return unix.Fadvise(fd, at, min(maxAdvised, end-at), unix.FADV_WILLNEED)
		})
	}
}

// evict extends the range to whole pages, because Linux keeps the others.
func evict(f *os.File, at, length int64) {
	page := int64(os.Getpagesize())
	from, to := at/page*page, (at+length+page-1)/page*page
	_ = control(f, "fadvise", func(fd int) error { return unix.Fadvise(fd, from, to-from, unix.FADV_DONTNEED) }) // only advice
}

func allocate(f *os.File, at, length int64) error {
	return control(f, "fallocate", func(fd int) error { return unix.Fallocate(fd, 0, at, length) })
}

func deallocate(f *os.File, at, length int64) error {
	const mode = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	return control(f, "fallocate", func(fd int) error { return unix.Fallocate(fd, mode, at, length) })
}

// IsMountPoint reports whether a file is mounted at a path. Linux reports that from version 5.8 on.
func IsMountPoint(path string) bool {
	var stat unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, 0, &stat) == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// syncData uses fdatasync, which skips the modification time.
func syncData(f *os.File) error { return control(f, "fdatasync", unix.Fdatasync) }

// control makes a system call, and repeats it after a signal. The descriptor stays valid meanwhile,
// even if the file is closed.
func control(f *os.File, name string, call func(fd int) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	notCalled := raw.Control(func(fd uintptr) {
		err = call(int(fd))
		for errors.Is(err, unix.EINTR) {
			err = call(int(fd))
		}
	})
	if notCalled != nil {
		err = fs.ErrClosed
	}
	if err != nil {
		return &fs.PathError{Op: name, Path: f.Name(), Err: err}
	}
	return nil
}

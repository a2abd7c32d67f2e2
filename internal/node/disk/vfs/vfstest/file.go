package vfstest

import (
	"io"
	"io/fs"
	"syscall"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// file implements vfs.File. It is open while the handles of its FS include it.
type file struct {
	fs         *FS
	path       string
	inode      *inode
	isWritable bool

	isLocked, isShared bool
}

// call is FS.callOrFail for an open file.
func (f *file) call(op Op, do func(injected error) error) error {
	return f.fs.callOrFail(op, f.path, func(injected error) error {
		if _, isOpen := f.fs.handles[f]; !isOpen {
			return fs.ErrClosed
		}
		if !f.isWritable && op&(OpWrite|OpAllocate|OpTruncate) != 0 {
			return syscall.EBADF
		}
		return do(injected)
	})
}

func (f *file) ReadAt(into []byte, at int64) (n int, err error) {
	err = f.call(OpRead, unlessInjected(func() error {
		if at < 0 {
			return syscall.EINVAL
		}
		n = int(max(0, min(int64(len(into)), f.inode.length-at)))
		if f.inode.isUnreadable(at, int64(n)) {
			n = 0
			return syscall.EIO
		}
		f.inode.cached.read(into[:n], at)
		f.fs.counters.BytesRead += int64(n)
		return nil
	}))
	if err == nil && n < len(into) {
		err = io.EOF
	}
	return n, err
}

// WriteAt writes a part of the data if it fails.
func (f *file) WriteAt(data []byte, at int64) (n int, err error) {
	err = f.call(OpWrite, func(injected error) error {
		length := f.fs.partOf(at, int64(len(data)), vfs.SectorSize, injected)
		length, err := f.fs.allocate(f.inode, at, length, f.fs.options.CopyOnWrite)
		n = int(length)
		f.inode.write(data[:n], at)
		f.fs.counters.BytesWritten += length
		return firstError(injected, err)
	})
	return n, err
}

// Allocate allocates a part of the range if it fails.
func (f *file) Allocate(at, length int64) error {
	return f.call(OpAllocate, func(injected error) error {
		length, err := f.fs.allocate(f.inode, at, f.fs.partOf(at, length, BlockSize, injected), false)
		if length > 0 {
			f.inode.extend(at + length)
		}
		return firstError(injected, err)
	})
}

func (f *file) Sync() error {
	return f.call(OpSync, func(injected error) error {
		switch injected {
		case ErrCrashed:
			return injected
		case nil:
			f.inode.sync()
			f.fs.pinned = 0
			f.fs.counters.Syncs++
		default:
			f.inode.failSync(f.fs.random)
		}
		f.fs.freeCopies(f.inode)
		return injected
	})
}

func (f *file) Truncate(length int64) error {
	return f.call(OpTruncate, unlessInjected(func() error {
		f.fs.truncate(f.inode, length)
		return nil
	}))
}

func (f *file) Deallocate(at, length int64) error {
	return f.call(OpTruncate, unlessInjected(func() error {
		f.inode.write(make([]byte, max(0, min(length, f.inode.length-at))), at)
		f.fs.free(f.inode, roundUp(at, BlockSize), (at+length)/BlockSize, hole)
		return nil
	}))
}

func (f *file) Stat() (info vfs.Info, err error) {
	err = f.call(OpRead, unlessInjected(func() error {
		info = f.inode.info()
		return nil
	}))
	return info, err
}

func (f *file) Prefetch(int64, int64) {}

func (f *file) Evict(int64, int64) {}

func (f *file) Lock(isShared bool) error {
	return f.call(OpRead, unlessInjected(func() error {
		for other := range f.fs.handles {
			if other != f && other.inode == f.inode && other.isLocked && !(other.isShared && isShared) {
				return fault.ErrLocked
			}
		}
		f.isLocked, f.isShared = true, isShared
		return nil
	}))
}

func (f *file) Close() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if _, isOpen := f.fs.handles[f]; !isOpen {
		return &fs.PathError{Op: "close", Path: f.path, Err: fs.ErrClosed}
	}
	f.fs.close(f)
	f.fs.yieldSpace()
	return nil
}

func (s *FS) close(f *file) {
	delete(s.handles, f)
	f.inode.opened--
	s.freeIfUnused(f.inode)
}

// OpenFiles returns the number of files that were opened and not closed.
func (s *FS) OpenFiles() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.handles)
}

func firstError(a, b error) error {
	if a != nil {
		return a
	}
	return b
}

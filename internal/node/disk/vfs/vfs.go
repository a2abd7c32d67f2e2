// Package vfs is the part of a file system that a store uses. OS implements it with system calls,
// and tests with a simulation that loses unsynced writes.
//
// A store assumes only this of a power failure:
//
//   - A file keeps its content and length as of its last Sync. Each later sector of SectorSize
//     bytes has its old or its new content, and each later change of the length may be lost.
//   - A directory keeps its entries as of its last SyncDir. Each later creation, rename and removal
//     is kept or lost as a whole.
//   - Allocated bytes that were never written are zero.
package vfs

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// SectorSize is the number of bytes that a disk writes atomically.
const SectorSize = 512

// FS is a file system. Its errors match those of package os, such as fs.ErrNotExist.
type FS interface {
	// Open opens a file with the flags of os.OpenFile. By default, a new file is private.
	Open(path string, flag int) (File, error)
	// Stat follows symbolic links. The path may be that of a directory.
	Stat(path string) (Info, error)
	// List returns the names in a directory.
	List(dir string) ([]string, error)
	// Rename and Remove fail on Windows if the file is open.
	Rename(from, to string) error
	Remove(path string) error
	SyncDir(dir string) error
	// Space returns the size of the volume that has a directory, and the bytes that are available
	// to this user; zeros if they are unknown.
	Space(dir string) (size, available int64)
}

// File is an open file. ReadAt and Close may be called concurrently with any method, and ReadAt
// returns fs.ErrClosed after Close.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Stat() (Info, error)
	// Sync makes the content and the length durable. After an error, a later Sync may succeed
	// although the earlier writes are lost, so the caller must repeat them.
	Sync() error
	// Truncate shortens the file, and frees all its blocks from length on. It may also extend the
	// file up to Info.Occupied.
	Truncate(length int64) error
	// Allocate extends the file to at+length, and gives that range blocks. The range must be
	// unused. After an error, the file may be longer than before.
	Allocate(at, length int64) error
	// Deallocate frees the blocks of a range, which then reads as zeros. It may return
	// errors.ErrUnsupported.
	Deallocate(at, length int64) error
	// Prefetch starts to read a range into the page cache. Other reads have no readahead.
	Prefetch(at, length int64)
	// Evict drops a range from the page cache if the system allows that, so that the next read of
	// it reaches the device.
	Evict(at, length int64)
	// Lock locks the file until it is closed or the process exits, or returns fault.ErrLocked.
	Lock(isShared bool) error
}

// Info describes a file or a directory.
type Info struct {
	Size int64
	// Occupied is the length of its blocks, with those beyond its end; 0 if that is unknown.
	Occupied int64
	// Modified changes, for a directory, when an entry does. Its resolution may be coarse.
	Modified time.Time
	Identity Identity
}

// Identity distinguishes a file from all others, whatever its path is.
type Identity interface {
	IsSame(other Identity) bool
}

// LacksSpace reports whether a call has failed because the disk or a quota is full.
func LacksSpace(err error) bool {
	return errors.Is(err, fault.ErrNoSpace) || isAny(err, noSpaceErrors)
}

// LacksPermission reports whether a call has failed because it is not allowed, or its path is on a
// read-only file system.
func LacksPermission(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS)
}

// IsForbidden reports whether the program lacks the permission to open a file with some flags.
func IsForbidden(fsys FS, path string, flag int) bool {
	f, err := fsys.Open(path, flag)
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return LacksPermission(err)
}

// LacksDescriptors reports whether a call has failed because too many files are open.
func LacksDescriptors(err error) bool { return isAny(err, noDescriptorErrors) }

func isAny(err error, targets []error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// zeros is never changed.
var zeros [256 << 10]byte

// WriteZeros overwrites a range of a file with zeros.
func WriteZeros(f io.WriterAt, at, length int64) error {
	for end := at + length; at < end; at += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), end-at)], at); err != nil {
			return err
		}
	}
	return nil
}

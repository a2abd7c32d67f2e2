package vfs

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// lockTimeout is how long to wait for an exiting process to release a lock.
const lockTimeout = time.Second

// OS is the file system of the operating system.
type OS struct {
	// Template is the path of a file, which need not exist. New files get its permissions and, if
	// the process may do that, its owner, so that the users of that file can use them too.
	Template string
}

// Open implements FS.
func (o OS) Open(path string, flag int) (File, error) {
	f, err := o.open(path, flag)
	if err != nil {
		return nil, err
	}
	disableReadahead(f)
	return osFile{f}, nil
}

// open creates a file exclusively, so that it changes the owner of no other file.
func (o OS) open(path string, flag int) (*os.File, error) {
	if flag&os.O_CREATE != 0 {
		if f, err := os.OpenFile(path, flag|os.O_EXCL, 0o600); err == nil {
			o.applyTemplate(f)
			return f, nil
		}
	}
	return os.OpenFile(path, flag, 0o600)
}

// applyTemplate ignores errors, because this process can use the file in any case.
func (o OS) applyTemplate(f *os.File) {
	if template, err := os.Stat(o.Template); err == nil {
		copyAccess(f, template)
	}
}

// Stat implements FS.
func (OS) Stat(path string) (Info, error) { return infoOf(os.Stat(path)) }

// List implements FS.
func (OS) List(dir string) ([]string, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.Readdirnames(0)
}

// Rename implements FS.
func (OS) Rename(from, to string) error { return os.Rename(from, to) }

// Remove implements FS.
func (OS) Remove(path string) error { return os.Remove(path) }

// SyncDir implements FS.
func (OS) SyncDir(dir string) error { return syncDir(dir) }

// Space implements FS.
func (OS) Space(dir string) (size, available int64) { return volumeSpace(dir) }

type osFile struct{ *os.File }

func (f osFile) Stat() (Info, error) { return infoOf(f.File.Stat()) }

func (f osFile) Sync() error { return syncData(f.File) }

func (f osFile) Allocate(at, length int64) error {
	if err := allocate(f.File, at, length); err == nil || LacksSpace(err) {
		return err
	}
	return WriteZeros(f, at, length)
}

func (f osFile) Deallocate(at, length int64) error { return deallocate(f.File, at, length) }

func (f osFile) Prefetch(at, length int64) { prefetch(f.File, at, length) }

func (f osFile) Evict(at, length int64) { evict(f.File, at, length) }

func (f osFile) Lock(isShared bool) error {
	for end := time.Now().Add(lockTimeout); ; time.Sleep(10 * time.Millisecond) {
		err := tryLock(f.File, isShared)
		if !errors.Is(err, fault.ErrLocked) || time.Now().After(end) {
			return err
		}
	}
}

type osIdentity struct{ fs.FileInfo }

func (id osIdentity) IsSame(other Identity) bool {
	o, ok := other.(osIdentity)
	return ok && os.SameFile(id.FileInfo, o.FileInfo)
}

func infoOf(info fs.FileInfo, err error) (Info, error) {
	if err != nil {
		return Info{}, err
	}
	return Info{Size: info.Size(), Occupied: occupiedBytes(info), Modified: info.ModTime(), Identity: osIdentity{info}}, nil
}

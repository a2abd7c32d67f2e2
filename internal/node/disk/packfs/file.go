package packfs

import (
	"errors"
	"io"
	"io/fs"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// file is an open packed file. Unlike an outer one, it is unusable once it has been removed.
type file struct {
	fs       *FS
	inode    *inode
	isClosed atomic.Bool
}

func (f *file) state() (packed, error) {
	p, exists := f.fs.table.Load().files[f.inode]
	if !exists || f.isClosed.Load() {
		return packed{}, fs.ErrClosed
	}
	return p, nil
}

// transfer reads or writes the part of a range that is within the file.
func (f *file) transfer(b []byte, at int64, call func([]byte, int64) (int, error)) (done int, err error) {
	p, err := f.state()
	if err != nil {
		return 0, err
	}
	for _, x := range p.within(at, min(int64(len(b)), p.length-at)) {
		n, err := call(b[done:][:x.length], x.at)
		done += n
		if err != nil {
			return done, err
		}
	}
	if done < len(b) {
		return done, io.EOF
	}
	return done, nil
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	return f.transfer(b, at, f.fs.options.Host.ReadAt)
}

func (f *file) WriteAt(b []byte, at int64) (int, error) {
	if err := f.Allocate(at, int64(len(b))); err != nil {
		return 0, err
	}
	return f.transfer(b, at, f.fs.options.Host.WriteAt)
}

func (f *file) Allocate(at, length int64) error {
	if p, err := f.state(); err != nil || at+length <= p.length {
		return err
	}
	return f.Truncate(at + length)
}

func (f *file) Truncate(length int64) error {
	if p, err := f.state(); err != nil || length == p.length {
		return err
	}
	return f.fs.change(func(next *table) error { return f.fs.resize(next, f.inode, length) })
}

func (f *file) Sync() error {
	if _, err := f.state(); err != nil {
		return err
	}
	return f.fs.Host().Sync()
}

func (f *file) Stat() (vfs.Info, error) {
	p, err := f.state()
	return vfs.Info{Size: p.length, Identity: f.inode}, err
}

func (f *file) Prefetch(at, length int64) {
	p, _ := f.state() // a closed file has no extents
	for _, x := range p.within(at, length) {
		f.fs.options.Host.Prefetch(x.at, x.length)
	}
}

func (f *file) Evict(at, length int64) {
	p, _ := f.state()
	for _, x := range p.within(at, length) {
		f.fs.options.Host.Evict(x.at, x.length)
	}
}

func (f *file) Deallocate(_, _ int64) error { return errors.ErrUnsupported }

func (f *file) Lock(bool) error { return errors.ErrUnsupported }

func (f *file) Close() error {
	f.isClosed.Store(true)
	return nil
}

// outerFile is an open file of the outer file system, which counts toward Options.MaxOpenFiles.
type outerFile struct {
	vfs.File
	fs       *FS
	isClosed atomic.Bool
}

func (f *outerFile) Close() error {
	if !f.isClosed.Swap(true) {
		f.fs.openFiles.Add(-1)
	}
	return f.File.Close()
}

// hostFile is the host's own content.
type hostFile struct {
	vfs.File
	fs *FS
}

// Host returns the host without the packed files. Only its Truncate may change its length.
func (s *FS) Host() vfs.File { return hostFile{s.options.Host, s} }

func (f hostFile) Stat() (vfs.Info, error) {
	info, err := f.File.Stat()
	if t := f.fs.table.Load(); t.hasRoot() {
		info.Size, info.Occupied = min(info.Size, t.own), 0
	}
	return info, err
}

// Truncate extends the host only while nothing has been packed.
func (f hostFile) Truncate(length int64) error {
	next := f.fs.table.Load().clone()
	if next.hasRoot() {
		return f.fs.change(func(next *table) error {
			next.own = min(next.own, length)
			return nil
		})
	}
	if err := f.fs.settle(); err != nil {
		return err
	}
	if err := f.File.Truncate(length); err != nil {
		return err
	}
	next.own = length
	f.fs.publish(next)
	return nil
}

func (f hostFile) Sync() error {
	if err := f.File.Sync(); err != nil {
		return err
	}
	return f.fs.settle()
}

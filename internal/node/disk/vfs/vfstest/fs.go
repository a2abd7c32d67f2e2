// Package vfstest simulates a file system in memory. It loses unsynced changes in every way that
// package vfs allows, runs out of space, and fails calls on request. Equal seeds and calls have
// equal results.
//
// Directories need no creation, and there are no links.
package vfstest

import (
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Options describe a file system. With the zero value, it has unlimited space of unknown size.
type Options struct {
	Seed uint64
	// Size is the size of the volume in bytes.
	Size int64
	// Quota limits the bytes of all files, with EDQUOT. Space does not show it.
	Quota int64
	// CopyOnWrite makes an overwritten block need a second one until the file is synced.
	CopyOnWrite bool
	// DelaysFreeing keeps the blocks of a removed file unavailable until the next sync of any file
	// or directory.
	DelaysFreeing bool
	// Windows refuses to rename, replace or remove an open file.
	Windows bool
}

// Counters count the successful work of a file system.
type Counters struct {
	BytesWritten, BytesRead int64
	Syncs, DirSyncs         int64
	// Ops is the number of calls that CrashAt counts, including those that failed.
	Ops int64
}

// FS implements vfs.FS. It is safe for concurrent use.
type FS struct {
	mu      sync.Mutex
	options Options
	random  *rand.Rand

	entries  map[string]*inode // as processes see them
	durable  map[string]*inode
	unsynced []entryChange
	versions map[string]int64 // the number of changes of each directory
	inodes   int64            // the number of files ever created
	handles  map[*file]struct{}

	volume
	faults
	counters Counters
}

// An entryChange creates (no from), renames or removes (no to) a file.
type entryChange struct {
	from, to string
	inode    *inode
}

func (c entryChange) apply(entries map[string]*inode) {
	delete(entries, c.from)
	if c.to != "" {
		entries[c.to] = c.inode
	}
}

func (c entryChange) paths() []string {
	return slices.DeleteFunc([]string{c.from, c.to}, func(path string) bool { return path == "" })
}

// New returns an empty file system.
func New(o Options) *FS {
	return &FS{
		options:  o,
		random:   rand.New(rand.NewPCG(o.Seed, 0)),
		entries:  map[string]*inode{},
		durable:  map[string]*inode{},
		versions: map[string]int64{},
		handles:  map[*file]struct{}{},
	}
}

// Counters returns the totals since New or Clone.
func (s *FS) Counters() Counters {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counters
}

// Open implements vfs.FS.
func (s *FS) Open(path string, flag int) (vfs.File, error) {
	path = filepath.Clean(path)
	f := &file{fs: s, path: path, isWritable: flag&(os.O_WRONLY|os.O_RDWR) != 0}
	op := OpOpen
	if !f.isWritable {
		op = OpRead // readers open files concurrently
	}
	err := s.call(op, path, func() error {
		f.inode = s.entries[path]
		switch {
		case f.inode == nil && flag&os.O_CREATE == 0:
			return fs.ErrNotExist
		case f.inode == nil:
			s.inodes++
			f.inode = &inode{number: s.inodes}
			s.changeEntry(entryChange{to: path, inode: f.inode})
		case flag&os.O_EXCL != 0:
			return fs.ErrExist
		case flag&os.O_TRUNC != 0:
			s.truncate(f.inode, 0)
		}
		f.inode.opened++
		s.handles[f] = struct{}{}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Stat implements vfs.FS. A directory exists once it has had a file.
func (s *FS) Stat(path string) (info vfs.Info, err error) {
	path = filepath.Clean(path)
	err = s.call(OpRead, path, func() error {
		if n := s.entries[path]; n != nil {
			info = n.info()
		} else if version := s.versions[path]; version > 0 {
			info = vfs.Info{Modified: time.Unix(version, 0), Identity: identity{dir: path}}
		} else {
			return fs.ErrNotExist
		}
		return nil
	})
	return info, err
}

// List implements vfs.FS. The names are in descending order, so that a caller must sort them.
func (s *FS) List(dir string) (names []string, err error) {
	dir = filepath.Clean(dir)
	err = s.call(OpRead, dir, func() error {
		for path := range s.entries {
			if filepath.Dir(path) == dir {
				names = append(names, filepath.Base(path))
			}
		}
		return nil
	})
	slices.Sort(names)
	slices.Reverse(names)
	return names, err
}

// Rename implements vfs.FS.
func (s *FS) Rename(from, to string) error {
	return s.move(OpRename, filepath.Clean(from), filepath.Clean(to))
}

// Remove implements vfs.FS.
func (s *FS) Remove(path string) error { return s.move(OpRemove, filepath.Clean(path), "") }

func (s *FS) move(op Op, from, to string) error {
	return s.call(op, from, func() error {
		moved, replaced := s.entries[from], s.entries[to]
		if moved == nil {
			return fs.ErrNotExist
		}
		if s.options.Windows && (moved.opened > 0 || replaced != nil && replaced.opened > 0) {
			return syscall.EBUSY
		}
		if from == to {
			return nil
		}
		s.changeEntry(entryChange{from, to, moved})
		if to == "" {
			replaced = moved
		}
		if replaced != nil {
			replaced.isUnlinked = true
			s.freeIfUnused(replaced)
		}
		return nil
	})
}

func (s *FS) changeEntry(c entryChange) {
	c.apply(s.entries)
	s.unsynced = append(s.unsynced, c)
	for _, path := range c.paths() {
		s.versions[filepath.Dir(path)]++
	}
}

// SyncDir implements vfs.FS.
func (s *FS) SyncDir(dir string) error {
	dir = filepath.Clean(dir)
	isInDir := func(path string) bool { return filepath.Dir(path) == dir }
	return s.call(OpSyncDir, dir, func() error {
		var others []entryChange
		for _, c := range s.unsynced {
			if slices.ContainsFunc(c.paths(), isInDir) {
				c.apply(s.durable)
			} else {
				others = append(others, c)
			}
		}
		s.unsynced, s.pinned = others, 0
		s.counters.DirSyncs++
		return nil
	})
}

type identity struct {
	inode int64
	dir   string
}

func (id identity) IsSame(other vfs.Identity) bool { return other == id }

package packfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seal"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Options describes a file system.
type Options struct {
	Outer vfs.FS
	// Host stays the caller's to close. RootsAt has the offsets of the sectors for the root.
	Host    vfs.File
	RootsAt []int64
	// IsNew ignores the content of those sectors.
	IsNew bool
	// Prefix is the absolute path with which those of the files that may be packed begin.
	Prefix string
	// IsHostMounted reports that the host is mounted at the prefix, and so may have another volume
	// than its directory. All new files are then packed.
	IsHostMounted bool
	// MaxOpenFiles, unless it is 0, is the number of open files with the prefix from which new ones
	// are packed.
	MaxOpenFiles int64
	// OnRefusal, unless it is nil, receives the error from which on all new files are packed.
	OnRefusal func(error)
}

// FS implements vfs.FS. Calls that change something must not be concurrent with each other.
type FS struct {
	options Options
	table   atomic.Pointer[table]
	// openFiles counts the open outer files with the prefix.
	openFiles atomic.Int64
	// keptBytes is the length of the gaps that the outer file system cannot deallocate.
	keptBytes atomic.Int64

	// isSettled reports that the root of the table is known to be durable, and isUsed that the host
	// has or may have a root.
	isSettled, isUsed bool
	// isRefusing reports that the directory takes no new files.
	isRefusing bool
	// hasUnsyncedNames reports that the directory may have changed since its last sync.
	hasUnsyncedNames bool
}

// New reads the table of a host. It writes nothing. If all copies of the root are damaged, it
// finds no files, so the caller must notice which ones it lacks.
func New(o Options) (*FS, error) {
	info, err := o.Host.Stat()
	if err != nil {
		return nil, err
	}
	t := &table{own: info.Size, files: make(map[*inode]packed)}
	if !o.IsNew {
		err = t.read(o.Host, o.RootsAt)
	}
	s := &FS{options: o, isUsed: t.hasRoot(), isRefusing: o.IsHostMounted}
	s.publish(t)
	return s, err
}

// HasRoot reports whether the host has a root. It may be called concurrently with any method.
func (s *FS) HasRoot() bool { return s.table.Load().hasRoot() }

// RootSector returns what each sector for the root must have.
func (s *FS) RootSector() []byte { return s.table.Load().root.encode() }

// publish makes a table the current one.
func (s *FS) publish(t *table) {
	t.byName = make(map[string]*inode, len(t.files))
	for n, p := range t.files {
		t.byName[p.name] = n
	}
	s.table.Store(t)
}

// read sets the table from its host, whose length is in own. The copies of the root differ only
// after an interrupted change, and then either one is valid.
func (t *table) read(host vfs.File, rootsAt []int64) error {
	sector, err := readCopy(host, rootsAt, vfs.SectorSize, func(b []byte) bool { return parseRoot(b) != root{} })
	if vfs.IsUnreadable(err) && t.own <= blockSize { // the host has no room for a table
		return nil
	}
	if sector == nil {
		return err
	}
	r := parseRoot(sector)
	t.root, t.area = r, extent{r.AreaAt, r.AreaBytes}
	encoded, err := readCopy(host, r.tablesAt(), min(int64(r.TableBytes), t.own), func(b []byte) bool {
		return seal.Checksum(tableLabel, b) == r.Checksum
	})
	if err == nil && !t.decode(encoded) {
		err = fmt.Errorf("%w: checksum mismatch in the list of its segments at offset %d", fault.ErrDamaged, r.TableAt)
	}
	return err
}

// readCopy returns the first intact one of some copies. Otherwise it returns nil, with the error of
// a failed read if there is one.
func readCopy(host vfs.File, offsets []int64, length int64, isIntact func([]byte) bool) (_ []byte, failure error) {
	for _, at := range offsets {
		b := make([]byte, length)
		if _, err := host.ReadAt(b, at); err != nil && !errors.Is(err, io.EOF) {
			failure = err
		} else if isIntact(b) {
			return b, nil
		}
	}
	return nil, failure
}

// noteRefusal reports whether an error is a refusal, and then stops the use of the directory.
func (s *FS) noteRefusal(err error) bool {
	if vfs.LacksPermission(err) && !s.isRefusing {
		s.isRefusing = true
		if s.options.OnRefusal != nil {
			s.options.OnRefusal(err)
		}
	}
	return vfs.LacksPermission(err)
}

// lookUp returns the packed file of a path, or nil.
func (s *FS) lookUp(path string) *inode {
	if name, hasPrefix := strings.CutPrefix(path, s.options.Prefix); hasPrefix {
		return s.table.Load().byName[name]
	}
	return nil
}

// Open implements vfs.FS. It ignores os.O_EXCL for a packed file.
func (s *FS) Open(path string, flag int) (vfs.File, error) {
	name, hasPrefix := strings.CutPrefix(path, s.options.Prefix)
	if !hasPrefix {
		return s.options.Outer.Open(path, flag)
	}
	n, isCreation := s.lookUp(path), flag&os.O_CREATE != 0
	if n == nil && !(isCreation && s.mustPack(path)) {
		f, err := s.openOuter(path, flag)
		if !isCreation || !s.noteRefusal(err) {
			return f, err
		}
	}
	if n == nil {
		n = new(inode)
		if err := s.change(func(next *table) error { next.files[n] = packed{name: name}; return nil }); err != nil {
			return nil, err
		}
	}
	f := &file{fs: s, inode: n}
	if flag&os.O_TRUNC == 0 {
		return f, nil
	}
	return f, f.Truncate(0)
}

// mustPack reports whether a file that is to be created is packed without an attempt.
func (s *FS) mustPack(path string) bool {
	if limit := s.options.MaxOpenFiles; s.isRefusing || limit == 0 || s.openFiles.Load() < limit {
		return s.isRefusing
	}
	_, err := s.options.Outer.Stat(path)
	return err != nil
}

func (s *FS) openOuter(path string, flag int) (vfs.File, error) {
	f, err := s.options.Outer.Open(path, flag)
	if err != nil {
		return nil, err
	}
	s.openFiles.Add(1)
	if flag&os.O_CREATE != 0 {
		s.hasUnsyncedNames = true
	}
	return &outerFile{File: f, fs: s}, nil
}

// Stat implements vfs.FS.
func (s *FS) Stat(path string) (vfs.Info, error) {
	if n := s.lookUp(path); n != nil {
		return (&file{fs: s, inode: n}).Stat()
	}
	return s.options.Outer.Stat(path)
}

// List implements vfs.FS. A directory that cannot be listed gets no outer files, because no start
// would find them. It has only packed ones, unless the host has never had any.
func (s *FS) List(dir string) ([]string, error) {
	names, err := s.options.Outer.List(dir)
	if dir != filepath.Dir(s.options.Prefix) {
		return names, err
	}
	t := s.table.Load()
	if (t.hasRoot() || s.options.IsNew) && s.noteRefusal(err) {
		err = nil
	}
	for _, p := range t.files {
		names = append(names, filepath.Base(s.options.Prefix+p.name))
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// Rename implements vfs.FS. Both paths must have the prefix. An outer file cannot become packed.
func (s *FS) Rename(from, to string) error {
	n, replaced := s.lookUp(from), s.lookUp(to)
	if n != nil {
		return s.change(func(next *table) error {
			p := next.files[n]
			p.name = strings.TrimPrefix(to, s.options.Prefix)
			delete(next.files, replaced)
			next.files[n] = p
			return nil
		})
	}
	if s.isRefusing {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: fs.ErrPermission}
	}
	if err := s.options.Outer.Rename(from, to); err != nil {
		s.noteRefusal(err)
		return err
	}
	s.hasUnsyncedNames = true
	return s.removePacked(replaced)
}

// Remove implements vfs.FS. It empties an outer file that it may write, but not remove.
func (s *FS) Remove(path string) error {
	n, err := s.lookUp(path), s.options.Outer.Remove(path)
	if vfs.LacksPermission(err) {
		err = s.empty(path)
	}
	if n != nil {
		return s.removePacked(n)
	}
	return err
}

func (s *FS) empty(path string) error {
	f, err := s.options.Outer.Open(path, os.O_RDWR|os.O_TRUNC)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// removePacked removes a file, unless that is nil.
func (s *FS) removePacked(n *inode) error {
	if n == nil {
		return nil
	}
	return s.change(func(next *table) error {
		delete(next.files, n)
		return nil
	})
}

// SyncDir implements vfs.FS. A refusal is an error only if it is the first one, and follows the
// creation of an outer file. After any other, the caller's new files are packed ones.
func (s *FS) SyncDir(dir string) error {
	isNeeded := s.hasUnsyncedNames && !s.isRefusing
	err := s.options.Outer.SyncDir(dir)
	if err == nil && dir == filepath.Dir(s.options.Prefix) {
		s.hasUnsyncedNames = false
	}
	if s.noteRefusal(err) && !isNeeded {
		err = nil
	}
	if err != nil || !s.isUsed {
		return err
	}
	return s.Host().Sync()
}

// Space implements vfs.FS.
func (s *FS) Space(dir string) (size, available int64) {
	if s.options.IsHostMounted {
		dir = s.options.Prefix
	}
	size, available = s.options.Outer.Space(dir)
	if size == 0 {
		return 0, 0
	}
	return size, available + s.keptBytes.Load()
}

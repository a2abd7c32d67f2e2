package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/tree"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// newName is the name of the anchor until its log exists.
const newName = "paxoskv.new"

// createIfEmpty creates the files of a new member, unless the directory has an anchor. The anchor
// gets its name last, so that an interruption leaves no partial store.
func (s *disk) createIfEmpty(name string, draw uint64) error {
	path, err := filepath.Abs(s.path)
	if err != nil {
		return err
	}
	dir := filepath.Dir(path)
	if _, err := s.fs.Stat(path); err == nil { // the directory need not be readable
		return nil
	}
	names, err := s.fs.List(dir)
	if err != nil || slices.Contains(names, FileName) { // which may be a link to an unmounted disk
		return err
	}
	if err := checkNoRemains(s.fs, path, names); err != nil {
		return err
	}
	if err := syncAncestors(s.fs, dir); err != nil {
		return err
	}
	id, made := rand.Uint64(), filepath.Join(dir, newName)
	if err := writeFile(s.fs, made, anchorContent(id)); err != nil {
		return err
	}
	first := metadata{self: paxos.NodeID{Name: name, Incarnation: draw}, incarnation: draw - 1} // open increments it to draw
	if err := seglog.Create(seglog.Options{FS: s.fs, Prefix: path, ID: id}, first.encode()); err != nil {
		return err
	}
	return s.fs.Rename(made, path) // the start syncs the directory
}

// checkNoRemains returns ErrDamaged if a directory without an anchor has had one, or a tree. An
// interrupted creation leaves only the unnamed anchor and the first segment.
func checkNoRemains(fsys vfs.FS, path string, names []string) error {
	remains, err := seglog.Segments(fsys, path)
	if err != nil {
		return err
	}
	if len(remains) == 1 && slices.Contains(names, newName) && remains[0] == seglog.FirstSegment(path) {
		remains = nil
	}
	for _, name := range []string{tree.JournalNames[0], tree.JournalNames[1], MarksName} {
		if slices.Contains(names, name) {
			remains = append(remains, name)
		}
	}
	if len(remains) == 0 {
		return nil
	}
	return fmt.Errorf("%w: the file is missing, but %s shows that a node has used this directory; put the file back, or %s",
		ErrDamaged, filepath.Base(remains[0]), fault.ResetAdvice)
}

// syncAncestors makes the path to a new data directory durable. It syncs every ancestor, because
// any of them may just have been created: by this start, an interrupted one, or a script. It skips
// those that this user may not read, and those on a file system that cannot sync directories.
func syncAncestors(fsys vfs.FS, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	skipped := []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.EROFS, syscall.EBADF}
	for dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err := fsys.SyncDir(dir)
		if err != nil && !slices.ContainsFunc(skipped, func(target error) bool { return errors.Is(err, target) }) {
			return err
		}
	}
	return nil
}

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// A write to an open file succeeds even if the file has been removed, moved or overwritten, but the
// next start would not find it. So Append and Probe check the files after their sync.

// openFile identifies the tree or a journal.
type openFile struct {
	// path is absolute, because the program may change its working directory.
	path string
	info fs.FileInfo
}

// identifyFiles records which files the store has opened.
func (s *disk) identifyFiles() error {
	s.files = nil
	for _, f := range []*os.File{s.tree, s.journals[0].file, s.journals[1].file} {
		path, err := filepath.Abs(f.Name())
		if err != nil {
			return err
		}
		info, err := f.Stat()
		if err != nil {
			return err
		}
		s.files = append(s.files, openFile{path, info})
	}
	return nil
}

// CheckPaths implements Prober.
func (s *disk) CheckPaths() error {
	for _, f := range s.files {
		found, err := os.Stat(f.path)
		switch {
		case errors.Is(err, fs.ErrPermission): // shows nothing; the program may have dropped its privileges
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
			return missingError(f.path + " was removed or moved")
		case err != nil:
			return err
		case !os.SameFile(f.info, found):
			return missingError(f.path + " was replaced by another file")
		case f.path != s.files[0].path && found.Size() != f.info.Size(): // only the tree grows
			return overwritten(f.path)
		}
	}
	return nil
}

// missingError is ErrMissing, with a text that names the file and the cause.
type missingError string

func (e missingError) Error() string        { return string(e) }
func (e missingError) Is(target error) bool { return target == ErrMissing }

// confirm returns nil if the next start would find all writes. Any error but ErrMissing is
// permanent.
func (s *disk) confirm() error {
	if s.checkpoint == nil { // a checkpoint changes the tree, and checks it first
		if err := s.checkTree(); err != nil {
			return s.fail(err)
		}
	}
	err := s.CheckPaths()
	if errors.Is(err, ErrMissing) {
		return err
	}
	return s.fail(err)
}

// checkTree returns ErrDamaged unless the last transaction in the tree is the last one of this
// store.
func (s *disk) checkTree() error {
	meta, err := lastMeta(s.tree)
	if err == nil && meta.transaction != s.transaction {
		return overwritten(s.path)
	}
	return err
}

func overwritten(path string) error {
	return fmt.Errorf("%w: %s was overwritten while the node was running; %s", ErrDamaged, filepath.Base(path), resetAdvice)
}

package disk

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
)

// bbolt reuses free pages, but never returns them. So if most pages are free, a start copies the
// values into a new tree, which atomically replaces the old one. Both have the same values,
// including the journals' ID, the last commit and the incarnations. A crash may therefore leave
// either, and rollbacks are detected as before.

// copySuffix is appended to the path of the tree to name the copy.
const copySuffix = ".shrinking"

// Shrinkage is the result of an attempt to shrink the tree's file; zero if none was due.
type Shrinkage struct {
	// Before and After are the lengths of the tree in bytes.
	Before, After int64
	// Err is why the file is unchanged.
	Err error
}

// Shrinkage implements SpaceKeeper.
func (s *disk) Shrinkage() Shrinkage { return s.shrinkage }

// shrink replaces the tree by a copy if most pages are free. It fails only if the store is
// unusable. The journals must have been flushed.
func (s *disk) shrink() error {
	target, err := filepath.EvalSymlinks(s.absolutePath)
	if err != nil {
		return err
	}
	made := target + copySuffix
	defer os.Remove(made)
	u := s.currentUsage()
	if u.free <= u.end/2 || u.free < minShrinkage*s.journalLength() {
		return nil
	}
	s.shrinkage = Shrinkage{Before: u.end, After: u.end}
	s.shrinkage.Err = s.writeCopy(made)
	if s.shrinkage.Err != nil {
		return nil
	}
	if err := errors.Join(recovering(s.db.Close), s.tree.Close()); err != nil { // Windows cannot replace an open file
		return err
	}
	s.shrinkage.Err = os.Rename(made, target)
	if s.shrinkage.Err == nil {
		if err := syncDir(filepath.Dir(target)); err != nil {
			return err
		}
	}
	err = s.reopenTree()
	s.shrinkage.After = s.currentUsage().end
	return err
}

// reopenTree opens and verifies the file that now has the tree's path.
func (s *disk) reopenTree() error {
	if err := s.openTree(false); err != nil {
		return err
	}
	if err := s.identifyFiles(); err != nil {
		return err
	}
	tree := s.snapshot.Load()
	s.transaction = tree.transaction
	used, err := tree.check(nil)
	if err != nil {
		return err
	}
	return s.openForWriting(used)
}

// writeCopy writes a durable copy of the tree to a new file.
func (s *disk) writeCopy(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	u := s.currentUsage()
	needed := (u.end-u.free)*5/4 + s.journalLength()
	if volume, available := volumeSpace(s.absolutePath); volume > 0 && available < needed {
		return fmt.Errorf("%w: a copy of the data needs %d MiB, but %d MiB are available", ErrNoSpace, needed>>20+1, available>>20)
	}
	info, err := s.tree.Stat()
	if err != nil {
		return err
	}
	db, err := openDB(path, false)
	if err != nil {
		return err
	}
	db.NoSync, db.AllocSize = true, 0
	err = errors.Join(os.Chmod(path, info.Mode()), copyOwner(path, info))
	if err == nil {
		err = s.copyValues(db)
	}
	return errors.Join(err, db.Sync(), db.Close())
}

// copyValues copies both buckets into an empty tree, and verifies their tallies. The values keep
// their checksums.
func (s *disk) copyValues(db *bbolt.DB) error {
	about, err := s.readAbout()
	if err != nil {
		return err
	}
	delete(about, string(sumName))
	sums, err := transact(db, tallies{}, func(t *transaction) (err error) {
		for name, sealed := range about {
			_, failure := put(t.about.Cursor(), &t.sums.about, change{[]byte(name), sealed})
			err = errors.Join(err, failure)
		}
		return err
	})
	for from := firstName; from != nil && err == nil; {
		sums, err = transact(db, sums, func(t *transaction) (err error) {
			from, err = s.copyKeys(t, from)
			return err
		})
	}
	if err != nil {
		return err
	}
	return errors.Join(sums.about.compare(s.about, aboutBucket), sums.keys.compare(s.keys, keysBucket))
}

// copyKeys copies values of the keys bucket from a name on, as many as fit one transaction. It
// returns the name at which to continue, or nil.
func (s *disk) copyKeys(t *transaction, from []byte) (next []byte, err error) {
	if s.isInterrupted.Load() {
		return nil, ErrClosed
	}
	t.keys.FillPercent = denseFill
	budget, cursor := maxRewritten*s.journalLength()/4, t.keys.Cursor()
	err = s.snapshot.Load().scan(keysBucket, from, func(name, sealed []byte) error {
		if budget <= 0 {
			next = bytes.Clone(name)
			return errStopScan
		}
		if _, isIntact := unseal(name, sealed); !isIntact {
			return checksumMismatch(name)
		}
		budget -= change{name, sealed}.size()
		_, err := put(cursor, &t.sums.keys, change{bytes.Clone(name), bytes.Clone(sealed)})
		return err
	})
	return next, err
}

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// create creates the tree of a new member. It writes a temporary file and renames it, so that an
// interruption leaves no partial tree.
func create(dir, name string, draw uint64) error {
	if err := checkNoRemains(dir); err != nil {
		return err
	}
	if err := syncAncestors(dir); err != nil {
		return err
	}
	made := filepath.Join(dir, newName)
	if err := os.Remove(made); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := openDB(made, false)
	if err != nil {
		return err
	}
	_, err = transact(db, tallies{}, func(t *transaction) error {
		first := paxos.NodeID{Name: name, Incarnation: draw}
		return errors.Join(t.putFormat(formatNoJournals), t.putNode(first, draw-1)) // open then increments it to draw
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if err := os.Rename(made, filepath.Join(dir, FileName)); err != nil {
		return err
	}
	return syncDir(dir)
}

// checkNoRemains returns ErrDamaged if a directory without a tree has had one. The other files are
// created only after the tree is durable, so a crash does not cause that.
func checkNoRemains(dir string) error {
	for _, name := range []string{JournalNames[0], JournalNames[1], MarksName} {
		_, err := os.Lstat(filepath.Join(dir, name))
		if err == nil {
			return fmt.Errorf("%w: the file is missing, but %s shows that a node has used this directory; put the file back, or %s",
				ErrDamaged, name, resetAdvice)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// syncAncestors makes the path to a new data directory durable. It syncs every ancestor, because
// any of them may just have been created: by this start, an interrupted one, or a script. It skips
// those that this user may not read, and those on a file system that cannot sync directories.
func syncAncestors(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	skipped := []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.EROFS, syscall.EBADF}
	for dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		err := syncDir(dir)
		if err != nil && !slices.ContainsFunc(skipped, func(target error) bool { return errors.Is(err, target) }) {
			return err
		}
	}
	return nil
}

// makeJournals creates the journals of a tree that has none. It overwrites any that remain from an
// interrupted start.
func (s *disk) makeJournals(dir string, sectors int) (err error) {
	s.journalID, s.sectors = rand.Uint64()|1, sectors // never 0, which means no journals
	for i, name := range JournalNames {
		s.journals[i], err = makeJournal(filepath.Join(dir, name), s.journalID+uint64(i), sectors)
		if err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// openDB opens a new tree, or one whose pages have been verified.
func openDB(path string, readOnly bool) (db *bbolt.DB, err error) {
	err = recovering(func() error {
		// Rebuild the freelist from the tree instead of storing it, so that a corrupt freelist
		// cannot hand out a page that is in use.
		db, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockTimeout, PageSize: pageSize, NoFreelistSync: true,
			FreelistType: bbolt.FreelistMapType, ReadOnly: readOnly})
		return err
	})
	return db, err
}

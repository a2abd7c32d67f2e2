package disk

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// create creates the tree of a new member. It writes a temporary file and renames it, so that an interruption leaves
// no partial tree.
func create(dir, name string, draw uint64) error {
	made := filepath.Join(dir, newName)
	if err := os.Remove(made); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := openDB(made)
	if err != nil {
		return err
	}
	s := &disk{db: db}
	err = s.update(0, func(t *transaction) error {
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

// makeJournals creates the journals of a tree that has none. It overwrites any that remain from a deleted tree.
func (s *disk) makeJournals(dir string, sectors int) (err error) {
	s.journalID, s.sectors = rand.Uint64()|1, sectors // never 0, which means no journals
	for i, name := range JournalNames {
		if s.journals[i], err = makeJournal(filepath.Join(dir, name), s.journalID+uint64(i), sectors); err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// openDB opens a new tree, or one that checkFile has verified.
func openDB(path string) (db *bbolt.DB, err error) {
	err = recovering(func() error {
		// Rebuild the freelist from the tree instead of storing it, so that a corrupt freelist cannot hand out a
		// page that is in use.
		db, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockTimeout, PageSize: pageSize, NoFreelistSync: true,
			FreelistType: bbolt.FreelistMapType, NoStatistics: true})
		return err
	})
	return db, err
}

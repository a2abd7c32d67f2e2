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

// create makes the file of a new member. The file gets its name only when it is complete,
// so that an interrupted creation leaves no file.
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
		return errors.Join(t.putFormat(formatBare), t.putNode(first, draw-1)) // the first start is counted after this
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	if err := os.Rename(made, filepath.Join(dir, FileName)); err != nil {
		return err
	}
	return syncDir(dir)
}

// makeJournals makes the journals of a tree that has none yet. There may be some of a tree
// that was deleted: they are overwritten.
func (s *disk) makeJournals(dir string, sectors int) (err error) {
	s.journalID, s.sectors = rand.Uint64()|1, sectors // 0 says that there are none
	for i, name := range JournalNames {
		if s.journals[i], err = makeJournal(filepath.Join(dir, name), s.journalID+uint64(i), sectors); err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// openDB opens a file whose pages were checked.
func openDB(path string) (db *bbolt.DB, err error) {
	err = recovering(func() error {
		// The list of free pages is not stored but found by walking the tree, so that a
		// damaged list cannot hand out a page that is in use.
		db, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockPatience, PageSize: pageSize, NoFreelistSync: true,
			FreelistType: bbolt.FreelistMapType, NoStatistics: true})
		return err
	})
	return db, err
}

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/progname"
)

// Open opens the data directory of the named node, and creates it if necessary. The new incarnation
// is draw, or one above the last incarnation if that is higher. Errors wrap the sentinel errors of
// this package where one applies.
//
// Of a large tree, Open verifies only the metadata and the journals. Load verifies the rest while
// it reads the values, and then completes the start.
func Open(dir, name string, draw uint64) (Store, error) {
	return openWith(dir, name, draw, journalSectors)
}

// openWith is Open with a given length for new journals, in sectors.
func openWith(dir, name string, draw uint64, sectors int) (Store, error) {
	s := newDisk(dir)
	if err := s.open(dir, name, draw, sectors); err != nil {
		s.Close()
		return nil, wrapError(s.path, s.adviseOnSpace(err))
	}
	return s, nil
}

func (s *disk) open(dir, name string, draw uint64, sectors int) (err error) {
	if err = os.MkdirAll(dir, 0o700); errors.Is(err, fs.ErrExist) {
		_, err = os.Stat(dir) // reports the missing target of a symbolic link
	}
	if err != nil {
		return err
	}
	s.lock, err = lockFile(filepath.Join(dir, lockName), os.O_CREATE)
	if err != nil {
		return err
	}
	if _, err := os.Lstat(s.path); errors.Is(err, fs.ErrNotExist) { // Lstat, so that a link to an unmounted disk does not count as missing
		if err := create(dir, name, draw); err != nil {
			return err
		}
	}
	if err := s.read(); err != nil {
		return err
	}
	if s.self.Name != name {
		switch unused, err := s.unused(); {
		case err != nil:
			return err
		case !unused:
			return fmt.Errorf("%w: it belongs to %s, but this node is %s; start the node under that name or, "+
				"if the nodes of the cluster were renamed, run \"%s rename\" on each directory", ErrOtherNode, s.self.Name, name, progname.Name)
		}
		s.self = paxos.NodeID{Name: name, Incarnation: draw} // for example, the first start had a mistyped name
	}
	if s.journalID == 0 {
		if err := s.makeJournals(dir, sectors); err != nil {
			return err
		}
	}
	if err := s.identifyFiles(); err != nil {
		return err
	}
	s.incarnation, s.format = max(draw, s.incarnation+1), max(s.format, format)
	if s.isLarge() {
		return nil
	}
	return s.checkAndStart()
}

// isLarge reports whether a start should read the tree only once.
func (s *disk) isLarge() bool { return s.snapshot.Load().length() > largeTree*s.journalLength() }

func (s *disk) checkAndStart() error {
	used, err := s.snapshot.Load().check(nil)
	if err != nil {
		return err
	}
	return s.start(used)
}

// start applies the journals, shrinks the file if that is due, and makes the incarnation durable.
// used has the pages of the verified tree.
func (s *disk) start(used pageSet) error {
	if err := s.openForWriting(used); err != nil {
		return err
	}
	if err := s.flush(); err != nil {
		return err
	}
	if err := s.shrink(); err != nil {
		return err
	}
	err := s.commit(func(t *transaction) error {
		return errors.Join(t.putFormat(s.format), t.putNode(s.self, s.incarnation), s.putStart(t))
	})
	s.isStarted = err == nil
	return err
}

// openForWriting opens the verified tree in bbolt, and allocates the reserve.
func (s *disk) openForWriting(used pageSet) (err error) {
	if err := errors.Join(s.checkTree(), s.CheckPaths()); err != nil { // the verification may have taken long
		return err
	}
	if len(s.pending) > 0 { // the last commit may be unsynced, and apply needs all of it after a crash
		if err := errors.Join(syncData(s.journals[0].file), syncData(s.journals[1].file)); err != nil {
			return err
		}
	}
	if s.isLarge() {
		if err := writeFreelist(s.tree, s.snapshot.Load().metaPage, used); err != nil {
			return err
		}
	}
	s.db, err = openDB(s.absolutePath, false)
	if err != nil {
		return err
	}
	if err := s.publishSnapshot(); err != nil {
		return err
	}
	s.findReserve()
	return nil
}

// unused reports whether the node has never written any state, and so has never been a member,
// promised or voted.
func (s *disk) unused() (bool, error) {
	about, err := s.readAbout()
	return len(s.pending) == 0 && s.keys == tally{} && about[string(memberName)] == nil, err
}

// read opens the files and reads the metadata and the journals. It also tests the lock on the tree
// itself, in case the lock file of a running node was deleted: that node's writes would look like
// corruption, and an operator might delete the directory.
func (s *disk) read() (err error) {
	tree, err := lockFile(s.path, 0)
	if err == nil {
		err = tree.Close()
	}
	if err != nil {
		return err
	}
	return s.readFiles(false)
}

// readFiles is read for a caller that has excluded other writers.
func (s *disk) readFiles(readOnly bool) (err error) {
	s.absolutePath, err = filepath.Abs(s.path)
	if err != nil {
		return err
	}
	if err := s.openTree(readOnly); err != nil {
		return err
	}
	if err := s.readMetadata(); err != nil {
		return err
	}
	return s.replay(readOnly)
}

func (s *disk) openTree(readOnly bool) (err error) {
	flag := os.O_RDWR
	if readOnly {
		flag = os.O_RDONLY
	}
	s.tree, err = os.OpenFile(s.absolutePath, flag, 0)
	if err != nil {
		return err
	}
	disableReadahead(s.tree)
	return s.publishSnapshot()
}

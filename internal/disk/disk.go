package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// FileName is the name of the tree in a node's directory. If it is deleted, the journals
	// beside it count no longer.
	FileName = "paxoskv.db"
	lockName = "lock"
	newName  = "paxoskv.new"
	// format is the format of the files written here.
	format = 3
	// formatWritten is that in which each promise was written. Earlier releases would not know what
	// a member has reserved.
	formatWritten = 2
	// formatBare is that of a tree without journals. Earlier releases wrote it, and a new tree
	// has it until its first start has made the journals.
	formatBare = 1
	// journalSectors is the length of a new journal: 1 MiB.
	journalSectors = 2048
	// pageSize is the page size of new files, whatever the machine uses.
	pageSize = 4096
	// lockPatience is how long to wait for a process that is ending to release the file.
	lockPatience = time.Second
)

// JournalNames are the journals beside the tree, which are used in turn.
var JournalNames = [2]string{"paxoskv.journal1", "paxoskv.journal2"}

var (
	aboutBucket  = []byte("about")
	keysBucket   = []byte("keys")
	formatName   = []byte("format")
	journalsName = []byte("journals")
	nodeName     = []byte("node")
	memberName   = []byte("member")
	beforeName   = []byte("before")
	sumName      = []byte("sum")
)

// disk is a Store in the files of a directory: a tree, and two journals before it.
type disk struct {
	path string
	lock *os.File
	db   *bbolt.DB
	self paxos.NodeID
	life uint64
	// runs are the earlier incarnations.
	runs  []paxos.Run
	marks marksFile
	// about and keys are what the buckets should hold. A transaction changes them.
	about, keys tally

	// journalID tells the journals of this tree from all others; 0 if it has none yet.
	journalID uint64
	// sectors is the length of each journal. Without journals every batch is a transaction.
	sectors  int
	journals [2]journal
	// current is the journal that is written now.
	current int
	// number is that of the last commit.
	number uint64
	// unfolded is what the current journal holds and the tree does not.
	unfolded changes
	// folding gets the result when the other journal is in the tree; nil if it is.
	folding chan error
	payload []byte

	// failed is the error after which nothing more is written.
	failed error
}

// Open opens the store of a node in a directory, and creates both if they are missing.
// draw is the incarnation of this start, unless an earlier start had a higher one. It
// returns the errors of this package.
func Open(dir, name string, draw uint64) (Store, error) {
	return openWith(dir, name, draw, journalSectors)
}

// openWith is Open, with the length of the journals if they have to be made.
func openWith(dir, name string, draw uint64, sectors int) (Store, error) {
	s := newDisk(dir)
	if err := s.open(dir, name, draw, sectors); err != nil {
		s.Close()
		return nil, explain(s.path, err)
	}
	return s, nil
}

func newDisk(dir string) *disk {
	return &disk{path: filepath.Join(dir, FileName), unfolded: make(changes), marks: marksFile{path: filepath.Join(dir, MarksName)}}
}

// explain adds the file's name to an error of the system, and the error of this package
// that fits.
func explain(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR):
		err = fmt.Errorf("%w: %w", ErrNotWritable, err)
	case errors.Is(err, bolterrors.ErrTimeout):
		err = ErrLocked
	}
	return fmt.Errorf("%s: %w", path, err)
}

func (s *disk) open(dir, name string, draw uint64, sectors int) (err error) {
	if err = os.MkdirAll(dir, 0o700); errors.Is(err, fs.ErrExist) {
		_, err = os.Stat(dir) // says what a link lacks
	}
	if err != nil {
		return err
	}
	if s.lock, err = lockFile(filepath.Join(dir, lockName), os.O_CREATE); err != nil {
		return err
	}
	if _, err := os.Lstat(s.path); errors.Is(err, fs.ErrNotExist) { // a link to a disk that is not mounted is there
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
			return fmt.Errorf("%w: it belongs to %s, and this node is %s. If the nodes of the cluster have other names now, "+
				"run \"./node rename\" on each directory; else start the node with its own", ErrOtherNode, s.self.Name, name)
		}
		s.self = paxos.NodeID{Name: name, Incarnation: draw} // the name of that start was mistyped, say
	}
	if s.journalID == 0 {
		if err := s.makeJournals(dir, sectors); err != nil {
			return err
		}
	}
	s.life = max(draw, s.life+1)
	return s.commit(func(t *transaction) error {
		return errors.Join(t.putFormat(format), t.putNode(s.self, s.life), s.putStart(t))
	})
}

// unused says that the node has never written anything. So it has never had a seat, nor promised or voted.
func (s *disk) unused() (unused bool, err error) {
	err = s.view(func(tx *bbolt.Tx) error {
		unused = len(s.unfolded) == 0 && s.keys == tally{} && tx.Bucket(aboutBucket).Get(memberName) == nil
		return nil
	})
	return unused, err
}

// read opens the files without changing them. The tree is tried, too, in case somebody has deleted
// the lock of a node that runs: what it writes would be taken for damage, and be deleted next.
func (s *disk) read() (err error) {
	tree, err := lockFile(s.path, 0)
	if err == nil {
		err = tree.Close()
	}
	if err != nil {
		return err
	}
	if err := checkFile(s.path); err != nil {
		return err
	}
	if s.db, err = openDB(s.path); err != nil {
		return err
	}
	if err := s.readAbout(); err != nil {
		return err
	}
	return s.replay()
}

// recovering turns a panic of bbolt, or a memory fault in the mapped file, into an error.
func recovering(f func() error) (err error) {
	old := debug.SetPanicOnFault(true)
	defer func() {
		debug.SetPanicOnFault(old)
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	return f()
}

func (s *disk) view(f func(*bbolt.Tx) error) error {
	return recovering(func() error { return s.db.View(f) })
}

// Self is the node as a member.
func (s *disk) Self() paxos.NodeID { return s.self }

// Incarnation is the incarnation of the node's present start.
func (s *disk) Incarnation() uint64 { return s.life }

// usable says why nothing can be done any more.
func (s *disk) usable() error {
	switch {
	case s.db == nil:
		return ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", ErrFailed, s.failed)
	}
	return nil
}

// fail makes an error the last one.
func (s *disk) fail(err error) error {
	if err != nil {
		s.failed = explain(s.path, err)
	}
	return s.failed
}

// Close closes the files and releases their lock. What only the journals hold is folded by the
// next start.
func (s *disk) Close() error {
	err := errors.Join(s.await(), s.marks.close())
	if s.db != nil {
		err = errors.Join(err, recovering(s.db.Close))
	}
	for _, f := range []*os.File{s.journals[0].file, s.journals[1].file, s.lock} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	s.db, s.journals, s.lock = nil, [2]journal{}, nil
	return err
}

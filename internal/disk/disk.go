package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// FileName is the name of the tree in a data directory. It may be a symbolic link. If the
	// target is missing, as on an unmounted disk, opening fails instead of starting empty.
	FileName = "paxoskv.db"
	lockName = "lock"
	newName  = "paxoskv.new"
	// formatIntents is the format from the first intent on. Earlier versions would return an intent
	// as a value.
	formatIntents = 6
	// formatProvisional is the format from the first provisional vote on. Earlier versions would
	// not count such a vote.
	formatProvisional = 5
	// formatLineages is the format from the first entry with a lineage on. Earlier versions cannot
	// decode such an entry.
	formatLineages = 4
	// format is the format of the files until then, so that a node can be downgraded.
	format = 3
	// formatNoReservations is the format without ballot reservations. Versions that write it would
	// ignore a reservation, so they must not open a later format.
	formatNoReservations = 2
	// formatNoJournals is the format without journals. A new tree also has it until its first start
	// has created them.
	formatNoJournals = 1
	// journalSectors is the length of a new journal in sectors: 1 MiB.
	journalSectors = 2048
	// pageSize is the page size of a new tree in bytes, regardless of the system's page size.
	pageSize = 4096
	// lockTimeout is how long to wait for an exiting process to release the lock.
	lockTimeout = time.Second
)

// JournalNames are the file names of the two alternating journals.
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

// disk is a Store in a data directory: a tree and two write-ahead journals.
type disk struct {
	path        string
	lock        *os.File
	db          *bbolt.DB
	self        paxos.NodeID
	incarnation uint64
	// tree is the file of db, for reads that bypass bbolt. transaction is the ID of the last
	// transaction in it.
	tree        *os.File
	transaction uint64
	// files are the tree and then the journals. They do not change after open.
	files []openFile
	// format is the format of the tree.
	format uint64
	// runs are the earlier incarnations.
	runs                []paxos.Run
	marks, capabilities sideFile
	// about and keys are the expected tallies of the two buckets. Each transaction updates them.
	about, keys tally

	// journalID distinguishes the journals of this tree from all others; 0 if it has none yet.
	journalID uint64
	// sectors is the length of each journal; 0 if there are none.
	sectors  int
	journals [2]journal
	// current is the index of the journal being written.
	current int
	// lastCommit is the number of the last commit.
	lastCommit uint64
	// pending has the changes that are in the current journal and not yet in the tree, and applying
	// those of the running checkpoint. They change under mu, which is never held during I/O.
	pending, applying changes
	mu                sync.Mutex
	// snapshot is the tree after its last transaction; nil once the store is closed.
	snapshot  atomic.Pointer[snapshot]
	freeBytes atomic.Int64
	// checkpoint is the latest checkpoint; nil once awaitCheckpoint has returned its result.
	checkpoint *checkpoint
	payload    []byte

	// failed is the first error, after which nothing is written.
	failed error
}

// Open opens the data directory of the named node, and creates it if necessary. The new incarnation
// is draw, or one above the last incarnation if that is higher. Errors wrap the sentinel errors of
// this package where one applies.
func Open(dir, name string, draw uint64) (Store, error) {
	return openWith(dir, name, draw, journalSectors)
}

// openWith is Open with a given length for new journals, in sectors.
func openWith(dir, name string, draw uint64, sectors int) (Store, error) {
	s := newDisk(dir)
	if err := s.open(dir, name, draw, sectors); err != nil {
		s.Close()
		return nil, wrapError(s.path, err)
	}
	return s, nil
}

func newDisk(dir string) *disk {
	return &disk{
		path:         filepath.Join(dir, FileName),
		pending:      make(changes),
		marks:        sideFile{path: filepath.Join(dir, MarksName)},
		capabilities: sideFile{path: filepath.Join(dir, CapabilitiesName), durable: true},
	}
}

// wrapError prefixes an error with the file name, and maps system errors to the sentinel errors.
func wrapError(path string, err error) error {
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
				"if the nodes of the cluster were renamed, run \"./node rename\" on each directory", ErrOtherNode, s.self.Name, name)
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
	return s.commit(func(t *transaction) error {
		return errors.Join(t.putFormat(s.format), t.putNode(s.self, s.incarnation), s.putStart(t))
	})
}

// unused reports whether the node has never written any state, and so has never been a member,
// promised or voted.
func (s *disk) unused() (unused bool, err error) {
	err = s.view(func(tx *bbolt.Tx) error {
		unused = len(s.pending) == 0 && s.keys == tally{} && tx.Bucket(aboutBucket).Get(memberName) == nil
		return nil
	})
	return unused, err
}

// read opens and verifies the files without changing them. It also tests the lock on the tree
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
	if err := checkFile(s.path); err != nil {
		return err
	}
	s.db, err = openDB(s.path, readOnly)
	if err != nil {
		return err
	}
	s.tree, err = os.Open(s.path)
	if err != nil {
		return err
	}
	disableReadahead(s.tree)
	if err := s.publishSnapshot(); err != nil {
		return err
	}
	if err := s.readMetadata(); err != nil {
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

// Self implements Store.
func (s *disk) Self() paxos.NodeID { return s.self }

// Incarnation implements Store.
func (s *disk) Incarnation() uint64 { return s.incarnation }

// checkUsable returns an error if the store is closed or has failed.
func (s *disk) checkUsable() error {
	switch {
	case s.db == nil:
		return ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", ErrFailed, s.failed)
	}
	return nil
}

// fail records a non-nil err as the store's permanent failure, and returns that failure.
func (s *disk) fail(err error) error {
	if err != nil {
		s.failed = wrapError(s.path, err)
	}
	return s.failed
}

// Close closes the files and releases the lock. The next start replays the journals.
func (s *disk) Close() error {
	err := errors.Join(s.awaitCheckpoint(), s.marks.close(), s.capabilities.close())
	s.snapshot.Store(nil)
	if s.db != nil {
		err = errors.Join(err, recovering(s.db.Close))
	}
	for _, f := range []*os.File{s.journals[0].file, s.journals[1].file, s.tree, s.lock} {
		if f != nil {
			err = errors.Join(err, f.Close())
		}
	}
	s.db, s.journals, s.tree, s.lock = nil, [2]journal{}, nil, nil
	return err
}

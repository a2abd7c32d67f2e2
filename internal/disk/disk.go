package disk

import (
	"cmp"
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

// These sizes are multiples of the length of a journal, and so in MiB. Tests have shorter journals,
// and reach them with little data.
const (
	// largeTree is the length of a tree above which a start reads it only once.
	largeTree = 64
	// maxRewritten bounds the pages that one transaction of apply rewrites. bbolt keeps them in
	// memory, and the file needs room for both versions.
	maxRewritten = 16
	// minShrinkage is the least gain for which a start copies the tree.
	minShrinkage = 16
	// baseReserve is the reserve of an empty store. It suffices to apply both journals.
	baseReserve = 6
	// maxReserve bounds the growth of the reserve with the data.
	maxReserve = 64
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
	// path is that of the tree. absolutePath stays valid if the working directory changes.
	path, absolutePath string
	lock               *os.File
	// db is nil until the tree has been verified.
	db          *bbolt.DB
	self        paxos.NodeID
	incarnation uint64
	// isStarted reports that the incarnation is durable.
	isStarted     bool
	isInterrupted atomic.Bool
	// tree is the file of db, for reads that bypass bbolt. transaction is the ID of the last
	// transaction in it.
	tree        *os.File
	transaction uint64
	// files are the tree and then the journals. They do not change after the start.
	files []openFile
	// format is the format of the tree.
	format uint64
	// runs are the earlier incarnations.
	runs                []paxos.Run
	marks, capabilities sideFile
	// tallies are what the buckets are expected to have. Each transaction updates them.
	tallies

	// journalID distinguishes the journals of this tree from all others; 0 if it has none yet.
	journalID uint64
	// sectors is the length of each journal; 0 if there are none.
	sectors  int
	journals [2]journal
	// current is the index of the journal being written.
	current int
	// lastCommit is the number of the last commit, and lastInTree that of the last one that is
	// completely in the tree.
	lastCommit, lastInTree uint64
	// pending has the changes that are in the current journal and not yet in the tree, and applying
	// those of the running checkpoint. They change under mu, which is never held during I/O.
	pending, applying changes
	mu                sync.Mutex
	// onReplace is the function of OnReplace, or nil.
	onReplace func([]Replaced)
	// snapshot is the tree after its last transaction; nil once the store is closed.
	snapshot atomic.Pointer[snapshot]
	// checkpoint is the latest checkpoint; nil once awaitCheckpoint has returned its result.
	checkpoint *checkpoint
	payload    []byte

	// usage is guarded by mu.
	usage usage
	// resizing is held during whatever changes the end of the tree's file: a transaction, or a
	// change of the reserve.
	resizing sync.Mutex
	// awaitSpace is nil if a write fails on a full disk.
	awaitSpace SpaceWaiter
	shrinkage  Shrinkage

	// failed is the first error, after which nothing is written.
	failed error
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

// Self implements Store.
func (s *disk) Self() paxos.NodeID { return s.self }

// Incarnation implements Store.
func (s *disk) Incarnation() uint64 { return s.incarnation }

// checkUsable returns an error if the store is closed or has failed.
func (s *disk) checkUsable() error {
	switch {
	case s.tree == nil:
		return ErrClosed
	case s.failed != nil:
		return fmt.Errorf("%w: %w", ErrFailed, s.failed)
	}
	return nil
}

// checkWritable is checkUsable, and completes the start if Load has not.
func (s *disk) checkWritable() error {
	if err := s.checkUsable(); err != nil || s.isStarted {
		return err
	}
	return s.fail(s.checkAndStart())
}

// journalLength returns the bytes of a journal, or of a new one if there is none.
func (s *disk) journalLength() int64 { return int64(cmp.Or(s.sectors, journalSectors)) * sectorSize }

// fail records a non-nil err as the store's permanent failure, and returns that failure.
func (s *disk) fail(err error) error {
	if err != nil {
		s.failed = wrapError(s.path, s.adviseOnSpace(err))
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

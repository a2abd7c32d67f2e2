package seglog

import (
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Kind is the kind of a record, from MinKind to 127.
type Kind uint8

// MinKind is the lowest kind of a record. The lower kinds are the log's own.
const MinKind Kind = 16

// Name identifies a record.
type Name struct {
	Kind Kind
	Key  string
}

// Record is what the log stores under a name.
type Record struct {
	Name
	// Body of a record that was read is valid only during the call that receives it.
	Body []byte
	// Value has its own checksum, so the rest of the record outlasts damage to it.
	Value string
	// IsFlagged is a bit that Batch.Unflag clears in all records without rewriting them.
	IsFlagged bool

	// DamagedBytes is the length of the value of a record that was read, if that value is damaged.
	// Value is then empty.
	DamagedBytes int

	// pieces takes the place of a long Value while the record is being written.
	pieces pieceRange
}

// Options describes a log.
type Options struct {
	FS vfs.FS
	// Prefix is the absolute path with which those of all files begin.
	Prefix string
	// ID distinguishes the log from all others. It must be random.
	ID uint64
	// IsReadOnly opens no file for writing. The log must then not be started.
	IsReadOnly bool
	// SegmentBytes, unless it is 0, fixes the length of a segment. It is for tests.
	SegmentBytes int64
	// HashBits, unless it is 0, shortens the hashes of the index. It is for tests.
	HashBits int
}

// Hooks are the functions that a log calls. Each may be nil.
type Hooks struct {
	// AwaitSpace makes writes wait on a full disk instead of failing.
	AwaitSpace SpaceWaiter
	// OnReplace receives replaced records with a Value before Versions stops finding them. It must
	// not keep its argument.
	OnReplace func([]Replaced)
	// Warn receives problems that do not stop the log.
	Warn func(error)
	// OnDamage receives the first damage of each segment, and each damaged value once. Readers call
	// it too, so it must not be changed after Load.
	OnDamage func(error)
	// IsAnchored reports whether the directory is in place, by a file that is not the log's. Probe
	// replaces missing segments only then.
	IsAnchored func() bool
}

// Log is an open log. Load must precede all reads, and Start all writes. The methods must not be
// called concurrently, except where noted. After an error of a write other than fault.ErrMissing,
// the content of the files is unknown, and the log must be closed.
type Log struct {
	// Hooks may be changed between calls.
	Hooks

	options Options
	seed    maphash.Seed

	// mu guards the following fields. It is never held during I/O. The writer, which alone changes
	// them, reads them without it.
	mu sync.RWMutex
	// segments are in the order of their numbers; nil once the log is closed.
	segments []*segment
	// header is that of the last commit, and about is the latest about entry.
	header header
	about  about
	// index has the live records, and formerIndex those in replaced.
	index, formerIndex index
	usage              usage
	// owners has the live records with pieces, and longValues counts them by their number of
	// pieces.
	owners     map[place]*owner
	longValues map[uint32]int
	damage     damage
	isStarted  bool
	// hasReserve is false while the log keeps no reserve.
	hasReserve bool

	// volume and available are the last result of vfs.FS.Space.
	volume, available atomic.Int64
	// isRefused reports that an allocation has failed although the file system reports space, as
	// under a quota.
	isRefused atomic.Bool
	// isReleased reports that the reserve was returned to the file system.
	isReleased atomic.Bool
	// lacksSpares reports that the reserve could not be restored.
	lacksSpares atomic.Bool

	// lastCommit has the bytes of the last commit from Open until Start, unless a torn commit has
	// shown that it is durable. The page cache may drop them meanwhile: see rewriteEnd.
	lastCommit []byte

	// outdated has the records that Load has rejected, and that Start kills.
	outdated []place

	reserve  reserve
	writer   writer
	cleaner  cleaner
	replaced replacedQueue
	paths    pathCheck
	idle     idleCheck
}

func newLog(o Options) *Log {
	l := &Log{options: o, seed: maphash.MakeSeed(), hasReserve: true}
	l.owners, l.longValues = make(map[place]*owner), make(map[uint32]int)
	l.damage.values, l.damage.owed = make(map[Name]bool), make(map[place]struct{})
	return l
}

// State returns the state of the last batch that had one. The caller must not modify it. With a
// Loss, it is the last readable one, or empty.
func (l *Log) State() []byte { return l.about.state }

// Batches returns the number of batches that the log has ever committed.
func (l *Log) Batches() uint64 { return l.header.batches }

// IsEmpty reports whether the log has no record. It needs no Load.
func (l *Log) IsEmpty() bool { return l.header.digest == 0 && l.Loss() == nil }

// Close closes the files. It may be called concurrently with reads.
func (l *Log) Close() (err error) {
	l.mu.Lock()
	segments := l.segments
	l.segments, l.isStarted = nil, false
	l.index, l.formerIndex = index{}, index{}
	l.mu.Unlock()
	for _, g := range segments {
		err = errors.Join(err, g.file.Close())
	}
	for i, s := range l.reserve.spares {
		if s.file != nil {
			err, l.reserve.spares[i].file = errors.Join(err, s.file.Close()), nil
		}
	}
	return err
}

func (l *Log) warn(format string, arguments ...any) {
	if l.Warn != nil {
		l.Warn(fmt.Errorf(format, arguments...))
	}
}

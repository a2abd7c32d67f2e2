package disk

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Store keeps on disk what a node must not forget. It is not safe for concurrent use.
type Store interface {
	// Self is the node as a member.
	Self() paxos.NodeID
	// Incarnation is the incarnation of the node's present start. It is higher than those of all
	// earlier starts, and stored, so that no later start uses it again.
	Incarnation() uint64
	// Runs returns the earlier incarnations that the store records, oldest first: the latest
	// paxos.MaxRuns. Their batches are the calls of Append.
	Runs() []paxos.Run
	// Marks returns what SaveMarks saved last, or zero. After a power cut it may be older.
	Marks() paxos.SavedMarks
	// SaveMarks saves marks without a sync. It may be called concurrently with Append and Close.
	SaveMarks(paxos.SavedMarks) error
	// Load returns all that is stored, as writes that would produce it.
	Load(f func(paxos.Write)) error
	// Append makes writes durable before it returns. After an error nobody knows which of
	// them are on disk, and the store refuses further writes.
	Append(ws []paxos.Write) error
	Close() error
}

// The errors of this package; the text names the file and says more.
var (
	// ErrDamaged: the file does not hold what was written to it. Delete the
	// directory, and the node joins again and merges the state of the others.
	ErrDamaged = errors.New("storage: damaged")
	// ErrForeign: the file was not written by this package.
	ErrForeign = errors.New("storage: not a file of this store")
	// ErrFormat: another release wrote the file, in a format that this one does
	// not know.
	ErrFormat = errors.New("storage: unknown format")
	// ErrOtherNode: the file belongs to a node with another name.
	ErrOtherNode = errors.New("storage: belongs to another node")
	// ErrLocked: another process uses the file, or another node of this process.
	ErrLocked = errors.New("storage: in use")
	// ErrNotWritable: the directory or the file cannot be written to.
	ErrNotWritable = errors.New("storage: not writable")
	// ErrFailed: an earlier write failed, so nobody knows what the file holds. Restart
	// the node.
	ErrFailed = errors.New("storage: failed")
	// ErrClosed: the store was closed.
	ErrClosed = errors.New("storage: closed")
)

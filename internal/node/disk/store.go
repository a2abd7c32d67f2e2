package disk

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Store persists the state of a node. Its methods must not be called concurrently, except where
// noted.
type Store interface {
	// Self returns the node's member ID.
	Self() paxos.NodeID
	// Incarnation returns the node's current incarnation. It is higher than all earlier ones and
	// durable once Load has returned, so it is never reused.
	Incarnation() uint64
	// Runs returns the earlier incarnations that the store records, oldest first: the latest
	// paxos.MaxRuns. Their batches are the calls of Append. It is valid once Load has returned.
	Runs() []paxos.Run
	// HadIntents reports whether the store has ever had the intent of a transaction.
	HadIntents() bool
	// Marks returns what SaveMarks saved last, or zero. After a power cut it may be older.
	Marks() paxos.SavedMarks
	// SaveMarks saves marks without a sync. It may be called concurrently with Append and Close.
	SaveMarks(paxos.SavedMarks) error
	// Capabilities returns what SaveCapabilities saved last, or nil.
	Capabilities() []paxos.MemberCapabilities
	// SaveCapabilities makes the capabilities of the members durable. It may be called concurrently
	// with Append and Close.
	SaveCapabilities([]paxos.MemberCapabilities) error
	// Load calls f with writes that reproduce the stored state.
	Load(f func(paxos.Write)) error
	// Append makes writes durable before it returns. After an error it is unknown whether they are
	// on disk, and the store rejects further writes. ErrMissing is the exception: the writes are in
	// the open files, and count as durable once a Probe succeeds.
	Append(ws []paxos.Write) error
	// ReadValues returns, for each ref, the value of the key's accepted entry if that is live and
	// has the rev. Otherwise it returns "", or a recently replaced value with that rev. It
	// sees the writes of every Append that has returned, and returns "" instead of a damaged or
	// unreadable value. It may be called concurrently with any method, and delays none.
	ReadValues(refs []paxos.ValueRef) ([]paxos.Value, error)
	// Space returns the use of the disk. It may be called concurrently with any method. It queries
	// the file system, so it can block if that hangs.
	Space() Space
	// Close closes the files and releases the lock. It returns an error if the next start may not
	// find all writes: the disk has failed, or a file was removed, moved, replaced or overwritten.
	Close() error
}

// Sentinel errors, for errors.Is. The returned errors add the file name and the cause. Package
// fault describes those that it defines.
var (
	ErrDamaged = fault.ErrDamaged
	ErrMissing = fault.ErrMissing
	ErrForeign = fault.ErrForeign
	ErrFormat  = fault.ErrFormat
	ErrLocked  = fault.ErrLocked
	ErrNoSpace = fault.ErrNoSpace
	ErrClosed  = fault.ErrClosed
	// ErrOtherNode means that the directory belongs to a node with another name.
	ErrOtherNode = errors.New("storage: belongs to another node")
	// ErrNotWritable means that the directory or a file in it is not writable.
	ErrNotWritable = errors.New("storage: not writable")
	// ErrFailed means that an earlier write failed, so the content of the files is unknown. The
	// node must restart.
	ErrFailed = errors.New("storage: failed")
)

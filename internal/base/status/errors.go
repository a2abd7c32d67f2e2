package status

import (
	"errors"
	"fmt"
)

// The errors of the store that users see. Package paxoskv documents them.
var (
	ErrNoQuorum      = errors.New("no quorum")
	ErrNotFound      = errors.New("not found")
	ErrInvalidValue  = errors.New("invalid value")
	ErrErased        = errors.New("erased")
	ErrIndeterminate = errors.New("indeterminate: the change may have taken effect, or may still")
	ErrUnknownBucket = errors.New("unknown bucket")
	ErrClosed        = errors.New("closed")
	ErrBusy          = errors.New("busy")
	ErrFull          = errors.New("full")
	ErrDamaged       = errors.New("damaged")
	ErrTooLarge      = errors.New("too large")
	ErrRefused       = errors.New("refused")
	ErrChanged       = errors.New("changed: the key has another entry")
)

// ErrRejected matches an error that the handler of an entity has declared. It is never returned.
var ErrRejected = errors.New("rejected by the entity")

// IsConflict reports whether err is the result of a swap or delete whose key has another entry, or
// none.
func IsConflict(err error) bool { return errors.Is(err, ErrChanged) || errors.Is(err, ErrNotFound) }

// The errors of locks and names.
var (
	ErrNeverFree = errors.New("the lock will never be free")
	ErrLocked    = errors.New("locked by another holder")
	// ErrCanceled: the holder has withdrawn or replaced its request, or has exited.
	ErrCanceled = errors.New("the request was canceled")
	// ErrTaken: another process has the name.
	ErrTaken = errors.New("the name is taken")
	// ErrUnregistered: the name was unregistered while its registration could not be reached.
	ErrUnregistered = errors.New("the name was unregistered")
	// ErrNodeDown: the node that maintains a name is not connected.
	ErrNodeDown = errors.New("node down")
)

// The errors of a put that names a paxos.Window.
var (
	// ErrExpired: the ballots of the node are above the window. The client can retry with a later
	// one.
	ErrExpired = errors.New("the window of the put has expired")
	// ErrUndecidable: an earlier attempt may have created an entry that was erased since. No
	// further attempt can find out.
	ErrUndecidable = fmt.Errorf("%w: an earlier attempt may have taken effect", ErrIndeterminate)
)

// IndeterminateError is ErrIndeterminate for an operation that had sent a change when it ended for
// a reason.
type IndeterminateError struct{ Reason error }

func (e *IndeterminateError) Error() string {
	return fmt.Sprintf("%v (%v)", ErrIndeterminate, e.Reason)
}

func (e *IndeterminateError) Unwrap() []error { return []error{ErrIndeterminate, e.Reason} }

// Indeterminate wraps reason in ErrIndeterminate, unless it is nil or indeterminate already.
func Indeterminate(reason error) error {
	if reason == nil || errors.Is(reason, ErrIndeterminate) {
		return reason
	}
	return &IndeterminateError{reason}
}

var (
	// ErrSameCreation: the node has the same Erlang creation as an earlier start, so
	// their processes could not be distinguished. Start it again, or with package dist,
	// which draws random creations; ergo alone uses the time in seconds.
	ErrSameCreation = errors.New("the node has the creation of an earlier incarnation")
	// ErrAlreadyStarted: the node already has a cluster service, or a bucket of that
	// name.
	ErrAlreadyStarted = errors.New("already started")
)

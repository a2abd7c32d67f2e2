package paxoskv

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// The errors of the store, for errors.Is. The text of each error says more.
var (
	// ErrNotFound: the key has no value.
	ErrNotFound = store.ErrNotFound
	// ErrNoQuorum: too few members are connected, and nothing was proposed. Try again later.
	ErrNoQuorum = store.ErrNoQuorum
	// ErrIndeterminate: a Put, Release, Empty or other change may have taken effect, or may still.
	// It wraps the cause, which can be ErrNoQuorum or the error of the context, so test for it
	// first. The node decides the outcome as soon as it has a quorum. To learn the outcome, use
	// Get or repeat the call.
	ErrIndeterminate = store.ErrIndeterminate
	// ErrInvalidValue: the key cannot be tied. The process or the node is not running, or
	// too few members can reach it; or the other key has no value; or the time has
	// passed. Nothing was proposed.
	ErrInvalidValue = store.ErrInvalidValue
	// ErrBadTerm: the key or the value has no Erlang form.
	ErrBadTerm = term.ErrBadTerm
	// ErrTooLarge: the key, the value or the ties exceed one of the Limits. Nothing was
	// proposed.
	ErrTooLarge = store.ErrTooLarge
	// ErrBusy: this node has too many running requests. Nothing was proposed. Try again
	// later.
	ErrBusy = store.ErrBusy
	// ErrErased: the entry is over: it was erased, or replaced.
	ErrErased = store.ErrErased
	// ErrNeverFree: whoever waits for this lock waits for ever. Its key holds something that
	// is tied to nothing, or the caller holds the lock already.
	ErrNeverFree = errors.New("the lock will never be free")
	// ErrLocked: somebody else holds what TryLock was to lock.
	ErrLocked = errors.New("locked by another holder")
	// ErrUnknownBucket: no bucket of that name runs on this node. If it is starting, use
	// WaitForBucket.
	ErrUnknownBucket = store.ErrUnknownBucket
	// ErrRefused: the cluster cannot have that size now, the bucket cannot be emptied, or
	// Release was called for a permanent key.
	ErrRefused = store.ErrRefused
	// ErrClosed: the store is not running on this node.
	ErrClosed = store.ErrClosed
)

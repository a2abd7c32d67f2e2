package paxoskv

import (
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

// Errors returned by the store. Test for them with errors.Is; the returned error adds details.
// docs/reference/errors.md maps them to Erlang reasons, HTTP statuses and exit statuses.
var (
	// ErrNotFound: the key has no value.
	ErrNotFound = status.ErrNotFound
	// ErrNoQuorum: too few members are connected. Nothing was proposed. Retry later.
	ErrNoQuorum = status.ErrNoQuorum
	// ErrIndeterminate: a Set, Put, Commit or other change may have taken effect, or may still.
	// It wraps the cause, which can be ErrNoQuorum or the error of the context, so test for it
	// first.
	//
	// The node decides the outcome as soon as it has a quorum, and later calls on that node wait
	// for the decision. So a Get without Stale, a listing or a new watch on the same Store shows
	// the final outcome. A read proves nothing on another node, after a restart, or after a request
	// of Servers that got no reply: the change may follow it.
	//
	// A repeated change can take effect twice. Before repeating one, see the table in
	// https://github.com/paxoskv/paxoskv/blob/main/docs/guides/retries.md#after-an-indeterminate-change.
	ErrIndeterminate = status.ErrIndeterminate
	// ErrInvalidValue: the key cannot be tied, because the process or node is not running, too few
	// members can reach it, the other key has no value, or the deadline has passed. Or an argument
	// is invalid, such as a prefix outside that of the handle. Nothing was proposed.
	ErrInvalidValue = status.ErrInvalidValue
	// ErrBadTerm: the key or the value cannot be encoded as an Erlang term.
	ErrBadTerm = term.ErrBadTerm
	// ErrTooLarge: the key, the value or the ties exceed one of the Limits. Nothing was
	// proposed.
	ErrTooLarge = status.ErrTooLarge
	// ErrBusy: this node has too many requests in flight. Nothing was proposed. Retry later.
	ErrBusy = status.ErrBusy
	// ErrFull: the write needs room, and too few members have it within their disk, their memory or
	// Limits.Stored. Nothing was changed. Reads and deletes continue, and writes resume when there
	// is room again. After a wait for room, the error can also match context.DeadlineExceeded.
	ErrFull = status.ErrFull
	// ErrDamaged: the key has an entry, but disks have damaged its value, and no reachable node has
	// an intact copy. The error names the key. Nothing was changed, and other keys are unaffected.
	// Start all nodes that are down. Otherwise restore the key, or replace it with Set, or erase
	// it with DeleteKey, which then also accepts a permanent key.
	ErrDamaged = status.ErrDamaged
	// ErrChanged: Swap, Delete or the condition of a transaction found that the key has another
	// entry than the expected one. Nothing was changed.
	ErrChanged = status.ErrChanged
	// ErrErased: the tenure is over, because the entry was erased or replaced. It is the cause of a
	// canceled While, and the error of Renew and Lock.Set.
	ErrErased = status.ErrErased
	// ErrNeverFree: waiting for the lock would block forever, because its key is permanent or
	// mutable, or the caller already holds the lock.
	ErrNeverFree = status.ErrNeverFree
	// ErrLocked: TryLock or Set found that the key has another holder.
	ErrLocked = status.ErrLocked
	// ErrUnknownBucket: no bucket of that name runs on this node. If it is starting, use
	// WaitForBucket.
	ErrUnknownBucket = status.ErrUnknownBucket
	// ErrRefused: the key to release or change is permanent, a node of the cluster is too old to
	// store changed values, the bucket is not emptiable or has a key outside the prefix of the
	// handle, or a resize is impossible or was superseded by another. Nothing was changed, except
	// that a resize keeps the steps that it completed.
	ErrRefused = status.ErrRefused
	// ErrClosed: the store is not running on this node.
	ErrClosed = status.ErrClosed
)

package roster

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Key is an internal key of one bucket. It is stored as the tuple {Type, Bucket, Node, ID}, without
// the elements that are empty.
type Key struct{ Type, Node, ID string }

// The types of the keys.
const (
	// Kind is the permanent key that records whether the bucket is emptiable.
	Kind = "emptiable"
	// Generation is the key to which all entries of the bucket are tied.
	Generation = "generation"
	// Registration shows that Node has started a supervisor, and has not stopped it cleanly.
	Registration = "supervisor"
	// Ending is an attempt to empty the bucket.
	Ending = "ending"
	// Decision is the outcome of the ending whose rev is ID.
	Decision = "decision"
)

// Entry is the entry of a key, or the zero value if the key has none.
type Entry struct {
	Key Key
	// Value is empty unless the stored term is a binary.
	Value string
	Rev   paxos.Rev
}

// Exists reports whether the key has an entry.
func (e Entry) Exists() bool { return !e.Rev.IsZero() }

// Store runs linearizable operations on the internal keys of one bucket. A write that returns an
// error, or whose node crashes, may take effect at any later time.
type Store interface {
	// Get returns the entry of a key.
	Get(ctx context.Context, key Key) (Entry, error)
	// Put creates an entry unless the key has one, and returns the key's entry. The new entry is
	// erased some time after tiedTo.
	Put(ctx context.Context, key Key, value string, tiedTo Entry) (Entry, error)
	// Release erases e, but no later entry of its key.
	Release(ctx context.Context, e Entry) error
	// Registrations returns at least the registrations that exist throughout the call.
	Registrations(ctx context.Context) ([]Entry, error)
}

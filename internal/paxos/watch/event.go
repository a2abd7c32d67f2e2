package watch

import "github.com/paxoskv/paxoskv/internal/paxos"

// Kind is the kind of an event. The constants of paxoskv.EventKind document each one.
type Kind uint8

// The kinds of events.
const (
	Chosen Kind = iota + 1
	Erased
	Missed
	Behind
	Current
	Damaged
)

// String returns the lowercase name of the kind.
func (k Kind) String() string {
	return [...]string{"none", "chosen", "erased", "missed", "behind", "current", "damaged"}[k]
}

// Event is a notification for a subscriber.
type Event struct {
	Kind Kind
	// Key is set for Chosen, Erased and Damaged, and for Missed unless that concerns all keys.
	Key paxos.Key
	// Rev is the rev of the entry that was chosen or erased.
	Rev paxos.Rev
	// Entry is set for Chosen. For Damaged it is the lost entry.
	Entry *paxos.Entry
}

// EventOf returns the event for a chosen entry: Erased for a tombstone, and Chosen otherwise.
func EventOf(key paxos.Key, e *paxos.Entry) Event {
	if e.Tombstone {
		return Event{Kind: Erased, Key: key, Rev: e.Prev}
	}
	return Event{Kind: Chosen, Key: key, Rev: e.Rev, Entry: e}
}

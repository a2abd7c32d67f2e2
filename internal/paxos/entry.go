package paxos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Key is the canonical name of a register: two keys have the same bytes exactly if they
// are the same key. The core does not interpret it.
type Key string

// Mix is the finalizer of SplitMix64, because FNV alone hardly mixes the last bytes.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Slots is the number of hash slots for keys. Floors are kept, and state is merged, by
// slot.
const Slots = 1024

// SlotOf is the slot of key.
func SlotOf(key Key) int { return int(Hash(key) % Slots) }

// Hash spreads keys evenly.
func Hash(key Key) uint64 {
	h := uint64(14695981039346656037) // FNV-1a, written out: this is the hot path
	for i := 0; i < len(key); i++ {
		h = (h ^ uint64(key[i])) * 1099511628211
	}
	return Mix(h)
}

// Value is the term that was put, encoded. The core does not interpret it.
type Value string

// Entry is what a round decides for a key: a value with its ties, or the tombstone of
// one.
type Entry struct {
	// Rev is the ballot that created this entry.
	Rev Rev
	// Prev is the rev that it replaced or, for a tombstone, erased; zero if there was
	// none.
	Prev Rev
	// After belongs to an entry that replaced nothing: when a quorum held nothing, no
	// tombstone collected in the key's slot was above After. From that, a retried put
	// learns whether an earlier entry of its own may have been erased.
	After Ballot
	// Tombstone says that the key is erased; Value and Ties are empty then.
	Tombstone bool
	Value     Value
	// Ties keep a live entry: it is erased when one of them is down. Without ties it
	// stays for ever.
	Ties []Tie
}

// Live says whether e holds a value.
func (e *Entry) Live() bool { return e != nil && !e.Tombstone }

// IsVoid reports whether e is a tombstone that erased nothing. A Settle writes one where the
// quorum holds no entry.
func (e *Entry) IsVoid() bool { return e.Tombstone && e.Prev.IsZero() }

// Rises says whether the counter of a new entry is above those of all earlier entries,
// so that the counter alone is a fencing token.
func (e *Entry) Rises() bool {
	return e.Tombstone || e.Rev.Counter > max(e.Prev.Counter, e.After.Counter)
}

// String returns L or T with the rev, and the rev that it replaced or, after a slash, its
// After.
func (e *Entry) String() string {
	if e == nil {
		return "nothing"
	}
	kind := "L"
	if e.Tombstone {
		kind = "T"
	}
	if e.Prev.IsZero() && !e.After.IsZero() {
		return fmt.Sprintf("%s%s(/%s)", kind, e.Rev, e.After)
	}
	return fmt.Sprintf("%s%s(%s)", kind, e.Rev, e.Prev)
}

// TieKind is the kind of a tie. A new one also needs a look at package codec, which checks
// kinds, at ties.go of package proposer, at query.go of package store, and at package monitor, which
// watches.
type TieKind uint8

// The kinds of ties.
const (
	TiePID  TieKind = iota + 1 // a process: down when it ended
	TieNode                    // a start of a node: down when it ended
	TieKey                     // another key's rev: down when erased or replaced
	TieTime                    // a deadline: suspected once it has passed
)

// Tie is something that keeps an entry alive. Equal ties are the same tie.
type Tie struct {
	Kind TieKind
	// Subject is the encoded pid of TiePID and the Key of TieKey.
	Subject string
	// Node and Creation name the start of the node, for TiePID and TieNode.
	Node     string
	Creation uint32
	// Rev is the entry of the other key, for TieKey.
	Rev Rev
	// Deadline is in milliseconds since 1970 UTC, for TieTime.
	Deadline int64
}

// Compare orders ties, so that outputs do not depend on the order of a map.
func (g Tie) Compare(o Tie) int {
	return cmp.Or(cmp.Compare(g.Kind, o.Kind), cmp.Compare(g.Subject, o.Subject), cmp.Compare(g.Node, o.Node),
		cmp.Compare(g.Creation, o.Creation), g.Rev.Compare(o.Rev), cmp.Compare(g.Deadline, o.Deadline))
}

// TieState is what one acceptor knows about the ties of an entry. Higher is worse; the
// state of an entry is that of its worst tie.
type TieState uint8

// The states.
const (
	// Holds: no tie is known to have a problem.
	Holds TieState = iota
	// Suspect: the connection to a tie's node is lost, or a deadline has passed on this
	// node's clock. That ends when the node is connected again with the same creation, or
	// when the clock is set back. Only a quorum that suspects it ends an entry.
	Suspect
	// Gone: a tie ended for good. This never changes.
	Gone
)

// String returns the state as a word.
func (s TieState) String() string {
	return [...]string{"holds", "suspect", "gone"}[s]
}

// Held is what an acceptor accepted last for a key.
type Held struct {
	Ballot Ballot
	// Entry is shared, and never changed after it was stored here.
	Entry *Entry
	// Epoch is the epoch in which it was accepted or merged.
	Epoch Epoch
	// Own is false for a copy from a merge: a copy is not a vote.
	Own bool
}

// PackMost is the length of the longest key and value that are packed: longer ones are few.
const PackMost = 1 << 10

// Packs says whether an entry may stay for ever, so that packing its record is worth it.
func Packs(key Key, e *Entry) bool {
	return e.Live() && len(e.Ties) == 0 && len(key)+len(e.Value) <= PackMost
}

// Packs says whether an acceptor that merges r packs it, and keeps nothing of its memory.
func (r *KeyRecord) Packs() bool { return Packs(r.Key, r.Held.Entry) }

// Detach gives the texts of r memory of their own, before r is kept.
func (r *KeyRecord) Detach() {
	r.Key = Key(strings.Clone(string(r.Key)))
	if e := r.Held.Entry; e != nil {
		e.Value = Value(strings.Clone(string(e.Value)))
		for i := range e.Ties {
			e.Ties[i].Subject = strings.Clone(e.Ties[i].Subject)
		}
	}
}

// Compare orders places as the state is read.
func (c Place) Compare(o Place) int {
	return cmp.Or(cmp.Compare(c.Slot, o.Slot), cmp.Compare(c.Key, o.Key))
}

// Covers says whether the state includes key, a key of its slot.
func (s *SlotState) Covers(key Key) bool { return s.From <= key && (s.To == "" || key < s.To) }

// Has says whether the state holds a record of key.
func (s *SlotState) Has(key Key) bool {
	_, ok := slices.BinarySearchFunc(s.Records, key,
		func(r KeyRecord, k Key) int { return cmp.Compare(r.Key, k) })
	return ok
}

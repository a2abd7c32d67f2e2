package paxos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Key is the canonical encoding of a register's name: two keys are the same exactly if their bytes
// are equal. The core does not interpret it, apart from IsName.
type Key string

// Mix scrambles the bits of x with the finalizer of SplitMix64. FNV alone barely mixes the last
// bytes of its input.
func Mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// Slots is the number of hash slots. Acceptors keep one floor per slot, and merges transfer state
// slot by slot.
const Slots = 1024

// SlotOf returns the hash slot of key.
func SlotOf(key Key) int { return int(Hash(key) % Slots) }

// Hash returns a uniformly distributed hash of key. All nodes must compute the same one.
func Hash(key Key) uint64 {
	h := uint64(14695981039346656037) // FNV-1a, inlined because this is the hot path
	for i := 0; i < len(key); i++ {
		h = (h ^ uint64(key[i])) * 1099511628211
	}
	return Mix(h)
}

// Value is an encoded term. The core does not interpret it.
type Value string

// Entry is what a round chooses for a key: a value with its ties, or a tombstone.
type Entry struct {
	// Rev is the ballot that created this entry.
	Rev Rev
	// Prev is the rev of the entry that this one replaced or erased; zero if there was none.
	Prev Rev
	// After is set if the entry replaced nothing. It is the highest tombstone that the proposer's
	// quorum had collected in the key's slot. A retried put uses it to decide whether its own
	// earlier entry may have been erased.
	After Ballot
	// Tombstone marks an erased key. Ties is then empty, and so is Value unless IsRetained.
	Tombstone bool
	// Lost marks a stub whose value could not be obtained: see IsLost.
	Lost bool
	// StubBytes is the length of the value that a stub lacks, and 0 in any other entry.
	StubBytes uint32
	Value     Value
	// Ties bound the lifetime of a live entry: it is erased when any one of them ends. An entry
	// without ties is permanent.
	Ties []Tie
	// Lineage is nil unless a Swap or a Delete created the entry.
	Lineage *Lineage
}

// Live reports whether e is neither nil nor a tombstone.
func (e *Entry) Live() bool { return e != nil && !e.Tombstone }

// IsVoid reports whether e is a tombstone that erased nothing. A Settle writes one where the
// quorum holds no entry.
func (e *Entry) IsVoid() bool { return e.Tombstone && e.Prev.IsZero() }

// RaisesToken reports whether the counter of a new entry is above those of all earlier entries of
// its key, which makes the counter a fencing token.
func (e *Entry) RaisesToken() bool {
	return e.Tombstone || e.Rev.Counter > max(e.Prev.Counter, e.After.Counter)
}

// String returns L (live) or T (tombstone) and the rev, followed in parentheses by Prev or by a
// slash and After.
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

// TieKind is the kind of a tie. A new kind also needs support in the codec, which validates kinds,
// in the request code that builds and checks ties, and in package monitor.
type TieKind uint8

// The kinds of ties.
const (
	TiePID  TieKind = iota + 1 // a process: gone when it exits
	TieNode                    // an incarnation of a node: gone when it stops
	TieKey                     // another key's tenure: gone when that ends
	TieTime                    // a deadline: suspected once it has passed
)

// Tie binds the lifetime of an entry to a process, a node, another key or a deadline. Ties are
// comparable with ==.
type Tie struct {
	Kind TieKind
	// Creation and Node identify the node's incarnation, for TiePID and TieNode. Creation shares a
	// word with Kind, which puts a tie into a smaller size class.
	Creation uint32
	Node     string
	// Subject is the encoded pid of TiePID and the Key of TieKey.
	Subject string
	// Rev is the first rev of the other key's tenure, for TieKey.
	Rev Rev
	// Deadline is a Unix time in milliseconds, for TieTime.
	Deadline int64
}

// Compare orders ties, so that outputs do not depend on the order of a map.
func (g Tie) Compare(o Tie) int {
	return cmp.Or(cmp.Compare(g.Kind, o.Kind), cmp.Compare(g.Subject, o.Subject), cmp.Compare(g.Node, o.Node),
		cmp.Compare(g.Creation, o.Creation), g.Rev.Compare(o.Rev), cmp.Compare(g.Deadline, o.Deadline))
}

// TieState is one acceptor's view of a tie. Higher is worse, and the state of an entry is that of
// its worst tie.
type TieState uint8

// The states of a tie.
const (
	// Holds means that the tie is neither suspected nor known to be gone.
	Holds TieState = iota
	// Suspect means that the tie's node is disconnected, or that its deadline has passed on the
	// local clock. It reverts if the node reconnects with the same creation or the clock is set
	// back. An erasure needs the suspicions of a quorum.
	Suspect
	// Gone means that the tie has ended permanently.
	Gone
)

// String returns the state as a word.
func (s TieState) String() string {
	return [...]string{"holds", "suspect", "gone"}[s]
}

// Held is the entry that an acceptor accepted last for a key, with its ballot.
type Held struct {
	Ballot Ballot
	// Entry is shared and immutable.
	Entry *Entry
	// Epoch is the epoch in which it was accepted or merged, or Proven.
	Epoch Epoch
	// Own is false for a copy from a merge: a copy is not a vote.
	Own bool
}

// Proven is the Held.Epoch of an entry that is known to be chosen at its ballot. Such an entry is
// stored as a vote of an epoch that no cluster reaches, so it counts as a vote after every reset,
// also for an older release. A quorum of votes at one ballot still proves that it was chosen.
const Proven Epoch = 1<<28 - 1

// MaxPackedBytes is the limit on the combined length of key and value in a packed record. Longer
// records are rare.
const MaxPackedBytes = 1 << 10

// Packs reports whether the record of an entry is worth packing: the entry is small, and no tie can
// end it.
func Packs(key Key, e *Entry) bool {
	return e.Live() && len(e.Ties) == 0 && isSmall(key, e) || PacksMutable(key, e)
}

// PacksMutable reports whether e, which may be nil, is small, has only the tie Mutable, and is not
// an intent.
func PacksMutable(key Key, e *Entry) bool {
	return e != nil && len(e.Ties) == 1 && e.Ties[0].IsMutable() && !e.IsIntent() && isSmall(key, e)
}

func isSmall(key Key, e *Entry) bool { return len(key)+len(e.Value) <= MaxPackedBytes }

// Packs reports whether an acceptor that merges r packs it, and so keeps no reference to its
// strings.
func (r *KeyRecord) Packs() bool { return Packs(r.Key, r.Held.Entry) && r.Provisional == nil }

// Detach copies the strings of r, so that keeping r does not pin a shared buffer.
func (r *KeyRecord) Detach() {
	r.Key = Key(strings.Clone(string(r.Key)))
	if e := r.Held.Entry; e != nil {
		e.Value = Value(strings.Clone(string(e.Value)))
		for i := range e.Ties {
			if tie := &e.Ties[i]; tie.Subject != "" { // MutableTies is shared
				tie.Subject = strings.Clone(tie.Subject)
			}
		}
	}
}

// Compare orders positions by slot, then by key.
func (c Place) Compare(o Place) int {
	if c.Slot != o.Slot {
		return cmp.Compare(c.Slot, o.Slot)
	}
	return cmp.Compare(c.Key, o.Key)
}

// Covers reports whether key, which must belong to the slot, is within the range of s.
func (s *SlotState) Covers(key Key) bool { return s.From <= key && (s.To == "" || key < s.To) }

// Has reports whether s contains a record of key.
func (s *SlotState) Has(key Key) bool {
	_, ok := slices.BinarySearchFunc(s.Records, key,
		func(r KeyRecord, k Key) int { return cmp.Compare(r.Key, k) })
	return ok
}

package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Members find their keys by slot, and some readers want them in order. Such a reader goes through
// all slots for the first keys, as many as it has room for, and again for those that follow. So
// nobody keeps an order, and few keys are in memory, however long they are.
//
// In its cursor After is the last key that it has, of any slot, and Seq is about how many bytes of
// keys it wants of all slots together. A member looks through whole groups of slots, because their
// records are together in memory, and answers with the group that is next in Seq. Releases that do
// not know this leave Seq as it is, and answer with what follows in the slot of the cursor and with
// all keys of some slots behind it. The reader takes that, too.

const (
	// orderedScan is how many records a member looks at, and one group at least. answerMost is about
	// how many bytes of keys it answers with at most.
	orderedScan, maxOrderedReplyBytes = 1 << 13, 512 << 10
	// firstChunkBytes and pieceMost are about how many a reader wants at first, and later: the first keys
	// come soon then. Up to twice as much is in memory.
	firstChunkBytes, maxChunkBytes = 32 << 10, 16 << 20
)

// listOrdered adds the first keys after the cursor's in some groups, without their revs. If there are more,
// the cursor of the answer has the last of them.
func (a *Acceptor) listOrdered(ans *paxos.Inventory) {
	requests := uint64(min(a.Len()/orderedScan+1, groups)) // until the reader has asked for all groups
	f, group := firstKeys{maxBytes: int(min(ans.From.Seq/requests, maxOrderedReplyBytes))}, ans.From.Slot%groups
	for scanned := 0; group < groups && scanned < orderedScan; group++ {
		if g := a.records[group]; g != nil {
			g.first(&f, ans.Prefix, ans.From.After)
			scanned += g.live
		}
	}
	f.trim()
	ans.Held = make([]paxos.HeldRev, len(f.keys))
	for i, key := range f.keys {
		ans.Held[i].Key = key
	}
	ans.Next.Seq, ans.Next.After = uint64(group), f.until
}

// first adds the keys with a prefix that come after one and hold something.
func (s *records) first(f *firstKeys, prefix, after paxos.Key) {
	for _, x := range s.index {
		switch at := ref(x); {
		case x == 0 || at == removed:
		case at&isOpen == 0:
			if key := s.text(at - 1); between(key, after, f.until) && hasPrefix(key, prefix) {
				f.add(paxos.Key(key))
			}
		default:
			if r := s.open.get(at); r.held.Entry != nil && between(r.key, after, f.until) && hasPrefix(r.key, prefix) {
				f.add(r.key)
			}
		}
	}
}

func between[T paxos.Key | []byte](key T, after, until paxos.Key) bool {
	return string(key) > string(after) && (until == "" || string(key) <= string(until))
}

// Ordered finds the keys of a bucket in order, piece by piece.
type Ordered struct {
	// From is what to ask members for.
	From paxos.Cursor
	// done are the slots whose keys are found.
	done  [paxos.Slots]bool
	found firstKeys
}

// NewOrdered begins before the first key with a prefix.
func NewOrdered(prefix paxos.Key) *Ordered {
	return &Ordered{From: paxos.Cursor{Seq: firstChunkBytes, After: prefix}, found: firstKeys{maxBytes: maxChunkBytes}}
}

// Take takes what a quorum has answered, and returns whether the piece is complete.
func (o *Ordered) Take(answers []paxos.Inventory, wanted func(paxos.Key) bool) bool {
	for i := range answers {
		if until := untilOf(&answers[i]); between(until, "", o.found.until) {
			o.found.until = until
		}
	}
	for i, a := range answers {
		before := answers[0].Held // as a rule they have all keys of the others, in the same order
		for _, h := range a.Held {
			for i > 0 && len(before) > 0 && before[0].Key < h.Key {
				before = before[1:]
			}
			known := i > 0 && len(before) > 0 && before[0].Key == h.Key
			if !known && between(h.Key, o.From.After, o.found.until) && wanted(h.Key) {
				o.found.add(h.Key)
			}
		}
	}
	for slot := range o.done {
		o.done[slot] = o.done[slot] || !slices.ContainsFunc(answers, func(a paxos.Inventory) bool { return !covers(&a, slot) })
	}
	o.From.Slot = slices.Index(o.done[:], false)
	return o.From.Slot < 0
}

// Chunk returns the keys of a complete piece, and whether it is the last. The next one begins.
func (o *Ordered) Chunk() (keys []paxos.Key, last bool) {
	o.found.trim()
	keys, until := o.found.keys, o.found.until
	maxBytes := o.found.maxBytes
	*o = Ordered{From: paxos.Cursor{Seq: min(8*o.From.Seq, uint64(maxBytes)), After: until}, found: firstKeys{maxBytes: maxBytes}}
	return keys, until == ""
}

// firstKeys are the first of some keys, in order: as many as take most bytes, and two at least. If
// there were one of each part of the slots, only the first of all would be known.
type firstKeys struct {
	maxBytes int
	keys     []paxos.Key
	bytes    int
	// until is the last of them if others may follow.
	until paxos.Key
}

func (f *firstKeys) add(key paxos.Key) {
	f.keys = append(f.keys, key)
	if f.bytes += sizeOf(key); f.bytes > 2*f.maxBytes {
		f.trim()
	}
}

// trim leaves out what is too much.
func (f *firstKeys) trim() {
	slices.Sort(f.keys)
	all := slices.Compact(f.keys)
	f.keys, f.bytes = all[:0], 0
	for _, key := range all {
		if !between(key, "", f.until) {
			break
		}
		if n := len(f.keys); n > 1 && f.bytes+sizeOf(key) > f.maxBytes {
			f.until = f.keys[n-1]
			break
		}
		f.keys, f.bytes = append(f.keys, key), f.bytes+sizeOf(key)
	}
	clear(all[len(f.keys):]) // or they stay in memory
}

// sizeOf is about how many bytes a key takes in memory.
func sizeOf(key paxos.Key) int { return 32 + len(key) }

// covers says whether an answer to such a reader has the keys of a slot.
func covers(inv *paxos.Inventory, slot int) bool {
	from, next := &inv.From, &inv.Next
	if next.Seq <= groups {
		return slot%groups >= from.Slot%groups && slot%groups < int(next.Seq)
	}
	return slot == from.Slot || slot > from.Slot && slot < next.Slot
}

// untilOf is the key up to which it has them, or empty if it has all.
func untilOf(inv *paxos.Inventory) paxos.Key {
	if inv.Next.Seq <= groups || inv.Next.Slot == inv.From.Slot {
		return inv.Next.After
	}
	return "" // an answer by slot has a part of the last one, which is asked for again
}

// ordered says whether the reader wants keys in order.
func ordered(c paxos.Cursor) bool { return c.After != "" && paxos.SlotOf(c.After) != c.Slot }

package acceptor

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Members index their keys by hash slot, but some readers need them sorted. Such a reader scans all
// slots for the smallest keys, up to a byte budget, and then repeats the scan for the keys that
// follow. So no member maintains the order of encodings, and memory stays bounded however long the
// keys are.
//
// A member scans whole groups of slots, whose records are adjacent in memory. The reader also
// accepts replies that list by slot: see compat.go.

const (
	// orderedScan is the number of records after which a member scans no further group for a reply.
	// maxOrderedReplyBytes is the approximate maximum size of the keys in a reply.
	orderedScan, maxOrderedReplyBytes = 1 << 13, 512 << 10
	// firstChunkBytes is a reader's initial budget, which is small so that the first keys arrive
	// soon. The budget grows to maxChunkBytes. Up to twice the budget is in memory.
	firstChunkBytes, maxChunkBytes = 32 << 10, 16 << 20
)

// listOrdered adds the smallest keys after the cursor from some groups to ans, without their revs.
// If those groups have more keys, Until is the last key added.
func (a *Acceptor) listOrdered(ans *paxos.Inventory, some selection) {
	requests := uint64(min(a.Len()/orderedScan+1, groups)) // how many requests cover all groups
	f, group := firstKeys{maxBytes: int(min(ans.From.Bytes/requests, maxOrderedReplyBytes))}, ans.From.Slot%groups
	if found, ok := a.lookUp(some); ok {
		f.maxBytes, group = int(min(ans.From.Bytes, maxOrderedReplyBytes)), groups
		for _, x := range found {
			key := a.records[x.hash%groups].keyOf(x.at, &a.indexes.memory)
			if between(key, ans.From.After, f.until) && selects(some, key) {
				f.add(key)
			}
		}
	}
	for scanned := 0; group < groups && scanned < orderedScan; group++ {
		if g := a.records[group]; g != nil {
			g.first(&f, some, ans.From.After)
			scanned += g.live
		}
	}
	f.trim()
	ans.Held = make([]paxos.HeldRev, len(f.keys))
	for i, key := range f.keys {
		ans.Held[i].Key = key
	}
	ans.EndGroup, ans.Until = group, f.until
}

// first adds to f the keys that are selected, sort after after, and have an entry.
func (s *records) first(f *firstKeys, some selection, after paxos.Key) {
	key := make([]byte, 0, keyBufferBytes)
	for _, x := range s.index {
		switch at := ref(x); {
		case x == 0 || at == removed:
		case at&isOpen == 0:
			if key = s.appendKey(key[:0], at-1); between(key, after, f.until) && selects(some, key) {
				f.add(paxos.Key(key))
			}
		default:
			if r := s.open.get(at); r.latest() != nil && between(r.key, after, f.until) && selects(some, r.key) {
				f.add(r.key)
			}
		}
	}
}

// between reports whether after < key <= until. An empty until means no upper bound.
func between[T paxos.Key | []byte](key T, after, until paxos.Key) bool {
	return string(key) > string(after) && (until == "" || string(key) <= string(until))
}

// Ordered assembles the sorted keys of a bucket from inventory replies, one chunk at a time.
type Ordered struct {
	// From is the cursor for the next request.
	From paxos.Cursor
	// done marks the slots that the current chunk covers.
	done  [paxos.Slots]bool
	found firstKeys
}

// NewOrdered returns an Ordered positioned before the first key with the prefix.
func NewOrdered(prefix paxos.Key) *Ordered {
	return &Ordered{From: paxos.Cursor{Ordered: true, Bytes: firstChunkBytes, After: prefix}, found: firstKeys{maxBytes: maxChunkBytes}}
}

// Take adds the wanted keys from the replies of a quorum, and reports whether the current chunk is
// complete.
func (o *Ordered) Take(answers []paxos.Inventory, wanted func(paxos.Key) bool) bool {
	for i := range answers {
		if until := untilOf(&answers[i]); between(until, "", o.found.until) {
			o.found.until = until
		}
	}
	for i, a := range answers {
		before := answers[0].Held // usually it has all keys of the other replies, in the same order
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

// Chunk returns the keys of the complete chunk and whether it is the last, and starts the next
// chunk.
func (o *Ordered) Chunk() (keys []paxos.Key, last bool) {
	o.found.trim()
	keys, until := o.found.keys, o.found.until
	maxBytes := o.found.maxBytes
	*o = Ordered{From: paxos.Cursor{Ordered: true, Bytes: min(8*o.From.Bytes, uint64(maxBytes)), After: until},
		found: firstKeys{maxBytes: maxBytes}}
	return keys, until == ""
}

// firstKeys retains the smallest of the keys added to it: as many as fit into maxBytes, and at
// least two. With only one key from each group of slots, a scan would establish only the smallest
// key overall.
type firstKeys struct {
	maxBytes int
	keys     []paxos.Key
	bytes    int
	// until is the largest retained key if larger ones were dropped, and empty otherwise.
	until paxos.Key
}

func (f *firstKeys) add(key paxos.Key) {
	f.keys = append(f.keys, key)
	f.bytes += sizeOf(key)
	if f.bytes > 2*f.maxBytes {
		f.trim()
	}
}

// trim sorts and deduplicates the keys, and drops those beyond until or the budget.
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
	clear(all[len(f.keys):]) // so that the dropped keys can be freed
}

// sizeOf returns the approximate memory use of a key, in bytes.
func sizeOf(key paxos.Key) int { return 32 + len(key) }

// covers reports whether a reply to an ordered request includes the keys of a slot.
func covers(inv *paxos.Inventory, slot int) bool {
	if inv.EndGroup == 0 {
		return coversBySlot(inv, slot)
	}
	return slot%groups >= inv.From.Slot%groups && slot%groups < inv.EndGroup
}

// untilOf returns the key up to which a reply is complete for the slots that it covers, or "" if it
// has all their keys.
func untilOf(inv *paxos.Inventory) paxos.Key {
	if inv.EndGroup == 0 {
		return untilBySlot(inv)
	}
	return inv.Until
}

package acceptor

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// keyOrder has keys of one bucket in paxos.KeyOrder. It stores four bytes for a key of any length:
// the low half of its hash, with which the hash table finds the record.
//
// Leaves divide the order into intervals. A new key is appended to its leaf, which is sorted and
// split only when it is read or has grown long. So an insertion reads no other record.
type keyOrder struct {
	prefix  paxos.Key
	records *[groups]*records
	// leaves is sorted. The first one begins at the zero position, and only that may be empty.
	leaves []*leaf
	len    int
	// sorted counts the keys that were sorted, so that callers can bound their work.
	sorted int
}

// leaf has the keys from first up to the first of the next leaf.
type leaf struct {
	first  position
	hashes []uint32
	// bytes is the sum of sizeOf for the keys.
	bytes int
	// isSorted reports that the hashes are in the order of their keys, and all differ.
	isSorted bool
}

// A leaf is sorted when it exceeds maxLeafBytes, which bounds the time for that: it has about a
// thousand short keys. It is then split into leaves of about sortedLeafBytes.
const maxLeafBytes, sortedLeafBytes = 64 << 10, 8 << 10

// position is a point in the order: a key, or a path alone, which precedes all its keys.
type position struct {
	path paxos.Path
	key  paxos.Key
}

func (p *position) compare(other *position) int {
	if order := p.path.Compare(other.path); order != 0 {
		return order
	}
	return cmp.Compare(p.key, other.key)
}

func newKeyOrder(prefix paxos.Key, all *[groups]*records) keyOrder {
	return keyOrder{prefix: paxos.Key(strings.Clone(string(prefix))), records: all, leaves: []*leaf{{}}}
}

func (o *keyOrder) positionOf(key paxos.Key) position {
	return position{paxos.PathOf(strings.TrimPrefix(string(key), string(o.prefix))), key}
}

// leafAt returns the number of the leaf whose interval has a position.
func (o *keyOrder) leafAt(p position) int {
	low, high := 0, len(o.leaves)
	for high-low > 1 {
		if middle := (low + high) / 2; o.leaves[middle].first.compare(&p) <= 0 {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// add adds a key, which must have a record.
func (o *keyOrder) add(key paxos.Key, hash uint32) {
	if i := o.append(key, hash); o.leaves[i].bytes > maxLeafBytes {
		o.sort(i)
	}
}

// addAll adds those records of one slot that belong to the bucket, and returns the number of
// records that it has examined or sorted. It sorts last, because that finds all keys of a hash,
// even one that has not been added yet.
func (o *keyOrder) addAll(g *records, slot []hashedRef, memory *containers.StringArena) (work int) {
	var long []int
	for _, x := range g.withPrefix(slot, o.prefix) {
		if i := o.append(g.keyOf(x.at, memory), x.hash); o.leaves[i].bytes > maxLeafBytes {
			long = append(long, i)
		}
	}
	slices.Sort(long)
	for _, i := range slices.Backward(slices.Compact(long)) {
		work += len(o.leaves[i].hashes)
		o.sort(i)
	}
	return work + len(slot)
}

// append adds a key to its leaf, and returns the number of the leaf.
func (o *keyOrder) append(key paxos.Key, hash uint32) int {
	i := o.leafAt(o.positionOf(key))
	l := o.leaves[i]
	if n := len(l.hashes); n == cap(l.hashes) { // append would leave up to half of it unused
		l.hashes = append(slices.Grow([]uint32(nil), n+1+n/16), l.hashes...)
	}
	l.hashes, l.bytes, l.isSorted = append(l.hashes, hash), l.bytes+sizeOf(key), false
	o.len++
	return i
}

// remove removes a key that was added.
func (o *keyOrder) remove(key paxos.Key, hash uint32) {
	i := o.leafAt(o.positionOf(key))
	l := o.leaves[i]
	at := slices.Index(l.hashes, hash)
	l.hashes, l.bytes = slices.Delete(l.hashes, at, at+1), l.bytes-sizeOf(key)
	o.len--
	switch {
	case len(l.hashes) == 0 && i > 0:
		o.leaves = slices.Delete(o.leaves, i, i+1)
	case len(l.hashes) < cap(l.hashes)/4:
		l.hashes = slices.Clone(l.hashes)
	}
}

// appendKeys appends the keys of leaf i that have one of its hashes. That is usually one key.
func (o *keyOrder) appendKeys(keys []paxos.Key, i int, hash uint32, memory *containers.StringArena) []paxos.Key {
	g, from := o.records[hash%groups], len(keys)
	for at := range g.withHash(hash) {
		keys = append(keys, g.keyOf(at, memory))
	}
	if len(keys) == from+1 {
		return keys
	}
	isForeign := func(key paxos.Key) bool { return !hasPrefix(key, o.prefix) || o.leafAt(o.positionOf(key)) != i }
	return keys[:from+len(slices.DeleteFunc(keys[from:], isForeign))]
}

// leafKey is a key of a leaf that is being sorted.
type leafKey struct {
	position
	hash uint32
	// sharesHash reports that another key of the leaf has the same hash.
	sharesHash bool
}

// sortedKeys returns the keys of leaf i in order.
func (o *keyOrder) sortedKeys(i int) []*leafKey {
	hashes := o.leaves[i].hashes
	all, sorted := make([]leafKey, 0, len(hashes)), make([]*leafKey, len(hashes))
	var memory containers.StringArena
	var keys []paxos.Key
	for n, hash := range hashes {
		keys = o.appendKeys(keys[:0], i, hash, &memory)
		if len(keys) > 1 && slices.Contains(hashes[:n], hash) {
			continue
		}
		for _, key := range keys {
			all = append(all, leafKey{o.positionOf(key), hash, len(keys) > 1})
		}
	}
	for n := range all {
		sorted[n] = &all[n]
	}
	slices.SortFunc(sorted, func(a, b *leafKey) int { return a.compare(&b.position) })
	return sorted
}

// sort replaces leaf i with sorted leaves of similar sizes. Keys with one hash get separate leaves.
func (o *keyOrder) sort(i int) {
	old := o.leaves[i]
	o.sorted += len(old.hashes)
	bytes := old.bytes / max(old.bytes/sortedLeafBytes, 1)
	l := &leaf{first: old.first, isSorted: true}
	leaves := []*leaf{l}
	for _, k := range o.sortedKeys(i) {
		if l.bytes >= bytes || k.sharesHash && slices.Contains(l.hashes, k.hash) {
			l = &leaf{first: o.positionOf(paxos.Key(strings.Clone(string(k.key)))), isSorted: true}
			leaves = append(leaves, l)
		}
		l.hashes, l.bytes = append(l.hashes, k.hash), l.bytes+sizeOf(k.key)
	}
	for _, l := range leaves {
		l.hashes = slices.Clone(l.hashes) // without the spare capacity
	}
	o.leaves = slices.Replace(o.leaves, i, i+1, leaves...)
}

// keyAt returns the key with a hash of the sorted leaf i.
func (o *keyOrder) keyAt(i int, hash uint32, memory *containers.StringArena) paxos.Key {
	return o.appendKeys(make([]paxos.Key, 0, 1), i, hash, memory)[0]
}

// seek returns the leaf of a position, which it sorts, and the number of its keys up to and
// including that position.
func (o *keyOrder) seek(p position, memory *containers.StringArena) (i, skipped int) {
	i = o.leafAt(p)
	if !o.leaves[i].isSorted {
		o.sort(i)
		i = o.leafAt(p)
	}
	skipped, found := slices.BinarySearchFunc(o.leaves[i].hashes, p, func(hash uint32, p position) int {
		at := o.positionOf(o.keyAt(i, hash, memory))
		return at.compare(&p)
	})
	if found {
		skipped++
	}
	return i, skipped
}

// keys yields the keys whose paths begin with path. They follow the key after, unless that is
// empty. They are copied into memory.
func (o *keyOrder) keys(path string, after paxos.Key, memory *containers.StringArena) iter.Seq[paxos.Key] {
	return func(yield func(paxos.Key) bool) {
		begins := paxos.ParsePath(path)
		start := position{path: begins}
		if last := o.positionOf(after); after != "" && start.compare(&last) < 0 {
			start = last
		}
		for i, skipped := o.seek(start, memory); i < len(o.leaves); i, skipped = i+1, 0 {
			if !o.leaves[i].isSorted {
				o.sort(i)
			}
			for _, hash := range o.leaves[i].hashes[skipped:] {
				key := o.keyAt(i, hash, memory)
				if !o.positionOf(key).path.HasPrefix(begins) || !yield(key) {
					return
				}
			}
		}
	}
}

// appendHashes appends the hashes of the keys whose paths begin with path, in any order. It reads
// the keys of only the first and the last leaf, and returns false if the result would exceed limit.
func (o *keyOrder) appendHashes(hashes []uint32, path string, limit int, memory *containers.StringArena) (_ []uint32, ok bool) {
	begins := paxos.ParsePath(path)
	i, skipped := o.seek(position{path: begins}, memory)
	for len(hashes) <= limit {
		switch l := o.leaves[i]; {
		case i+1 < len(o.leaves) && o.leaves[i+1].first.path.HasPrefix(begins):
			hashes = append(hashes, l.hashes[skipped:]...)
			i, skipped = i+1, 0
		case !l.isSorted:
			o.sort(i)
		default:
			for _, hash := range l.hashes[skipped:] {
				if !o.positionOf(o.keyAt(i, hash, memory)).path.HasPrefix(begins) {
					break
				}
				hashes = append(hashes, hash)
			}
			return hashes, len(hashes) <= limit
		}
	}
	return nil, false
}

// withHash yields the records whose keys have a hash with this low half.
func (s *records) withHash(half uint32) iter.Seq[ref] {
	return func(yield func(ref) bool) {
		mask := len(s.index) - 1
		for i := int(half/groups) & mask; s.index[i] != 0; i = (i + 1) & mask {
			if x := s.index[i]; uint32(x>>32) == half && ref(x) != removed && !yield(ref(x)) {
				return
			}
		}
	}
}

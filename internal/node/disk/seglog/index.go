package seglog

import (
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/containers"
)

// location is the place and the length of a record, in 12 bytes.
type location struct{ segment, offset, size uint32 }

func (at location) place() place { return placeOf(at.segment, int64(at.offset)) }

// indexed is an item of an index.
type indexed struct {
	hash uint32
	location
}

// pieceBit is set in the hashes of pieces, and in no others. So the index shows which of the two an
// unreadable entry is.
const pieceBit = 1 << 31

func (r indexed) isPiece() bool { return r.hash&pieceBit != 0 }

// index maps the hash of a name to the locations of all records with that hash. It has no names, so
// only the file shows which location, if any, belongs to a name.
//
// It uses linear hashing, and so grows and shrinks by one bucket at a time. The buckets are dense,
// so it takes a quarter of the memory of a Go map, which would be a third of a member's heap for
// small keys.
type index struct {
	buckets []bucket
	count   int
}

// bucketItems is the mean length of a bucket at which the index grows. It shrinks at half that.
const bucketItems = 64

// bucketOf returns the bucket of a hash. There must be one.
func (x *index) bucketOf(hash uint32) *bucket {
	mask := uint32(1)<<bits.Len32(uint32(len(x.buckets)-1)) - 1
	i := hash & mask
	if int(i) >= len(x.buckets) { // that bucket has not been split off yet
		i &= mask >> 1
	}
	return &x.buckets[i]
}

func (x *index) add(r indexed) {
	if x.count >= bucketItems*len(x.buckets) {
		x.split()
	}
	x.bucketOf(r.hash).add(r)
	x.count++
}

// split adds a bucket, and moves its items to it.
func (x *index) split() {
	x.buckets = append(x.buckets, bucket{})
	last := len(x.buckets) - 1
	if last == 0 {
		return
	}
	highestBit := 1 << (bits.Len(uint(last)) - 1)
	source, added := &x.buckets[last-highestBit], &x.buckets[last]
	kept, moved := make([]indexed, 0, 2*bucketItems), make([]indexed, 0, 2*bucketItems)
	for _, r := range source.appendItems(make([]indexed, 0, 3*bucketItems)) {
		if x.bucketOf(r.hash) == source {
			kept = append(kept, r)
		} else {
			moved = append(moved, r)
		}
	}
	*source, *added = bucketWith(kept), bucketWith(moved)
}

// join is the reverse of split.
func (x *index) join() {
	last := len(x.buckets) - 1
	removed := x.buckets[last]
	x.buckets[last], x.buckets = bucket{}, x.buckets[:last]
	if containers.Sparse(len(x.buckets), cap(x.buckets)) {
		x.buckets = slices.Clone(x.buckets)
	}
	target := x.bucketOf(uint32(last))
	*target = bucketWith(removed.appendItems(target.appendItems(make([]indexed, 0, 2*bucketItems))))
}

// remove removes an item, which must exist.
func (x *index) remove(r indexed) {
	x.bucketOf(r.hash).remove(r)
	x.count--
	if len(x.buckets) > 1 && x.count < bucketItems/2*len(x.buckets) {
		x.join()
	}
}

func (x *index) has(r indexed) bool { return x.count > 0 && x.bucketOf(r.hash).find(r) >= 0 }

// all iterates over the items.
func (x *index) all(yield func(indexed) bool) {
	var items []indexed
	for i := range x.buckets {
		items = x.buckets[i].appendItems(items[:0])
		for _, r := range items {
			if !yield(r) {
				return
			}
		}
	}
}

// appendAll appends the locations of a hash, oldest first.
func (x *index) appendAll(all []location, hash uint32) []location {
	if x.count == 0 {
		return all
	}
	return x.bucketOf(hash).appendLocations(all, hash)
}

func (l *Log) hashOf(n Name) uint32 { return l.shorten(n.Kind, maphash.String(l.seed, n.Key)) }

func (l *Log) indexedOf(e *entry) indexed {
	return indexed{l.shorten(e.kind, maphash.Bytes(l.seed, e.key())), e.location()}
}

// shorten returns the hash of a name whose key has the given hash.
func (l *Log) shorten(kind Kind, hash uint64) uint32 {
	short := uint32(hash) + uint32(kind)
	if l.options.HashBits != 0 {
		short &= 1<<l.options.HashBits - 1
	}
	if kind == kindPiece {
		return short | pieceBit
	}
	return short &^ pieceBit
}

// addLive makes a record live. It is called with mu held.
func (l *Log) addLive(in *segment, r indexed) {
	l.index.add(r)
	in.live += int64(r.size)
	l.usage.live += int64(r.size)
}

// removeLive is the reverse of addLive.
func (l *Log) removeLive(r indexed) {
	l.index.remove(r)
	l.segment(r.segment).live -= int64(r.size)
	l.usage.live -= int64(r.size)
}

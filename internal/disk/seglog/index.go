package seglog

import (
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/paxoskv/paxoskv/internal/containers"
)

// location is the place and the length of a record, in 12 bytes.
type location struct{ segment, offset, size uint32 }

func (at location) place() place { return placeOf(at.segment, int64(at.offset)) }

// indexed is an item of an index.
type indexed struct {
	hash uint32
	location
}

// index maps the hash of a name to the locations of all records with that hash. It has no names, so
// only the file shows which location, if any, belongs to a name.
//
// It uses linear hashing, and so grows and shrinks by one bucket at a time. The buckets are dense,
// so it takes half the memory of a Go map, which would be a third of a member's heap for small
// keys.
type index struct {
	// buckets have their items oldest first.
	buckets [][]indexed
	count   int
}

const (
	// bucketItems is the mean length of a bucket at which the index grows. It shrinks at half that.
	bucketItems = 24
	// spareItems is how many items a full bucket grows by.
	spareItems = 4
)

// bucketOf returns the bucket of a hash. There must be one.
func (x *index) bucketOf(hash uint32) *[]indexed {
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
	x.insert(r)
	x.count++
}

func (x *index) insert(r indexed) {
	b := x.bucketOf(r.hash)
	if len(*b) == cap(*b) {
		*b = append(slices.Grow([]indexed(nil), len(*b)+max(spareItems, len(*b)/8)), *b...)
	}
	*b = append(*b, r)
}

// split adds a bucket, and moves its items to it.
func (x *index) split() {
	if len(x.buckets) == 0 {
		x.buckets = make([][]indexed, 1)
		return
	}
	source := x.bucketOf(uint32(len(x.buckets)))
	items := *source
	*source = make([]indexed, 0, len(items)/2+spareItems)
	x.buckets = append(x.buckets, make([]indexed, 0, len(items)/2+spareItems))
	for _, r := range items {
		x.insert(r)
	}
}

// merge is the reverse of split.
func (x *index) merge() {
	last := len(x.buckets) - 1
	items := x.buckets[last]
	x.buckets[last], x.buckets = nil, x.buckets[:last]
	if containers.Sparse(len(x.buckets), cap(x.buckets)) {
		x.buckets = slices.Clone(x.buckets)
	}
	target := x.bucketOf(uint32(last))
	*target = slices.Concat(*target, items)
}

// remove removes an item, which must exist.
func (x *index) remove(r indexed) {
	b := x.bucketOf(r.hash)
	i := slices.Index(*b, r)
	*b = slices.Delete(*b, i, i+1)
	x.count--
	if len(x.buckets) > 1 && x.count < bucketItems/2*len(x.buckets) {
		x.merge()
	}
}

func (x *index) has(r indexed) bool { return x.count > 0 && slices.Contains(*x.bucketOf(r.hash), r) }

// appendAll appends the locations of a hash, oldest first.
func (x *index) appendAll(all []location, hash uint32) []location {
	if x.count == 0 {
		return all
	}
	for _, r := range *x.bucketOf(hash) {
		if r.hash == hash {
			all = append(all, r.location)
		}
	}
	return all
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
	return short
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

package seglog

import (
	"hash/maphash"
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
type index struct {
	first containers.Map[uint32, location]
	// others has the further locations of a hash in first, oldest first.
	others containers.Map[uint32, []location]
}

func (x *index) add(r indexed) {
	if _, isTaken := x.first.Items[r.hash]; isTaken {
		x.others.Set(r.hash, append(x.others.Items[r.hash], r.location))
	} else {
		x.first.Set(r.hash, r.location)
	}
}

// remove removes an item, which must exist.
func (x *index) remove(r indexed) {
	others := x.others.Items[r.hash]
	switch i := slices.Index(others, r.location); {
	case len(others) == 0:
		x.first.Delete(r.hash)
		return
	case i >= 0:
		others = slices.Delete(others, i, i+1)
	default:
		x.first.Set(r.hash, others[0])
		others = others[1:]
	}
	if len(others) == 0 {
		x.others.Delete(r.hash)
	} else {
		x.others.Set(r.hash, others)
	}
}

func (x *index) has(r indexed) bool {
	first, ok := x.first.Items[r.hash]
	return ok && (first == r.location || slices.Contains(x.others.Items[r.hash], r.location))
}

// appendAll appends the locations of a hash, oldest first.
func (x *index) appendAll(all []location, hash uint32) []location {
	first, ok := x.first.Items[hash]
	if !ok {
		return all
	}
	return append(append(all, first), x.others.Items[hash]...)
}

func (l *Log) hashOf(n Name) uint32 { return l.shorten(n.Kind, maphash.String(l.seed, n.Key)) }

func (l *Log) indexedOf(e *entry) indexed {
	return indexed{l.shorten(e.kind, maphash.Bytes(l.seed, e.key())), e.location()}
}

// shorten returns the hash of a name whose key has the given hash.
func (l *Log) shorten(kind Kind, hash uint64) uint32 {
	short := uint32(hash) + uint32(kind)
	if bits := l.options.HashBits; bits != 0 {
		short &= 1<<bits - 1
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

package paxos

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"
)

// The canonical encoding of a tuple, list or binary begins with its length, so the terms that begin
// with the same elements are not adjacent in the order of their encodings. The path of a term is
// its type followed by its elements, without their count. If one term begins with another, its path
// begins with the other's path. The order of paths is the key order.

// Path is the path of a term. It refers to the term's encoding, so comparisons allocate nothing.
type Path struct {
	// kind is the first byte of the path, or 0 if the path is empty. content has the others.
	kind    byte
	content string
	// packed reports that content has the elements of a string, which the path has as small
	// integers of two bytes each.
	packed bool
}

// The bytes of the external term format that paths depend on.
const (
	tagVersion    = 131
	tagSmallInt   = 97
	tagSmallTuple = 104
	tagLargeTuple = 105
	tagNil        = 106
	tagString     = 107
	tagList       = 108
	tagBinary     = 109
)

// PathOf returns the path of a canonical term. It accepts any bytes, because a peer may send them.
func PathOf(term string) Path {
	var tag byte
	if len(term) >= 2 && term[0] == tagVersion {
		tag = term[1]
	}
	switch {
	case tag == tagSmallTuple && len(term) >= 3:
		return Path{kind: '{', content: term[3:]}
	case tag == tagLargeTuple && len(term) >= 6:
		return Path{kind: '{', content: term[6:]}
	case tag == tagBinary && len(term) >= 6:
		return Path{kind: '<', content: term[6:]}
	case tag == tagNil:
		return Path{kind: '['}
	case tag == tagString && len(term) >= 4:
		return Path{kind: '[', content: term[4:], packed: true}
	case tag == tagList && len(term) >= 7: // without the last byte, which is the tail of a proper list
		return Path{kind: '[', content: term[6 : len(term)-1]}
	}
	return Path{kind: '=', content: term}
}

// ParsePath is the inverse of Path.String.
func ParsePath(text string) Path {
	if text == "" {
		return Path{}
	}
	return Path{kind: text[0], content: text[1:]}
}

// String returns the bytes of the path.
func (p Path) String() string {
	if p.kind == 0 {
		return ""
	}
	var text strings.Builder
	text.Grow(1 + p.len())
	text.WriteByte(p.kind)
	for i := range p.len() {
		text.WriteByte(p.at(i))
	}
	return text.String()
}

// len returns the number of bytes that follow the kind.
func (p Path) len() int {
	if p.packed {
		return 2 * len(p.content)
	}
	return len(p.content)
}

// at returns one of the bytes that follow the kind.
func (p Path) at(i int) byte {
	switch {
	case !p.packed:
		return p.content[i]
	case i%2 == 0:
		return tagSmallInt
	}
	return p.content[i/2]
}

// shared returns the number of bytes after the kind with which both paths begin.
func (p Path) shared(q Path) int {
	if q.packed {
		p, q = q, p
	}
	n, limit := 0, min(p.len(), q.len())
	if p.packed && !q.packed { // the search for a prefix among strings, an element at a time
		for n+1 < limit && q.content[n] == tagSmallInt && q.content[n+1] == p.content[n/2] {
			n += 2
		}
	}
	for n < limit && p.at(n) == q.at(n) {
		n++
	}
	return n
}

// Compare compares the bytes of two paths.
func (p Path) Compare(q Path) int {
	switch {
	case p.kind != q.kind:
		return cmp.Compare(p.kind, q.kind)
	case p.packed == q.packed:
		return strings.Compare(p.content, q.content)
	}
	if n := p.shared(q); n < min(p.len(), q.len()) {
		return cmp.Compare(p.at(n), q.at(n))
	}
	return cmp.Compare(p.len(), q.len())
}

// HasPrefix reports whether p begins with q.
func (p Path) HasPrefix(q Path) bool {
	switch {
	case p.kind != q.kind:
		return q.kind == 0
	case p.packed == q.packed:
		return strings.HasPrefix(p.content, q.content)
	}
	return p.shared(q) == q.len()
}

// IsText reports whether p is the path of a binary in UTF-8.
func (p Path) IsText() bool { return p.kind == '<' && utf8.ValidString(p.content) }

// BucketPrefix returns the part of a key that precedes its term: the name of its bucket, with the
// length. ok is false if the key is malformed.
func BucketPrefix(key Key) (prefix Key, ok bool) {
	n, used := binary.Uvarint([]byte(key[:min(len(key), binary.MaxVarintLen64)]))
	if used <= 0 || n > uint64(len(key)-used) {
		return "", false
	}
	return key[:used+int(n)], true
}

// KeyOrder returns the comparison of the keys of the bucket with this prefix. Only improper lists
// can have equal paths, and their encodings order them.
func KeyOrder(prefix Key) func(a, b Key) int {
	path := func(k Key) Path { return PathOf(strings.TrimPrefix(string(k), string(prefix))) }
	return func(a, b Key) int { return cmp.Or(path(a).Compare(path(b)), cmp.Compare(a, b)) }
}

// MaxPathBytes is the length to which the paths in a request are shortened. A shorter path only
// selects more keys.
const MaxPathBytes = 1024

// Paths selects the terms whose paths begin with one of its elements. They are sorted, and none
// begins with another.
type Paths []string

// NewPaths returns the Paths that selects at least what each of the given paths does; nil if there
// are none.
func NewPaths(paths ...string) (all Paths) {
	for _, path := range slices.Sorted(slices.Values(paths)) {
		path = path[:min(len(path), MaxPathBytes)]
		if len(all) == 0 || !strings.HasPrefix(path, all[len(all)-1]) {
			all = append(all, path)
		}
	}
	return all
}

// Select reports whether a canonical term is selected.
func (all Paths) Select(term string) bool {
	path := PathOf(term)
	i, found := slices.BinarySearchFunc(all, path, func(text string, p Path) int { return ParsePath(text).Compare(p) })
	return found || i > 0 && path.HasPrefix(ParsePath(all[i-1]))
}

package term

import (
	"encoding/binary"
	"math"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// outline gives access to the parts of a valid term in canonical form, without decoding them. It
// lets DecodeInto visit the pairs of a map in the order of a struct's fields, in linear time.
type outline struct {
	b     []byte // The term, without its version byte.
	parts []location
}

// part identifies a term in an outline. Parts are numbered in the order of their bytes, so the
// first element of the container t is t+1. A closure and a STRING_EXT count as leaves.
type part int

// wholeTerm is the outermost part.
const wholeTerm part = 0

// location has the offset of a part, and the first later part that is not inside it.
type location struct {
	offset int
	next   part
}

// leafParts are the parts of every leaf.
var leafParts = []location{{next: wholeTerm + 1}}

// add appends the parts of n consecutive terms at an offset, and returns the offset of their end.
func (o *outline) add(at, n int) int {
	for range n {
		t := part(len(o.parts))
		o.parts = append(o.parts, location{offset: at})
		switch o.b[at] {
		case termfmt.TagSmallUTF8: // skipPlain would validate it again
			at += 2 + int(o.b[at+1])
		case termfmt.TagSmallTuple:
			at = o.add(at+2, o.count(t))
		case termfmt.TagLargeTuple:
			at = o.add(at+5, o.count(t))
		case termfmt.TagList:
			at = o.add(at+5, o.count(t)+1)
		case termfmt.TagMap:
			at = o.add(at+5, 2*o.count(t))
		default:
			at = o.skipLeaf(at)
		}
		o.parts[t].next = part(len(o.parts))
	}
	return at
}

func (o *outline) skipLeaf(at int) int {
	if end := skipPlain(o.b, at, 0); end != notPlain {
		return end
	}
	d := decoder{newReader(o.b[at:])}
	d.value()
	return len(o.b) - len(d.b)
}

// from returns the bytes from the start of t to the end of the whole term.
func (o *outline) from(t part) []byte { return o.b[o.parts[t].offset:] }

func (o *outline) tag(t part) byte { return o.b[o.parts[t].offset] }

func (o *outline) next(t part) part { return o.parts[t].next }

// count returns the length of a tuple, list, map or binary.
func (o *outline) count(t part) int {
	b := o.from(t)
	switch b[0] {
	case termfmt.TagNil:
		return 0
	case termfmt.TagSmallTuple:
		return int(b[1])
	case termfmt.TagString:
		return int(binary.BigEndian.Uint16(b[1:]))
	}
	return int(binary.BigEndian.Uint32(b[1:]))
}

// isSequence reports whether t is a tuple or a proper list.
func (o *outline) isSequence(t part) bool {
	switch o.tag(t) {
	case termfmt.TagNil, termfmt.TagString, termfmt.TagSmallTuple, termfmt.TagLargeTuple:
		return true
	case termfmt.TagList:
		tail := t + 1
		for range o.count(t) {
			tail = o.next(tail)
		}
		return o.tag(tail) == termfmt.TagNil
	}
	return false
}

// content returns the bytes of a binary, a STRING_EXT or [], without copying them.
func (o *outline) content(t part) (_ []byte, ok bool) {
	b := o.from(t)
	switch b[0] {
	case termfmt.TagBinary:
		return b[5:][:o.count(t)], true
	case termfmt.TagString:
		return b[3:][:o.count(t)], true
	}
	return nil, b[0] == termfmt.TagNil
}

// smallInteger returns the value of t, if it is an integer whose magnitude has at most 63 bits.
func (o *outline) smallInteger(t part) (n int64, ok bool) {
	b := o.from(t)
	switch {
	case b[0] == termfmt.TagSmallInt:
		return int64(b[1]), true
	case b[0] == termfmt.TagInt:
		return int64(int32(binary.BigEndian.Uint32(b[1:]))), true
	case b[0] == termfmt.TagSmallBig && b[1] <= 8:
		var word [8]byte
		copy(word[:], b[3:][:b[1]])
		n = int64(binary.LittleEndian.Uint64(word[:]))
		if b[2] != 0 {
			n = -n
		}
		return n, word[7] <= math.MaxInt8
	}
	return 0, false
}

// float returns the value of t, if it is a float.
func (o *outline) float(t part) (_ float64, ok bool) {
	if b := o.from(t); b[0] == termfmt.TagFloat {
		return math.Float64frombits(binary.BigEndian.Uint64(b[1:])), true
	}
	return 0, false
}

// value returns t as Decode does.
func (o *outline) value(t part) any {
	d := decoder{newReader(o.from(t))}
	return d.value()
}

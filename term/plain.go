package term

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// This file recognizes plain terms: those that are in canonical form and have only the common kinds
// of leaves. Nearly every result of Encode is plain. The check copies nothing, so it is several
// times as fast as type canon, which handles all other input and reports all errors.
//
// The skip functions take the offset of a term in b. They return the offset of its end, or
// notPlain.

// notPlain is an offset beyond every input.
const notPlain = math.MaxInt

// isPlain reports whether b is the version byte and one plain term.
func isPlain(b []byte) bool { return isPlainAt(b, 0) }

// isPlainAt is isPlain for a term that lies inside depth containers.
func isPlainAt(b []byte, depth int) bool {
	return len(b) > 0 && b[0] == termfmt.TagVersion && skipPlain(b, 1, depth) == len(b)
}

// skipPlain skips a term inside depth containers. The end of a truncated term exceeds len(b).
func skipPlain(b []byte, at, depth int) int {
	if at >= len(b) {
		return notPlain
	}
	switch t := b[at:]; t[0] {
	case termfmt.TagSmallInt:
		return at + 2
	case termfmt.TagInt:
		if len(t) >= 5 && t[1]|t[2]|t[3] != 0 {
			return at + 5
		}
	case termfmt.TagSmallBig:
		if isPlainBig(t) {
			return at + 3 + int(t[1])
		}
	case termfmt.TagFloat:
		const notFinite = 0x7ff0 // all bits of the exponent
		if len(t) >= 9 && binary.BigEndian.Uint16(t[1:])&notFinite != notFinite {
			return at + 9
		}
	case termfmt.TagNil:
		return at + 1
	case termfmt.TagSmallUTF8:
		return skipAtom(b, at)
	case termfmt.TagString:
		if len(t) >= 3 && t[1]|t[2] != 0 {
			return at + 3 + int(binary.BigEndian.Uint16(t[1:]))
		}
	case termfmt.TagBinary:
		if n, ok := plainCount(t); ok {
			return at + 5 + n
		}
	case termfmt.TagNewPid:
		if end := skipAtom(b, at+1); end != notPlain {
			return end + 12
		}
	case termfmt.TagSmallTuple:
		if len(t) >= 2 && depth < MaxDepth {
			return skipElements(b, at+2, int(t[1]), depth+1)
		}
	case termfmt.TagList:
		if n, ok := plainCount(t); ok && depth < MaxDepth {
			return skipList(b, at+5, n, depth+1)
		}
	case termfmt.TagMap:
		if n, ok := plainCount(t); ok && depth < MaxDepth {
			return skipPairs(b, at+5, n, depth+1)
		}
	}
	return notPlain
}

// plainCount returns the four-byte count after the tag of t, if at least as many bytes follow.
func plainCount(t []byte) (int, bool) {
	if len(t) < 5 {
		return 0, false
	}
	n := binary.BigEndian.Uint32(t[1:])
	return int(n), uint64(n) <= uint64(len(t)-5)
}

// isPlainBig reports whether t starts with a SMALL_BIG_EXT that has no shorter encoding.
func isPlainBig(t []byte) bool {
	if len(t) < 3 || t[1] < 4 || t[2] > 1 || len(t) < 3+int(t[1]) {
		return false
	}
	digits := t[3 : 3+int(t[1])]
	if len(digits) == 4 {
		return binary.LittleEndian.Uint32(digits) > math.MaxInt32+uint32(t[2])
	}
	return digits[len(digits)-1] != 0
}

func skipAtom(b []byte, at int) int {
	if at+2 > len(b) || b[at] != termfmt.TagSmallUTF8 {
		return notPlain
	}
	end := at + 2 + int(b[at+1])
	if end > len(b) || !isASCII(b[at+2:end]) && !utf8.Valid(b[at+2:end]) {
		return notPlain
	}
	return end
}

// isASCII is inlined, which makes it faster than utf8.Valid for a short name.
func isASCII(name []byte) bool {
	var bits byte
	for _, c := range name {
		bits |= c
	}
	return bits < utf8.RuneSelf
}

func skipElements(b []byte, at, n, depth int) int {
	for ; n > 0 && at != notPlain; n-- {
		at = skipPlain(b, at, depth)
	}
	return at
}

// skipList skips the n elements and the tail of a proper list. A list of bytes is not plain,
// because it usually has a shorter encoding.
func skipList(b []byte, at, n, depth int) int {
	for n > 0 && at < len(b) && b[at] == termfmt.TagSmallInt {
		at, n = at+2, n-1
	}
	tail := skipElements(b, at, n, depth)
	if n == 0 || tail >= len(b) || b[tail] != termfmt.TagNil {
		return notPlain
	}
	return tail + 1
}

// skipPairs skips n pairs whose keys are in strictly ascending order.
func skipPairs(b []byte, at, n, depth int) int {
	var previous []byte
	for i := range n {
		value := skipPlain(b, at, depth)
		if value >= len(b) || i > 0 && bytes.Compare(previous, b[at:value]) >= 0 {
			return notPlain
		}
		previous = b[at:value]
		at = skipPlain(b, value, depth)
	}
	return at
}

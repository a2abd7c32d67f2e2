package ext

import (
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

var (
	// ErrMalformed reports bytes that are not exactly one term in the external term format.
	ErrMalformed = errors.New("ext: malformed term")
	// ErrUnknownKind reports a term that is, or contains, a type that not every peer can decode.
	// Except for native records, the length of such a term is unknown.
	ErrUnknownKind = errors.New("ext: term type is not supported by all OTP versions")
)

// Skip skips one term without a version byte, and returns the remaining bytes.
//
// It counts the outstanding terms instead of keeping a stack, so nesting costs no memory. Every
// term takes at least one byte, so the count never exceeds the remaining bytes.
func Skip(b []byte) ([]byte, error) { return skip(b, true) }

func skip(b []byte, records bool) ([]byte, error) {
	pending := 1
	for pending > 0 {
		size, children, ok := measure(b)
		switch {
		case size == unknown, ok && b[0] == termfmt.TagRecord && !records:
			return nil, ErrUnknownKind
		case !ok || size > len(b):
			return nil, ErrMalformed
		}
		b = b[size:]
		pending += children - 1
		if pending > len(b) {
			return nil, ErrMalformed
		}
	}
	return b, nil
}

// Validate checks that b is exactly one term with its version byte. ErrUnknownKind is inconclusive:
// the term may be valid in a newer OTP version.
func Validate(b []byte) error { return validate(b, true) }

// ValidatePortable is Validate for an outgoing term. It also rejects native records, because a peer
// closes the connection on a term type that it does not know.
func ValidatePortable(b []byte) error { return validate(b, false) }

func validate(b []byte, records bool) error {
	if len(b) < 2 || b[0] != Version {
		return ErrMalformed
	}
	rest, err := skip(b[1:], records)
	if err == nil && len(rest) != 0 {
		err = ErrMalformed
	}
	return err
}

// shape describes the encoding of one tag. The header has head bytes and contains a count n of
// width bytes at offset at. It is followed by n*bytes bytes of data and n*terms+more nested terms.
type shape struct{ head, at, width, bytes, terms, more uint8 }

var shapes = [256]shape{
	termfmt.TagNil: {head: 1}, termfmt.TagSmallInt: {head: 2}, termfmt.TagInt: {head: 5}, termfmt.TagFloat: {head: 9}, termfmt.TagFloatText: {head: 32},

	termfmt.TagSmallLatin1: {head: 2, at: 1, width: 1, bytes: 1}, termfmt.TagSmallUTF8: {head: 2, at: 1, width: 1, bytes: 1},
	termfmt.TagAtomLatin1: {head: 3, at: 1, width: 2, bytes: 1}, termfmt.TagAtomUTF8: {head: 3, at: 1, width: 2, bytes: 1},
	termfmt.TagString: {head: 3, at: 1, width: 2, bytes: 1}, termfmt.TagBinary: {head: 5, at: 1, width: 4, bytes: 1},
	termfmt.TagSmallBig: {head: 3, at: 1, width: 1, bytes: 1}, termfmt.TagLargeBig: {head: 6, at: 1, width: 4, bytes: 1},
	termfmt.TagBitBinary: {head: 6, at: 1, width: 4, bytes: 1},

	termfmt.TagSmallTuple: {head: 2, at: 1, width: 1, terms: 1}, termfmt.TagLargeTuple: {head: 5, at: 1, width: 4, terms: 1},
	termfmt.TagList: {head: 5, at: 1, width: 4, terms: 1, more: 1}, termfmt.TagMap: {head: 5, at: 1, width: 4, terms: 2},
	termfmt.TagExport: {head: 1, more: 3},
	// The number of fields and flags; then module, name, all names, all values.
	termfmt.TagRecord: {head: 6, at: 1, width: 4, terms: 2, more: 2},
	// Size, arity, unique, index and the number of free variables; then module, old index, old
	// unique, pid, and the variables.
	termfmt.TagNewFun: {head: 1 + 4 + 1 + 16 + 4 + 4, at: 26, width: 4, terms: 1, more: 4},
}

// atomFirst gives, for each tag that starts with an atom, the number of bytes after that atom.
var atomFirst = [256]uint8{
	termfmt.TagPid: 9, termfmt.TagNewPid: 12, termfmt.TagPort: 5, termfmt.TagNewPort: 8, termfmt.TagV4Port: 12, termfmt.TagRef: 5,
}

// unknown is the size that measure returns for an unrecognized tag.
const unknown = -1

// measure returns the size of the term's own bytes and the number of terms
// nested in it that follow directly after them.
func measure(b []byte) (size, children int, ok bool) {
	if len(b) == 0 {
		return 0, 0, false
	}
	if s := shapes[b[0]]; s.head > 0 {
		if len(b) < int(s.head) {
			return 0, 0, false
		}
		n := bigEndian(b[s.at : s.at+s.width])
		return int(s.head) + int(s.bytes)*n, int(s.terms)*n + int(s.more), true
	}
	if n := atomFirst[b[0]]; n > 0 {
		return afterAtom(b, 1, int(n))
	}
	switch b[0] {
	case termfmt.TagNewRef, termfmt.TagNewerRef:
		return measureRef(b)
	case termfmt.TagCompressed, termfmt.TagCacheRef, termfmt.TagOldFun, termfmt.TagLocal:
		return 0, 0, false // never valid in a message
	}
	return unknown, 0, false
}

// measureRef measures a reference that has a word count before its node atom.
func measureRef(b []byte) (size, children int, ok bool) {
	if len(b) < 3 {
		return 0, 0, false
	}
	words, creation := bigEndian(b[1:3]), 4
	if b[0] == termfmt.TagNewRef {
		creation = 1
	}
	if words > 5 {
		return 0, 0, false
	}
	return afterAtom(b, 3, creation+4*words)
}

// afterAtom measures a term with an atom at offset at, followed by n bytes.
func afterAtom(b []byte, at, n int) (size, children int, ok bool) {
	if r := (Reader{B: b[at:]}); !r.IsAtom() {
		return 0, 0, false
	}
	atom, _, ok := measure(b[at:])
	return at + atom + n, 0, ok
}

// bigEndian reads an unsigned number of up to four bytes.
func bigEndian(b []byte) (n int) {
	for _, c := range b {
		n = n<<8 | int(c)
	}
	return n
}

// Version is the byte that precedes an encoded term.
const Version = termfmt.TagVersion

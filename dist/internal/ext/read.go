package ext

import (
	"encoding/binary"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// Reader consumes terms from the front of a byte slice. Errors are sticky: after the first, reads
// return zero values, so the caller checks Err once at the end.
type Reader struct {
	B      []byte
	Err    error
	Intern *Intern
}

func (r *Reader) fail() { r.Err, r.B = ErrMalformed, nil }

func (r *Reader) take(n int) []byte {
	if r.Err != nil || n < 0 || n > len(r.B) {
		r.fail()
		return nil
	}
	b := r.B[:n]
	r.B = r.B[n:]
	return b
}

func (r *Reader) number(size int) int { return bigEndian(r.take(size)) }

// Peek returns the tag of the next term, or 0 at the end.
func (r *Reader) Peek() byte {
	if r.Err != nil || len(r.B) == 0 {
		return 0
	}
	return r.B[0]
}

// Skip skips one term and returns its bytes.
func (r *Reader) Skip() []byte {
	if r.Err != nil {
		return nil
	}
	start := r.B
	rest, err := Skip(start)
	if err != nil {
		r.Err, r.B = err, nil
		return nil
	}
	r.B = rest
	return start[:len(start)-len(rest)]
}

// Last is Skip for the final term of the input, which may have an unknown type because its end need
// not be found.
func (r *Reader) Last() []byte {
	start := r.B
	b := r.Skip()
	if r.Err == ErrUnknownKind {
		r.Err = nil
		return start
	}
	return b
}

// Tuple reads a tuple header and returns the arity.
func (r *Reader) Tuple() int {
	switch r.number(1) {
	case termfmt.TagSmallTuple:
		return r.number(1)
	case termfmt.TagLargeTuple:
		return r.number(4)
	}
	r.fail()
	return 0
}

// List reads a list header and returns the number of elements. A tail follows them, unless the list
// is empty.
func (r *Reader) List() int {
	switch r.number(1) {
	case termfmt.TagNil:
		return 0
	case termfmt.TagList:
		return r.number(4)
	}
	r.fail()
	return 0
}

// IsTuple reports whether the next term is a tuple.
func (r *Reader) IsTuple() bool {
	tag := r.Peek()
	return tag == termfmt.TagSmallTuple || tag == termfmt.TagLargeTuple
}

// IsAtom reports whether the next term is an atom.
func (r *Reader) IsAtom() bool {
	switch r.Peek() {
	case termfmt.TagSmallUTF8, termfmt.TagAtomUTF8, termfmt.TagSmallLatin1, termfmt.TagAtomLatin1:
		return true
	}
	return false
}

// IsRef reports whether the next term is a reference.
func (r *Reader) IsRef() bool {
	tag := r.Peek()
	return tag == termfmt.TagNewerRef || tag == termfmt.TagNewRef
}

// IsPid reports whether the next term is a pid.
func (r *Reader) IsPid() bool {
	tag := r.Peek()
	return tag == termfmt.TagNewPid || tag == termfmt.TagPid
}

// Atom reads an atom; Latin-1 forms become UTF-8.
func (r *Reader) Atom() etf.Atom {
	switch r.number(1) {
	case termfmt.TagSmallUTF8:
		return r.Intern.Atom(r.take(r.number(1)))
	case termfmt.TagAtomUTF8:
		return r.Intern.Atom(r.take(r.number(2)))
	case termfmt.TagSmallLatin1:
		return r.Intern.Atom(latin1(r.take(r.number(1))))
	case termfmt.TagAtomLatin1:
		return r.Intern.Atom(latin1(r.take(r.number(2))))
	}
	r.fail()
	return ""
}

// Pid reads a process identifier.
func (r *Reader) Pid() etf.Pid {
	tag := r.number(1)
	if tag != termfmt.TagNewPid && tag != termfmt.TagPid {
		r.fail()
		return etf.Pid{}
	}
	pid := etf.Pid{Node: r.Atom()}
	id, serial := uint64(r.number(4)), uint64(r.number(4))
	pid.ID = serial<<32 | id
	pid.Creation = r.creation(tag == termfmt.TagNewPid)
	return pid
}

// Ref reads a reference of one to five words.
func (r *Reader) Ref() etf.Ref {
	tag := r.number(1)
	words := r.number(2)
	if (tag != termfmt.TagNewerRef && tag != termfmt.TagNewRef) || words > 5 {
		r.fail()
		return etf.Ref{}
	}
	ref := etf.Ref{Node: r.Atom()}
	ref.Creation = r.creation(tag == termfmt.TagNewerRef)
	for i := range words {
		ref.ID[i] = uint32(r.number(4))
	}
	return ref
}

func (r *Reader) creation(wide bool) uint32 {
	if wide {
		return uint32(r.number(4))
	}
	return uint32(r.number(1))
}

// Uint reads a non-negative integer of at most 64 bits.
func (r *Reader) Uint() uint64 {
	switch r.number(1) {
	case termfmt.TagSmallInt:
		return uint64(r.number(1))
	case termfmt.TagInt:
		if n := int32(r.number(4)); n >= 0 {
			return uint64(n)
		}
	case termfmt.TagSmallBig:
		n, sign := r.number(1), r.number(1)
		if n <= 8 && sign == 0 {
			var wide [8]byte
			copy(wide[:], r.take(n))
			return binary.LittleEndian.Uint64(wide[:])
		}
	}
	r.fail()
	return 0
}

// Binary reads a binary and returns its bytes, which alias the input.
func (r *Reader) Binary() []byte {
	if r.number(1) != termfmt.TagBinary {
		r.fail()
		return nil
	}
	return r.take(r.number(4))
}

// IsBinary reports whether the next term is a binary.
func (r *Reader) IsBinary() bool { return r.Peek() == termfmt.TagBinary }

// AliasTag reads the improper list [alias|Ref], the tag of gen_server:call since OTP 24. For any
// other term, it consumes nothing and returns false.
func (r *Reader) AliasTag() (ref etf.Ref, ok bool) {
	probe := *r
	if probe.number(1) != termfmt.TagList || probe.number(4) != 1 || !probe.IsAtom() ||
		probe.Atom() != "alias" || !probe.IsRef() {
		return etf.Ref{}, false
	}
	ref = probe.Ref()
	if probe.Err != nil {
		return etf.Ref{}, false
	}
	*r = probe
	return ref, true
}

// MultiTag reads [[alias|Alias]|Monitor], the tag of gen_server:multi_call since OTP 26. It returns
// zeros for any other term.
func (r *Reader) MultiTag() (monitor, alias etf.Ref) {
	if r.number(1) != termfmt.TagList || r.number(4) != 1 {
		return monitor, alias
	}
	ref, ok := r.AliasTag()
	if !ok || !r.IsRef() {
		return monitor, alias
	}
	return r.Ref(), ref
}

// latin1 turns Latin-1 bytes into UTF-8.
func latin1(b []byte) []byte {
	out := make([]byte, 0, 2*len(b))
	for _, c := range b {
		out = utf8.AppendRune(out, rune(c))
	}
	return out
}

// Limits on the number and size of interned atoms, so that a peer cannot exhaust memory. Atoms
// beyond them are allocated on each use.
const (
	maxInternedAtoms = 4096
	maxInternedBytes = 255
)

// Intern caches the atoms of one connection, so that recurring node and process names are allocated
// once. It is not safe for concurrent use. A nil *Intern converts without caching.
type Intern struct{ seen map[string]etf.Atom }

// Atom returns the bytes as an atom.
func (t *Intern) Atom(b []byte) etf.Atom {
	if t == nil {
		return etf.Atom(b)
	}
	if atom, ok := t.seen[string(b)]; ok {
		return atom
	}
	atom := etf.Atom(b)
	if t.seen == nil {
		t.seen = make(map[string]etf.Atom)
	}
	if len(t.seen) < maxInternedAtoms && len(b) <= maxInternedBytes {
		t.seen[string(atom)] = atom
	}
	return atom
}

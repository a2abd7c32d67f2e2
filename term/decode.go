package term

import (
	"encoding/binary"
	"math"
	"math/big"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// Decode returns the Go value of an encoded term, which starts with the version byte 131. The
// package comment lists the Go type for each kind of term. Equal terms decode to equal values,
// however they were encoded. Decoding is lossless: Encode of the result is =:= to the original.
func Decode(b []byte) (any, error) {
	if isPlain(b) {
		return decode(b[1:])
	}
	t, err := body(b)
	if err != nil {
		return nil, err
	}
	c := getCanon(t)
	defer putCanon(c)
	c.keepPid = true
	c.dst = slices.Grow(c.dst, len(t))
	if err := c.whole(0); err != nil {
		return nil, err
	}
	return decode(c.dst)
}

// Encodes reports whether b is the encoding of s, a string of 1 to 65535 bytes. Decode would then
// return a copy of s.
func Encodes(b []byte, s string) bool {
	return len(b) == len(s)+4 && isPlain(b) && b[1] == termfmt.TagString && string(b[4:]) == s
}

// Text returns the string that b encodes, as Decode would, but without copying. It returns "" if b
// is not a string of at most 65535 bytes.
func Text(b string) string {
	if len(b) < 4 || b[0] != termfmt.TagVersion || b[1] != termfmt.TagString || len(b)-4 != int(b[2])<<8|int(b[3]) {
		return ""
	}
	return b[4:]
}

// decode returns the value of a canonical term without its version byte.
func decode(b []byte) (any, error) {
	d := decoder{newReader(b)}
	v := d.value()
	if d.err != nil {
		return nil, d.err
	}
	return v, nil
}

// decoder decodes terms in canonical form only. Canonicalization has already validated them,
// including their depth; reads are bounds-checked anyway.
type decoder struct{ reader }

func (d *decoder) value() any {
	switch tag := d.u8(); tag {
	case termfmt.TagSmallInt:
		return d.u8()
	case termfmt.TagInt:
		return int64(int32(d.u32()))
	case termfmt.TagSmallBig:
		return d.big(d.u8())
	case termfmt.TagLargeBig:
		return d.big(d.size())
	case termfmt.TagFloat:
		return math.Float64frombits(d.number(8))
	case termfmt.TagSmallUTF8, termfmt.TagAtomUTF8:
		return d.name(tag).value
	case termfmt.TagNil:
		return etf.List{}
	case termfmt.TagString:
		return string(d.take(int(d.number(2))))
	case termfmt.TagBinary:
		return append([]byte{}, d.take(d.size())...)
	case termfmt.TagBitBinary:
		n, bits := d.size(), d.u8()
		return Bitstring{Bytes: slices.Clone(d.take(n)), Bits: bits}
	case termfmt.TagSmallTuple:
		return etf.Tuple(d.values(d.count(1, 1)))
	case termfmt.TagLargeTuple:
		return etf.Tuple(d.values(d.count(4, 1)))
	case termfmt.TagList:
		return d.list()
	case termfmt.TagMap:
		m := make(Map, d.count(4, 2))
		for i := range m {
			m[i] = Pair{Key: d.value(), Value: d.value()}
		}
		return m
	default:
		return d.identifier(tag)
	}
}

// values reads n terms.
func (d *decoder) values(n int) []etf.Term {
	all := make([]etf.Term, n)
	for i := range all {
		all[i] = d.value()
	}
	return all
}

// big returns the smallest of int64, uint64 and *big.Int that holds a number of n bytes.
func (d *decoder) big(n int) any {
	sign, le := d.u8(), d.take(n)
	var word [8]byte
	if copy(word[:], le) == n && sign == 0 && word[7] <= math.MaxInt8 { // such as a timestamp, or the counter of a rev
		return int64(binary.LittleEndian.Uint64(word[:]))
	}
	be := slices.Clone(le)
	slices.Reverse(be)
	z := new(big.Int).SetBytes(be)
	if sign != 0 {
		z.Neg(z)
	}
	return smallest(z)
}

// smallest returns an integer in the type that Decode uses for its value.
func smallest(z *big.Int) any {
	switch {
	case z.IsInt64() && z.Int64() >= 0 && z.Int64() <= math.MaxUint8:
		return int(z.Int64())
	case z.IsInt64():
		return z.Int64()
	case z.IsUint64():
		return z.Uint64()
	}
	return z
}

// name reads what follows the tag of an atom.
func (d *decoder) name(tag int) *cachedAtom {
	size := 2
	if tag == termfmt.TagSmallUTF8 {
		size = 1
	}
	return internAtom(d.take(int(d.number(size))))
}

// list reads a LIST_EXT. A list of bytes that was too long for STRING_EXT still becomes a Go
// string.
func (d *decoder) list() any {
	l := d.values(d.count(4, 1))
	if d.peek() != termfmt.TagNil {
		return append(etf.ListImproper(l), d.value())
	}
	d.b = d.b[1:]
	return listValue(l)
}

// listValue converts a proper list to the type that Decode returns for it: a string if it is a
// non-empty list of bytes.
func listValue(l etf.List) any {
	for _, v := range l {
		if n, ok := v.(int); !ok || n < 0 || n > math.MaxUint8 {
			return l
		}
	}
	if len(l) == 0 {
		return l
	}
	s := make([]byte, len(l))
	for i, v := range l {
		s[i] = byte(v.(int))
	}
	return string(s)
}

// PID returns the pid whose canonical form (see Key) is b, as Decode would, but without copying the
// node name. ok is false if b is not such a pid.
func PID(b string) (p etf.Pid, ok bool) {
	const numbers = 12
	name := 4
	switch {
	case len(b) < name+1+numbers || b[0] != termfmt.TagVersion || b[1] != termfmt.TagNewPid:
		return p, false
	case b[2] == termfmt.TagSmallUTF8 && len(b) == name+int(b[3])+numbers:
	case b[2] == termfmt.TagAtomUTF8 && len(b) == name+1+(int(b[3])<<8|int(b[4]))+numbers:
		name++
	default:
		return p, false
	}
	var n [numbers]byte
	copy(n[:], b[len(b)-numbers:])
	id, serial, creation := binary.BigEndian.Uint32(n[:]), binary.BigEndian.Uint32(n[4:]), binary.BigEndian.Uint32(n[8:])
	return etf.Pid{Node: etf.Atom(b[name : len(b)-numbers]), ID: uint64(serial)<<32 | uint64(id), Creation: creation}, true
}

// identifier reads a pid, a reference, a port or a fun.
func (d *decoder) identifier(tag int) any {
	switch tag {
	case termfmt.TagNewPid:
		node, id, serial := d.atom(), d.number(4), d.number(4)
		return etf.Pid{Node: node, ID: serial<<32 | id, Creation: d.u32()}
	case termfmt.TagNewerRef:
		words := d.number(2)
		r := etf.Ref{Node: d.atom(), Creation: d.u32()}
		for i := range min(words, termfmt.MaxRefWords) {
			r.ID[i] = d.u32()
		}
		return r
	case termfmt.TagNewPort:
		return Port{Node: d.atom(), ID: d.number(4), Creation: d.u32()}
	case termfmt.TagV4Port:
		return Port{Node: d.atom(), ID: d.number(8), Creation: d.u32()}
	case termfmt.TagExport:
		return Export{Module: d.atom(), Function: d.atom(), Arity: int(d.int())}
	case termfmt.TagNewFun:
		return d.fun()
	}
	d.bad("unknown tag %d", tag)
	return nil
}

// atom reads an atom with its tag, as a name inside another term.
func (d *decoder) atom() etf.Atom { return d.name(d.u8()).name }

// int reads an integer field of a fun or export, which is never a bignum.
func (d *decoder) int() int64 {
	if d.u8() == termfmt.TagSmallInt {
		return int64(d.u8())
	}
	return int64(int32(d.u32()))
}

func (d *decoder) fun() any {
	d.u32() // the size
	f := Fun{Arity: uint8(d.u8())}
	copy(f.Uniq[:], d.take(len(f.Uniq)))
	f.Index = d.u32()
	free := d.count(4, 1)
	f.Module, f.OldIndex, f.OldUniq = d.atom(), d.int(), d.int()
	f.Pid, _ = d.value().(etf.Pid)
	f.Free = make([]any, free)
	for i := range f.Free {
		f.Free[i] = d.value()
	}
	return f
}

// Open decodes only the outermost level of a term. For a tuple or list it returns an etf.Tuple,
// etf.List or etf.ListImproper whose elements are Raw; any other term is returned as Raw. The
// result takes about as much memory as the input, whereas fully decoded values may take forty times
// as much. If the element count exceeds the second argument, Open returns ErrTooLarge.
//
// The elements may nest a few levels deeper than MaxDepth, so that a message that wraps a term of
// the full depth can be opened level by level. Decode and Encode check the depth of a Raw.
func Open(b []byte, maxElements int) (any, error) {
	if tuple, ok := openPlain(b, maxElements); ok {
		return tuple, nil
	}
	t, err := body(b)
	if err != nil {
		return nil, err
	}
	c := getCanon(t)
	defer putCanon(c)
	c.discard = true
	n, tag := 0, c.u8()
	switch tag {
	case termfmt.TagSmallTuple:
		n = c.count(1, 1)
	case termfmt.TagLargeTuple, termfmt.TagList:
		n = c.count(4, 1)
	default:
		return Raw(b), Valid(b)
	}
	if n > maxElements {
		return nil, refuseETF(ErrTooLarge, "%d elements, where at most %d are expected", n, maxElements)
	}
	if tag == termfmt.TagList {
		n++ // the tail
	}
	elements := make([]etf.Term, n)
	for i := range elements {
		elements[i] = c.next()
	}
	if err := c.end(); err != nil {
		return nil, err
	}
	if tag != termfmt.TagList {
		return etf.Tuple(elements), nil
	}
	if tail := elements[n-1].(Raw); len(tail) == 2 && tail[1] == termfmt.TagNil {
		return etf.List(elements[:n-1]), nil
	}
	return etf.ListImproper(elements), nil
}

// openPlain is Open for a plain tuple.
func openPlain(b []byte, maxElements int) (_ etf.Tuple, ok bool) {
	const header = 3
	if len(b) < header || b[0] != termfmt.TagVersion || b[1] != termfmt.TagSmallTuple || int(b[2]) > maxElements {
		return nil, false
	}
	offsets := append(make([]int, 0, 16), header)
	for i := range b[2] {
		offsets = append(offsets, skipPlain(b, offsets[i], 1))
	}
	if offsets[b[2]] != len(b) {
		return nil, false
	}
	tuple := make(etf.Tuple, b[2])
	for i := range tuple {
		tuple[i] = rawOf(b[offsets[i]:offsets[i+1]])
	}
	return tuple, true
}

// maxEnvelopeDepth is how many levels of a message Open allows around a term of MaxDepth.
const maxEnvelopeDepth = 8

// next validates one element of a container and returns a copy of it as Raw.
func (c *canon) next() Raw {
	start := c.b
	c.term(1 - maxEnvelopeDepth)
	return rawOf(start[:len(start)-len(c.b)])
}

// rawOf returns a copy of an encoded term, with the version byte added.
func rawOf(t []byte) Raw {
	return append(append(make(Raw, 0, 1+len(t)), termfmt.TagVersion), t...)
}

package term

import (
	"bytes"

	"github.com/ergo-services/ergo/etf"
)

// Raw is one complete encoded term, including the version byte 131. Encode accepts it instead of
// any value and writes it unchanged, so that a value can pass through without being decoded. Decode
// never returns it.
type Raw []byte

// Map is an Erlang map: an unordered list of pairs of arbitrary terms. Decode and Parse return this
// type for every map, because binaries, lists and maps cannot be keys of a Go map. No two keys of
// one Map are =:= equal.
type Map []Pair

// Pair is one association of a Map.
type Pair struct {
	Key, Value any
}

// Get returns the value whose key is =:= equal to key. It compares canonical forms one by one, so
// it takes linear time.
func (m Map) Get(key any) (any, bool) {
	want, err := Key(key)
	if err != nil {
		return nil, false
	}
	for _, p := range m {
		if got, err := Key(p.Key); err == nil && bytes.Equal(got, want) {
			return p.Value, true
		}
	}
	return nil, false
}

// Bitstring is a bitstring whose length is not a whole number of bytes. Bits, from 1 to 7, is the
// number of high bits of the last byte that are used; the rest must be 0.
type Bitstring struct {
	Bytes []byte
	Bits  int
}

// Export is `fun Module:Function/Arity`.
type Export = etf.Export

// Port is a port identifier. etf.Port is accepted too, but holds only 32 bits of
// the 64 that OTP 24 and later use.
type Port struct {
	Node     etf.Atom
	ID       uint64
	Creation uint32
}

// Fun is a closure created by an Erlang node. Go can store, forward and compare it, but not call
// it. As in OTP 26 and later, comparison ignores Pid, the process that created the closure.
type Fun struct {
	Module   etf.Atom
	Arity    uint8
	Index    uint32
	Uniq     [16]byte
	OldIndex int64
	OldUniq  int64
	Pid      etf.Pid
	Free     []any
}

const (
	// MaxDepth is the maximum nesting depth of a term, in any representation. All elements of a
	// list are one level below the list, whatever its length.
	MaxDepth = 1024

	// MaxInflated is the largest size, in bytes, that a compressed term may inflate to.
	MaxInflated = 64 << 20

	maxTinyCreate = 3       // A one-byte creation has two significant bits.
	maxTinyRefNum = 1 << 18 // The first word of an old reference has 18 bits.
)

package term

import (
	"bytes"

	"github.com/ergo-services/ergo/etf"
)

// Raw is one complete encoded term, including the version byte 131. Encode accepts it in place of any
// value and writes it unchanged, so that a value can pass through without being decoded. Decode never
// returns it.
type Raw []byte

// Map is an Erlang map: an unordered list of pairs of arbitrary terms. Decode and Parse return this
// type for every map, because binaries, lists and maps cannot be keys of a Go map. No two keys of one
// Map are =:= equal.
type Map []Pair

// Pair is one association of a Map.
type Pair struct {
	Key, Value any
}

// Get returns the value whose key is =:= equal to key. It compares canonical forms one by one, so it
// takes linear time.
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

// Fun is a closure created by an Erlang node. Go can store, forward and compare it, but not call it. As
// in OTP 26 and later, comparison ignores Pid, the process that created the closure.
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

// Tags of the external term format, as the OTP document erl_ext_dist lists them.
const (
	tagVersion     = 131
	tagCompressed  = 80
	tagDistHeader  = 68
	tagCacheRef    = 82
	tagLocal       = 121
	tagRecord      = 67
	tagSmallInt    = 97
	tagInt         = 98
	tagSmallBig    = 110
	tagLargeBig    = 111
	tagFloatText   = 99
	tagFloat       = 70
	tagAtomLatin1  = 100
	tagSmallLatin1 = 115
	tagAtomUTF8    = 118
	tagSmallUTF8   = 119
	tagSmallTuple  = 104
	tagLargeTuple  = 105
	tagMap         = 116
	tagNil         = 106
	tagString      = 107
	tagList        = 108
	tagBinary      = 109
	tagBitBinary   = 77
	tagNewPid      = 88
	tagPid         = 103
	tagPort        = 102
	tagNewPort     = 89
	tagV4Port      = 120
	tagRef         = 101
	tagNewRef      = 114
	tagNewerRef    = 90
	tagExport      = 113
	tagOldFun      = 117
	tagNewFun      = 112
)

const (
	// MaxDepth is the maximum nesting depth of a term, in any representation. All elements of a list
	// are one level below the list, whatever its length.
	MaxDepth = 1024

	// MaxInflated is the largest size, in bytes, that a compressed term may inflate to.
	MaxInflated = 64 << 20

	maxAtomChars  = 255
	maxStringLen  = 65535
	maxRefWords   = 5
	maxTinyCreate = 3       // A one-byte creation has two significant bits.
	maxTinyRefNum = 1 << 18 // The first word of an old reference has 18 bits.
	maxNewPortID  = 1 << 28 // Larger ids need the V4 form.
)

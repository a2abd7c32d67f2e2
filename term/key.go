package term

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/termfmt"
)

// Key returns the canonical encoding of a Go value: Key(a) and Key(b) are equal if and only if a
// =:= b in OTP 27. The result is itself a valid encoded term, which Decode accepts.
func Key(v any) ([]byte, error) { return AppendKey(make([]byte, 0, 64), v) }

// AppendKey appends Key(v) to dst. On error it returns dst unchanged.
func AppendKey(dst []byte, v any) ([]byte, error) {
	if raw, ok := v.(Raw); ok {
		b, err := KeyOfETF(raw)
		if err != nil {
			return dst, refuseCause(v, err)
		}
		return append(dst, b...), nil
	}
	e := encoder{b: append(dst, termfmt.TagVersion), canon: true, plain: true}
	if err := e.value(v, 0); err != nil {
		return dst, err
	}
	return e.b, nil
}

// KeyOfETF is like Key for a term that is already encoded, starting with the version byte 131.
func KeyOfETF(b []byte) ([]byte, error) {
	if isPlain(b) {
		return bytes.Clone(b), nil
	}
	t, err := body(b)
	if err != nil {
		return nil, err
	}
	return canonize(t)
}

// canonize returns the canonical form of a term without its version byte.
func canonize(b []byte) ([]byte, error) {
	c := getCanon(b)
	defer putCanon(c)
	c.dst = append(slices.Grow(c.dst, 1+len(b)), termfmt.TagVersion)
	if err := c.whole(0); err != nil {
		return nil, err
	}
	return bytes.Clone(c.dst), nil
}

// lossless is like canonize, but keeps the pids of closures, as Decode does.
func lossless(b []byte) ([]byte, error) {
	c := canon{reader: newReader(b), keepPid: true, dst: append(make([]byte, 0, 1+len(b)), termfmt.TagVersion)}
	if err := c.whole(0); err != nil {
		return nil, err
	}
	return c.dst, nil
}

// Valid returns an error unless Decode would accept b as exactly one term. It checks lengths,
// depth, numbers, names and duplicate map keys. It does not allocate, except for compressed terms
// and maps with large keys.
func Valid(b []byte) error {
	if isPlain(b) {
		return nil
	}
	t, err := body(b)
	if err != nil {
		return err
	}
	return validBody(t, 0)
}

// validBody is like Valid for a term without its version byte, nested inside depth containers.
func validBody(b []byte, depth int) error {
	c := getCanon(b)
	defer putCanon(c)
	c.discard = true
	return c.whole(depth)
}

// Prefix returns a predicate that reports whether a key, encoded by Key, starts with v. A tuple or
// list prefix matches leading elements, so a string matches leading characters, and a binary prefix
// matches leading bytes. Any other prefix matches only itself.
func Prefix(v any) (func(key string) bool, error) {
	canon, err := Key(v)
	if err != nil {
		return nil, err
	}
	whole := string(canon)
	kind, count, first := splitSequence(whole)
	listed := first // the elements as a LIST_EXT encodes them
	switch {
	case kind == 0:
		return func(key string) bool { return key == whole }, nil
	case whole[1] == termfmt.TagString:
		b := make([]byte, 0, 2*len(first))
		for i := range len(first) {
			b = append(b, termfmt.TagSmallInt, first[i])
		}
		listed = string(b)
	case whole[1] == termfmt.TagList:
		if decoded, _ := Decode(canon); isImproper(decoded) {
			return func(key string) bool { return key == whole }, nil
		}
		first = first[:len(first)-1] // without the empty tail
		listed = first
	}
	return func(key string) bool {
		k, n, content := splitSequence(key)
		switch {
		case k != kind || n < count:
			return false
		case key[1] == termfmt.TagList:
			return strings.HasPrefix(content, listed)
		}
		return whole[1] != termfmt.TagList && strings.HasPrefix(content, first)
	}, nil
}

func isImproper(v any) bool { _, yes := v.(etf.ListImproper); return yes }

// splitSequence splits a canonical tuple, list or binary into its kind, its length and its encoded
// elements. For other terms, kind is 0.
func splitSequence(key string) (kind byte, count uint32, content string) {
	at := func(i int) uint32 { return binary.BigEndian.Uint32([]byte(key[i:])) }
	switch key[1] {
	case termfmt.TagSmallTuple:
		return termfmt.TagSmallTuple, uint32(key[2]), key[3:]
	case termfmt.TagLargeTuple:
		return termfmt.TagSmallTuple, at(2), key[6:]
	case termfmt.TagNil:
		return termfmt.TagList, 0, ""
	case termfmt.TagString:
		return termfmt.TagList, uint32(len(key) - 4), key[4:]
	case termfmt.TagList:
		return termfmt.TagList, at(2), key[6:]
	case termfmt.TagBinary:
		return termfmt.TagBinary, at(2), key[6:]
	}
	return 0, 0, ""
}

// Limits on the tuples and elements that isPlain examines. They also bound the depth.
const (
	maxPlainTuples   = 16
	maxPlainElements = 64
)

// isPlain is a fast path that reports whether b is certainly one term in canonical form. It
// recognizes only the most common forms: small integers, short atoms, binaries, strings, empty
// lists, new pids, and small tuples of those. False means that the full check is needed.
func isPlain(b []byte) bool {
	if len(b) == 0 || b[0] != termfmt.TagVersion {
		return false
	}
	b = b[1:]
	tuples, elements := 0, 0
	for left := 1; left > 0; left-- {
		if len(b) == 0 {
			return false
		}
		if b[0] == termfmt.TagSmallTuple && len(b) > 1 {
			tuples++
			elements += int(b[1])
			if tuples > maxPlainTuples || elements > maxPlainElements {
				return false
			}
			left += int(b[1])
			b = b[2:]
			continue
		}
		n := plainLeaf(b)
		if n <= 0 || n > len(b) {
			return false
		}
		b = b[n:]
	}
	return len(b) == 0
}

// plainLeaf returns the length of the canonical leaf at the start of the non-empty b, or 0 if it
// does not recognize one. The length may exceed len(b).
func plainLeaf(b []byte) int {
	switch b[0] {
	case termfmt.TagSmallInt:
		return 2
	case termfmt.TagInt:
		if len(b) >= 5 && (b[1]|b[2]|b[3]) != 0 {
			return 5
		}
	case termfmt.TagNil:
		return 1
	case termfmt.TagSmallUTF8:
		return plainAtom(b)
	case termfmt.TagString:
		if len(b) >= 3 && (b[1]|b[2]) != 0 {
			return 3 + int(binary.BigEndian.Uint16(b[1:]))
		}
	case termfmt.TagBinary:
		if len(b) >= 5 {
			if n := binary.BigEndian.Uint32(b[1:]); uint64(n) <= uint64(len(b)) {
				return 5 + int(n)
			}
		}
	case termfmt.TagNewPid:
		if len(b) > 1 && b[1] == termfmt.TagSmallUTF8 {
			if n := plainAtom(b[1:]); n > 0 {
				return 1 + n + 12
			}
		}
	}
	return 0
}

func plainAtom(b []byte) int {
	if len(b) < 2 || len(b) < 2+int(b[1]) || !utf8.Valid(b[2:2+int(b[1])]) {
		return 0
	}
	return 2 + int(b[1])
}

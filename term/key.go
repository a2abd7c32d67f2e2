package term

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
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

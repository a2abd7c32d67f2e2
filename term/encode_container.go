package term

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/termfmt"
)

// checkDepth rejects a container that is nested inside MaxDepth others. This also stops the
// recursion on a cyclic value.
func checkDepth(v any, depth int) error {
	if depth < MaxDepth {
		return nil
	}
	return &termError{
		goType: fmt.Sprintf("%T", v),
		why:    fmt.Sprintf("nested deeper than %d levels, or cyclic", MaxDepth),
		cause:  ErrTooDeep,
	}
}

func (e *encoder) elements(items []etf.Term, depth int) error {
	for i, item := range items {
		if err := e.value(item, depth+1); err != nil {
			return within(err, "[%d]", i)
		}
	}
	return nil
}

func (e *encoder) tuple(t etf.Tuple, depth int) error {
	if err := checkDepth(t, depth); err != nil {
		return err
	}
	e.b = termfmt.AppendTupleHeader(e.b, len(t))
	return e.elements(t, depth)
}

// list appends a proper list, as a STRING_EXT if it has at most 65,535 elements and all are
// bytes.
func (e *encoder) list(l etf.List, depth int) error {
	if len(l) == 0 {
		e.b = append(e.b, termfmt.TagNil)
		return nil
	}
	if err := checkDepth(l, depth); err != nil {
		return err
	}
	start, allBytes := len(e.b), true
	e.b = termfmt.AppendListHeader(e.b, len(l))
	for i, item := range l {
		at := len(e.b)
		if err := e.value(item, depth+1); err != nil {
			return within(err, "[%d]", i)
		}
		allBytes = allBytes && e.b[at] == termfmt.TagSmallInt
	}
	e.b = append(e.b, termfmt.TagNil)
	if allBytes && len(l) <= termfmt.MaxStringLen {
		e.b = packList(e.b, start, len(l))
	}
	return nil
}

// improper appends a list whose last element is its tail. With one element the result is
// just that element, as in the external format and in ergo.
func (e *encoder) improper(l etf.ListImproper, depth int) error {
	if len(l) == 0 {
		e.b = append(e.b, termfmt.TagNil)
		return nil
	}
	if err := checkDepth(l, depth); err != nil {
		return err
	}
	if len(l) == 1 {
		return e.elements(l, depth)
	}
	start, last := len(e.b), len(l)-1
	e.b = termfmt.AppendListHeader(e.b, last)
	if err := e.elements(l[:last], depth); err != nil {
		return err
	}
	tail := len(e.b)
	if err := e.value(l[last], depth+1); err != nil {
		return within(err, "[%d]", last)
	}
	switch e.b[tail] {
	case termfmt.TagNil, termfmt.TagString, termfmt.TagList:
		return e.canonicalFrom(l, start)
	}
	return nil
}

// canonicalFrom canonicalizes e.b[start:], the encoding of v, if canon is set. Otherwise it clears
// plain.
func (e *encoder) canonicalFrom(v any, start int) error {
	if !e.canon {
		e.plain = false
		return nil
	}
	b, err := canonize(e.b[start:])
	if err != nil {
		return refuseCause(v, err)
	}
	e.b = append(e.b[:start], b[1:]...)
	return nil
}

// raw validates and appends a term that is already encoded.
func (e *encoder) raw(r Raw, depth int) error {
	b, err := body(r)
	if err == nil {
		err = validBody(b, depth)
	}
	if err != nil {
		return refuseCause(r, err)
	}
	start := len(e.b)
	e.b = append(e.b, b...)
	return e.canonicalFrom(r, start)
}

func (e *encoder) export(x Export) error {
	if x.Arity < 0 || x.Arity > math.MaxInt32 {
		return refuse(x, "arity out of range")
	}
	for _, name := range []etf.Atom{x.Module, x.Function} {
		if why := termfmt.AtomFault(string(name)); why != "" {
			return refuse(x, why)
		}
	}
	e.b = append(e.b, termfmt.TagExport)
	e.b = termfmt.AppendAtom(e.b, x.Module)
	e.b = termfmt.AppendAtom(e.b, x.Function)
	e.b = termfmt.AppendInt(e.b, int64(x.Arity))
	return nil
}

// funOf converts ergo's closure type to a Fun.
func funOf(f etf.Function) Fun {
	free := make([]any, len(f.FreeVars))
	for i, v := range f.FreeVars {
		free[i] = v
	}
	return Fun{
		Module: f.Module, Arity: f.Arity, Index: f.Index, Uniq: f.Unique,
		OldIndex: int64(int32(f.OldIndex)), OldUniq: int64(int32(f.OldUnique)),
		Pid: f.Pid, Free: free,
	}
}

// fun appends a closure. Its leading size field is filled in last.
func (e *encoder) fun(f Fun, depth int) error {
	if err := checkDepth(f, depth); err != nil {
		return err
	}
	for _, name := range []etf.Atom{f.Module, f.Pid.Node} {
		if why := termfmt.AtomFault(string(name)); why != "" {
			return refuse(f, why)
		}
	}
	if f.OldIndex != int64(int32(f.OldIndex)) || f.OldUniq != int64(int32(f.OldUniq)) {
		return refuse(f, "OldIndex and OldUniq have 32 bits")
	}
	e.plain = false
	if e.canon {
		f.Pid = placeholderPid
	}
	e.b = append(e.b, termfmt.TagNewFun)
	start := len(e.b)
	e.b = append(e.b, 0, 0, 0, 0, f.Arity)
	e.b = append(e.b, f.Uniq[:]...)
	e.b = binary.BigEndian.AppendUint32(e.b, f.Index)
	e.b = binary.BigEndian.AppendUint32(e.b, uint32(len(f.Free)))
	e.b = termfmt.AppendAtom(e.b, f.Module)
	e.b = termfmt.AppendInt(e.b, f.OldIndex)
	e.b = termfmt.AppendInt(e.b, f.OldUniq)
	e.b = termfmt.AppendPid(e.b, f.Pid)
	for i, v := range f.Free {
		if err := e.value(v, depth+1); err != nil {
			return within(err, ".Free[%d]", i)
		}
	}
	binary.BigEndian.PutUint32(e.b[start:], uint32(len(e.b)-start))
	return nil
}

// keyed is a map pair with its key in two encodings: canon for sorting and comparing, and enc for
// output.
type keyed struct {
	canon, enc []byte
	pair       Pair
}

func byCanon(a, b keyed) int { return bytes.Compare(a.canon, b.canon) }

// pairs appends a map in the order of the canonical forms of its keys, so that the same
// map always gives the same bytes and duplicate keys are found.
func (e *encoder) pairs(m Map, depth int) error {
	if err := checkDepth(m, depth); err != nil {
		return err
	}
	if len(m) == 1 {
		return e.onePair(m[0], depth)
	}
	items := make([]keyed, len(m))
	for i, p := range m {
		var err error
		items[i], err = e.key(p, depth+1)
		if err != nil {
			return within(err, "[key]")
		}
	}
	slices.SortFunc(items, byCanon)
	e.b = termfmt.AppendMapHeader(e.b, len(items))
	for i, it := range items {
		if i > 0 && bytes.Equal(items[i-1].canon, it.canon) {
			return within(refuseCause(m, ErrDuplicateKey), "[%s]", abbreviateKey(it.canon))
		}
		e.b = append(e.b, it.enc...)
		if err := e.value(it.pair.Value, depth+1); err != nil {
			return within(err, "[%s]", abbreviateKey(it.canon))
		}
	}
	return nil
}

// onePair appends a map of one pair. There is nothing to sort, so the key is written in place.
func (e *encoder) onePair(p Pair, depth int) error {
	e.b = termfmt.AppendMapHeader(e.b, 1)
	if err := e.value(p.Key, depth+1); err != nil {
		return within(err, "[key]")
	}
	if err := e.value(p.Value, depth+1); err != nil {
		canon, _ := Key(p.Key)
		return within(err, "[%s]", abbreviateKey(canon))
	}
	return nil
}

// key encodes the key of a pair, and separately its canonical form if that may differ.
func (e *encoder) key(p Pair, depth int) (keyed, error) {
	k := e.nested(e.canon)
	if err := k.value(p.Key, depth); err != nil {
		return keyed{}, err
	}
	canon := k.b
	if !k.canon && !k.plain {
		c := e.nested(true)
		if err := c.value(p.Key, depth); err != nil {
			return keyed{}, err
		}
		canon = c.b
	}
	e.plain = e.plain && k.plain
	return keyed{canon: canon, enc: k.b[1:], pair: p}, nil
}

// abbreviateKey formats a canonical key for an error message, truncated to 40 characters.
func abbreviateKey(canon []byte) string {
	const maxRunes = 40
	s := []rune(Format(Raw(canon)))
	if len(s) > maxRunes {
		return string(s[:maxRunes]) + "..."
	}
	return string(s)
}

package term

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// checkDepth rejects a container that is nested inside MaxDepth others. This also stops the
// recursion on a cyclic value.
func checkDepth[T any](_ T, depth int) error {
	if depth < MaxDepth {
		return nil
	}
	return tooDeep(reflect.TypeFor[T]())
}

func tooDeep(t reflect.Type) error {
	return &termError{
		goType: t.String(),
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

func (e *encoder) list(l etf.List, depth int) error {
	if err := checkDepth(l, depth); err != nil && len(l) > 0 {
		return err
	}
	return e.sequence(len(l), func(i int) error { return e.value(l[i], depth+1) })
}

// sequence appends a proper list of n elements, as a STRING_EXT if n is at most 65,535 and all are
// bytes.
func (e *encoder) sequence(n int, appendElement func(i int) error) error {
	if n == 0 {
		e.b = append(e.b, termfmt.TagNil)
		return nil
	}
	start, allBytes := len(e.b), true
	e.b = termfmt.AppendListHeader(e.b, n)
	for i := range n {
		at := len(e.b)
		if err := appendElement(i); err != nil {
			return within(err, "[%d]", i)
		}
		allBytes = allBytes && e.b[at] == termfmt.TagSmallInt
	}
	e.b = append(e.b, termfmt.TagNil)
	if allBytes && n <= termfmt.MaxStringLen {
		e.b = packList(e.b, start, n)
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
	if isPlainAt(r, depth) {
		e.b = append(e.b, r[1:]...)
		return nil
	}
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

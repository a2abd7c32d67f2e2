package term

import (
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// This file has the rules by which termfmt.Elixir and termfmt.Nullable differ from other values.

const elixirNil, erlangUndefined = etf.Atom("nil"), etf.Atom("undefined")

// null appends the term of nil.
func (e *encoder) null() {
	if e.elixir {
		e.b = termfmt.AppendAtom(e.b, elixirNil)
	} else {
		e.b = append(e.b, termfmt.TagNil)
	}
}

// inMode appends v in another mode.
func (e *encoder) inMode(inside mode, v any, depth int) error {
	outside := e.mode
	e.mode = inside
	err := e.value(v, depth)
	e.mode = outside
	return err
}

// meansZero reports whether t is the zero value of a type.
func (c *converter) meansZero(t part, target reflect.Type) bool {
	if !c.nullable || c.tag(t) != termfmt.TagSmallUTF8 {
		return false
	}
	switch c.value(t) {
	case elixirNil:
		return c.elixir && target != atomType && target != rawType || isStringType(target)
	case erlangUndefined:
		return isStringType(target)
	}
	return false
}

// isStringType reports whether a type is a string other than an atom, or a pointer to one.
func isStringType(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.String && t != atomType
}

// keepTerm adjusts v, which has been assigned decoded terms, so that it encodes to them again.
func (c *converter) keepTerm(v reflect.Value) {
	if !c.elixir {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(reflect.ValueOf(elixirValue(v.Interface())))
	case reflect.Slice, reflect.Struct:
		convertParts(v.Interface())
	}
}

// elixirValue returns the value that has the decoded term t inside a termfmt.Elixir. It changes t.
func elixirValue(t any) any {
	switch t := t.(type) {
	case []byte:
		return string(t)
	case string:
		return listOf(t)
	case etf.Atom:
		if t == elixirNil {
			return nil
		}
	}
	convertParts(t)
	return t
}

// convertParts replaces each term inside t with its elixirValue.
func convertParts(t any) {
	var parts []etf.Term
	switch t := t.(type) {
	case etf.List:
		parts = t
	case etf.ListImproper:
		parts = t
	case etf.Tuple:
		parts = t
	case []etf.Term:
		parts = t
	case etf.Function:
		parts = t.FreeVars
	case Fun:
		for i, free := range t.Free {
			t.Free[i] = elixirValue(free)
		}
	case Map:
		for i, pair := range t {
			t[i] = Pair{elixirValue(pair.Key), elixirValue(pair.Value)}
		}
	}
	for i, part := range parts {
		parts[i] = elixirValue(part)
	}
}

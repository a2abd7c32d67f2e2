package statemerge

import (
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// merger merges one state. Its methods return values for term.Encode.
type merger struct {
	mode Mode
	// dropsZeros is set if the unknown fields that are zero need not be kept.
	dropsZeros bool
	// needsStructKey is set for the load before a migration, whose result inherits no __struct__.
	needsStructKey bool
	// strings has the forms of all stored strings.
	strings forms
	// absent is the first field that a stored struct lacks.
	absent fieldRef
	// loss is the first error that the walk has found.
	loss error
	// inReplacement is set inside a struct that has another ID than the stored one in its place.
	inReplacement bool
	moves
}

// previous is a part of the stored term, and the Go value that it loads as. It is zero for a part
// that the code has added.
type previous struct {
	stored any
	value  reflect.Value
}

// encoding returns the encoding of v, by which values are compared. It is "" for a previous value
// that has none, which then differs from every new value.
func (m *merger) encoding(v reflect.Value) string {
	defer func() { _ = recover() }() // a marshal method may not expect a zero value
	raw, _ := m.mode.Encode(v.Interface())
	return string(raw)
}

// value merges next, which replaces old.
func (m *merger) value(p *position, old previous, next reflect.Value) any {
	if p.class == pointer && !next.IsNil() && p.element().class != opaque {
		if old.stored == nil || old.value.IsNil() {
			return m.value(p.element(), previous{}, next.Elem())
		}
		return m.value(p.element(), previous{old.stored, old.value.Elem()}, next.Elem())
	}
	pairs, isMap := old.stored.(term.Map)
	hasParts := (p.class == structure || p.class == mapping || p.class == sequence) &&
		(isMap || len(elementsOf(old.stored)) > 0)
	if !hasParts && m.isUnchanged(old, next) {
		return old.stored
	}
	switch p.class {
	case structure:
		return m.structure(p, pairs, old.value, next)
	case mapping:
		return m.mapping(p, pairs, old.value, next)
	case sequence:
		return m.sequence(p, old, next)
	case text:
		if f := m.formsFor(p, old.stored); f.binary && !f.list {
			return termfmt.Text{Value: next.Interface()}
		}
	}
	if next.Kind() == reflect.Interface && !next.IsNil() && len(m.sources) > 0 {
		m.value(newPosition(next.Elem().Type(), nil), previous{}, next.Elem()) // tracks the structs in it
	}
	return m.mode.Wrap(next.Interface())
}

func (m *merger) isUnchanged(old previous, next reflect.Value) bool {
	switch {
	case old.stored == nil:
		return false
	case next.Kind() == reflect.String || next.CanInt():
		return old.value.Equal(next)
	}
	// A nil pointer may have the same encoding as another pointer, and a nil map as an empty one.
	return old.value.IsZero() == next.IsZero() && m.encoding(old.value) == m.encoding(next)
}

// mapping matches the entries by the encodings of their Go keys, because several terms load as one
// key, and a key may contain a pointer.
func (m *merger) mapping(p *position, stored term.Map, old, next reflect.Value) term.Map {
	pairs, values := make(map[string]term.Pair, len(stored)), make(map[string]reflect.Value, len(stored))
	for _, pair := range stored {
		pairs[m.encoding(m.loadAs(p.goType.Key(), pair.Key))] = pair
	}
	if len(stored) > 0 && len(pairs) == len(stored) {
		for key, value := range old.Seq2() {
			values[m.encoding(key)] = value
		}
	}
	result := make(term.Map, 0, next.Len())
	for key, value := range next.Seq2() {
		encoded := m.encoding(key)
		pair, isStored := pairs[encoded]
		if !isStored || !values[encoded].IsValid() {
			pair = term.Pair{Key: m.value(p.key(), previous{}, key)}
		} else if merged := m.value(p.key(), previous{pair.Key, key}, key); m.inReplacement {
			pair.Key = merged // otherwise a stored key stays exactly as it is
		}
		pair.Value = m.value(p.element(), previous{pair.Value, values[encoded]}, value)
		result = append(result, pair)
	}
	return result
}

// loadAs returns the t that a part of the stored term loads as.
func (m *merger) loadAs(t reflect.Type, stored any) reflect.Value {
	v := reflect.New(t)
	raw, _ := term.Encode(stored)         // it was decoded
	_ = m.mode.Decode(raw, v.Interface()) // the whole term has loaded
	return v.Elem()
}

func (m *merger) sequence(p *position, old previous, next reflect.Value) any {
	stored := elementsOf(old.stored)
	result := make(etf.List, next.Len())
	for i, from := range m.predecessors(p, stored, old.value, next) {
		var element previous
		if from != none {
			element = previous{stored[from], old.value.Index(from)}
		}
		result[i] = m.value(p.element(), element, next.Index(i))
	}
	if f := m.formsFor(p, old.stored); f.tuple && !f.list {
		return etf.Tuple(result)
	}
	return result
}

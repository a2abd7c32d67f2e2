package statemerge

import (
	"reflect"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// structure writes every field of next, also an unchanged one that is not stored: the next load may
// have another default for it.
func (m *merger) structure(p *position, stored term.Map, old, next reflect.Value) term.Map {
	fields, unknown := p.split(stored)
	hasStoredID := p.id != nil && fields[p.id[0]].Key != nil
	if hasStoredID && !m.inReplacement && !p.lacksID(old) && m.idOf(p, old) != m.idOf(p, next) {
		m.inReplacement = true
		defer func() { m.inReplacement = false }()
	}
	m.track(p, stored, old, next)
	kept, isComplete := m.keptFields(p, unknown)
	if s := m.sourceOf(stored); s != nil && isComplete {
		s.kept = old
	}
	for i := range fields {
		var field previous
		if fields[i].Key == nil {
			fields[i].Key = p.newKey(i)
		} else {
			field = previous{fields[i].Value, old.Field(i)}
		}
		fields[i].Value = m.value(p.field(i), field, next.Field(i))
	}
	return append(fields, kept...)
}

// keptFields returns the unknown fields to save. isComplete is false if one is omitted only because
// it belongs to a struct with another ID.
func (m *merger) keptFields(p *position, unknown term.Map) (kept term.Map, isComplete bool) {
	isComplete = true
	for _, pair := range unknown {
		switch keeps := m.keeps(p, pair.Key); {
		case keeps && m.inReplacement && atomName(pair.Key) != structKey:
			isComplete = false
		case keeps:
			kept = append(kept, pair)
		case !m.dropUnknown && p.hasUntypedLoad():
			m.lose("a %v was also loaded into a type that accepts every field", p.goType)
		}
	}
	return kept, isComplete
}

// idOf returns the encoding of the ID of the struct v, or "" if it has none.
func (m *merger) idOf(p *position, v reflect.Value) string {
	if p.id == nil || !v.IsValid() {
		return ""
	}
	id, err := v.FieldByIndexErr(p.id)
	if err != nil {
		return ""
	}
	return m.encoding(id)
}

// lacksID reports whether the ID of the struct v has not been set. Setting it replaces no struct.
func (p *position) lacksID(v reflect.Value) bool {
	id, err := v.FieldByIndexErr(p.id)
	return err != nil || id.IsZero()
}

// split returns the stored pair from which each field of a struct loads, which is zero if there is
// none, and all other pairs.
func (p *position) split(stored term.Map) (fields, unknown term.Map) {
	fields = make(term.Map, len(p.names), max(len(p.names), len(stored)))
	for _, pair := range slices.Backward(stored) {
		if i, isField := p.indexes[termfmt.FieldName(pair.Key)]; isField && fields[i].Key == nil {
			fields[i] = pair
		} else {
			unknown = append(unknown, pair)
		}
	}
	return fields, unknown
}

// newKey returns the key for a field that is not stored: an atom, unless all stored fields at this
// position have binaries, or all have strings.
func (p *position) newKey(field int) any {
	switch name := p.names[field]; {
	case name != structKey && !p.hasAtomKeys && p.forms == forms{binary: true}:
		return []byte(name)
	case name != structKey && !p.hasAtomKeys && p.forms == forms{list: true}:
		return name
	default:
		return etf.Atom(name)
	}
}

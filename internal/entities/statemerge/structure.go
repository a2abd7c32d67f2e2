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
	isReplaced := len(stored) > 0 && m.idOf(p, old) != "" && fields[p.id[0]].Key != nil && m.idOf(p, old) != m.idOf(p, next)
	if isReplaced && !m.inReplacement {
		m.inReplacement = true
		defer func() { m.inReplacement = false }()
	}
	s := m.structOf(stored)
	m.track(p, s, old, next)
	kept, isComplete := m.keptFields(p, unknown)
	if s != nil && isComplete {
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
		switch keeps := m.keeps(p, pair); {
		case keeps && m.inReplacement && atomName(pair.Key) != structKey:
			isComplete = false
		case keeps:
			kept = append(kept, pair)
		case !m.dropsZeros && p.hasUntypedLoad() && m.loss == nil:
			m.loss = lossf("the stored field %v would be lost, because %v lacks it, and was also loaded into a type that accepts every field; add the field, or remove that load",
				fieldRef{p, pair.Key}, p.goType)
		}
	}
	return kept, isComplete
}

// idOf returns the encoding of the ID of the struct v, or "" if it has none or that is zero.
// So setting the first ID replaces no struct.
func (m *merger) idOf(p *position, v reflect.Value) string {
	if p.id == nil || !v.IsValid() {
		return ""
	}
	id, err := v.FieldByIndexErr(p.id)
	if err != nil || id.IsZero() {
		return ""
	}
	return m.encoding(id)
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

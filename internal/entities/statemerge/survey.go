package statemerge

import (
	"cmp"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// survey records the forms of a stored term, which new values follow, and its structs. It returns
// one of the unknown fields that a save must keep, or zero.
func (m *merger) survey(p *position, stored any) (unknown fieldRef) {
	visit := func(below *position, part any) { unknown = unknown.or(m.survey(below, part)) }
	pairs, isMap := stored.(term.Map)
	switch p.class {
	case text:
		p.forms.add(stored)
		if !p.isBytes() {
			m.strings.add(stored)
		}
	case pointer:
		if !isEmptyList(stored) && atomName(stored) != "nil" {
			visit(p.element(), stored)
		}
	case sequence:
		p.forms.add(stored)
		for _, element := range elementsOf(stored) {
			visit(p.element(), element)
		}
	case mapping:
		for _, pair := range pairs {
			visit(p.key(), pair.Key)
			visit(p.element(), pair.Value)
		}
	case structure:
		if isMap {
			return m.surveyStruct(p, pairs)
		}
	}
	return unknown
}

func (m *merger) surveyStruct(p *position, stored term.Map) (unknown fieldRef) {
	if s := m.structOf(stored); s != nil {
		return s.unknown
	}
	fields, others := p.split(stored)
	for _, pair := range others {
		if m.keeps(p, pair) || !p.isLoadedElsewhere(pair) && m.mayBeRenamedPointer(p, fields, pair.Value) {
			unknown = unknown.or(fieldRef{p, pair.Key})
		}
	}
	for i, pair := range fields {
		if pair.Key != nil {
			p.forms.add(pair.Key)
			p.hasAtomKeys = p.hasAtomKeys || atomName(pair.Key) != ""
			unknown = unknown.or(m.survey(p.field(i), pair.Value))
		} else if !m.absent.exists() && p.names[i] != structKey {
			m.absent = fieldRef{p, p.names[i]}
		}
	}
	for _, pair := range stored {
		m.strings.binary = m.strings.binary || atomName(pair.Key) == structKey
	}
	if len(stored) > 0 {
		m.addStruct(&storedStruct{at: p, stored: stored, unknown: unknown})
	}
	return unknown
}

// keeps reports whether a save keeps a stored field that the struct at p lacks.
func (m *merger) keeps(p *position, field term.Pair) bool {
	if atomName(field.Key) == structKey {
		return true
	}
	return !p.isLoadedElsewhere(field) && (!m.dropsZeros || !isZero(field.Value))
}

// isLoadedElsewhere reports whether the code has loaded a stored field into another variable. It
// then knows the field, and drops it on purpose.
func (p *position) isLoadedElsewhere(field term.Pair) bool {
	return len(p.othersAt(termfmt.FieldName(field.Key))) > 0
}

// add records the form of a stored term. [] has none, because it is also the term of nil.
func (f *forms) add(stored any) {
	switch stored.(type) {
	case string, etf.List:
		f.list = f.list || !isEmptyList(stored)
	case []byte:
		f.binary = true
	case etf.Tuple:
		f.tuple = true
	}
}

// formsFor returns the forms that a new value follows: that of the term which it replaces, or else
// those at its position, or else those of all strings.
func (m *merger) formsFor(p *position, replaced any) (f forms) {
	f.add(replaced)
	return cmp.Or(f, p.forms, m.strings)
}

func isEmptyList(t any) bool {
	list, isList := t.(etf.List)
	return isList && len(list) == 0
}

// elementsOf returns the elements of a decoded tuple, or of a list that is no string.
func elementsOf(t any) []etf.Term {
	if tuple, isTuple := t.(etf.Tuple); isTuple {
		return tuple
	}
	list, _ := t.(etf.List)
	return list
}

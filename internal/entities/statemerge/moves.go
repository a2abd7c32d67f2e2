package statemerge

import (
	"reflect"

	"github.com/paxoskv/paxoskv/term"
)

// Unknown fields do not follow a struct to another list, map key or field, because an ID may be
// unique only in its list. This file detects the saves that may contain such a move, so that the
// loss is reported. It has no effect on what is saved.

// moves has the structs that a save has removed, changed or added.
type moves struct {
	// sources has the stored structs with unknown fields at any depth, by their first pairs.
	sources map[*term.Pair]*source
	// departed and arrived have the traits of the values that have left and entered a place.
	departed, arrived map[trait]bool
}

// source is a stored struct with unknown fields.
type source struct {
	at     *position
	stored term.Map
	// kept is the value that it loads as, once the save has kept all of its own fields.
	kept reflect.Value
}

// trait is something by which a struct is recognized in another place. id and value are encodings.
// A trait has a type, an ID, both, or a type and a value.
type trait struct {
	goType    reflect.Type
	id, value string
}

func newMoves() moves {
	return moves{make(map[*term.Pair]*source), make(map[trait]bool), make(map[trait]bool)}
}

func (m *moves) sourceOf(stored term.Map) *source {
	if len(stored) == 0 {
		return nil
	}
	return m.sources[&stored[0]]
}

func (m *moves) addSource(p *position, stored term.Map) {
	if m.sourceOf(stored) == nil {
		m.sources[&stored[0]] = &source{at: p, stored: stored}
	}
}

// addTraits adds all traits of the struct v to a set.
func (m *merger) addTraits(set map[trait]bool, p *position, v reflect.Value) {
	set[trait{goType: p.goType}] = true
	set[trait{goType: p.goType, value: m.encoding(v)}] = true
	if id := m.idOf(p, v); id != "" {
		set[trait{id: id}], set[trait{goType: p.goType, id: id}] = true, true
	}
}

// track records that the struct next is saved in the place of stored, which loads as old.
func (m *merger) track(p *position, stored term.Map, old, next reflect.Value) {
	switch {
	case len(m.sources) == 0:
	case len(stored) == 0 || m.inReplacement:
		m.addTraits(m.arrived, p, next)
	case !reflect.DeepEqual(old.Interface(), next.Interface()):
		m.trackChange(p, m.sourceOf(stored) != nil, old, next)
	}
}

// trackChange is track for a struct that the code may have changed, or overwritten with another.
func (m *merger) trackChange(p *position, isSource bool, old, next reflect.Value) {
	before, after := m.encoding(old), m.encoding(next)
	if before == after || before == "" {
		return
	}
	zero := m.encoding(reflect.Zero(p.goType))
	m.arrived[trait{goType: p.goType, value: after}] = true
	if before == zero || !isSource && p.id == nil {
		m.arrived[trait{goType: p.goType}] = true
	}
	if isSource {
		m.departed[trait{goType: p.goType, value: before}] = true
	}
	if isSource && after == zero {
		m.departed[trait{goType: p.goType}] = true
	}
}

// reportMoves records a loss if a struct with unknown fields may be in another place now.
func (m *merger) reportMoves() {
	if len(m.arrived) == 0 {
		return
	}
	for _, s := range m.sources {
		if !s.kept.IsValid() {
			m.addTraits(m.departed, s.at, m.loadAs(s.at.goType, s.stored))
		} else if id := m.idOf(s.at, s.kept); id != "" { // it may have been copied
			m.departed[trait{goType: s.at.goType, id: id}] = true
		}
	}
	isConverted := false
	for t := range m.arrived {
		switch {
		case !m.departed[t]:
		case t.goType == nil:
			isConverted = true
		default:
			m.lose("a %v has been moved, copied or replaced, or no field ID identifies it", t.goType)
		}
	}
	if isConverted {
		m.lose("a struct has been moved into another type")
	}
}

package statemerge

import (
	"reflect"

	"github.com/paxoskv/paxoskv/term"
)

// Unknown fields do not follow a struct to another list, map key or field, because an ID may be
// unique only in its list. This file detects the saves that may contain such a move, which fail.
// Only the values before and after a handler are known, so a save in doubt fails too.

// moves has the structs that a save has kept, removed, changed or added.
type moves struct {
	// structs has the stored structs by their first pairs. sources has those with unknown fields at
	// any depth.
	structs map[*term.Pair]*storedStruct
	sources []*storedStruct
	// arrivals counts the structs that have a trait, among those that the save has added, or has
	// changed without an ID.
	arrivals map[trait]int
}

// storedStruct is a struct in the stored term.
type storedStruct struct {
	at     *position
	stored term.Map
	// unknown is one of its unknown fields at any depth, or zero.
	unknown fieldRef
	// kept is the value that it loads as, once the save has kept all of its own fields.
	kept reflect.Value
	// isChanged is set if it has no ID, and the save has another value in its place. isCleared is
	// set if that value is zero.
	isChanged, isCleared bool
}

// trait is something by which a struct is recognized in another place. Its zero fields are
// unspecified.
type trait struct {
	shape string
	// id and content are encodings. content omits the ID.
	id, content string
	lacksID     bool
	at          *position
}

func (m *moves) structOf(stored term.Map) *storedStruct {
	if len(stored) == 0 {
		return nil
	}
	return m.structs[&stored[0]]
}

func (m *moves) addStruct(s *storedStruct) {
	if m.structs == nil {
		m.structs, m.arrivals = make(map[*term.Pair]*storedStruct), make(map[trait]int)
	}
	m.structs[&s.stored[0]] = s
	if s.unknown.exists() {
		m.sources = append(m.sources, s)
	}
}

// contentOf returns the encoding of the struct v without the field that has its ID.
func (m *merger) contentOf(p *position, v reflect.Value) string {
	content := reflect.New(p.goType).Elem()
	content.Set(v)
	if p.id != nil {
		content.Field(p.id[0]).SetZero()
	}
	return m.encoding(content)
}

// track records that the struct next is saved in the place of s, which loads as old, or is nil.
func (m *merger) track(p *position, s *storedStruct, old, next reflect.Value) {
	switch {
	case len(m.sources) == 0:
	case s == nil || m.inReplacement:
		m.arrive(p, next)
	case m.idOf(p, old) == "" && !reflect.DeepEqual(old.Interface(), next.Interface()) && m.encoding(old) != m.encoding(next):
		s.isChanged, s.isCleared = true, next.IsZero()
		m.arrive(p, next)
	}
}

// arrive counts the traits of the struct v. A zero struct is an empty place, unless a stored one
// has the same content.
func (m *merger) arrive(p *position, v reflect.Value) {
	content := m.contentOf(p, v)
	m.arrivals[trait{shape: p.shape, content: content}]++
	m.arrivals[trait{shape: p.shape, content: content, at: p}]++
	if v.IsZero() {
		return
	}
	m.arrivals[trait{shape: p.shape}]++
	if id := m.idOf(p, v); id != "" {
		m.arrivals[trait{id: id}]++
		m.arrivals[trait{shape: p.shape, id: id}]++
	} else {
		m.arrivals[trait{shape: p.shape, lacksID: true}]++
	}
}

// checkMoves returns an error if a struct with unknown fields may be in another place, or if
// another struct may have taken its place.
func (m *merger) checkMoves() error {
	if len(m.arrivals) == 0 {
		return nil
	}
	isRemoved := make(map[string]bool) // by shape
	for _, s := range m.structs {
		isRemoved[s.at.shape] = isRemoved[s.at.shape] || !s.kept.IsValid()
	}
	for _, s := range m.sources {
		value := s.kept
		if !value.IsValid() {
			value = m.loadAs(s.at.goType, s.stored)
		}
		id := m.idOf(s.at, value)
		switch {
		case id != "" && m.hasMoved(s, value, id):
			return lossf("the stored field %v would be lost, because this code lacks it, and has moved, copied or replaced its %v; finish the deploy, or add the field",
				s.unknown, s.at.goType)
		case id == "" && m.isInDoubt(s, value, isRemoved[s.at.shape]):
			return lossf("the stored field %v could be lost, because this code lacks it, and no field ID identifies its %v; finish the deploy, or add the field",
				s.unknown, s.at.goType)
		}
	}
	return nil
}

// hasMoved reports whether a struct with an ID has been copied, moved, converted to another type,
// or has only lost or changed its ID. Beside structs with other IDs, its removal is a deletion,
// unless it is the state itself.
func (m *merger) hasMoved(s *storedStruct, value reflect.Value, id string) bool {
	shape := s.at.shape
	if s.kept.IsValid() {
		return m.arrivals[trait{shape: shape, id: id}] > 0
	}
	if m.arrivals[trait{id: id}] > 0 || m.arrivals[trait{shape: shape, lacksID: true}] > 0 {
		return true
	}
	return m.arrivals[trait{shape: shape}] > 0 &&
		(s.at.isRoot() || m.arrivals[trait{shape: shape, content: m.contentOf(s.at, value)}] > 0)
}

// isInDoubt reports whether a struct without an ID could be confused with another one of its shape.
// hasRemovals is set if the save removes any of those.
func (m *merger) isInDoubt(s *storedStruct, value reflect.Value, hasRemovals bool) bool {
	shape, content := s.at.shape, m.contentOf(s.at, value)
	arrived, equal := m.arrivals[trait{shape: shape}], m.arrivals[trait{shape: shape, content: content}]
	switch {
	case !s.kept.IsValid():
		return arrived > 0 || equal > 0
	case !s.unknown.isData(): // a tag stays in its place
		return false
	case s.isCleared && !s.at.isRoot(): // the next struct in this place would inherit the fields
		return true
	case s.isChanged && (arrived > 1 || hasRemovals):
		return true
	}
	return equal > m.arrivals[trait{shape: shape, content: content, at: s.at}] // it has been copied
}

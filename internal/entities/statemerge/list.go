package statemerge

import (
	"reflect"
	"slices"

	"github.com/ergo-services/ergo/etf"
)

// An element of a list has no key, so its predecessor is inferred. Unknown fields on another
// element would be an undetected error, whereas their loss is reported. So an element in doubt has
// none.

// none is the predecessor of an element without one.
const none = -1

// matching pairs the elements of a new list with those of the previous one.
type matching struct {
	*merger
	element   *position
	stored    []etf.Term
	old, next reflect.Value
	// from has the predecessor of each new element.
	from []int
	// isSettled is set for each old element that has a successor, or has certainly been removed.
	isSettled []bool
}

// predecessors returns the index in old of each element of next, or none.
func (m *merger) predecessors(p *position, stored []etf.Term, old, next reflect.Value) []int {
	from := slices.Repeat([]int{none}, next.Len())
	if len(stored) == 0 {
		return from
	}
	l := matching{m, p.element(), stored, old, next, from, make([]bool, len(stored))}
	l.matchIDs()
	if l.isOpen() {
		l.matchEqual()
	}
	if l.isOpen() {
		l.matchInPlace()
	}
	return from
}

// isOpen reports whether both lists have an element left.
func (l *matching) isOpen() bool {
	return slices.Contains(l.from, none) && slices.Contains(l.isSettled, false)
}

func (l *matching) hasUnknown(old int) bool { return l.survey(l.element, l.stored[old]) }

// match pairs two elements if both are left.
func (l *matching) match(old, next int) {
	if !l.isSettled[old] && l.from[next] == none {
		l.isSettled[old], l.from[next] = true, old
	}
}

// group has the indexes of the elements with one key.
type group struct{ old, next []int }

func (g *group) isUnique() bool { return g != nil && len(g.old) == 1 && len(g.next) == 1 }

// groupBy returns the groups of the old elements, without those whose key is "".
func (l *matching) groupBy(key func(reflect.Value) string) map[string]*group {
	groups := make(map[string]*group, l.old.Len())
	for i := range l.old.Len() {
		k := key(l.old.Index(i))
		if groups[k] == nil {
			groups[k] = new(group)
		}
		groups[k].old = append(groups[k].old, i)
	}
	delete(groups, "")
	for i := range l.next.Len() {
		if g := groups[key(l.next.Index(i))]; g != nil {
			g.next = append(g.next, i)
		}
	}
	return groups
}

// keyOf returns a function that encodes some fields of an element, or returns "" if all are zero.
func (l *matching) keyOf(fields ...int) func(reflect.Value) string {
	return func(element reflect.Value) (key string) {
		v := reflect.Indirect(element)
		if v.IsValid() && slices.ContainsFunc(fields, func(i int) bool { return !v.Field(i).IsZero() }) {
			for _, i := range fields {
				key += l.encoding(v.Field(i))
			}
		}
		return key
	}
}

// id returns the encoding of an element's ID, or "" if it has none or that is zero.
func (l *matching) id(element reflect.Value) string {
	v := reflect.Indirect(element)
	if !v.IsValid() {
		return ""
	}
	id, err := v.FieldByIndexErr(l.element.target().id)
	if err != nil || id.IsZero() {
		return ""
	}
	return l.encoding(id)
}

// matchIDs pairs the structs with the same unique ID, wherever they are.
func (l *matching) matchIDs() {
	if l.element.target().id == nil {
		return
	}
	for _, g := range l.groupBy(l.id) {
		if g.isUnique() {
			l.match(g.old[0], g.next[0])
		} else if len(g.next) == 0 {
			for _, removed := range g.old {
				l.isSettled[removed] = true
			}
		}
	}
}

// matchEqual pairs the unchanged elements.
func (l *matching) matchEqual() {
	groups := l.groupBy(l.encoding)
	isPrefix := true // the code has at most appended
	for _, g := range groups {
		isPrefix = isPrefix && len(g.next) >= len(g.old) && slices.Equal(g.old, g.next[:len(g.old)])
	}
	for _, g := range groups {
		if isPrefix || l.pairsInOrder(g) {
			for i := range min(len(g.old), len(g.next)) {
				l.match(g.old[i], g.next[i])
			}
		}
	}
}

// pairsInOrder reports whether the equal elements of a group have all moved by the same distance,
// or are interchangeable.
func (l *matching) pairsInOrder(g *group) bool {
	hasSameDistance := func(old, next int) bool { return next-old == g.next[0]-g.old[0] }
	differs := func(old int) bool { return !reflect.DeepEqual(l.stored[old], l.stored[g.old[0]]) }
	return slices.EqualFunc(g.old, g.next, hasSameDistance) || !slices.ContainsFunc(g.old, l.hasUnknown) ||
		len(g.next) <= len(g.old) && !slices.ContainsFunc(g.old, differs)
}

// matchInPlace pairs changed elements that have kept their index, or their distance from the last
// element with a predecessor.
func (l *matching) matchInPlace() {
	isSame, shift := l.identity(), 0
	for next := range l.from {
		for _, old := range []int{next + shift, next} {
			isLeft := l.from[next] == none && old < len(l.stored) && !l.isSettled[old]
			if isLeft && isSame(old, next) {
				l.match(old, next)
			}
		}
		if l.from[next] != none {
			shift = l.from[next] - next
		}
	}
	for i := range min(len(l.from), len(l.stored)) { // these pass on only their forms
		if !l.isSettled[i] && !l.hasUnknown(i) {
			l.match(i, i)
		}
	}
}

// identity returns the test of whether an element is a changed version of the one in its place.
func (l *matching) identity() func(old, next int) bool {
	isInnerList := l.element.target().goType.Kind() == reflect.Slice // its elements are matched in turn
	if isInnerList || l.next.Kind() == reflect.Array {
		hasMoves := false
		for next, old := range l.from {
			hasMoves = hasMoves || old != none && old != next
		}
		return func(int, int) bool { return !hasMoves && l.old.Len() <= l.next.Len() }
	}
	key := l.keyOf(l.leadingFields()...)
	groups := l.groupBy(key)
	return func(old, next int) bool {
		g := groups[key(l.next.Index(next))]
		return g.isUnique() && g.old[0] == old
	}
}

// leadingFields returns the fields that identify a struct without a unique ID: those up to its
// first string, or else the first one. Their uniqueness proves nothing in a list of one element, so
// all strings count there.
func (l *matching) leadingFields() (fields []int) {
	p, hasString := l.element.target(), false
	for i, name := range p.names {
		isString := p.goType.Field(i).Type.Kind() == reflect.String
		if name != structKey && (!hasString || isString && len(l.stored) == 1) {
			fields, hasString = append(fields, i), hasString || isString
		}
	}
	if !hasString {
		fields = fields[:min(1, len(fields))]
	}
	if id := p.id; id != nil {
		fields = append(fields, id[0])
	}
	return fields
}

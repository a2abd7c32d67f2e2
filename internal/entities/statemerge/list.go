package statemerge

import (
	"reflect"
	"slices"

	"github.com/ergo-services/ergo/etf"
)

// An element of a list has no key, so its predecessor is inferred from its ID, or else from its
// whole value. Unknown fields on another element would be an undetected error, whereas their loss
// fails the save. So an element in doubt has none.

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

func (l *matching) hasUnknown(old int) bool { return l.survey(l.element, l.stored[old]).isData() }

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

// matchIDs pairs the structs with the same unique ID, wherever they are.
func (l *matching) matchIDs() {
	p := l.element.target()
	if p.id == nil {
		return
	}
	id := func(element reflect.Value) string { return l.idOf(p, reflect.Indirect(element)) }
	for _, g := range l.groupBy(id) {
		if g.isUnique() {
			l.match(g.old[0], g.next[0])
		} else if len(g.next) == 0 {
			for _, removed := range g.old {
				l.isSettled[removed] = true
			}
		}
	}
}

// matchEqual pairs the unchanged elements. If they have another order, the code may instead have
// exchanged their values, so those with unknown fields are in doubt.
func (l *matching) matchEqual() {
	byID := slices.Clone(l.from)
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
	var order []int
	for next, old := range l.from {
		if old != byID[next] {
			order = append(order, old)
		}
	}
	if !slices.IsSorted(order) && slices.ContainsFunc(order, l.hasUnknown) {
		copy(l.from, byID)
		for _, old := range order {
			l.isSettled[old] = false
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

// matchInPlace pairs the changed elements that have the same index. Those of a slice pass on only
// their forms, because a changed element and its replacement look alike.
func (l *matching) matchInPlace() {
	isSame := l.isIdentifiedByIndex()
	for i := range min(len(l.from), len(l.stored)) {
		if !l.isSettled[i] && (isSame || !l.hasUnknown(i)) {
			l.match(i, i)
		}
	}
}

// isIdentifiedByIndex reports whether the elements are the places of an array, or inner lists whose
// own elements are matched in turn, and none has moved.
func (l *matching) isIdentifiedByIndex() bool {
	for next, old := range l.from {
		if old != none && old != next {
			return false
		}
	}
	isInnerList := l.element.target().goType.Kind() == reflect.Slice
	return (isInnerList || l.next.Kind() == reflect.Array) && l.old.Len() <= l.next.Len()
}

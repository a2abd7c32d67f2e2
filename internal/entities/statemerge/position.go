package statemerge

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// structKey is the key under which an Elixir struct has its module.
const structKey = "__struct__"

// class is the way in which the values of a Go type are merged.
type class int

const (
	// opaque values are kept or replaced as a whole.
	opaque class = iota
	// text is opaque too, but may be stored as a list or as a binary.
	text
	pointer
	structure
	mapping
	sequence
)

// termPackages declare the types for which package term has rules of its own.
var termPackages = []string{reflect.TypeFor[etf.Atom]().PkgPath(), reflect.TypeFor[term.Raw]().PkgPath()}

func classOf(t reflect.Type) class {
	if t.Implements(reflect.TypeFor[etf.Marshaler]()) || slices.Contains(termPackages, t.PkgPath()) {
		return opaque
	}
	switch t.Kind() {
	case reflect.String:
		return text
	case reflect.Pointer:
		return pointer
	case reflect.Map:
		return mapping
	case reflect.Slice, reflect.Array:
		if t.AssignableTo(reflect.TypeFor[[]byte]()) {
			return text
		}
		return sequence
	case reflect.Struct:
		for f := range t.Fields() {
			if !f.IsExported() {
				return opaque
			}
		}
		return structure
	}
	return opaque
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer && t.Name() == "" { // a named pointer may point to itself
		t = t.Elem()
	}
	return t
}

// position is a part of the state's type. All elements of a list or map share one. The positions
// below it are created on demand, because a type may be recursive.
type position struct {
	goType reflect.Type
	class  class
	// parent is nil for the state itself. step leads from there to this part, as in .Orders or [].
	parent *position
	step   string
	// others has the types of the same part in the other variables that the code has loaded.
	others []reflect.Type
	// forms are those that the stored term has here. For a struct they are those of its fields'
	// keys, and hasAtomKeys completes them.
	forms       forms
	hasAtomKeys bool

	// names has the keys of a struct's fields, and indexes is its inverse.
	names   []string
	indexes map[string]int
	fields  []*position
	// shape joins the sorted names. Types that convert to each other have the same one.
	shape string
	// id is the index sequence of a struct's ID, or nil.
	id []int
	// keys is for a map, and elements for a map, list or pointer.
	keys, elements *position
}

// forms records the terms in which some strings or sequences are stored.
type forms struct{ list, binary, tuple bool }

func newPosition(t reflect.Type, others []reflect.Type) *position {
	p := &position{goType: t, class: classOf(t)}
	for _, other := range others {
		if other = withoutPointers(other); other != withoutPointers(t) {
			p.others = append(p.others, other)
		}
	}
	if p.class == structure {
		p.indexes, p.fields = make(map[string]int), make([]*position, t.NumField())
		for i := range t.NumField() {
			p.names = append(p.names, fieldName(t.Field(i)))
			p.indexes[p.names[i]] = i
		}
		p.id, p.shape = idField(t), strings.Join(slices.Sorted(slices.Values(p.names)), ",")
	}
	return p
}

// below returns a new position that a step leads to from p.
func (p *position) below(step string, t reflect.Type, others []reflect.Type) *position {
	child := newPosition(t, others)
	child.parent, child.step = p, step
	return child
}

// isRoot reports whether p is the state, or what the state points to.
func (p *position) isRoot() bool { return p.step == "" && (p.parent == nil || p.parent.isRoot()) }

// idField returns the index sequence of the outermost field, which may be promoted, whose name or
// tag is ID in any case.
func idField(t reflect.Type) (index []int) {
	for _, f := range reflect.VisibleFields(t) {
		isID := f.IsExported() && (strings.EqualFold(fieldName(f), "id") || strings.EqualFold(f.Name, "id"))
		if isID && (index == nil || len(f.Index) < len(index)) {
			index = f.Index
		}
	}
	return index
}

func fieldName(f reflect.StructField) string { return cmp.Or(f.Tag.Get("etf"), f.Name) }

// atomName returns the name of a decoded atom, and "" for any other term.
func atomName(t any) string {
	if b, isBool := t.(bool); isBool {
		return strconv.FormatBool(b)
	}
	name, _ := t.(etf.Atom)
	return string(name)
}

func (p *position) field(i int) *position {
	if p.fields[i] == nil {
		p.fields[i] = p.below("."+p.names[i], p.goType.Field(i).Type, p.othersAt(p.names[i]))
	}
	return p.fields[i]
}

func (p *position) key() *position {
	if p.keys == nil {
		p.keys = p.below("[]", p.goType.Key(), nil)
	}
	return p.keys
}

func (p *position) element() *position {
	switch {
	case p.elements != nil:
	case p.class == pointer:
		p.elements = p.below("", p.goType.Elem(), p.others)
	default:
		p.elements = p.below("[]", p.goType.Elem(), p.othersAt(""))
	}
	return p.elements
}

// target returns the position that p points to, or p if it is no pointer.
func (p *position) target() *position {
	if p.class == pointer {
		return p.element()
	}
	return p
}

// othersAt returns the other types into which the code has loaded the field with a name, or the
// elements if name is "".
func (p *position) othersAt(name string) (types []reflect.Type) {
	for _, other := range p.others {
		switch classOf(other) {
		case structure:
			for f := range other.Fields() {
				if fieldName(f) == name {
					types = append(types, f.Type)
				}
			}
		case mapping, sequence:
			types = append(types, other.Elem())
		default: // such as an any, which has all parts
			types = append(types, other)
		}
	}
	return types
}

// hasUntypedLoad reports whether the code has also loaded a struct into something that accepts
// every field.
func (p *position) hasUntypedLoad() bool {
	return slices.ContainsFunc(p.others, func(t reflect.Type) bool { return classOf(t) != structure })
}

// isBytes reports whether a text is a slice of bytes instead of a string.
func (p *position) isBytes() bool { return p.goType.Kind() == reflect.Slice }

package term

import (
	"bytes"
	"cmp"
	"encoding"
	"math/big"
	"reflect"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// plan has what Encode and DecodeInto need to know about a Go type, in any mode. It is computed
// once, because reflection on types is slow and allocates.
type plan struct {
	goType reflect.Type
	rule   rule
	// takesDecoded is set if a variable may be assigned a result of Decode as a whole.
	takesDecoded bool
	// unmarshals is set if a variable has an unmarshal method.
	unmarshals bool
	// exposesAddress is set if decoding may pass an address inside a variable to such a method.
	exposesAddress bool

	// key is for a map, and element for a map, slice, array or pointer.
	key, element *plan
	// mapCopies has the unused values of type *mapCopy for a map.
	mapCopies sync.Pool

	// fields has the exported fields of a struct, and sorted has them in the order of their keys.
	fields, sorted []field
	// slots maps the name of a key to its field.slot.
	slots map[string]int
	// unexported is the name of the first unexported field, or "".
	unexported string
	// keyFault is the reason why the name of a field is no valid atom, or "".
	keyFault string
}

// field is an exported field of a struct.
type field struct {
	plan  *plan
	index int
	// key is the encoded atom, without a version byte.
	key []byte
	// slot numbers the distinct keys of the struct. Tags can give several fields the same key.
	slot int
}

// rule is the way in which the values of a type are encoded.
type rule uint8

const (
	byKind      rule = iota
	byValue          // encoder.value has a case for the type, or the type is an interface.
	byMarshaler      // an etf.Marshaler
	asAtom
	asBinary
	asNamedBytes
)

var (
	atomType = reflect.TypeFor[etf.Atom]()
	rawType  = reflect.TypeFor[Raw]()

	// specialTypes have a case in encoder.value or encoder.special that differs from the rule for
	// their kind. They include the types of intoSpecial.
	specialTypes = typesOf(
		etf.Tuple{}, etf.List{}, etf.ListImproper{}, Map{}, Raw{}, etf.String(""), etf.Charlist(""),
		termfmt.Text{}, termfmt.OldText{}, termfmt.Elixir{}, big.Int{}, new(big.Int),
		etf.Pid{}, etf.Ref{}, etf.Alias{}, Port{}, etf.Port{}, Bitstring{}, Export{}, Fun{}, etf.Function{},
	)
)

func typesOf(values ...any) []reflect.Type {
	types := make([]reflect.Type, len(values))
	for i, v := range values {
		types[i] = reflect.TypeOf(v)
	}
	return types
}

// plans maps a reflect.Type to its *plan. The program's types bound its size.
var plans sync.Map

func planOf(t reflect.Type) *plan {
	if p, ok := plans.Load(t); ok {
		return p.(*plan)
	}
	pending := make(planner)
	root := pending.plan(t)
	for _, p := range pending {
		plans.Store(p.goType, p)
	}
	return root
}

// planner has the plans under construction. Those of recursive types refer to each other, so none
// is published before all are complete.
type planner map[reflect.Type]*plan

func (pending planner) plan(t reflect.Type) *plan {
	if p, ok := plans.Load(t); ok {
		return p.(*plan)
	}
	if p := pending[t]; p != nil {
		return p
	}
	p := &plan{
		goType: t, rule: ruleOf(t),
		takesDecoded: takesDecoded(t), unmarshals: unmarshals(t), exposesAddress: exposesAddress(t),
	}
	pending[t] = p
	switch t.Kind() {
	case reflect.Map:
		p.key, p.element = pending.plan(t.Key()), pending.plan(t.Elem())
	case reflect.Pointer, reflect.Slice, reflect.Array:
		p.element = pending.plan(t.Elem())
	case reflect.Struct:
		pending.addFields(p)
	}
	return p
}

// addFields completes the plan of a struct. The tag `etf:"name"` overrides a field's name.
func (pending planner) addFields(p *plan) {
	p.slots = make(map[string]int)
	for f := range p.goType.Fields() {
		if !f.IsExported() {
			p.unexported = cmp.Or(p.unexported, f.Name)
			continue
		}
		name := cmp.Or(f.Tag.Get("etf"), f.Name)
		p.keyFault = cmp.Or(p.keyFault, termfmt.AtomFault(name))
		slot, isShared := p.slots[name]
		if !isShared {
			slot = len(p.slots)
			p.slots[name] = slot
		}
		key := termfmt.AppendAtom(nil, name)
		p.fields = append(p.fields, field{plan: pending.plan(f.Type), index: f.Index[0], key: key, slot: slot})
	}
	p.sorted = slices.Clone(p.fields)
	slices.SortFunc(p.sorted, func(a, b field) int { return bytes.Compare(a.key, b.key) })
}

func ruleOf(t reflect.Type) rule {
	switch {
	case t == atomType:
		return asAtom
	case t == reflect.TypeFor[[]byte]():
		return asBinary
	case t.Kind() == reflect.Interface || slices.Contains(specialTypes, t):
		return byValue
	case isMarshaler(t):
		return byMarshaler
	case t.Kind() == reflect.Slice && termfmt.IsNamedBytes(reflect.Zero(t)):
		return asNamedBytes
	}
	return byKind
}

// takesDecoded is false for plain numbers, booleans and strings, whose conversion by kind has the
// same result without an allocation.
func takesDecoded(t reflect.Type) bool {
	isAssignable := func(from reflect.Type) bool { return from.AssignableTo(t) }
	return t.Kind() == reflect.Interface || isAssignable(reflect.TypeFor[[]byte]()) ||
		slices.ContainsFunc(specialTypes, isAssignable)
}

func unmarshals(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	return pointer.Implements(reflect.TypeFor[etf.Unmarshaler]()) ||
		pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func exposesAddress(t reflect.Type) bool {
	switch {
	case unmarshals(t):
		return true
	case t.Kind() == reflect.Array:
		return exposesAddress(t.Elem())
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			if exposesAddress(f.Type) {
				return true
			}
		}
	}
	return false
}

package term

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// intoList assigns a tuple or a proper list to a slice or an array.
func (c *converter) intoList(v reflect.Value, p *plan, t part) error {
	n := c.count(t)
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(p.goType, n, n))
	} else if v.Len() != n {
		return misfit(v, c.value(t))
	}
	if packed, _ := c.content(t); len(packed) > 0 {
		return intoListFromBytes(v, p, packed)
	}
	element := t + 1
	for i := range n {
		if err := c.into(v.Index(i), p.element, element); err != nil {
			return err
		}
		element = c.next(element)
	}
	return nil
}

// intoListFromBytes assigns the elements of a STRING_EXT. They are not encoded as terms, so it
// builds the term of each. An integer has the same conversions in every mode.
func intoListFromBytes(v reflect.Value, p *plan, packed []byte) error {
	c := converter{outline: outline{b: []byte{termfmt.TagSmallInt, 0}, parts: leafParts}}
	for i, n := range packed {
		c.b[1] = n
		if err := c.into(v.Index(i), p.element, wholeTerm); err != nil {
			return err
		}
	}
	return nil
}

func (c *converter) intoMap(v reflect.Value, p *plan, t part) error {
	v.Set(reflect.MakeMapWithSize(p.goType, c.count(t)))
	var key, value reflect.Value
	for k := t + 1; k < c.next(t); k = c.next(c.next(k)) {
		key, value = p.key.zeroVariable(key), p.element.zeroVariable(value)
		if err := c.into(key, p.key, k); err != nil {
			return err
		}
		if !isScalar(key) { // Value.Comparable allocates
			makeComparable(key)
			if !key.Comparable() {
				return misfit(key, c.value(k))
			}
		}
		if v.MapIndex(key).IsValid() {
			return fmt.Errorf("%w: another key of the map has the same Go value", misfit(key, c.value(k)))
		}
		if err := c.into(value, p.element, c.next(k)); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return nil
}

func isScalar(v reflect.Value) bool { return v.Kind() == reflect.String || v.CanInt() || v.CanUint() }

// zeroVariable returns a variable with the zero value. It reuses the previous one, unless an
// unmarshal method may have kept a pointer into it.
func (p *plan) zeroVariable(previous reflect.Value) reflect.Value {
	if !previous.IsValid() || p.exposesAddress {
		return reflect.New(p.goType).Elem()
	}
	previous.SetZero()
	return previous
}

// makeComparable replaces the values in the interfaces of a map key that Go cannot compare. The
// key keeps its term.
func makeComparable(key reflect.Value) {
	if key.Comparable() || !key.CanSet() {
		return
	}
	switch key.Kind() {
	case reflect.Array:
		for i := range key.Len() {
			makeComparable(key.Index(i))
		}
	case reflect.Struct:
		for i := range key.NumField() {
			makeComparable(key.Field(i))
		}
	case reflect.Interface:
		if key.NumMethod() == 0 {
			key.Set(comparableOf(key.Interface()))
		}
	}
}

// comparableOf returns a comparable value with the term t.
func comparableOf(t any) reflect.Value {
	if b, isBinary := t.([]byte); isBinary {
		return reflect.ValueOf(etf.String(b))
	}
	if isNil(t) {
		return reflect.ValueOf("")
	}
	pointer := reflect.New(reflect.TypeOf(t))
	pointer.Elem().Set(reflect.ValueOf(t))
	return pointer
}

// isOpaque reports whether a struct can be set only from text, as a time.Time can.
func (p *plan) isOpaque() bool {
	return len(p.fields) == 0 && reflect.PointerTo(p.goType).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// intoStruct assigns a map to the fields of a struct, in the order of their declaration. Of several
// keys for one field, the last counts.
func (c *converter) intoStruct(v reflect.Value, p *plan, t part) error {
	n := c.count(t)
	if n > 0 && p.isOpaque() {
		return fmt.Errorf("%w: the type has no exported fields; send its text as a binary", misfit(v, c.value(t)))
	}
	const absent = wholeTerm
	var onStack [32]part
	values := onStack[:] // by slot
	if len(p.slots) > len(values) {
		values = make([]part, len(p.slots))
	}
	key := t + 1
	for i := range n {
		value := c.next(key)
		switch slot, isKnown := c.slotOf(p, key, i); {
		case isKnown && c.argument && values[slot] != absent:
			return c.repeatedKey(p, key)
		case isKnown:
			values[slot] = value
		case c.argument:
			if err := c.checkUnknownKey(p, key); err != nil {
				return err
			}
		}
		key = c.next(value)
	}
	for i := range p.fields {
		f := &p.fields[i]
		if values[f.slot] == absent {
			continue
		}
		if err := c.into(v.Field(f.index), f.plan, values[f.slot]); err != nil {
			return fmt.Errorf("field %s: %w", p.goType.Field(f.index).Name, err)
		}
	}
	return nil
}

// slotOf returns the field.slot for the key of a map's pair i. It first tries the field that Encode
// writes at that position.
func (c *converter) slotOf(p *plan, key part, i int) (slot int, ok bool) {
	if i < len(p.sorted) && bytes.HasPrefix(c.from(key), p.sorted[i].key) {
		return p.sorted[i].slot, true
	}
	slot, ok = p.slots[termfmt.FieldName(c.value(key))]
	return slot, ok
}

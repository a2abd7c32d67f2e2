package term

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/termfmt"
)

// DecodeInto decodes an encoded term into the variable that v points to. It is the inverse of
// Encode, and accepts these conversions:
//
//   - an integer to any numeric type that can represent it, and a float to a float type;
//   - a binary, an atom or a list of characters to a string, and a binary or a list of characters
//     to a []byte;
//   - a list or a tuple to a slice, or to an array of the same length;
//   - a map to a map, or to a struct by the field names that Encode uses: keys without a field are
//     ignored, and fields without a key keep their values. A key is an atom, a binary or a string,
//     in that order of precedence, and its case must match;
//   - a binary to an etf.Unmarshaler, or to a struct that implements encoding.TextUnmarshaler, such
//     as time.Time;
//   - [] to a nil pointer, or to a nil interface with methods, such as error;
//   - any term to a Raw, or to an any, as the value that Decode returns.
//
// What Encode accepts decodes into the same type. The value is equal, except that:
//
//   - a nil slice or map is empty;
//   - a pointer, or an interface with methods, is nil if its value has the term [], as "" does;
//   - an any, a Raw or an etf.ListImproper keeps only its term, so a nil any is etf.List{};
//   - an any in a map key must be comparable, so it has "" for [], an etf.String for a binary, and
//     a pointer to any other value that Go cannot compare;
//   - a type with marshal methods keeps what they keep.
//
// Two kinds of value are one-way: a value in an interface with methods, because the term does not
// record its concrete type, and a marshaler without a matching unmarshal method. Erlang can read
// them, and so can a Go type that has the concrete type, a []byte or an any in their place.
//
// If the term does not fit, DecodeInto returns ErrMisfit, and v may be partly filled.
func DecodeInto(b []byte, v any) error {
	var c converter
	if wrapped, ok := v.(termfmt.Elixir); ok {
		c.elixir, v = true, wrapped.Value
	}
	to := reflect.ValueOf(v)
	if to.Kind() != reflect.Pointer || to.IsNil() {
		return fmt.Errorf("%w: DecodeInto takes a pointer, got %T", ErrMisfit, v)
	}
	t, err := Decode(b)
	if err != nil {
		return err
	}
	return c.into(to.Elem(), t)
}

// converter assigns decoded terms to Go variables.
type converter struct {
	elixir bool // Follow the rules of termfmt.Elixir.
}

// into assigns the decoded term t to v, converting it as DecodeInto describes.
func (c converter) into(v reflect.Value, t any) error { return c.intoAs(v, v.Type(), t) }

// intoAs is into for a v that may be the target of a pointer: see unmarshalerOf.
func (c converter) intoAs(v reflect.Value, encodedAs reflect.Type, t any) error {
	if c.meansZero(t, v.Type()) {
		v.SetZero()
		return nil
	}
	b, isBinary := t.([]byte)
	if isBinary {
		if unmarshal := unmarshalerOf(v, encodedAs); unmarshal != nil {
			return intoUnmarshaler(v, b, unmarshal)
		}
	}
	if intoSpecial(v, t) {
		c.keepTerm(v)
		return nil
	}
	if from := reflect.ValueOf(t); from.Type().AssignableTo(v.Type()) {
		v.Set(from)
		c.keepTerm(v)
		return nil
	}
	ok := false
	switch v.Kind() {
	case reflect.Pointer:
		if isNil(t) {
			v.SetZero()
			return nil
		}
		v.Set(reflect.New(v.Type().Elem()))
		return c.intoAs(v.Elem(), v.Type(), t)
	case reflect.Interface:
		if isNil(t) {
			v.SetZero()
			return nil
		}
		return fmt.Errorf("%w: a term has no Go type; use a concrete type instead of the interface", misfit(v, t))
	case reflect.Struct:
		if m, isMap := t.(Map); isMap {
			return c.intoStruct(v, m)
		}
		if isBinary {
			return fmt.Errorf("%w: the type needs a method UnmarshalText or UnmarshalETF", misfit(v, t))
		}
	case reflect.Map:
		if m, isMap := t.(Map); isMap {
			return c.intoMap(v, m)
		}
	case reflect.Slice, reflect.Array:
		return c.intoList(v, t)
	case reflect.String:
		var s string
		s, ok = text(t)
		v.SetString(s)
	case reflect.Bool:
		var b bool
		b, ok = t.(bool)
		v.SetBool(b)
	default:
		ok = intoNumber(v, t)
	}
	if !ok {
		return misfit(v, t)
	}
	return nil
}

// isNil reports whether t is [], the term of nil.
func isNil(t any) bool {
	l, isList := t.(etf.List)
	return isList && len(l) == 0
}

func misfit(v reflect.Value, t any) error {
	whole := Format(t)
	s := fmt.Sprintf("%.100s", whole)
	if s != whole {
		s += "..."
	}
	return fmt.Errorf("%w: %s, for a %s", ErrMisfit, s, v.Type())
}

func intoNumber(v reflect.Value, t any) bool {
	n, isInt := integer(t)
	f, isFloat := t.(float64)
	switch {
	case v.CanInt() && isInt && n.IsInt64() && !v.OverflowInt(n.Int64()):
		v.SetInt(n.Int64())
	case v.CanUint() && isInt && n.IsUint64() && !v.OverflowUint(n.Uint64()):
		v.SetUint(n.Uint64())
	case v.CanFloat() && isFloat && !v.OverflowFloat(f):
		v.SetFloat(f)
	case v.CanFloat() && isInt:
		f, _ := new(big.Float).SetInt(n).Float64()
		v.SetFloat(f)
	default:
		return false
	}
	return true
}

// integer converts a decoded integer of any size to a *big.Int.
func integer(t any) (*big.Int, bool) {
	switch n := t.(type) {
	case int:
		return big.NewInt(int64(n)), true
	case int64:
		return big.NewInt(n), true
	case uint64:
		return new(big.Int).SetUint64(n), true
	case *big.Int:
		return n, true
	}
	return nil, false
}

// text converts a decoded binary, atom or list of characters to a string.
func text(t any) (string, bool) {
	switch s := t.(type) {
	case string:
		return s, true
	case []byte:
		return string(s), true
	case bool:
		return strconv.FormatBool(s), true
	case etf.Atom:
		return string(s), true
	case etf.List:
		runes := make([]rune, len(s))
		for i, e := range s {
			n, ok := integer(e)
			if !ok || !n.IsInt64() || n.Int64() > utf8.MaxRune || !utf8.ValidRune(rune(n.Int64())) {
				return "", false
			}
			runes[i] = rune(n.Int64())
		}
		return string(runes), true
	}
	return "", false
}

// listOf returns the elements of a decoded list of bytes.
func listOf(s string) etf.List {
	list := make(etf.List, len(s))
	for i := range list {
		list[i] = int(s[i])
	}
	return list
}

func (c converter) intoList(v reflect.Value, t any) error {
	var elements []etf.Term
	switch l := t.(type) {
	case etf.List:
		elements = l
	case etf.Tuple:
		elements = l
	case string:
		elements = listOf(l)
	default:
		return misfit(v, t)
	}
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
	} else if v.Len() != len(elements) {
		return misfit(v, t)
	}
	for i, e := range elements {
		if err := c.into(v.Index(i), e); err != nil {
			return err
		}
	}
	return nil
}

func (c converter) intoMap(v reflect.Value, m Map) error {
	v.Set(reflect.MakeMapWithSize(v.Type(), len(m)))
	for _, pair := range m {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		if err := c.into(key, pair.Key); err != nil {
			return err
		}
		makeComparable(key)
		if !key.Comparable() {
			return misfit(key, pair.Key)
		}
		if v.MapIndex(key).IsValid() {
			return fmt.Errorf("%w: another key of the map has the same Go value", misfit(key, pair.Key))
		}
		if err := c.into(value, pair.Value); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return nil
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

// isOpaque reports whether the struct v can be set only from text, as a time.Time can.
func isOpaque(v reflect.Value) bool {
	if _, hasText := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); !hasText {
		return false
	}
	for f := range v.Type().Fields() {
		if f.IsExported() {
			return false
		}
	}
	return true
}

func (c converter) intoStruct(v reflect.Value, m Map) error {
	if len(m) > 0 && isOpaque(v) {
		return fmt.Errorf("%w: the type has no exported fields; send its text as a binary", misfit(v, m))
	}
	given := make(map[string]any, len(m))
	for _, pair := range m {
		given[termfmt.FieldName(pair.Key)] = pair.Value
	}
	for i := range v.NumField() {
		f := v.Type().Field(i)
		value, found := given[fieldName(f)]
		if !found || !f.IsExported() {
			continue
		}
		if err := c.into(v.Field(i), value); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}

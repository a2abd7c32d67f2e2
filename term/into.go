package term

import (
	"bytes"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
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
	v, rules := unwrapTarget(v)
	to := reflect.ValueOf(v)
	if to.Kind() != reflect.Pointer || to.IsNil() {
		return fmt.Errorf("%w: DecodeInto takes a pointer, got %T", ErrMisfit, v)
	}
	if !isPlain(b) {
		t, err := body(b)
		if err == nil {
			b, err = lossless(t)
		}
		if err != nil {
			return err
		}
	}
	c := converters.Get().(*converter)
	defer c.release()
	c.b, c.conventions = b[1:], rules
	c.add(0, 1)
	p := planOf(to.Type().Elem())
	if c.argument {
		if err := c.checkPresent(p); err != nil {
			return err
		}
	}
	return c.into(to.Elem(), p, wholeTerm)
}

// conventions selects the rules of the types of termfmt with the same names.
type conventions struct{ nullable, elixir, argument, exact bool }

// unwrapTarget returns the pointer in an argument of DecodeInto, and the rules for it.
func unwrapTarget(v any) (any, conventions) {
	switch wrapped := v.(type) {
	case termfmt.Nullable:
		return wrapped.Value, conventions{nullable: true}
	case termfmt.Elixir:
		return wrapped.Value, conventions{nullable: true, elixir: true}
	case termfmt.Argument:
		return wrapped.Value, conventions{nullable: true, elixir: true, argument: true, exact: true}
	case termfmt.Exact:
		pointer, rules := unwrapTarget(wrapped.Value)
		rules.exact = true
		return pointer, rules
	}
	return v, conventions{}
}

// converter assigns the parts of a term to Go variables.
type converter struct {
	outline
	conventions
}

var converters = sync.Pool{New: func() any { return new(converter) }}

// maxPooledParts is the size of the largest outline that is returned to the pool.
const maxPooledParts = 16 << 10

func (c *converter) release() {
	if len(c.parts) <= maxPooledParts {
		c.b, c.parts = nil, c.parts[:0]
		converters.Put(c)
	}
}

// into assigns t to v, whose type has the plan p, converting it as DecodeInto describes.
func (c *converter) into(v reflect.Value, p *plan, t part) error { return c.intoAs(v, p, p, t) }

// intoAs is into for a v that may be the target of a pointer: see unmarshalerOf.
func (c *converter) intoAs(v reflect.Value, p, encodedAs *plan, t part) error {
	if c.meansZero(t, p.goType) {
		v.SetZero()
		return nil
	}
	tag := c.tag(t)
	if p.unmarshals && tag == termfmt.TagBinary {
		if unmarshal := unmarshalerOf(v, encodedAs.goType); unmarshal != nil {
			b, _ := c.content(t)
			return intoUnmarshaler(v, bytes.Clone(b), unmarshal)
		}
	}
	if p.takesDecoded && assignDecoded(v, c.value(t)) {
		c.keepTerm(v)
		return nil
	}
	ok := false
	switch v.Kind() {
	case reflect.Pointer:
		if tag == termfmt.TagNil {
			v.SetZero()
			return nil
		}
		v.Set(reflect.New(p.element.goType))
		return c.intoAs(v.Elem(), p.element, p, t)
	case reflect.Interface:
		if tag == termfmt.TagNil {
			v.SetZero()
			return nil
		}
		return fmt.Errorf("%w: a term has no Go type; use a concrete type instead of the interface", misfit(v, c.value(t)))
	case reflect.Struct:
		if tag == termfmt.TagMap {
			return c.intoStruct(v, p, t)
		}
		if tag == termfmt.TagBinary {
			return fmt.Errorf("%w: the type needs a method UnmarshalText or UnmarshalETF", misfit(v, c.value(t)))
		}
	case reflect.Map:
		if tag == termfmt.TagMap {
			return c.intoMap(v, p, t)
		}
	case reflect.Slice, reflect.Array:
		if c.isSequence(t) {
			return c.intoList(v, p, t)
		}
	case reflect.String:
		ok = c.intoString(v, t)
	case reflect.Bool:
		var b bool
		b, ok = c.value(t).(bool)
		v.SetBool(b)
	default:
		ok = c.intoNumber(v, t)
		if ok && c.exact && v.CanFloat() {
			return c.checkExact(v, t)
		}
	}
	if !ok {
		return misfit(v, c.value(t))
	}
	return nil
}

// assignDecoded assigns the decoded term t to v as a whole, and reports whether v's type allows it.
func assignDecoded(v reflect.Value, t any) bool {
	if intoSpecial(v, t) {
		return true
	}
	from := reflect.ValueOf(t)
	if !from.Type().AssignableTo(v.Type()) {
		return false
	}
	v.Set(from)
	return true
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

func (c *converter) intoNumber(v reflect.Value, t part) bool {
	n, isSmall := c.smallInteger(t)
	f, isFloat := c.float(t)
	switch {
	case isSmall && v.CanInt() && !v.OverflowInt(n):
		v.SetInt(n)
	case isSmall && v.CanUint() && n >= 0 && !v.OverflowUint(uint64(n)):
		v.SetUint(uint64(n))
	case isFloat && v.CanFloat() && !v.OverflowFloat(f):
		v.SetFloat(f)
	default:
		large, isInteger := integer(c.value(t))
		return isInteger && assignInteger(v, large)
	}
	return true
}

// assignInteger assigns an integer of any size to v, and reports whether it fits.
func assignInteger(v reflect.Value, n *big.Int) bool {
	switch {
	case v.CanInt() && n.IsInt64() && !v.OverflowInt(n.Int64()):
		v.SetInt(n.Int64())
	case v.CanUint() && n.IsUint64() && !v.OverflowUint(n.Uint64()):
		v.SetUint(n.Uint64())
	case v.CanFloat():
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

func (c *converter) intoString(v reflect.Value, t part) bool {
	if b, ok := c.content(t); ok {
		v.SetString(string(b))
		return true
	}
	s, ok := text(c.value(t))
	v.SetString(s)
	return ok
}

// text converts a decoded atom or list of characters to a string.
func text(t any) (string, bool) {
	switch s := t.(type) {
	case string:
		return s, true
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

package statemerge

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// checkLoadable returns ErrBadTerm if the state has the type of a load, and does not decode into
// that type. It ignores the other types, which may be those of older versions of the state.
func (c *Codec) checkLoadable(change Change) error {
	for _, t := range c.attempted {
		if !hasType(change.State, t) || provablyLoads(change.State, t) {
			continue
		}
		if err := c.Decode(change.Encoded, reflect.New(t).Interface()); err != nil {
			return fmt.Errorf("%w: %T: the next instance could not load it: %w", term.ErrBadTerm, change.State, err)
		}
	}
	return nil
}

// hasType reports whether v is assignable to t, or differs from t by one pointer.
func hasType(v any, t reflect.Type) bool {
	actual := reflect.TypeOf(v)
	return actual != nil && (actual.AssignableTo(t) || actual == reflect.PointerTo(t) || reflect.PointerTo(actual) == t)
}

// provablyLoads reports whether the type of a state shows that its encoding decodes into a t.
func provablyLoads(state any, t reflect.Type) bool {
	v := reflect.ValueOf(state)
	if v.Kind() == reflect.Pointer && v.IsNil() { // its term need not fit the pointer's target
		return false
	}
	return withoutPointers(v.Type()) == withoutPointers(t) && alwaysLoads(t)
}

// verdicts maps a reflect.Type to its result from alwaysLoads.
var verdicts sync.Map

// alwaysLoads reports whether every value of a type that Encode accepts decodes into that type, in
// both modes. False means that only decoding can tell.
func alwaysLoads(t reflect.Type) bool {
	verdict, ok := verdicts.Load(t)
	if !ok {
		verdict = make(loadProof).holds(t)
		verdicts.Store(t, verdict)
	}
	return verdict.(bool)
}

// loadableOpaques are the opaque types that are known to decode all their encodings. A time.Time
// refuses to marshal what it could not parse.
var loadableOpaques = []reflect.Type{
	reflect.TypeFor[time.Time](), reflect.TypeFor[big.Int](),
	reflect.TypeFor[etf.Atom](), reflect.TypeFor[etf.String](), reflect.TypeFor[etf.Pid](),
}

// loadProof has the types that have been visited. A type is assumed to load where it recurs, which
// is an induction on the depth of a value.
type loadProof map[reflect.Type]bool

func (visited loadProof) holds(t reflect.Type) bool {
	if visited[t] || slices.Contains(loadableOpaques, t) {
		return true
	}
	visited[t] = true
	if t.Kind() == reflect.Interface {
		return t.NumMethod() == 0
	}
	if hasOwnEncoding(t) {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return visited.holds(t.Elem())
	case reflect.Map: // keys of other types may collide when they are decoded
		return isScalar(t.Key()) && visited.holds(t.Key()) && visited.holds(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if !f.IsExported() || !visited.holds(f.Type) {
				return false
			}
		}
		return true
	}
	return isScalar(t)
}

// hasOwnEncoding reports whether methods, or rules of package term, override the kind of a type.
func hasOwnEncoding(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	return pointer.Implements(reflect.TypeFor[etf.Marshaler]()) ||
		pointer.Implements(reflect.TypeFor[etf.Unmarshaler]()) ||
		slices.Contains(termPackages, t.PkgPath()) ||
		t.PkgPath() == reflect.TypeFor[termfmt.Text]().PkgPath()
}

func isScalar(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return t.Kind() == reflect.Bool || t.Kind() == reflect.String || zero.CanInt() || zero.CanUint() || zero.CanFloat()
}

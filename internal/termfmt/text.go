package termfmt

import "reflect"

// Text makes package term encode the Go strings and byte slices in Value as binaries, at any depth
// and whatever the names of their types.
type Text struct{ Value any }

// IsNamedBytes reports whether v has a named type whose underlying type is []byte.
func IsNamedBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]() && v.Type().Name() != ""
}

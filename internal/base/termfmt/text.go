package termfmt

import "reflect"

// Text makes package term encode the Go strings and byte slices in Value as binaries, at any depth
// and whatever the names of their types.
type Text struct{ Value any }

// OldText is Text as release 0.4 encodes it: a byte slice of a named type is a list.
type OldText struct{ Value any }

// IsNamedBytes reports whether v has a named type whose underlying type is []byte.
func IsNamedBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]() && v.Type().Name() != ""
}

// Elixir makes package term follow the conventions of Elixir for Value. Encode treats it as a Text
// in which nil and nil pointers are the atom nil.
//
// For DecodeInto, Value is the pointer. The atom nil is then the zero value of every type that
// cannot store an atom as such. An any keeps its term under these conventions: it gets a string for
// a binary, and an etf.List for a list of bytes.
type Elixir struct{ Value any }

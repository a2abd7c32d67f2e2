package termfmt

import "reflect"

// MaxUnknownKeys limits Surveyed.Unknown.
const MaxUnknownKeys = 64

// Surveyed is an Elixir for DecodeInto, which gets a pointer to it. DecodeInto also records the
// keys of maps that it ignores because their struct has no such field. It omits Elixir's own, such
// as __struct__.
type Surveyed struct {
	Value any
	// Unknown has the first keys with distinct names.
	Unknown []UnknownKey
}

// UnknownKey is a key for which a struct has no field.
type UnknownKey struct {
	// Name is the text of the key, or else its term in Erlang syntax. A long one is truncated.
	Name   string
	Struct reflect.Type
}

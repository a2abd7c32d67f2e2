package termfmt

// Argument is an Elixir for DecodeInto that refuses a term of which Value would lack a part:
//
//   - a map with a key for which its struct has no field, except for Elixir's own keys, such as
//     __struct__;
//   - a map with two keys for one field;
//   - nil as the whole term, for a type that has no nil and is no empty struct.
type Argument struct{ Value any }

// Nullable makes DecodeInto take the atoms nil and undefined as the absence of a string: they are
// the zero value of a string, and of a pointer to one. Value is the pointer. An Elixir and an
// Argument include this rule.
type Nullable struct{ Value any }

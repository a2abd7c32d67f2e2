package termfmt

// Exact makes DecodeInto refuse a number that a float in Value would round. Value is the pointer, a
// Nullable or an Elixir. An Argument includes this rule.
type Exact struct{ Value any }

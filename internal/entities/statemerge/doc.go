// Package statemerge converts between the state of an entity and its stored term, without losing a
// stored value. A load migrates the state of an earlier version, and fails if a value has no place
// in the result. A save keeps what the code did not know or change: the fields that newer code has
// added, and the terms that an Erlang or Elixir host has chosen. It fails if it cannot keep such a
// field. The package uses no I/O, clock or goroutine.
//
// A save decodes the stored term into the type of the new state, and walks the term and both values
// together. The result loads as the new state, whatever was stored. The time is linear in the size
// of the state, except that a part may be compared once for each list or struct that contains it.
//
// load.go has the checks of a load, zero.go the values that a raised version drops, and schema.go
// the migrations. [Codec] decides whether a save merges. merge.go and structure.go have the walk,
// list.go finds the predecessors of list elements, moves.go finds the structs that may have moved
// without their unknown fields, and position.go has what is known about each part of the state's
// type. loadable.go refuses a state that the next instance could not load.
package statemerge

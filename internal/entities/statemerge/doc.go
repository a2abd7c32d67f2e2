// Package statemerge converts between the state of an entity and its stored term, so that a save
// keeps what the code did not know or change: the fields that a newer version has added, and the
// terms that an Erlang or Elixir host has chosen. It uses no I/O, clock or goroutine.
//
// A save decodes the stored term into the type of the new state, and walks the term and both values
// together. The result loads as the new state, whatever was stored. The time is linear in the size
// of the state, except that a part may be compared once for each list or struct that contains it.
//
// [Codec] decides whether to merge. merge.go and structure.go have the walk, list.go finds the
// predecessors of list elements, moves.go reports the structs that have moved without their unknown
// fields, and position.go has what is known about each part of the state's type. loadable.go
// refuses a state that the next instance could not load.
package statemerge

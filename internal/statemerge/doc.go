// Package statemerge converts between the state of an entity and its stored term, so that a save
// keeps what the code did not know or change: the fields that a newer version has added, and the
// terms that an Erlang or Elixir host has chosen. It uses no I/O, clock or goroutine.
//
// A save decodes the stored term into the type of the new state, and walks the term and both values
// together. The result loads as the new state, whatever was stored. The time is linear in the size
// of the state; an element of nested lists is encoded for comparison once for each of those lists.
//
// [Codec] decides whether to merge. merge.go has the walk, list.go finds the predecessors of list
// elements, and position.go has what is known about each part of the state's type.
package statemerge

package statemerge

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// Mode selects the terms of strings and nil.
type Mode int

const (
	// Plain has the conventions of package term.
	Plain Mode = iota
	// Elixir has those of termfmt.Elixir.
	Elixir
)

// Encode is term.Encode in this mode.
func (m Mode) Encode(v any) (term.Raw, error) { return term.Encode(m.Wrap(v)) }

// Decode is term.DecodeInto in this mode.
func (m Mode) Decode(raw term.Raw, v any) error { return term.DecodeInto(raw, m.target(v)) }

// target returns the argument of term.DecodeInto for the pointer v.
func (m Mode) target(v any) any {
	if m == Plain {
		return termfmt.Nullable{Value: v}
	}
	return m.Wrap(v)
}

// Wrap returns a value that package term treats as v in this mode.
func (m Mode) Wrap(v any) any {
	if m == Elixir {
		return termfmt.Elixir{Value: v}
	}
	return v
}

// Codec loads and saves the state of one instance, which must be the only writer of that state. It
// is not safe for concurrent use.
type Codec struct {
	Mode
	// attempted has the types of the variables of all loads, and loaded those of the successful
	// loads, without pointers.
	attempted, loaded []reflect.Type
	// origin describes the stored term.
	origin origin
	// migrated is the result of the migrations, until a save has replaced the stored term.
	migrated term.Raw
}

// origin is the way in which a term was produced.
type origin int

const (
	// inherited: an earlier instance has saved it.
	inherited origin = iota
	// merged: this instance has saved it, with parts of the inherited term.
	merged
	// own: it is the encoding of a state of this instance, so no later save has anything to keep.
	own
)

// Change is the input of a save.
type Change struct {
	// Stored is the term to replace, or nil.
	Stored term.Raw
	// State is the new state, and Encoded its result from Codec.Encode.
	State   any
	Encoded term.Raw
	// IsOlder is set if Stored has a lower version than the code. The save then drops the unknown
	// fields that are zero.
	IsOlder bool
}

// Save calls write with the term to store. If that would lose a stored field, the error is
// term.ErrBadTerm, and write is not called.
func (c *Codec) Save(change Change, write func(term.Raw) error) error {
	if err := c.checkLoadable(change); err != nil {
		return err
	}
	result, err := c.merge(change)
	if err != nil {
		return err
	}
	err = write(result)
	if kept := len(result) - len(change.Encoded); kept > 0 && errors.Is(err, status.ErrTooLarge) {
		err = fmt.Errorf("%w; %d bytes are stored data that this code does not know; finish the deploy, or raise Version and drop them in a migration", err, kept)
	}
	if err != nil {
		return err
	}
	c.origin, c.migrated = merged, nil
	if bytes.Equal(result, change.Encoded) {
		c.origin = own
	}
	return nil
}

// merge returns the term to store.
func (c *Codec) merge(change Change) (term.Raw, error) {
	if c.origin == own || change.Stored == nil {
		return change.Encoded, nil
	}
	if c.migrated != nil {
		change.Stored = c.migrated
	}
	m := &merger{mode: c.Mode, dropsZeros: change.IsOlder}
	next := reflect.ValueOf(change.State)
	if change.State == nil || !slices.Contains(c.loaded, withoutPointers(next.Type())) {
		return change.Encoded, c.checkReplacement(m, change)
	}
	old := reflect.New(next.Type()).Elem()
	misfit := c.Decode(change.Stored, old.Addr().Interface()) // a save of another loaded type may cause it
	if misfit == nil && c.origin == inherited && m.encoding(old) == string(change.Stored) {
		return change.Encoded, nil
	}
	stored, err := term.Decode(change.Stored)
	if err != nil {
		return nil, err
	}
	root := newPosition(next.Type(), c.loaded)
	unknown := m.survey(root, stored)
	if misfit != nil && unknown.exists() {
		return nil, lossf("the stored field %v would be lost, because %T lacks it, and does not fit the stored state (%v); add the field",
			unknown, change.State, misfit)
	} else if misfit != nil {
		return change.Encoded, nil
	}
	result := m.value(root, previous{stored, old}, next)
	if err := cmp.Or(m.loss, m.checkMoves()); err != nil {
		return nil, err
	}
	return term.Encode(result)
}

// checkReplacement checks a state of a type that was not loaded, which replaces the whole term.
// That is a loss if the term has a field that neither the loaded types nor the state have.
func (c *Codec) checkReplacement(m *merger, change Change) error {
	if len(c.loaded) == 0 && len(c.attempted) > 0 && c.origin == inherited {
		return lossf("the stored state would be lost, because it did not load as a %v; correct the load, or erase the state first", c.attempted[0])
	}
	known := slices.Clone(c.loaded)
	if change.State != nil {
		known = append(known, reflect.TypeOf(change.State))
	}
	stored, err := term.Decode(change.Stored)
	if err != nil || len(known) == 0 {
		return err
	}
	if unknown := m.survey(newPosition(known[0], known), stored); unknown.exists() {
		return lossf("the stored field %v would be lost, because the saved %T is of no loaded type; load and save one type, or load a type with that field to drop it",
			unknown, change.State)
	}
	return nil
}

package statemerge

import (
	"bytes"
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
func (m Mode) Decode(raw term.Raw, v any) error { return term.DecodeInto(raw, m.Wrap(v)) }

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

// Load decodes stored into the variable that v points to, unless stored is nil.
func (c *Codec) Load(stored term.Raw, v any) (err error) {
	if stored != nil {
		err = c.Decode(stored, v)
	}
	if t := reflect.TypeOf(v); t != nil && t.Kind() == reflect.Pointer {
		c.attempted = include(c.attempted, t.Elem())
		if err == nil {
			c.loaded = include(c.loaded, withoutPointers(t))
		}
	}
	return err
}

func include(set []reflect.Type, t reflect.Type) []reflect.Type {
	if slices.Contains(set, t) {
		return set
	}
	return append(set, t)
}

// Change is the input of a save.
type Change struct {
	// Stored is the term to replace, or nil.
	Stored term.Raw
	// State is the new state, and Encoded its result from Codec.Encode.
	State   any
	Encoded term.Raw
	// DropUnknown drops the fields that the state's type lacks, except for __struct__.
	DropUnknown bool
}

// Save calls write with the term to store. If the code has moved or replaced a struct, which is
// therefore saved without its unknown fields, loss describes that. No error makes a save drop them.
func (c *Codec) Save(change Change, write func(term.Raw) error) (loss string, err error) {
	if err := c.checkLoadable(change); err != nil {
		return "", err
	}
	result, loss, err := c.merge(change)
	if err != nil {
		return "", fmt.Errorf("%w: %T: cannot keep the stored fields that it lacks: %w; add them to the type", term.ErrBadTerm, change.State, err)
	}
	err = write(result)
	if kept := len(result) - len(change.Encoded); kept > 0 && errors.Is(err, status.ErrTooLarge) {
		err = fmt.Errorf("%w; %d bytes are stored data that this code does not know; finish the deploy, or raise Version to drop them", err, kept)
	}
	if err != nil {
		return "", err
	}
	c.origin = merged
	if bytes.Equal(result, change.Encoded) {
		c.origin = own
	}
	return loss, nil
}

// merge returns the term to store.
func (c *Codec) merge(change Change) (result term.Raw, loss string, err error) {
	if c.origin == own || change.Stored == nil || change.State == nil || len(c.loaded) == 0 {
		return change.Encoded, "", nil
	}
	m := &merger{mode: c.Mode, dropUnknown: change.DropUnknown, moves: newMoves()}
	result, err = c.mergeWith(m, change)
	return result, m.loss, err
}

func (c *Codec) mergeWith(m *merger, change Change) (term.Raw, error) {
	next := reflect.ValueOf(change.State)
	if !slices.Contains(c.loaded, withoutPointers(next.Type())) {
		return change.Encoded, c.noteReplacement(m, change)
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
	hasUnknown := m.survey(root, stored)
	if misfit != nil && hasUnknown {
		return nil, misfit
	} else if misfit != nil {
		return change.Encoded, nil
	}
	result := m.value(root, previous{stored, old}, next)
	m.reportMoves()
	return term.Encode(result)
}

// noteReplacement handles a state of a type that was not loaded, which replaces the whole term on
// purpose. That is a loss if the term has a field that neither the loaded types nor the state have.
func (c *Codec) noteReplacement(m *merger, change Change) error {
	stored, err := term.Decode(change.Stored)
	known := append(slices.Clone(c.loaded), reflect.TypeOf(change.State))
	if err == nil && m.survey(newPosition(c.loaded[0], known), stored) {
		m.lose("the state was loaded as a %v, and is saved as a %T", c.loaded[0], change.State)
	}
	return err
}

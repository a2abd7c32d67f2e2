package statemerge

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// LoadVersion decodes a state that was stored with a version into the variable that v points to,
// unless stored is nil. It runs the migrations of a valid schema once for each Codec.
//
// The error is term.ErrMisfit if the code would discard or round a stored value, or act on a zero
// in its place.
func (c *Codec) LoadVersion(stored term.Raw, version uint64, s Schema, v any) (err error) {
	t := reflect.TypeOf(v)
	isVariable := t != nil && t.Kind() == reflect.Pointer
	if isVariable {
		c.attempted = include(c.attempted, t.Elem())
	}
	if stored != nil {
		err = c.load(stored, version, s, v)
	}
	if isVariable && err == nil {
		c.loaded = include(c.loaded, withoutPointers(t))
	}
	return err
}

// Load is LoadVersion for a state that has the version of the code.
func (c *Codec) Load(stored term.Raw, v any) error { return c.LoadVersion(stored, 0, Schema{}, v) }

func include(set []reflect.Type, t reflect.Type) []reflect.Type {
	if slices.Contains(set, t) {
		return set
	}
	return append(set, t)
}

func (c *Codec) load(stored term.Raw, version uint64, s Schema, v any) (err error) {
	if version > s.version {
		return misfitf("the state has version %d, and this code has %d; deploy the newer code", version, s.version)
	}
	isOlder := version < s.version
	remedy := "restore the field, or raise Version and add a migration"
	if isOlder {
		remedy = fmt.Sprintf("the state has version %d, so add a migration from version %d to Kind.Migrations", version, s.version-1)
	}
	if versions := s.versionsFrom(version); len(versions) > 0 {
		if c.migrated == nil {
			c.migrated, err = c.migrate(stored, version, s, versions)
		}
		stored, remedy = c.migrated, "load the type that the last migration returns"
	}
	if err != nil {
		return err
	}
	if c.hasChecked(v) {
		return c.Decode(stored, v)
	}
	if err := c.decodeAll(stored, v, &merger{dropsZeros: isOlder}, c.loaded...); err != nil {
		return fmt.Errorf("%w; %s", err, remedy)
	}
	return nil
}

// hasChecked reports whether the instance has saved the stored term, or has loaded it into the type
// of v before. A typed entity loads its state again after each rejection.
func (c *Codec) hasChecked(v any) bool {
	return c.origin != inherited || v != nil && slices.Contains(c.loaded, withoutPointers(reflect.TypeOf(v)))
}

// decodeAll is Decode, but fails if a stored value has no place in v, or in the other types into
// which the code has loaded it. m has the rules.
//
// Within one version, newer code may have added the unknown fields, and a save keeps them. Such
// code also writes all fields that this code has. So an absent one shows that a field was renamed
// or moved, possibly to another struct.
func (c *Codec) decodeAll(stored term.Raw, v any, m *merger, others ...reflect.Type) error {
	if err := term.DecodeInto(stored, termfmt.Exact{Value: c.target(v)}); err != nil {
		return err
	}
	m.mode = c.Mode
	if m.encoding(reflect.ValueOf(v)) == string(stored) {
		return nil
	}
	decoded, err := term.Decode(stored)
	if err != nil {
		return err
	}
	t := reflect.TypeOf(v).Elem()
	unknown := m.survey(newPosition(t, others), decoded)
	switch {
	case unknown.isData() && m.dropsZeros, unknown.exists() && m.needsStructKey:
		return misfitf("the stored field %v would be lost, because %v lacks it", unknown, t)
	case unknown.isData() && m.absent.exists():
		return misfitf("the stored field %v is not in %v, whose field %v is not stored", unknown, t, m.absent)
	}
	return nil
}

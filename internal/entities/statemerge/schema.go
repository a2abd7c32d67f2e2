package statemerge

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// Migration converts the state of one version to that of the next. The zero value is invalid.
type Migration struct {
	from, to reflect.Type
	// run takes a pointer to a from, and returns a pointer to a to.
	run func(any) (any, error)
}

// NewMigration returns the Migration that calls a function, or the zero one if that is nil.
func NewMigration[Old, New any](migrate func(Old) (New, error)) Migration {
	if migrate == nil {
		return Migration{}
	}
	return Migration{from: reflect.TypeFor[Old](), to: reflect.TypeFor[New](), run: func(old any) (any, error) {
		next, err := migrate(*old.(*Old))
		return &next, err
	}}
}

func (m Migration) embeddedMigration() Migration { return m }

// Schema is the version of a kind's code, and its migrations by the versions that they start from.
// A version without a migration has the same shape as the next one.
type Schema struct {
	version    uint64
	migrations map[uint64]Migration
}

// NewSchema returns a Schema. An M embeds a Migration, so that package entity exports no access to
// it.
func NewSchema[M interface{ embeddedMigration() Migration }](version uint64, migrations map[uint64]M) Schema {
	s := Schema{version, make(map[uint64]Migration, len(migrations))}
	for from, m := range migrations {
		s.migrations[from] = m.embeddedMigration()
	}
	return s
}

// versionsFrom returns the versions of the migrations that a state of a version needs, in order.
func (s Schema) versionsFrom(version uint64) []uint64 {
	versions := slices.Sorted(maps.Keys(s.migrations))
	first, _ := slices.BinarySearch(versions, version)
	return versions[first:]
}

// Validate returns an error unless the migrations form a chain that ends with the type of the
// state. That type is nil if only a load shows it.
func (s Schema) Validate(state reflect.Type) error {
	next := state
	for _, version := range slices.Backward(s.versionsFrom(0)) {
		switch m := s.migrations[version]; {
		case m.run == nil:
			return fmt.Errorf("the migration from version %d is empty; pass a function to entity.Migrate", version)
		case version >= s.version:
			return fmt.Errorf("the migration from version %d would never run, because Version is %d; raise Version, or list the migration under the version that it reads",
				version, s.version)
		case next != nil && m.to != next:
			return fmt.Errorf("the migration from version %d returns a %v, but the next version's state is a %v; return that type", version, m.to, next)
		default:
			next = m.from
		}
	}
	return nil
}

// migrate runs the migrations of some versions on a state that was stored with a version.
func (c *Codec) migrate(stored term.Raw, version uint64, s Schema, versions []uint64) (_ term.Raw, err error) {
	current := versions[0]
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the migration from version %d panicked: %v; correct it", current, r)
		}
	}()
	state := reflect.New(s.migrations[current].from).Interface()
	if err := c.decodeAll(stored, state, &merger{dropsZeros: true, needsStructKey: true}); err != nil {
		return nil, fmt.Errorf("%w; the state has version %d, so correct the type that the migration from version %d takes", err, version, current)
	}
	for _, current = range versions {
		state, err = s.migrations[current].run(state)
		if err != nil {
			return nil, fmt.Errorf("the migration from version %d failed: %v", current, err) // a wrapped ErrIgnore would decline the id
		}
	}
	migrated, err := c.Encode(state)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the result of the migration from version %d: %w", current, err)
	}
	return migrated, nil
}

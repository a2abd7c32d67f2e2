package entity

import "github.com/paxoskv/paxoskv/internal/entities/statemerge"

// Migrations maps earlier versions of a kind to the functions that convert their states to the next
// version:
//
//	entity.Kind{Name: "accounts", Version: 1,
//		Migrations: entity.Migrations{0: entity.Migrate(toCents)}}
//
//	func toCents(old accountV0) (account, error) { return account{Cents: 100 * old.Euros}, nil }
//
// A load runs them in order, from the stored version on. A version without a migration has the
// shape of the next one. Each migration must be below Kind.Version, and return the type that the
// next one takes; the last one returns the type of the state.
//
// Only a save stores the result, so keep a migration while a state of its version may exist.
type Migrations map[uint64]Migration

// Migration is a result of [Migrate].
type Migration struct{ migration }

type migration = statemerge.Migration

// Migrate returns the migration that calls a function. Old must have every stored field that is not
// zero, including one that the function drops, and the __struct__ of an Elixir struct.
//
// The function may run several times for one state, and concurrently for different ones, so its
// result must depend only on its argument. It does not run for an entity without a state. An error
// or a panic fails the load, and leaves the stored state unchanged.
func Migrate[Old, New any](migrate func(Old) (New, error)) Migration {
	return Migration{statemerge.NewMigration(migrate)}
}

func (k Kind) schema() statemerge.Schema { return statemerge.NewSchema(k.Version, k.Migrations) }

package entity_test

import (
	"iter"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

type (
	inEuros struct{ Euros int }
	inCents struct{ Cents int }
)

// toCents panics for a debt.
func toCents(old inEuros) (inCents, error) {
	if old.Euros < 0 {
		panic("a debt")
	}
	return inCents{100 * old.Euros}, nil
}

func centsKind(migrations entity.Migrations) entity.Kind {
	return entity.Kind{Name: "counters", Version: 1, Migrations: migrations}
}

// centsType returns a Type, and a Method that adds cents and returns their sum.
func centsType(migrations entity.Migrations) (*entity.Type[inCents], entity.Method[int, int]) {
	kind := &entity.Type[inCents]{Kind: centsKind(migrations)}
	return kind, entity.Handle(kind, "add", func(s *inCents, _ *entity.Context, cents int) (int, error) {
		s.Cents += cents
		if s.Cents < 0 {
			return 0, entity.Error("overdraft")
		}
		return s.Cents, nil
	})
}

// plantVersion stores the state of an entity that is not running.
func (f *fixture) plantVersion(id, state string, version uint64) {
	content := entitykey.Content{State: rawTerm(f.t, state), Meta: entitykey.Meta{Version: version}}
	_, err := f.Store(0).Set(apptest.Context(f.t), f.key(id), content.Value(entitykey.Idle))
	require.NoError(f.t, err)
}

func TestTypeMigratesAtLoad(t *testing.T) {
	t.Parallel()
	kind, add := centsType(entity.Migrations{0: entity.Migrate(toCents)})
	kind.Batch = true
	f := startWith(t, 1, kind.Kind, clusterOptions(0))
	f.supervise(0, kind.Host())
	ctx := apptest.Context(t)
	for cause, state := range map[string]string{"panicked: a debt": `#{'Euros'=>-1}`, "field Pounds": `#{'Euros'=>1,'Pounds'=>1}`} {
		f.plantVersion(cause, state, 0)
		_, err := add(ctx, f.Node(0), cause, 1)
		require.ErrorIs(t, err, entity.ErrStartFailed)
		require.Regexp(t, "counters: .*"+cause, err)
		require.Equal(t, rawTerm(t, state), f.storedRecord(cause).State)
	}

	f.plantVersion("a", `#{'Euros'=>5}`, 0)
	for _, want := range []int{501, 502} {
		_, err := add(ctx, f.Node(0), "a", -1000) // the next handler loads the state again
		require.ErrorIs(t, err, entity.Error("overdraft"))
		cents, err := add(ctx, f.Node(0), "a", 1)
		require.NoError(t, err)
		require.Equal(t, want, cents)
	}
	f.checkState(`#{'Cents'=>502}`)
	require.EqualValues(t, 1, f.storedRecord("a").Version)
}

func TestPlainActorMigratesAtLoad(t *testing.T) {
	t.Parallel()
	kind := centsKind(entity.Migrations{0: entity.Migrate(toCents)})
	kind.Actor = new(keeper[inCents])
	f := start(t, 1, kind)
	f.plantVersion("a", `#{'Euros'=>5}`, 0)
	var got inCents
	require.NoError(t, f.Call(apptest.Context(t), f.Node(0), "a", get, &got))
	require.Equal(t, inCents{500}, got)

	f.plantVersion("renamed", `#{cents=>5}`, 1)
	err := f.send(0, "renamed", get)
	require.ErrorIs(t, err, entity.ErrStartFailed)
	require.ErrorContains(t, err, "the stored field cents")
}

func TestWatchMigrates(t *testing.T) {
	t.Parallel()
	kind, _ := centsType(entity.Migrations{0: entity.Migrate(func(s inCents) (inCents, error) { return inCents{100 * s.Cents}, nil })})
	f := startWith(t, 1, kind.Kind, clusterOptions(0))
	next, stop := iter.Pull2(kind.Watch(apptest.Context(t), f.Store(0), "a"))
	defer stop()
	for version, want := range []*inCents{{500}, {5}, nil} {
		f.plantVersion("a", `#{'Cents'=>5}`, uint64(version))
		state, err, _ := next()
		require.Equal(t, want, state)
		if want == nil {
			require.ErrorIs(t, err, term.ErrMisfit)
		}
	}
}

func TestRaisedVersionWithoutMigrationDropsOnlyZeros(t *testing.T) {
	t.Parallel()
	type both struct{ Euros, Cents int }
	kind, add := centsType(nil)
	w := entitytest.New(t)
	entitytest.SetEarlierState(w, kind.Kind, "a", 0, both{Euros: 5})
	_, err := add(t.Context(), w, "a", 1)
	require.ErrorIs(t, err, entity.ErrStartFailed)
	require.ErrorContains(t, err, "the stored field Euros would be lost")

	entitytest.SetEarlierState(w, kind.Kind, "a", 0, both{Cents: 5})
	cents, err := add(t.Context(), w, "a", 1)
	require.NoError(t, err)
	require.Equal(t, 6, cents)
}

func TestWorldMigratesEarlierState(t *testing.T) {
	t.Parallel()
	kind, add := centsType(entity.Migrations{0: entity.Migrate(toCents)})
	w := entitytest.New(t)
	entitytest.SetEarlierState(w, kind.Kind, "a", 0, inEuros{5})
	require.Equal(t, inCents{500}, entitytest.State(w, kind, "a"))
	_, err := add(t.Context(), w, "a", 1)
	require.NoError(t, err)
	require.Equal(t, inCents{501}, entitytest.State(w, kind, "a"))
}

func TestInvalidMigrationsAreRefused(t *testing.T) {
	t.Parallel()
	toAtom := entity.Migrate(func(inEuros) (etf.Atom, error) { return "", nil })
	for want, migrations := range map[string]entity.Migrations{
		"version 0 is empty":        {0: entity.Migrate[inEuros, inCents](nil)},
		"version 2 would never run": {2: entity.Migrate(toCents)},
		"version 1 returns a etf":   {1: toAtom},
		"version 0 returns a etf":   {0: toAtom, 1: entity.Migrate(toCents)},
	} {
		kind, add := centsType(migrations)
		kind.Version = 2
		_, err := paxoskv.Start(t.Context(), "refused@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Entities(kind))
		require.ErrorIs(t, err, paxoskv.ErrRefused)
		require.ErrorContains(t, err, want)
		_, err = add(t.Context(), entitytest.New(t), "a", 1)
		require.ErrorIs(t, err, entity.ErrStartFailed)
		require.ErrorContains(t, err, want)
	}
	require.Panics(t, func() { centsKind(entity.Migrations{0: {}}).Host() })
}

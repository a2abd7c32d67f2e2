package entitytest

import (
	"fmt"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
)

// State returns a copy of an entity's saved state, or the zero S if it has none. It loads and
// migrates the state as a host does, and fails the test if that fails.
func State[S any](w *World, t *entity.Type[S], id string) (state S) {
	w.t.Helper()
	a, codec := address{t.Name, id}, statemerge.Codec{Mode: statemerge.Elixir}
	if err := w.read(a).load(&codec, statemerge.NewSchema(t.Version, t.Migrations), &state); err != nil {
		w.t.Fatal(a.wrap(err))
	}
	return state
}

// SetState replaces an entity's saved state, and keeps its alarm. The next request loads it.
func SetState[S any](w *World, t *entity.Type[S], id string, state S) {
	w.t.Helper()
	SetEarlierState(w, t.Kind, id, t.Version, state)
}

// SetEarlierState is [SetState] for a state that earlier code has saved, with a version up to that
// of the kind. The next request migrates it:
//
//	entitytest.SetEarlierState(w, Accounts.Kind, "ann", 0, accountV0{Euros: 5})
func SetEarlierState[Old any](w *World, kind entity.Kind, id string, version uint64, state Old) {
	w.t.Helper()
	a := address{kind.Name, id}
	encoded, err := statemerge.Elixir.Encode(&state)
	if version > kind.Version {
		err = fmt.Errorf("cannot set a state of version %d, because the kind has %d; pass an earlier version", version, kind.Version)
	}
	if err != nil {
		w.t.Fatal(a.wrap(err))
	}
	w.update(a, func(r *record) { r.instance, r.state, r.version = nil, encoded, version })
}

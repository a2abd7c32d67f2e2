package entity_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// plantState stops the entity a, and replaces its state.
func (f *fixture) plantState(state string) {
	ctx := apptest.Context(f.t)
	require.NoError(f.t, entitytest.Stop(ctx, f.Node(0), f.Kind, "a"))
	_, err := f.Store(0).Set(ctx, f.key("a"), etf.Tuple{entitykey.Idle, rawTerm(f.t, state)})
	require.NoError(f.t, err)
}

func (f *fixture) checkState(want string) {
	f.t.Helper()
	require.Equal(f.t, term.Format(rawTerm(f.t, want)), term.Format(f.storedRecord("a").State))
}

// erasingKeeper is a keeper that erases its state for a cast.
type erasingKeeper struct{ keeper[wallet] }

func (*erasingKeeper) HandleCast(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	return entity.Erase(p)
}

func TestSaveKeepsUnknownFieldsUntilErase(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(erasingKeeper)})
	f.plantState(`#{'Balance'=>5,'Err'=>[],refund=>1}`)
	for range 2 {
		require.NoError(t, f.send(0, "a", wallet{}))
		f.checkState(`#{'Balance'=>0,'Err'=>[],refund=>1}`)
	}
	require.NoError(t, f.Cast(apptest.Context(t), f.Node(0), "a", nil))
	require.NoError(t, f.send(0, "a", wallet{}))
	f.checkState(`#{'Balance'=>0,'Err'=>[]}`)
}

func TestHandlerKeepsUnknownZerosUntilVersionRises(t *testing.T) {
	t.Parallel()
	for version, kept := range []string{",refund=>0", ""} {
		n := startNotes(t, uint64(version))
		n.plantState(`#{'__struct__'=>m,text=>"plain",next=>[],extra=>[],refund=>0}`)
		require.Equal(t, "plain", n.text())
		require.NoError(t, n.do(writeNote("typed", time.Time{})))
		n.checkState(`#{'__struct__'=>m,text=><<"typed">>,next=>[],extra=>[]` + kept + `}`)
	}
}

func TestStateWithBinaryKeysLoadsAndKeepsThem(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.plantState(`#{<<"text">>=><<"json">>,<<"next">>=>nil,<<"extra">>=>nil,<<"refund">>=>1}`)
	require.Equal(t, "json", n.text())
	require.NoError(t, n.do(writeNote("typed", time.Time{})))
	n.checkState(`#{<<"text">>=><<"typed">>,<<"next">>=>nil,<<"extra">>=>nil,<<"refund">>=>1}`)
}

func TestSaveFailsIfUnknownFieldsDoNotFit(t *testing.T) {
	t.Parallel()
	n, half := startNotes(t, 0), strings.Repeat("x", noteLimit/2)
	stored := `#{text=>"",next=>nil,extra=>nil,unknown=>"` + half + `"}`
	n.plantState(stored)
	err := n.do(writeNote(half, time.Now().Add(time.Hour)))
	require.ErrorIs(t, err, entity.ErrFailed)
	require.ErrorContains(t, err, "raise Version")
	n.checkState(stored)
}

func TestSaveThatWouldLoseFieldFails(t *testing.T) {
	t.Parallel()
	type order struct{ Item string }
	kind := &entity.Type[[]order]{Kind: entity.Kind{Name: "counters"}}
	rename := entity.Handle(kind, "rename", func(s *[]order, _ *entity.Context, item string) (any, error) {
		(*s)[0].Item = item
		return nil, nil
	})
	f := startWith(t, 1, kind.Kind, clusterOptions(0))
	f.supervise(0, kind.Host())
	const stored = `[#{'Item'=><<"a">>,unknown=>1}]`
	f.plantState(stored)
	pid := f.pid(0, "a")
	for range 2 {
		_, err := rename(apptest.Context(t), f.Node(0), "a", "b")
		require.ErrorIs(t, err, entity.ErrFailed)
		require.ErrorContains(t, err, "[].unknown")
		f.checkState(stored)
	}
	require.Equal(t, pid, f.pid(0, "a"))
}

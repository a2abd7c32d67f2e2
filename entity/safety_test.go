package entity_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// Each test of this file detects a mutant in tests/mutants, whatever the timing.

// owner returns the owner in the record of a running entity, which is {Pid, Token}.
func (f *fixture) owner(id string) etf.Tuple {
	f.t.Helper()
	e, err := f.Store(0).Get(f.t.Context(), f.key(id))
	require.NoError(f.t, err)
	return e.Value.(etf.Tuple)[0].(etf.Tuple)
}

// The record changes as by the claim of a successor, while the host still relies on its key, as
// after a long pause.
func TestInstanceCannotSaveOverAnotherClaim(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(counter)})
	f.call(0, "alice", add)
	successor := etf.Tuple{etf.Pid{Node: "successor@127.0.0.1", ID: 1, Creation: 1}, 1}
	_, err := f.Store(0).Update(t.Context(), f.key("alice"), func(paxoskv.Entry) (any, error) {
		return etf.Tuple{successor, 40}, nil
	})
	require.NoError(t, err)
	require.ErrorIs(t, f.send(0, "alice", add), paxoskv.ErrIndeterminate, "a stale instance has saved")
	require.Equal(t, 40, f.call(0, "alice", get))
}

func TestIndeterminateCallIsNotRepeated(t *testing.T) {
	t.Parallel()
	var deliveries atomic.Int32
	f := start(t, 2, entity.Kind{Actor: &counter{custom: func(*gen.ServerProcess, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		if deliveries.Add(1) == 1 {
			return nil, errors.New("crashed before the reply")
		}
		return true, gen.ServerStatusOK
	}}})
	id := f.idOn(0)
	for caller := range 2 {
		deliveries.Store(0)
		err := f.send(caller, id, custom)
		f.call(caller, id, get)
		require.EqualValues(t, 1, deliveries.Load(), "the call was delivered twice")
		require.ErrorIs(t, err, paxoskv.ErrIndeterminate)
	}
}

func TestCloseWaitsForSaveInTerminate(t *testing.T) {
	t.Parallel()
	f := start(t, 3, entity.Kind{Actor: new(counter)})
	id := f.idOn(0)
	f.call(0, id, bump)
	require.NoError(t, f.Store(0).Close())
	f.awaitHosts(1, 2)
	require.Equal(t, 1, f.call(1, id, get), "the increment was lost")
}

// The entity belongs on a new host, while its instance on the old one has yet to save.
func TestClaimWaitsForLiveOwner(t *testing.T) {
	t.Parallel()
	g := newGate(t)
	f := startWith(t, 2, entity.Kind{Actor: &counter{terminate: func(p *gen.ServerProcess, _ string) {
		if p.State.(*count).unsaved {
			g.pass()
		}
	}}}, paxoskvtest.Options{})
	var id string
	for _, id = range ids(100) {
		if shares([]string{id}, 0, 1)[1] == 1 {
			break
		}
	}
	f.host(0, f.Kind)
	f.call(0, id, bump)
	oldHost := f.owner(id)[0]
	f.host(1, f.Kind)
	g.awaitEntered(t)
	f.awaitHosts(1, 2)
	newHost := f.owner(f.idOn(1))[0]

	payload, err := term.Encode(get)
	require.NoError(t, err)
	reply := apptest.Spawn(t, f.Node(1)).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		return p.CallWithTimeout(newHost, etf.Tuple{etf.Atom("deliver"), etf.Atom("call"), []byte(id), []byte(payload), 60_000}, 60)
	})
	require.Equal(t, etf.Tuple{etf.Atom("moved"), oldHost}, reply, "the entity was claimed from a live host")
	g.open()
	require.Equal(t, 1, f.call(1, id, get))
}

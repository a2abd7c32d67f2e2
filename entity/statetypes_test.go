package entity_test

import (
	"math/big"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

type declined string

func (d declined) Error() string { return string(d) }

type wallet struct {
	Balance big.Int
	Err     error
}

// keeper loads its state as a T, and returns it for the request get. It saves a request that is a
// wallet, and for the request custom a wallet whose error cannot be decoded.
type keeper[T any] struct{ gen.Server }

func (*keeper[T]) Init(p *gen.ServerProcess, _ ...etf.Term) error { return entity.Load(p, new(T)) }

func (*keeper[T]) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	var w wallet
	if request == etf.Term(custom) {
		return true, entity.Save(p, wallet{Err: declined("a")})
	}
	if entity.Decode(request, &w) == nil {
		return true, entity.Save(p, &w)
	}
	state := new(T)
	return state, entity.Load(p, state)
}

func TestEntityStartsAfterEverySave(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: new(keeper[wallet])})
	want := wallet{Balance: *big.NewInt(7)}
	require.NoError(t, f.send(0, "a", want))
	first := f.pid(0, "a")
	require.ErrorIs(t, f.send(0, "a", custom), paxoskv.ErrIndeterminate)
	f.log.await(t, "field Err")
	apptest.WaitExit(t, f.Node(0), first)
	var got wallet
	require.NoError(t, f.Call(apptest.Context(t), f.Node(0), "a", get, &got))
	require.Equal(t, want, got)
}

func TestStateMayBeLoadedAsAnotherType(t *testing.T) {
	t.Parallel()
	type concrete struct{ Err declined }
	f := start(t, 1, entity.Kind{Actor: new(keeper[concrete])})
	require.NoError(t, f.send(0, "a", custom))
	var got concrete
	require.NoError(t, f.Call(apptest.Context(t), f.Node(0), "a", get, &got))
	require.Equal(t, concrete{"a"}, got)
}

// A claim replaces the owner in the record, and the new one may be longer.
func TestEntityWithLargestStateStartsOnAnyHost(t *testing.T) {
	t.Parallel()
	const limit = 4096
	var o paxoskvtest.Options
	o.Store.Limits.Value = limit
	f := startWith(t, 1, entity.Kind{Actor: new(keeper[[]byte])}, o)
	ctx, kv := apptest.Context(t), f.Store(0)
	former := entitykey.Owner{Pid: etf.Pid{Node: "a@b", ID: 1, Creation: 1}, Token: 1}
	state := make([]byte, limit)
	for {
		_, err := kv.Put(ctx, f.key("a"), etf.Tuple{former.Term(), state}, paxoskv.Mutable())
		if err == nil {
			break
		}
		require.ErrorIs(t, err, paxoskv.ErrTooLarge)
		state = state[1:]
	}
	require.Less(t, len(state), limit)

	f.host(0, f.Kind)
	f.awaitHosts(0, 1)
	var got []byte
	require.NoError(t, f.Call(ctx, f.Node(0), "a", get, &got))
	require.Equal(t, state, got)
	_, err := kv.Put(ctx, "no record", etf.Tuple{former.Term(), state})
	require.ErrorIs(t, err, paxoskv.ErrTooLarge)
}

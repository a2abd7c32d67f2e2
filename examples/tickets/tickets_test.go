package main

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// start starts three nodes that run the application beside the store.
func start(t *testing.T) *paxoskvtest.Cluster {
	return apptest.ClusterWith(t, 3, paxoskvtest.Options{Node: func(_ int, o *node.Options) {
		o.Applications = append(o.Applications, &tickets{})
	}})
}

func TestPartitionFreesSeatsOfIsolatedCallers(t *testing.T) {
	t.Parallel()
	c := start(t)
	first, second := apptest.Spawn(t, c.Node(0)), apptest.Spawn(t, c.Node(1))
	reserve := func(caller *apptest.Actor, at int) etf.Tuple {
		return caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
			return p.Call(gen.ProcessID{Name: "box_office", Node: c.Node(at).Name()}, etf.Tuple{etf.Atom("reserve"), 7})
		}).(etf.Tuple)
	}
	require.Equal(t, etf.Atom("ok"), reserve(first, 2)[0])
	require.Equal(t, failure("taken"), reserve(second, 1))

	c.Partition(0)
	expect.Eventually(t, "the seat is free", func() bool { return reserve(second, 1)[0] == etf.Atom("ok") })
	c.Heal()
	c.Restart(2)
	require.Equal(t, failure("taken"), reserve(first, 2))
}

func TestErlangProcessReservesSeatUntilItExits(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		c := start(t)
		erlang := beam.StartBeside(t, o, "shell@127.0.0.1", c.Cookie(), []node.Node{c.Node(0), c.Node(1), c.Node(2)})
		erlang.Eval(`Reserve = fun(Node, Seat) -> gen_server:call({box_office, Node}, {reserve, Seat}) end, Shell = self(),
			Customer = spawn(fun() -> Shell ! Reserve('node0@127.0.0.1', 7000000), receive leave -> ok end end),
			{ok, Token} = receive Reply -> Reply end`)
		awaitBoard := func(want string) {
			expect.Eventually(t, "the board shows "+want, func() (bool, any) {
				got := erlang.Eval("gen_server:call({board, 'node2@127.0.0.1'}, reserved)")
				return got == want, got
			})
		}
		require.Equal(t, "{error,taken}", erlang.Eval("Reserve('node1@127.0.0.1', 7000000)"))
		require.Equal(t, "{error,bad_request}", erlang.Eval("Reserve('node1@127.0.0.1', balcony)"))
		awaitBoard("[7000000]")

		erlang.Eval("Customer ! leave")
		awaitBoard("[]")
		require.Equal(t, "true", erlang.Eval("{ok, Next} = Reserve('node1@127.0.0.1', 7000000), Next > Token"))
	})
}

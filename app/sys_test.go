package app_test

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// pausingTree is a user's supervisor that embeds pauseuntil.Supervisor.
type pausingTree struct{ pauseuntil.Supervisor }

func (*pausingTree) Init(...etf.Term) (gen.SupervisorSpec, error) {
	return treeOf(sup.Bucket("jobs")).Init()
}

// orderedStockKind is a stock node with the option that docs/reference/ergo.md requires for Erlang
// peers.
var orderedStockKind = kind{stockKind.name, func(name string, port uint16, o node.Options) (node.Node, error) {
	apptest.KeepOrder(&o)
	return stockKind.start(name, port, o)
}}

func TestErlangInspectsServersAndSupervisors(t *testing.T) {
	t.Parallel()
	beam.Need(t, beam.Erlang)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		for _, k := range []kind{orderedStockKind, rawKind, dropInKind} {
			if k.name == stockKind.name && o.Release != "25" { // later releases reject ergo's handshake
				continue
			}
			t.Run(k.name, func(t *testing.T) {
				h := k.host(t, app.New(app.Options{Size: 1, InMemory: true}))
				h.store(t)
				h.spawn(t, "tree", &pausingTree{})
				e := beam.StartErlang(t, o, "erlang@127.0.0.1", beam.Network{Cookie: cookie, EPMDPort: ports.One(t)},
					"-dist_listen", "false", "-erl_epmd_port", fmt.Sprint(h.port))
				e.Eval("At = fun(Name) -> {Name, '%s'} end", h.Name())
				inspect(e)
				require.NoError(t, h.store(t).Err())
				require.Nil(t, h.ProcessByName("jobs.Proposer"))
			})
		}
	})
}

// inspect matches the results of OTP's functions, and finally stops the bucket jobs.
func inspect(e *beam.Node) {
	e.Eval("State = fun(S) -> case sys:get_state(S) of {ok, OnOTP25} -> OnOTP25; Map -> Map end end")
	for _, name := range []string{"PaxosKV.Proposer", "PaxosKV.Learner", "PaxosKV.Acceptor", "PaxosKV.Cluster", "PaxosKV.Monitor",
		"PaxosKV", "PaxosKV.Sup", "PaxosKV.ClusterSup", "jobs", "tree"} {
		e.Eval(`(fun(S) ->
			true = is_map(State(S)),
			{status, Pid, {module, gen_server}, [[], running, Parent, [], [{header, "Status for generic server " ++ _},
				{data, [{"Status", running}, {"Parent", Parent}, {"Logged events", []}]}, {data, [{"State", #{}}]} | _]]} = sys:get_status(S),
			true = is_map(State(Pid)),
			{error, {unknown_system_msg, _}} = sys:suspend(S),
			{error, {unknown_system_msg, _}} = sys:statistics(S, get),
			{'EXIT', {{unknown_system_msg, _}, _}} = catch sys:replace_state(S, fun(X) -> X end)
		end)(At('%s'))`, name)
	}
	e.Eval(`#{size := 1, quorum := true, members := [_]} = State(At('PaxosKV.Cluster')),
		#{bucket := jobs, watchers := 0} = State(At('jobs.Learner')),
		#{strategy := one_for_one, intensity := 10, period := 10} = State(At(jobs)),
		[{'jobs.Proposer', P, worker, [_]}, {'jobs.Learner', _, worker, _}, {'jobs.Acceptor', _, worker, _}] = supervisor:which_children(At(jobs)),
		{ok, 1} = gen_server:call(P, {put, k, 1, []}),
		[{specs, 2}, {active, 2}, {supervisors, 0}, {workers, 2}] = supervisor:count_children(At('PaxosKV.ClusterSup')),
		[{undefined, _, supervisor, _}] = supervisor:which_children(At(tree)),
		[{specs, 1}, {active, 1}, {supervisors, 1}, {workers, 0}] = supervisor:count_children(At(tree)),
		{error, unsupported} = supervisor:terminate_child(At(jobs), 'jobs.Proposer'),
		ergo = supervisor:get_callback_module(At(jobs)),
		ok = gen_server:stop(At(jobs), normal, 30000)`)
}

func TestSystemMessageStopsServer(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n := apptest.Store(t)
	a, server := apptest.Spawn(t, n), n.ProcessByName(toProposer)
	ref := a.MakeRef()
	require.NoError(t, a.Send(toProposer, tuple{atom("system"), tuple{a.Self(), ref}, tuple{atom("terminate"), atom("normal")}}))
	require.Equal(t, tuple{ref, atom("ok")}, expect.Receive(t, "the reply", a.Messages))
	apptest.WaitExit(t, n, server.Self())
}

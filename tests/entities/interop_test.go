package entities

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

const elixirAccount = `
	defmodule Account do
		use GenServer
		alias PaxosKV.Client.Entity

		def init(_id), do: {:ok, Entity.load(0)}

		def handle_call(:add, _from, count) do
			:ok = Entity.save(count + 1)
			{:reply, count + 1, count + 1}
		end
	end`

// A Go spare and an Elixir client each host one kind, and route the other. They are not connected
// until one calls the other.
func TestGoAndElixirCallEachOther(t *testing.T) {
	beam.Need(t, beam.Erlang, beam.Elixir)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	g, iex := startSpare(t, "go", nodes, network, expect.Silence), startElixir(t, nodes, network)
	iex.Eval("%s", elixirAccount)
	iex.Eval("{:ok, _} = Supervisor.start_link([{PaxosKV.Client.Entity, name: :accounts, module: Account}, " +
		"{PaxosKV.Client.Entity, name: :counters}], strategy: :one_for_one)")
	g.host("accounts", options{routeOnly: true})
	g.host("counters", options{})

	accounts := scene{T: t, caller: g, kind: "accounts"}
	accounts.call("alice", "add").returns("{ok,1}")
	iex.Eval("Node.disconnect(:%q)", g.name())
	beam.Evals(t, iex, [][2]string{
		{`PaxosKV.Client.Entity.call(:counters, "alice", :add, 60_000)`, "{:ok, 1}"},
		{`PaxosKV.Client.Entity.cast(:counters, "alice", :add, 60_000)`, ":ok"},
		{`PaxosKV.Client.Entity.call(:counters, "alice", %{name: "Zoë", tags: [:a, nil]}, 60_000)`, `{:ok, %{name: "Zoë", tags: [:a, nil]}}`},
		{`{:ok, pid} = PaxosKV.Client.Entity.start(:counters, "alice", 60_000); GenServer.call(pid, :node, 60_000)`, `:"go@127.0.0.1"`},
	})

	// A node without the client reaches both kinds through both nodes.
	plain := beam.StartErlang(t, otp27, "plain@127.0.0.1", network)
	for kind, count := range map[string]int{"accounts": 1, "counters": 2} {
		for i, through := range []string{g.name(), iex.Name} {
			require.Equal(t, fmt.Sprintf("{ok,%d}", count+i+1),
				plain.Eval(`gen_server:call({%s, '%s'}, {call, <<"alice">>, add, 60000}, infinity)`, kind, through))
		}
	}
}

// startSpare starts a Go node that joins a cluster, and finds Erlang nodes through EPMD. It has the
// default size, because with a size of 1 it could form a cluster of its own before it connects.
func startSpare(t *testing.T, name string, members []*cluster.Node, network beam.Network, silence time.Duration) *goDriver {
	log := slog.New(slog.DiscardHandler)
	o := node.Options{Applications: []gen.ApplicationBehavior{app.New(app.Options{InMemory: true, Logger: log})}}
	o.System.DisableAnonMetrics = true
	wire, n, err := dist.Start(t.Context(), name+"@127.0.0.1", o,
		dist.Options{Cookie: network.Cookie, EPMD: dist.EPMD{Port: network.EPMDPort, NoServe: true}, Silence: silence, Log: log})
	require.NoError(t, err)
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	t.Cleanup(func() { _ = kv.Close() })
	for _, m := range members {
		expect.Eventually(t, name+" connects to "+m.Name, func() (bool, any) { // a handshake may time out under load
			err := wire.Connect(m.Name)
			return err == nil, err
		})
	}
	return newGoDriver(t, n)
}

// startElixir starts a node with both clients.
func startElixir(t *testing.T, members []*cluster.Node, network beam.Network) *beam.Node {
	iex := beam.StartElixir(t, otp25, "iex@127.0.0.1", network)
	iex.Eval("Enum.each(Path.wildcard(%q), &Code.append_path/1)", otp25.Output(t, erlclient.MixLibs)+"/*/ebin")
	iex.Eval("Application.put_all_env([paxos_kv: [nodes: [:%q]]], persistent: true)", members[0].Name)
	iex.Eval("{:ok, _} = Application.ensure_all_started(:paxos_kv)")
	return iex
}

// competitor is a node that can run the singleton of testdata/single.erl.
type competitor struct {
	name            string
	standBy, resign func()
	// token returns that of its instance, or 0. finds returns the node on which it finds the
	// singleton.
	token func() uint64
	finds func() string
}

// The singleton passes through all three nodes, and returns to the released client.
func TestGoErlangAndReleasedClientCompeteForSingleton(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	r := release.Build(t)
	s := startStore(t)
	released := erlangCompetitor(s.startErlang(t, otp25, r.Source+"/clients/erlang/paxos_kv", "released"))
	all := []competitor{released, goCompetitor(t, s.goMember(t, 1)),
		erlangCompetitor(s.startErlang(t, otp25, erlclient.Source, "current"))}
	released.standBy()
	running, token := awaitWinner(t, all)
	for _, other := range all[1:] {
		other.standBy()
	}
	winners := []string{running.name}
	for round := range 3 {
		if round == 2 {
			released.standBy()
		}
		running.resign()

		previous := token
		running, token = awaitWinner(t, all)
		require.Greater(t, token, previous)
		winners = append(winners, running.name)
	}
	require.ElementsMatch(t, []string{all[0].name, all[1].name, all[2].name, released.name}, winners)
}

// awaitWinner waits until all nodes find the singleton on one of them, and checks that no other
// runs it.
func awaitWinner(t *testing.T, all []competitor) (winner competitor, token uint64) {
	t.Helper()
	expect.Eventually(t, "a node runs the singleton", func() bool {
		i := slices.IndexFunc(all, func(c competitor) bool { return c.token() != 0 })
		winner = all[max(i, 0)]
		return i >= 0
	})
	for _, c := range all {
		expect.Eventually(t, c.name+" finds it on "+winner.name, func() (bool, any) {
			found := c.finds()
			return found == winner.name, found
		})
		require.Equal(t, c.name == winner.name, c.token() != 0, c.name)
	}
	return winner, winner.token()
}

func erlangCompetitor(e *erlangDriver) competitor {
	e.LoadErlang("../testdata/single.erl")
	return competitor{
		name:    e.Name,
		standBy: func() { e.Eval("single:supervise()") },
		resign:  func() { e.Eval("single:stop()") },
		token: func() uint64 {
			return uint64(e.number("case single:here() of none -> 0; _ -> element(1, single:here()) end"))
		},
		finds: func() string { return strings.Trim(e.Eval("catch node(paxos_kv_singleton:whereis_name(single))"), "'") },
	}
}

func goCompetitor(t *testing.T, g *goDriver) competitor {
	s := &scene{T: t, caller: g, kind: "single"}
	finds := func() string {
		pid, _ := g.cluster.Store(g.index).WhereisSingleton(apptest.Context(t), s.singletonName()) // zero while there is none
		return string(pid.Node)
	}
	token := func() uint64 {
		if g.passes(inInit, s.kind) == g.passes(inTerminate, s.kind) {
			return 0
		}
		s.awaitSingleton(g)
		return s.ask("token").number()
	}
	resign := func() {
		s.resign(g)
		s.awaitPasses(g, inTerminate, s.kind, 1)
	}
	return competitor{name: g.name(), standBy: func() { s.standBy(g) }, resign: resign, token: token, finds: finds}
}

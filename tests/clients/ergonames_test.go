package clients

import (
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// ergoServer is the Go counterpart of the servers in testdata/named.erl and testdata/single.erl.
type ergoServer struct{ gen.Server }

func (*ergoServer) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return etf.Atom("go"), gen.ServerStatusOK
}

func TestGoAndErlangShareNamesAndSingletons(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		c, e := startBesideErgo(t, o, erlclient.Source)
		useHandWrittenKeys(t, c, e)
		share(t, c, e)
	})
}

// useHandWrittenKeys checks the client with keys that a Go program has written without Register or
// Singleton.
func useHandWrittenKeys(t *testing.T, c *paxoskvtest.Cluster, e *beam.Node) {
	ctx, actor := apptest.Context(t), apptest.Spawn(t, c.Node(1))
	_, err := c.Store(1).Lock(ctx, etf.Tuple{etf.Atom("paxos_kv_singleton"), 1})
	require.NoError(t, err)
	_, err = c.Store(1).Put(ctx, etf.Tuple{etf.Atom("paxos_kv_names"), 1}, etf.Tuple{actor.Self(), actor.Self()}, paxoskv.TiedToPID(actor.Self()))
	require.NoError(t, err)
	beam.Evals(t, e, [][2]string{
		{"paxos_kv_singleton:whereis_name(1)", "undefined"},
		{"paxos_kv_names:unregister_name(1)", "ok"},
		{"paxos_kv_names:whereis_name(1)", "undefined"},
	})
	require.True(t, actor.IsAlive())
}

func TestGoAndReleasedErlangClientShareNamesAndSingletons(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	r := release.Build(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		c, e := startBesideErgo(t, o, r.Source+"/clients/erlang/paxos_kv")
		share(t, c, e)
	})
}

// startBesideErgo runs the client in source beside a cluster of ergo nodes.
func startBesideErgo(t *testing.T, o beam.OTP, source string) (*paxoskvtest.Cluster, *beam.Node) {
	c := apptest.Cluster(t, 3)
	e := beam.StartBeside(t, o, "client@127.0.0.1", c.Cookie(), []node.Node{c.Node(0), c.Node(1), c.Node(2)},
		"-pa", o.BuildClient(t, source)+"/ebin", "-paxos_kv", "nodes", "['node0@127.0.0.1']", "-kernel", "logger_level", "none")
	require.Equal(t, "{ok,[paxos_kv]}", e.Eval("application:ensure_all_started(paxos_kv)"))
	e.LoadErlang("../testdata/named.erl")
	e.LoadErlang("../testdata/single.erl")
	return c, e
}

func share(t *testing.T, c *paxoskvtest.Cluster, e *beam.Node) {
	caller := apptest.Spawn(t, c.Node(2))
	call := func(pid etf.Pid, request etf.Atom) etf.Term {
		return caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { return p.Call(pid, request) })
	}
	shareNames(t, c, e, call)
	shareSingleton(t, c, e, call)
}

func shareNames(t *testing.T, c *paxoskvtest.Cluster, e *beam.Node, call func(etf.Pid, etf.Atom) etf.Term) {
	ctx, name := apptest.Context(t), etf.Atom("cache")
	actor, err := c.Node(1).Spawn("", gen.ProcessOptions{}, &ergoServer{})
	require.NoError(t, err)
	require.NoError(t, c.Store(1).Register(ctx, name, actor.Self()))
	beam.Evals(t, e, [][2]string{
		{"gen_server:call({via, paxos_kv_names, cache}, who)", "go"},
		{"{error, {already_started, Actor}} = named:start(cache), node(Actor)", "'node1@127.0.0.1'"},
		{"paxos_kv_names:unregister_name(cache)", "ok"},
		{"paxos_kv_names:whereis_name(cache)", "undefined"},
		{"gen_server:call(Actor, who)", "go"},
		{"{ok, Server} = named:start(cache), ok", "ok"},
	})

	server, err := c.Store(2).Whereis(ctx, name)
	require.NoError(t, err)
	require.Equal(t, etf.Tuple{name, server}, call(server, "who"))
	require.ErrorIs(t, c.Store(1).Register(ctx, name, actor.Self()), paxoskv.ErrNameTaken)
	require.NoError(t, c.Store(2).Unregister(ctx, name))
	beam.Evals(t, e, [][2]string{
		{"paxos_kv_names:whereis_name(cache)", "undefined"},
		{"is_process_alive(Server)", "true"},
		{"paxos_kv_names:register(cache, Actor)", "ok"}, // Erlang names a Go process
	})

	found, err := c.Store(0).Whereis(ctx, name)
	require.NoError(t, err)
	require.Equal(t, actor.Self(), found)
	require.NoError(t, c.Store(0).Unregister(ctx, name))
	require.NoError(t, c.Store(1).Register(ctx, name, actor.Self()))
	actor.Kill()
	beam.AwaitEval(t, e, "paxos_kv_names:whereis_name(cache)", "undefined")
}

func shareSingleton(t *testing.T, c *paxoskvtest.Cluster, e *beam.Node, call func(etf.Pid, etf.Atom) etf.Term) {
	const ask = "catch gen_server:call({via, paxos_kv_singleton, single}, rev)"
	name := etf.Atom("single")
	standBy := func() gen.Process {
		child := sup.Singleton(name, func(uint64) gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Child: &ergoServer{}} })
		keeper, err := c.Node(1).Spawn("", child.Options, child.Child)
		require.NoError(t, err)
		return keeper
	}
	keeper := standBy()
	beam.AwaitEval(t, e, ask, "go")
	require.Equal(t, "ok", e.Eval("single:supervise()"))
	beam.Evals(t, e, [][2]string{
		{ask, "go"},
		{"single:here()", "none"},
		{"rpc:call('node1@127.0.0.1', erlang, node, [])", "{badrpc,notsup}"},
	})

	require.NoError(t, keeper.Exit("shutdown"))
	var instance etf.Pid
	expect.Eventually(t, "Erlang takes over", func() (bool, any) {
		var err error
		instance, err = c.Store(2).WhereisSingleton(apptest.Context(t), name)
		return string(instance.Node) == e.Name, err
	})
	require.Len(t, call(instance, "rev"), 3)
	expect.Eventually(t, "the report for the status page has its node", func() (bool, any) {
		singletons := report.Of(bucket.OfNode(c.Node(2))).Singletons
		return slices.Contains(singletons, status.Singleton{Name: "single", Node: e.Name}), singletons
	})

	standBy()
	e.Kill()
	expect.Eventually(t, "Go takes over", func() (bool, any) {
		var err error
		instance, err = c.Store(2).WhereisSingleton(apptest.Context(t), name)
		return string(instance.Node) == c.Node(1).Name(), err
	})
	require.Equal(t, etf.Atom("go"), call(instance, "rev"))
}

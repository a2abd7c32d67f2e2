package clients

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// waiterEval defines Wait(Key, Tag), which starts a process that waits for a lock, reports it, and
// unlocks it, and Got(), which returns the next such tag.
const waiterEval = `Me = self(),
Wait = fun(Key, Tag) -> spawn(fun() -> {ok, L} = paxos_kv:lock(Key, [{timeout, infinity}]), Me ! {got, Tag}, paxos_kv:unlock(L) end) end,
Got = fun() -> receive {got, Tag} -> Tag after 30000 -> nothing end end, ok`

// A lock, a name and a singleton keep their entries when the node that serves them fails, and a
// waiter still gets its turn.
func TestErlangHoldersSurviveFailover(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	for i, strike := range []string{"kill", "pause"} {
		t.Run(strike, func(t *testing.T) {
			t.Parallel()
			_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
			e := erlclient.Start(t, beam.All()[i], "holds@127.0.0.1", network, nodes[0])
			e.LoadErlang("../testdata/single.erl")
			beam.AwaitEval(t, e, "length(nodes(connected))", "3")
			e.Eval("%s", waiterEval)
			e.Eval("ok = single:supervise(), ok = paxos_kv_names:register(name, self()), " +
				"{ok, Lock} = paxos_kv:lock(l), {ok, Released, Rev} = paxos_kv:lock(r, [rev]), unlink(Released), Ref = monitor(process, Released), Wait(l, waiter), ok")
			runs(t, []*beam.Node{e})
			const entries = "{whereis(single), [paxos_kv:get(K, [rev]) || K <- [l, {paxos_kv_names, name}, {paxos_kv_singleton, single}]]}"
			before := e.Eval(entries)

			undo := erlclient.Strike(t, nodes, erlclient.Used(t, e, nodes), strike)
			// Each holder has subscribed on another node when it monitors a relay, which that node
			// monitors too.
			beam.AwaitEval(t, e, "[length([P || {process, P} <- element(2, process_info(L, monitors)), is_pid(P), "+
				"{monitored_by, By} <- [process_info(P, monitored_by)], lists:member(L, By), P =/= self(), [B || B <- By, node(B) =/= node()] =/= []]) || L <- [Lock, Released]]", "[1,1]")
			undo()
			require.Equal(t, before, e.Eval(entries))
			require.Equal(t, "{lost,erased}", e.Eval("ok = paxos_kv:release(r, Rev), "+
				"receive {'DOWN', Ref, process, _, {What, r, Rev, Why}} -> {What, Why} after 30000 -> nothing end"))
			require.Equal(t, "{true,ok,waiter}", e.Eval("{is_process_alive(Lock), paxos_kv:unlock(Lock), Got()}"))
			e.Eval("{ok, _, Name} = paxos_kv:get({paxos_kv_names, name}, [rev]), ok = paxos_kv:release({paxos_kv_names, name}, Name)")
			beam.AwaitEval(t, e, "paxos_kv_names:whereis_name(name) =:= self()", "true")
		})
	}
}

// Waiters get a lock in their order of arrival, before a later request of its holder.
func TestErlangLockIsFair(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "fair@127.0.0.1", network, nodes[0])
	e.Eval("%s", waiterEval)
	e.Eval("{ok, Lock} = paxos_kv:lock(l), ok")
	for tag := range 5 {
		e.Eval("put(waiter, Wait(l, %d))", tag)
		// The store monitors the process of a request that has waited for a while.
		beam.AwaitEval(t, e, "[by_store || {_, Ms} <- [process_info(get(waiter), monitors)], {process, L} <- Ms, "+
			"P <- element(2, process_info(L, monitored_by)), node(P) =/= node()]", "[by_store]")
	}
	require.Equal(t, "[0,1,2,3,4,again]", e.Eval("ok = paxos_kv:unlock(Lock), Wait(l, again), [Got() || _ <- lists:seq(1, 6)]"))
}

// sharesLocksAndNames checks that two clients exclude each other, and find each other's names and
// singletons.
func sharesLocksAndNames(t *testing.T, a, b *beam.Node) {
	t.Helper()
	for _, e := range []*beam.Node{a, b} {
		e.LoadErlang("../testdata/named.erl")
		e.LoadErlang("../testdata/single.erl")
		e.Eval("%s", waiterEval)
	}
	for i, two := range [][2]*beam.Node{{a, b}, {b, a}} {
		holder, other := two[0], two[1]
		holder.Eval("{ok, Lock} = paxos_kv:lock(%d), {ok, _} = named:start(%[1]d), ok", i)
		require.Equal(t, "{error,never_free}", holder.Eval("paxos_kv:lock(%d)", i))
		require.Equal(t, "{error,locked}", other.Eval("Wait(%d, other), paxos_kv:try_lock(%[1]d)", i))
		require.Equal(t, "ok", holder.Eval("paxos_kv:unlock(Lock)"))
		require.Equal(t, "other", other.Eval("Got()"))

		require.Equal(t, "'"+holder.Name+"'", other.Eval("named:who(%d)", i))
		require.Equal(t, "already_started", other.Eval("element(1, element(2, named:start(%d)))", i))
		require.Equal(t, "{ok,ok}", other.Eval("{paxos_kv_names:unregister_name(%d), element(1, named:start(%[1]d))}", i))
		require.Equal(t, "'"+other.Name+"'", holder.Eval("named:who(%d)", i))

		if i == 0 {
			holder.Eval("ok = single:supervise()")
		}
		beam.AwaitEval(t, holder, "single:here() =/= none", "true")
		require.Equal(t, holder.Eval("single:here()"), other.Eval("gen_server:call({via, paxos_kv_singleton, single}, rev)"))
		other.Eval("ok = single:supervise()")
		holder.Eval("single:stop()")
	}
}

// A released client works beside the current one.
func TestReleasedErlangClientSharesLocksAndNames(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	r := release.Build(t)
	source, o := r.Source+"/clients/erlang/paxos_kv", beam.All()[0]
	_, nodes, network := erlclient.StartCluster(t)
	old := beam.StartErlang(t, o, "old@127.0.0.1", network, "-pa", o.BuildClient(t, source)+"/ebin", "-paxos_kv", "nodes", erlclient.List(nodes[1:2]))
	old.Eval("{ok, _} = application:ensure_all_started(paxos_kv), ok")
	sharesLocksAndNames(t, old, erlclient.Start(t, o, "new@127.0.0.1", network, nodes[0]))
}

// The current client works with a released node, so clients may be upgraded first.
func TestErlangClientUsesReleasedNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	r := release.Build(t)
	nodes, network, _ := release.StartNode(t, r)
	network.Silence = expect.Silence // the released node has the default
	a, b := erlclient.StartNaming(t, nodes, network)
	sharesLocksAndNames(t, a, b)
	beam.AwaitEval(t, a, "is_pid(paxos_kv_cached:whereis_name(0))", "true")

	beam.Evals(t, a, [][2]string{
		{"paxos_kv:once(first, fun() -> a end)", "{ok,a}"},
		{"{ok, _} = paxos_kv:lock({once, late}), [{ok, _} = paxos_kv:put({config, c, N}, N) || N <- [1, 3]], ok", "ok"},
		{"{ok, C} = paxos_kv_config:start_link(c), {ok, New} = paxos_kv_config:start_link(new), [paxos_kv_config:latest(P) || P <- [C, New]]",
			"[{ok,3},{error,not_found}]"},
	})
	beam.Evals(t, b, [][2]string{
		{"paxos_kv:once(first, fun() -> b end)", "{ok,a}"},
		{"spawn(fun() -> Me ! {got, paxos_kv:once(late, fun() -> b end, [{timeout, infinity}])} end), {ok, there} = paxos_kv:put(late, there), Got()", "{ok,there}"},
		{"[paxos_kv_config:update(element(2, paxos_kv_config:start_link(K)), fun(Latest) -> Latest end) || K <- [c, new]]",
			"[{ok,{ok,3}},{ok,{error,not_found}}]"},
	})
	beam.AwaitEval(t, a, "[paxos_kv_config:latest(P) || P <- [C, New]]", "[{ok,{ok,3}},{ok,{error,not_found}}]")
}

// A Go program may put the key of a singleton or a name itself, with a value of its own.
func TestErlangClientAcceptsKeysPutByGo(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "mixed@127.0.0.1", network, nodes[0])
	actor := nodes[1].Spawn()
	for i, value := range []any{etf.Atom(nodes[1].Name), etf.Tuple{1, 2}, actor} {
		cluster.Put(t, nodes[1], etf.Tuple{cluster.Atom("paxos_kv_singleton"), i}, value, cluster.Options{PIDs: cluster.PIDs(actor)})
	}
	cluster.Put(t, nodes[1], etf.Tuple{cluster.Atom("paxos_kv_names"), cluster.Atom("go")}, etf.Tuple{actor, actor}, cluster.Options{PIDs: cluster.PIDs(actor)})
	beam.Evals(t, e, [][2]string{
		{"[paxos_kv_singleton:whereis_name(Name) || Name <- [0, 1]]", "[undefined,undefined]"},
		{"Actor = paxos_kv_names:whereis_name(go), gen_server:call({via, paxos_kv_singleton, 2}, hello)", "probe"},
		{"{paxos_kv_names:unregister_name(go), paxos_kv_names:whereis_name(go)}", "{ok,undefined}"},
		{"gen_server:call(Actor, hello)", "probe"},
	})
}

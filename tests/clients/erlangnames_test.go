package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// namingNodes are nodes of two OTP releases, with the client and some servers to be
// registered.
func namingNodes(t *testing.T) (a, b *beam.Node) {
	t.Helper()
	_, nodes, network := erlclient.StartCluster(t)
	return erlclient.StartNaming(t, nodes, network)
}

// A server is started under a name that a server on another node has: it learns who has
// the name. After the end of that one, for whatever reason, it can have the name.
func TestErlangNameIsFreedWhenItsServerExits(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	a, b := namingNodes(t)
	for name, end := range map[string]string{
		"stops":  "gen_server:call({via, paxos_kv_names, stops}, stop)",
		"fails":  "gen_server:cast({via, paxos_kv_names, fails}, stop)",
		"killed": "true = exit(paxos_kv_names:whereis_name(killed), kill), ok",
		"given":  "paxos_kv_names:unregister_name(given)",
		"sent":   "is_pid(paxos_kv_names:send(sent, {'$gen_cast', stop})), ok",
	} {
		require.Equal(t, "ok", a.Eval("element(1, named:start(%s))", name), name)
		for _, e := range []*beam.Node{a, b} {
			require.Equal(t, "'"+a.Name+"'", e.Eval("named:who(%s)", name), name)
			require.Equal(t, "{error,already_started,'"+a.Name+"'}",
				e.Eval("(fun({error, {What, Pid}}) -> {error, What, node(Pid)} end)(named:start(%s))", name), name)
		}
		require.Equal(t, "ok", b.Eval("%s", end), name)
		beam.AwaitEval(t, b, "element(1, named:start("+name+"))", "ok")
		for _, e := range []*beam.Node{a, b} {
			require.Equal(t, "'"+b.Name+"'", e.Eval("named:who(%s)", name), name)
		}
	}
	// A server that fails to start leaves its name free.
	require.Equal(t, "{error,asked}", a.Eval("named:start({fails, 1})"))
	require.Equal(t, "undefined", b.Eval("paxos_kv_names:whereis_name({fails, 1})"))
	require.Equal(t, "yes", b.Eval("paxos_kv_names:register_name({fails, 1}, self())"))
	// As for a supervisor: the name of a server that has just ended is free.
	require.Equal(t, "[ok]", b.Eval("lists:usort([element(1, named:restart(given)) || _ <- lists:seq(1, 50)])"))
	require.Equal(t, "{badarg,{nobody,hello}}", b.Eval("try paxos_kv_names:send(nobody, hello) catch exit:R -> R end"))
	// The names of a node are erased when it ends.
	b.Kill()
	beam.AwaitEval(t, a, "element(1, named:start(given))", "ok")
}

// A name is erased when its process exits, whichever node registered it.
func TestErlangNameIsTiedToRemoteProcess(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	a, b := namingNodes(t)
	b.Eval("Far = spawn(fun() -> receive stop -> ok end end), true = register(far, Far), ok")
	a.Eval("Far = erpc:call('%s', erlang, whereis, [far]), ok", b.Name)
	require.Equal(t, "ok", a.Eval("paxos_kv_names:register(far, Far)"))
	rev := func() string { return b.Eval("element(3, paxos_kv:get({paxos_kv_names, far}, [rev]))") }
	first := rev()
	a.Eval("erlang:disconnect_node('%s')", b.Name)
	require.Equal(t, "{error,{taken,true}}", a.Eval("case paxos_kv_names:register(far, self()) of {error, {taken, P}} -> {error, {taken, P =:= Far}}; R -> R end"))
	a.Eval("application:stop(paxos_kv), application:start(paxos_kv)")
	require.Equal(t, "true", a.Eval("Far =:= paxos_kv_names:whereis_name(far)"))
	a.Kill()
	require.Equal(t, "true", b.Eval("Far =:= paxos_kv_names:whereis_name(far)"))
	require.Equal(t, first, rev(), "it was never lost")
	b.Eval("Far ! stop")
	beam.AwaitEval(t, b, "paxos_kv_names:whereis_name(far)", "undefined")
	require.Equal(t, "{error,invalid_value}", b.Eval("paxos_kv_names:register(far, Far)"), "it has ended")
	b.Eval("application:stop(paxos_kv)")
	require.Equal(t, "{error,not_started}", b.Eval("paxos_kv_names:register(far, self())"))
}

// A name is also tied to a process of a node without the client, and any client can unregister it.
func TestErlangNameIsTiedToProcessWithoutClient(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := erlclient.StartNaming(t, nodes, network)
	for _, o := range beam.Ends() {
		plain := beam.StartErlang(t, o, "plain"+o.Release+"@127.0.0.1", network)
		plain.Eval("[true = register(P, spawn(fun() -> receive stop -> ok end end)) || P <- [far, given]], ok")
		far, given := "Far"+o.Release, "Given"+o.Release
		for _, e := range []*beam.Node{a, b} {
			e.Eval("[%s, %s] = [erpc:call('%s', erlang, whereis, [P]) || P <- [far, given]], ok", far, given, plain.Name)
		}
		require.Equal(t, "[ok,ok]", a.Eval("[paxos_kv_names:register(P, P) || P <- [%s, %s]]", far, given))
		require.Equal(t, "no", b.Eval("paxos_kv_names:register_name(%s, self())", far))

		require.Equal(t, "ok", b.Eval("paxos_kv_names:unregister_name(%s)", given))
		require.Equal(t, "ok", b.Eval("paxos_kv_names:register(%s, self())", given), "the first owner does not take it back")
		require.Equal(t, "true", plain.Eval("is_process_alive(whereis(given))"))

		a.Eval("application:stop(paxos_kv), application:start(paxos_kv)")
		require.Equal(t, "true", b.Eval("%s =:= paxos_kv_names:whereis_name(%[1]s)", far), "it does not need who registered it")
		plain.Eval("far ! stop")
		beam.AwaitEval(t, b, "paxos_kv_names:whereis_name("+far+")", "undefined")
		require.Equal(t, "{error,invalid_value}", b.Eval("paxos_kv_names:register(%s, %[1]s)", far), "it has ended")
	}
}

// The same holds for a process of a Go node.
func TestErlangNameIsTiedToGoProcess(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := erlclient.StartNaming(t, nodes, network)
	pid := nodes[1].Spawn()
	cluster.Put(t, nodes[1], cluster.Atom("pid"), pid)
	for _, e := range []*beam.Node{a, b} {
		e.Eval("{ok, Far} = paxos_kv:get(pid), ok")
	}
	beam.Evals(t, a, [][2]string{
		{"[paxos_kv_names:register(Name, Far) || Name <- [far, given, left, apart]]", "[ok,ok,ok,ok]"},
		{"paxos_kv_names:register_name(far, Far)", "no"},
		{"paxos_kv_names:unregister_name(given)", "ok"},
	})
	beam.Evals(t, b, [][2]string{
		{"paxos_kv_names:register(given, self())", "ok"},
		{"{error, {taken, Far}} = paxos_kv_names:register(far, self()), taken", "taken"},
		{"{ok, _, Rev} = paxos_kv:get({paxos_kv_names, far}, [rev]), ok", "ok"},
	})
	// The node that registered a name lives, but this one cannot reach it.
	beam.Evals(t, b, [][2]string{
		{"true = erlang:set_cookie('" + a.Name + "', another), erlang:disconnect_node('" + a.Name + "'), paxos_kv_names:unregister_name(apart)", "ok"},
		{"paxos_kv_names:register(apart, self())", "ok"},
	})
	beam.AwaitEval(t, a, "proplists:get_value(active, supervisor:count_children(paxos_kv_registrations))", "2")
	require.Equal(t, "true", b.Eval("self() =:= paxos_kv_names:whereis_name(apart)"))
	a.Kill()
	// The store has noticed: what is tied to that node goes.
	beam.AwaitEval(t, b, "paxos_kv:put({node, erlang:unique_integer()}, 1, [{node, '"+a.Name+"'}])", "{error,invalid_value}")
	beam.Evals(t, b, [][2]string{
		{"[Far =:= paxos_kv_names:whereis_name(Name) || Name <- [far, left]]", "[true,true]"},
		{"{ok, _, Rev} = paxos_kv:get({paxos_kv_names, far}, [rev]), same", "same"},
		{"paxos_kv_names:unregister_name(left)", "ok"},
		{"paxos_kv_names:register(left, self())", "ok"},
		{"gen_server:call({via, paxos_kv_names, far}, hello)", "probe"},
	})
	nodes[1].KillPID(pid)
	beam.AwaitEval(t, b, "paxos_kv_names:whereis_name(far)", "undefined")
	beam.AwaitEval(t, b, "[K || {ok, Keys} <- [paxos_kv:keys()], K <- Keys, element(1, K) =:= paxos_kv_registration]", "[]")
}

// Two nodes start servers under the same names at the same time: each name goes to one
// server.
func TestContendedErlangNameHasOneHolder(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	a, b := namingNodes(t)
	const count = 50
	starts := fmt.Sprintf("{Won, Lost} = lists:partition(fun(Name) -> ok =:= element(1, named:start(Name)) end, lists:seq(1, %d)), ok", count)
	expect.Together(func() { a.Eval("%s", starts) }, func() { b.Eval("%s", starts) })
	require.Equal(t, a.Eval("Won"), b.Eval("Lost"))
	require.Equal(t, a.Eval("Lost"), b.Eval("Won"))
	who := fmt.Sprintf("[named:who(Name) || Name <- lists:seq(1, %d)]", count)
	require.Equal(t, a.Eval("%s", who), b.Eval("%s", who))
}

// A node loses its connections to the store for a moment. Its names are erased, and each
// process that still runs gets its own name back.
func TestErlangNamesAreRegisteredAgainAfterReconnect(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	a, b := namingNodes(t)
	const count = 20
	names := fmt.Sprintf("lists:seq(1, %d)", count)
	for _, e := range []*beam.Node{a, b} {
		e.Eval("Holders = [begin {ok, Pid} = named:start({node(), Name}), Pid end || Name <- %s], "+
			"Held = fun() -> [case paxos_kv:get({paxos_kv_names, {node(), Name}}, [rev]) of {ok, {Pid, _}, Rev} -> {Pid, Rev}; _ -> none end || Name <- %[1]s] end, "+
			"Before = Held(), ok", names)
		require.Equal(t, "true", e.Eval("Holders =:= [Pid || {Pid, _} <- Before]"))
		expect.Eventually(t, "names are erased", func() (bool, any) {
			e.Eval("[erlang:disconnect_node(N) || N <- nodes(connected)], timer:sleep(100)")
			return e.Eval("Held() =/= Before") == "true", nil
		})
		beam.AwaitEval(t, e, "[Pid || {Pid, _} <- Held()] =:= Holders", "true")
		require.Equal(t, "true", e.Eval("lists:all(fun erlang:is_process_alive/1, Holders)"))
	}
}

// A node is stopped for so long that its name goes to a process of another node. When it
// continues, there are two processes: the first is ended and told why.
func TestErlangProcessExitsAfterLosingNameInPause(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network := startSuspectingCluster(t)
	a, b := erlclient.StartNaming(t, nodes, network)
	for _, two := range [][]*beam.Node{{a, b}, {b, a}} {
		first, second := two[0], two[1]
		first.Eval("{ok, Single} = named:start(single), Ref = monitor(process, Single), ok")
		first.Pause()
		beam.AwaitEval(t, second, "element(1, named:start(single))", "ok")
		first.Continue()
		require.Equal(t, "{name_conflict,single,'"+second.Name+"'}", first.Eval(
			"receive {'DOWN', Ref, process, _, {What, Name, Other}} -> {What, Name, node(Other)} after 30000 -> nothing end"))
		require.Equal(t, "'"+second.Name+"'", first.Eval("named:who(single)"))
		require.Equal(t, "ok", second.Eval("paxos_kv_names:unregister_name(single)"))
	}
}

package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// queued returns the expression that is true when the store monitors the lock process of a waiter,
// which is then queued.
func queued(waiter string) string {
	return "[queued || {_, Ms} <- [process_info(" + waiter + ", monitors)], {process, L} <- Ms, " +
		"P <- element(2, process_info(L, monitored_by)), node(P) =/= node()] =:= [queued]"
}

// reloadedClient is the build of other versions of the client's modules. Its output is the file
// versions, with the result of reload:compile/1.
var reloadedClient = beam.Build{
	Sources: []string{erlclient.Source + "/src", "../testdata/reload.erl"},
	Script: `erlc reload.erl
erl -noshell -eval 'Versions = reload:compile(filelib:wildcard("src/*.erl")),
	ok = file:write_file("out/versions", term_to_binary(Versions)), halt().'`,
}

// The client and the user's modules are replaced twice while everything that the client offers is
// in use, and again while the client is disconnected.
func TestErlangClientSurvivesCodeReloads(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "reloads@127.0.0.1", network, nodes...)
	for _, module := range []string{"reload", "named", "held"} {
		e.LoadErlang("../testdata/" + module + ".erl")
	}
	e.Eval("{ok, Compiled} = file:read_file(%q), ok", beam.All()[0].Output(t, reloadedClient)+"/versions")
	e.Eval("Versions = binary_to_term(Compiled) ++ reload:compile([code:which(M) || M <- [named, held]]), " +
		"[] = reload:unchanged(Versions), " +
		"Me = self(), Next = fun(Tag) -> receive {Tag, Value} -> Value after 30000 -> nothing end end, " +
		"Chosen = fun(W, Value) -> receive {paxos_kv, W, {chosen, _, _, Value, _}} -> ok after 30000 -> nothing end end, " +
		"ok = paxos_kv:wait_for_quorum(30000)")
	beam.AwaitEval(t, e, "length(nodes(connected))", "3")
	e.Eval(`{ok, Lock} = paxos_kv:lock(l), {ok, Named} = gen_server:start({via, paxos_kv_names, plain}, named, plain, []),
		{ok, Held} = held:start(held, []),
		{ok, Watch} = paxos_kv:watch(w), {ok, Presence} = paxos_kv:watch_presence(w),
		{ok, Config} = paxos_kv_config:start_link(c), ok = paxos_kv_config:subscribe(Config),
		{ok, v, Rev} = paxos_kv:put(ttl, v, [rev, {ttl_ms, 600000}]), {ok, Lost} = paxos_kv:lost(ttl, Rev),
		Once = fun(F) -> proc_lib:spawn(fun() -> Me ! {once, paxos_kv:once(o, F, [{timeout, infinity}])} end) end,
		Once(fun() -> Me ! {running, self()}, receive finish -> first end end), Running = Next(running), ok`)
	e.Eval("Second = Once(fun() -> second end), ok")
	beam.AwaitEval(t, e, queued("Second"), "true")
	for tag := range 3 {
		e.Eval("put(waiter, proc_lib:spawn(fun() -> {ok, L} = paxos_kv:lock(l, [{timeout, infinity}]), Me ! {got, %d}, paxos_kv:unlock(L) end))", tag)
		beam.AwaitEval(t, e, queued("get(waiter)"), "true")
	}
	// One keeper of the singleton runs it, and the other stands by.
	e.Eval(`Child = #{id => one, start => {gen_server, start_link, [named, one, []]}},
		Keepers = [element(2, paxos_kv_singleton:start_link(one, Child)) || _ <- [1, 2]],
		{ok, _} = paxos_kv_entity:start_link(kind, named, #{remember => true}),
		Who = fun() -> {catch gen_server:call({via, paxos_kv_singleton, one}, who), paxos_kv_entity:call(kind, <<"id">>, who, 30000)} end, ok`)
	const bothRun = "(fun({{one, _}, {ok, _}}) -> true; (Other) -> Other end)(Who())"
	beam.AwaitEval(t, e, bothRun, "true")
	// The holder of a lock answers system messages once it waits in the queue.
	e.Eval("[sys:get_state(Pid, 30000) || Keeper <- Keepers, Pid <- element(2, process_info(Keeper, links)), Pid =/= self()], ok")
	const cached = "paxos_kv_cached:whereis_name(plain) =:= Named andalso (catch ets:info(paxos_kv_cached, size))"
	beam.AwaitEval(t, e, cached, "1")
	const entries = "{Who(), [paxos_kv:get(K, [rev]) || K <- [l, {paxos_kv_names, plain}, {paxos_kv_names, held}, {paxos_kv_singleton, one}]]}"
	before := e.Eval(entries)

	reloadTwice := func() {
		for range 2 { // on a busy machine, both together take most of the timeout of one Eval
			e.Eval("reload:once(Versions)")
		}
	}
	e.Eval("reload:monitor_all()")
	reloadTwice()
	require.Equal(t, "[]", e.Eval("reload:casualties()"))
	require.Equal(t, before, e.Eval(entries))
	beam.AwaitEval(t, e, cached, "1") // the cache has a short lease of its own, and exits normally when that expires
	beam.Evals(t, e, [][2]string{
		{"{ok, 1} = paxos_kv:put(w, 1, [mutable]), Chosen(Watch, 1)", "ok"},
		{"{ok, x} = paxos_kv:put({config, c, 1}, x), receive {paxos_kv_config, c, x} -> ok after 30000 -> nothing end", "ok"},
		{"{held:next(held, 0), reload:casualties()}", "{nothing,[]}"},
		{"ok = paxos_kv:release(ttl, Rev), receive {paxos_kv, Lost, {lost, ttl, Rev, Why}} -> Why after 30000 -> nothing end", "erased"},
		{"Running ! finish, [Next(once), Next(once)]", "[{ok,first},{ok,first}]"},
		{"ok = paxos_kv:unlock(Lock), [Next(got) || _ <- [0, 1, 2]]", "[0,1,2]"},
		{`element(1, paxos_kv_entity:call(kind, <<"new">>, who, 30000))`, "ok"},
		{"{[Leader], [Standby]} = lists:partition(fun(K) -> supervisor:which_children(K) =/= [] end, Keepers), gen_server:stop(Leader)", "ok"},
	})
	beam.AwaitEval(t, e, "length(supervisor:which_children(Standby))", "1")

	// The watch is between two nodes, and the names are being reclaimed. One of them has a lease
	// that soon expires.
	e.Eval("{ok, Brief} = held:start(brief, [{silence, 5000}]), ok")
	e.Eval("Cookie = erlang:get_cookie(), erlang:set_cookie(another), [erlang:disconnect_node(N) || N <- nodes(connected)]")
	require.Equal(t, "lost", e.Eval("element(1, held:next(brief, 30000))"))
	reloadTwice()
	e.Eval("erlang:set_cookie(Cookie)")
	beam.Evals(t, e, [][2]string{
		{"element(1, held:next(brief, 30000))", "reclaimed"},
		{"{ok, 2, _} = paxos_kv:update(w, fun(_) -> 2 end), Chosen(Watch, 2)", "ok"},
		{"receive {paxos_kv, Presence, {updated, w, _, 2, _}} -> ok after 30000 -> nothing end", "ok"},
		{"{ok, y} = paxos_kv:put({config, c, 2}, y), receive {paxos_kv_config, c, y} -> ok after 30000 -> nothing end", "ok"},
	})
	beam.AwaitEval(t, e, "[paxos_kv_names:whereis_name(N) || N <- [plain, held, brief]] =:= [Named, Held, Brief]", "true")
	beam.AwaitEval(t, e, bothRun, "true")
	require.Equal(t, "true", e.Eval("is_process_alive(Standby)"))
}

// A host of entities and the monitor of a held name wait for the start of a watch, which takes
// seconds without a store.
func TestErlangServersSurviveReloadWhileStartingWatch(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	o := beam.All()[0]
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, o, "subscribes@127.0.0.1", network, nodes...)
	for _, module := range []string{"reload", "named", "held"} {
		e.LoadErlang("../testdata/" + module + ".erl")
	}
	e.Eval("{ok, Compiled} = file:read_file(%q), ok = paxos_kv:wait_for_quorum(30000)", o.Output(t, reloadedClient)+"/versions")
	beam.AwaitEval(t, e, "length(nodes(connected))", "3")
	e.Eval(`{ok, _} = held:start(held, [{silence, 5000}]), {ok, _, Rev} = paxos_kv:get({paxos_kv_names, held}, [rev], 30000),
		Cookie = erlang:get_cookie(), erlang:set_cookie(another)`)
	beam.AwaitEval(t, e, "[erlang:disconnect_node(N) || N <- nodes(connected)]", "[]")
	require.Equal(t, "lost", e.Eval("element(1, held:next(held, 30000))"))

	// The message is the confirmation of a claim that has succeeded just before a disconnection.
	e.Eval(`{ok, _} = paxos_kv_entity:start_link(kind, named, #{}),
		[Balancer, Monitor] = [Pid || Module <- [paxos_kv_entity_balancer, paxos_kv_name_monitor], Pid <- processes(),
			proc_lib:translate_initial_call(Pid) =:= {Module, init, 1}],
		Monitor ! {paxos_kv_registration, self(), Rev}, ok`)
	// In this order, paxos_kv_watcher is purged before any module whose purge would end the wait.
	e.Eval("reload:once(lists:reverse(lists:sort(binary_to_term(Compiled))))")
	require.Equal(t, "[true,true]", e.Eval("[is_process_alive(Pid) || Pid <- [Balancer, Monitor]]"))

	e.Eval("erlang:set_cookie(Cookie)")
	require.Equal(t, "reclaimed", e.Eval("element(1, held:next(held, 30000))"))
	require.Equal(t, "ok", e.Eval(`element(1, paxos_kv_entity:call(kind, <<"id">>, who, 30000))`))
}

// elixirCart is a version of a user's server that holds its via name, and forwards its messages.
const elixirCart = `defmodule Cart do
	use GenServer
	def version, do: %d
	def init(parent), do: with({:ok, rev} <- PaxosKV.Client.Names.hold(:cart, timeout: 30_000), do: {:ok, {parent, rev}})
	def handle_call(:rev, _, {_, rev} = state), do: {:reply, rev, state}
	def handle_info(message, {parent, _} = state), do: (send(parent, message); {:noreply, state})
end; :ok`

// The Elixir modules of the client and the user are recompiled twice.
func TestElixirClientSurvivesRecompiles(t *testing.T) {
	beam.Need(t, beam.Elixir)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startElixirClient(t, beam.All()[0], "recompiles@127.0.0.1", network, nodes...)
	e.Eval("Code.put_compiler_option(:ignore_module_conflict, true); "+elixirCart, 0)
	e.Eval(`me = self(); lock = PaxosKV.Client.lock!(:l)
		{:ok, cart} = GenServer.start(Cart, me, name: {:via, PaxosKV.Client.Names, :cart})
		waiter = spawn(fn -> send(me, {:locked, is_pid(PaxosKV.Client.lock!(:l, timeout: :infinity))}) end)
		sources = [{PaxosKV.Client, File.read!("%[1]s.ex")}, {PaxosKV.Client.Names, File.read!("%[1]s/names.ex")}]
		next = fn -> receive do message -> message after 30_000 -> :nothing end end; :ok`,
		repo.Path("clients/elixir/lib/paxos_kv/client"))
	beam.AwaitEval(t, e, "Process.info(waiter, :monitors) != {:monitors, []} and Process.info(waiter, :status) == {:status, :waiting}", "true")
	for version := 1; version <= 2; version++ {
		e.Eval(elixirCart, version)
		e.Eval(`for {module, source} <- sources do
			Code.compile_string(String.replace_suffix(source, "end\n", "def version, do: %d\nend\n"))
			:code.purge(module)
		end; :code.purge(Cart)`, version)
	}
	beam.Evals(t, e, [][2]string{
		{"{PaxosKV.Client.version(), Cart.version(), PaxosKV.Client.unlock(lock), next.()}", "{2, 2, :ok, {:locked, true}}"},
		{"rev = GenServer.call({:via, PaxosKV.Client.Names, :cart}, :rev); PaxosKV.Client.delete({:paxos_kv_names, :cart}, rev)", ":ok"},
		{"next.()", "{:paxos_kv_names, :cart, {:lost, :erased}}"},
		{"{_, :cart, {:reclaimed, again}} = next.(); again > rev and PaxosKV.Client.Names.whereis_name(:cart) == cart", "true"},
	})
}

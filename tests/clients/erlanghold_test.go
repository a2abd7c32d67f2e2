package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

func TestErlangHeldNameReportsEveryLoss(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "holds@127.0.0.1", network, nodes[0])
	e.LoadErlang("../testdata/held.erl")
	e.Eval("Rev = fun(N) -> element(3, paxos_kv:get({paxos_kv_names, N}, [rev])) end, " +
		"Erase = fun(N) -> ok = paxos_kv:delete({paxos_kv_names, N}, Rev(N)) end, ok = paxos_kv:wait_for_quorum(30000)")

	// The client's lease expires long before the members would erase the name, so the process gets
	// the same token back.
	e.Eval("{ok, Brief} = held:start(brief, [{silence, 1000}]), ok")
	for _, n := range nodes {
		n.Pause()
	}
	require.Equal(t, "{lost,no_node}", e.Eval("held:next(brief, 30000)"))
	for _, n := range nodes {
		n.Continue()
	}
	require.Equal(t, "true", e.Eval("{reclaimed, {Same, _, _}} = held:next(brief, 30000), Same =:= held:token(Brief)"))

	beam.Evals(t, e, [][2]string{
		// The token is that of the entry. A reclaim creates a higher one.
		{"{ok, A} = held:start(a, []), held:token(A) =:= element(1, Rev(a))", "true"},
		{"Erase(a), held:next(a, 30000)", "{lost,erased}"},
		{"{reclaimed, Again} = held:next(a, 30000), {Again =:= Rev(a), element(1, Again) > held:token(A)}", "{true,true}"},
		{"ok = paxos_kv_names:unregister_name(a), {held:next(a, 30000), is_process_alive(A)}", "{{lost,erased},true}"},
		{"{ok, B} = held:start(a, [{on_loss, stop}]), held:token(B) > element(1, Again)", "true"},
		{"Erase(a), held:next(a, 30000)", "{exit,{name_lost,a,erased}}"},
		{"{ok, _} = held:start(deaf, [{on_loss, stop}, trap]), Erase(deaf), held:next(deaf, 30000)", "{exit,killed}"},

		// gen_server unregisters the name of a failed start, which must not replace its reason.
		{"held:start(fails, [{on_loss, stop}, fail])", "{error,asked}"},
		// A process without a via name is registered. A second call replaces the first.
		{"{ok, Own} = paxos_kv_names:hold(own, #{on_loss => stop}), {paxos_kv_names:whereis_name(own), Own} =:= {self(), Rev(own)}", "true"},
		{"{ok, Own} = paxos_kv_names:hold(own), Erase(own), held:next(own, 30000)", "{lost,erased}"},
		{"{reclaimed, _} = held:next(own, 30000), ok = paxos_kv_names:unregister_name(own), held:next(own, 0)", "nothing"},
		{"{ok, C} = held:start(c, [{on_loss, stop}]), paxos_kv_names:hold(c) =:= {error, {taken, C}}", "true"},
		{matchesError("paxos_kv_names:hold(d, [{on_loss, ignore}])", "bad_request", "on_loss.*ignore"), "true"},
	})

	// A failover to another store node is no loss.
	beam.AwaitEval(t, e, "length(nodes(connected))", "3")
	e.Eval("Before = Rev(c), ok")
	erlclient.Strike(t, nodes, erlclient.Used(t, e, nodes), "kill")()
	require.Equal(t, "{nothing,true}", e.Eval("{held:next(c, 0), Before =:= Rev(c)}"))

	require.Regexp(t, `^{exit,{name_lost,c,(erased|closed)}}$`, e.Eval("ok = application:stop(paxos_kv), held:next(c, 30000)"))
}

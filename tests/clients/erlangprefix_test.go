package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// prefixEval defines functions for the events of a watch. Next(W) returns the next event without
// its rev and value. Initial(W) returns the sorted keys that precede the event current.
const prefixEval = `
Next = fun(W) ->
	receive
		{paxos_kv, W, {chosen, K, _, _, _}} -> {chosen, K};
		{paxos_kv, W, {erased, K, _}} -> {erased, K};
		{paxos_kv, W, E} -> E
	after 30000 -> error(no_event) end
end,
Initial = fun(W) ->
	(fun L(Keys) ->
		case Next(W) of
			{chosen, K} -> L([K | Keys]); current -> lists:usort(Keys);
			missed -> L([]); behind -> L(Keys)
		end
	end)([])
end,
Watch = fun(Prefix) -> {ok, W} = paxos_kv:watch_prefix(Prefix, [{timeout, 30000}]), W end,
Put = fun(K, Ties) -> {ok, v} = paxos_kv:put(K, v, [{timeout, 30000} | Ties]), ok end, ok`

// checkPrefixWatches checks the events of prefix watches in an empty store.
func checkPrefixWatches(t *testing.T, e *beam.Node) {
	t.Helper()
	require.Equal(t, "ok", e.Eval("%s", prefixEval))
	e.Eval(`[Put(K, []) || K <- [<<"a/1">>, <<"a">>, <<"b/1">>, <<"a/", 1:1>>, "a/1", [1, 2], [1 | 2],
		{a, 1}, {a}, {b, 1}, {1.0, x}, a, ab]], ok`)
	for prefix, want := range map[string]string{
		`<<"a/">>`: `[<<"a/1">>]`,
		`<<>>`:     `[<<"a">>,<<"a/1">>,<<"b/1">>]`,
		`<<"c">>`:  `[]`,
		`"a/"`:     `["a/1"]`,
		`[]`:       `[[1|2],[1,2],"a/1"]`,
		`[1]`:      `[[1|2],[1,2]]`,
		`[1 | 2]`:  `[[1|2]]`,
		`{a}`:      `[{a},{a,1}]`,
		`{a, 1}`:   `[{a,1}]`,
		`{1}`:      `[]`,
		`{}`:       `[{a},{1.0,x},{a,1},{b,1}]`,
		`a`:        `[a]`,
	} {
		const keys = "(fun(W) -> Keys = Initial(W), ok = paxos_kv:unwatch(W), Keys end)(Watch(%s))"
		require.Equal(t, want, e.Eval(keys, prefix), prefix)
	}
	beam.Evals(t, e, [][2]string{
		{`[A, Same, B] = [Watch({P}) || P <- [x, x, y]], lists:map(Initial, [A, Same, B])`, "[[],[],[]]"},
		{`Holder = spawn(fun() -> receive stop -> ok end end),
			Put({z, 1}, []), Put({y, 1}, []), Put({x, 1}, [{pid, Holder}]), lists:map(Next, [A, Same, B])`,
			"[{chosen,{x,1}},{chosen,{x,1}},{chosen,{y,1}}]"},
		{`ok = paxos_kv:unwatch(A), Holder ! stop, Next(Same)`, "{erased,{x,1}}"},
		{`Put({y, 2}, []), Next(B)`, "{chosen,{y,2}}"},
		{`receive {paxos_kv, A, Late} -> Late after 0 -> is_process_alive(A) end`, "false"},
		{`element(1, element(2, paxos_kv:watch_prefix({x}, [sorted])))`, "bad_request"},
	})
}

func TestErlangWatchPrefixSendsOnlyItsKeys(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.StartPatient(t, beam.All()[0], "prefix@127.0.0.1", network, nodes...)
	beam.AwaitEval(t, e, "{paxos_kv:has_quorum(), length(nodes(connected))}", "{true,3}")
	checkPrefixWatches(t, e)

	// An invalid prefix is an error, and no reason to watch the whole bucket.
	e.Eval("Deep = lists:foldl(fun(_, T) -> {T} end, a, lists:seq(1, 20000)), ok")
	require.Contains(t, e.Eval("paxos_kv:watch_prefix(Deep)"), "nested too deeply")

	// The node filters the events, so the watch does not receive those of other keys.
	beam.Evals(t, e, [][2]string{
		{"erlang:trace(Same, true, ['receive']), Put({z, 3}, []), Put({x, 3}, []), Next(Same)",
			"{chosen,{x,3}}"},
		{`receive {trace, Same, 'receive', {_, {paxos_kv, _, Event}}} -> element(2, Event) end`, "{x,3}"},
	})

	erlclient.Used(t, e, nodes).Kill()
	beam.Evals(t, e, [][2]string{
		{"[Next(B), Next(B), Initial(B)]", "[behind,missed,[{y,1},{y,2}]]"},
		{"Put({z, 2}, []), Put({y, 3}, []), Next(B)", "{chosen,{y,3}}"},
	})
}

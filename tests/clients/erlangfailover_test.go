package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// The client's node is killed while puts run, and the next one is paused. Each put
// succeeds before its deadline, at another node.
func TestErlangClientFailsOver(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
		e := erlclient.Start(t, o, "moves@127.0.0.1", network, nodes[0])
		beam.AwaitEval(t, e, "length(nodes(connected))", "3")
		e.LoadErlang("../testdata/stream.erl")
		for _, strike := range []string{"kill", "pause"} {
			e.Eval("stream:start(%s)", strike)
			first := erlclient.Used(t, e, nodes)
			undo := erlclient.Strike(t, nodes, first, strike)
			expect.Eventually(t, "another node is asked", func() (bool, any) {
				now := erlclient.Used(t, e, nodes)
				return now.Name != first.Name, now.Name
			})
			require.Equal(t, "{ok,done}", e.Eval("paxos_kv:put({%s, moved}, done)", strike))
			require.Regexp(t, `^{[1-9][0-9]*,\[\],\[\]}$`, e.Eval("stream:stop(%s)", strike), strike)
			undo()
		}
	})
}

// Without a quorum, and without any node, every call ends with an error in time. Nodes
// that come back are found.
func TestErlangClientFailsInTimeWithoutQuorum(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
		e := erlclient.Start(t, o, "alone@127.0.0.1", network, nodes...)
		e.LoadErlang("../testdata/named.erl")
		e.Eval(`Within = fun(Ms, Call) -> {Micro, Result} = timer:tc(Call), case Micro < 1000 * (Ms + 2000) of true -> Result; false -> {late, Micro, Result} end end,
				Told = fun() -> receive What when is_atom(What) -> What after 30000 -> nothing end end, ok`)
		beam.Evals(t, e, [][2]string{
			{"paxos_kv:put(k, v)", "{ok,v}"},
			{"paxos_kv:get(k, [{at, '" + nodes[2].Name + "'}])", "{ok,v}"}, // so it knows the value
			{"paxos_kv:subscribe()", "ok"},
			{"Told()", "quorum_reached"},
		})
		nodes[0].Kill()
		nodes[1].Kill()
		require.Equal(t, "quorum_lost", e.Eval("Told()"))
		// On a busy machine an answer may come too late, for the client or for the
		// test; then the call is repeated.
		for _, call := range []string{
			"Within(5000, fun() -> paxos_kv:put(k2, v) end)",
			"Within(500, fun() -> paxos_kv:put(k2, v, [], 500) end)",
			"Within(500, fun() -> paxos_kv:get(k2, [], 500) end)",
			"Within(3000, fun() -> paxos_kv_names:register(name, self(), 3000) end)",
		} {
			beam.AwaitEval(t, e, call, "{error,no_quorum}")
		}
		beam.AwaitEval(t, e, "Within(5000, fun() -> named:start(name) end)", "{error,{paxos_kv,no_quorum}}")
		beam.AwaitEval(t, e, "Within(2000, fun() -> try named:who(name) catch exit:{Why, _} -> Why end end)", "{paxos_kv,no_quorum}")
		beam.AwaitEval(t, e, "Within(0, fun() -> paxos_kv:pid(k2, [{no_quorum, return}]) end)", "{error,no_quorum}")
		beam.Evals(t, e, [][2]string{
			{"catch paxos_kv:node(k2, [{no_quorum, fail}])", "{'EXIT',no_quorum}"},
			{"paxos_kv:get(k, [stale])", "{ok,v}"},
			{"paxos_kv:quorum()", "{ok,false}"},
			{"paxos_kv:wait_for_quorum(300)", "{error,no_quorum}"},
		})
		nodes[2].Kill()
		beam.AwaitEval(t, e, "paxos_kv:ping(#{timeout => 100})", "pang")
		beam.AwaitEval(t, e, "Within(1000, fun() -> paxos_kv:put(k2, v, [], 1000) end)", "{error,no_node}")
		beam.AwaitEval(t, e, "Within(0, fun() -> paxos_kv:get(k2, [], 0) end)", "{error,no_node}")
		beam.Evals(t, e, [][2]string{
			{"Waiting = spawn_monitor(fun() -> exit(paxos_kv:put(later, v, [], infinity)) end), ok", "ok"},
		})
		for i := range nodes {
			nodes[i] = nodes[i].Restart()
		}
		beam.Evals(t, e, [][2]string{
			{"Told()", "quorum_reached"},
			{"receive {'DOWN', _, process, _, {ok, v}} -> ok after 60000 -> nothing end", "ok"},
			{"element(1, named:start(name))", "ok"},
			{"paxos_kv:wait_for_quorum(infinity)", "ok"},
		})
	})
}

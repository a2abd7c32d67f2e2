package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// watcherEval starts an Erlang process that watches a bucket with the client, and keeps
// the current state. View(Pid) is {Current, Keys, Events}.
const watcherEval = `
Take = fun({chosen, K, R, V, _}, {C, M, Es}) -> {C, M#{K => {R, V}}, [chosen | Es]};
          ({erased, K, _}, {C, M, Es}) -> {C, maps:remove(K, M), [erased | Es]};
          ({missed, K}, {C, M, Es}) -> {C, maps:remove(K, M), Es};
          (missed, {_, _, Es}) -> {false, #{}, [missed | Es]};
          (behind, {_, M, Es}) -> {false, M, [behind | Es]};
          (current, {_, M, Es}) -> {true, M, [current | Es]} end,
Loop = fun L(W, S) -> receive {paxos_kv, W, E} -> L(W, Take(E, S)); {view, P} -> P ! {view, S}, L(W, S) end end,
View = fun(P) -> P ! {view, self()}, receive {view, S} -> S end end,
Me = self(),
Viewer = spawn(fun() -> {ok, W} = paxos_kv:watch_all(), Me ! started, Loop(W, {false, #{}, []}) end),
receive started -> ok end`

// An Erlang process goes on watching when the node that sends the events is killed or
// paused. In the end it knows the current state, and it was told that it may have missed
// something.
func TestErlangWatchFailsOver(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
		e := erlclient.Start(t, o, "watches@127.0.0.1", network, nodes[0])
		beam.AwaitEval(t, e, "length(nodes(connected))", "3")
		require.Equal(t, "ok", e.Eval("%s", watcherEval))
		for _, strike := range []string{"kill", "pause"} {
			e.Eval("Owner_%[1]s = spawn(fun() -> receive stop -> ok end end), "+
				"{ok, v} = paxos_kv:put({%[1]s, stays}, v), "+
				"{ok, v, Rev_%[1]s} = paxos_kv:put({%[1]s, goes}, v, [rev, {pid, Owner_%[1]s}]), ok", strike)
			beam.AwaitEval(t, e, fmt.Sprintf("(fun({C, M, _}) -> {C, maps:get({%[1]s, goes}, M, none) =:= {Rev_%[1]s, v}} end)(View(Viewer))", strike),
				"{true,true}")
			first := erlclient.Used(t, e, nodes)
			undo := erlclient.Strike(t, nodes, first, strike)
			e.Eval("Owner_%s ! stop, ok", strike)
			require.Equal(t, "{ok,w}", e.Eval("paxos_kv:put({%s, late}, w)", strike))
			beam.AwaitEval(t, e, fmt.Sprintf("(fun({C, M, _}) -> {C, lists:sort([K || {%[1]s, K} <- maps:keys(M)])} end)(View(Viewer))", strike),
				"{true,[late,stays]}")
			require.Equal(t, "true", e.Eval("lists:member(missed, element(3, View(Viewer)))"))
			undo()
		}
	})
}

// The client tells an owner when the nodes of the store are gone, and when its entry is
// over, even if the node that it used was killed.
func TestErlangClientNotifiesHolders(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
		e := erlclient.Start(t, o, "owner"+o.Release+"@127.0.0.1", network, nodes[0])
		beam.AwaitEval(t, e, "length(nodes(connected))", "3")
		e.Eval("Other = spawn(fun() -> receive stop -> ok end end), " +
			"{ok, v, R} = paxos_kv:put(k, v, [rev, {pid, self()}, {pid, Other}]), {ok, W} = paxos_kv:lost(k, R), ok")
		first := erlclient.Used(t, e, nodes)
		first.Kill()
		require.Equal(t, "{ok,v,true}", e.Eval("(fun({ok, V, Now}) -> {ok, V, Now =:= R} end)(paxos_kv:get(k, [rev]))"))
		require.Equal(t, "nothing", e.Eval("receive {paxos_kv, W, Early} -> Early after 2000 -> nothing end"))
		e.Eval("Other ! stop, ok")
		require.Equal(t, "true", e.Eval("receive {paxos_kv, W, Told} -> Told =:= {lost, k, R, erased} after 30000 -> nothing end"))
		nodes[first.Number-1] = first.Restart()
		for _, n := range nodes {
			n.WaitSeats(3, 3)
		}
		// After the pause it puts again, and gets the same answer as before: it is the
		// owner.
		for i := range 2 {
			require.Equal(t, "true", e.Eval("{ok, P%[1]d, R%[1]d} = paxos_kv:put(leader, self(), [rev, {pid, self()}]), "+
				"{ok, W%[1]d} = paxos_kv:lost(leader, R%[1]d), P%[1]d =:= self()", i))
			for _, n := range nodes {
				n.Pause()
			}
			require.Equal(t, "no_node", e.Eval("receive {paxos_kv, W%[1]d, {lost, leader, R%[1]d, Why%[1]d}} -> Why%[1]d "+
				"after 30000 -> nothing end", i))
			for _, n := range nodes {
				n.Continue()
			}
		}
	})
}

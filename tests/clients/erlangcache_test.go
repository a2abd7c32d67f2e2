package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// cacheEval defines Cached(Name), which looks a name up and returns whether that needed no request
// to the store.
const cacheEval = `erlang:trace_pattern({paxos_kv, get, 3}, true, [call_count]),
Reads = fun() -> element(2, erlang:trace_info({paxos_kv, get, 3}, call_count)) end,
Cached = fun(Name) -> Before = Reads(), is_pid(paxos_kv_cached:whereis_name(Name)) andalso Reads() =:= Before end, ok`

// A cached name is dropped when it is unregistered, when its process exits, when the cache is full,
// and when the store cannot confirm it.
func TestErlangCacheDropsStaleNames(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
	a, b := erlclient.StartNaming(t, nodes, network)
	b.Eval("{ok, up} = paxos_kv:put(up, up), %s", cacheEval)
	a.LoadErlang("../testdata/single.erl")
	a.Eval("ok = single:supervise(), [{ok, _} = named:start(Name) || Name <- [moved, kept | lists:seq(1, 20)]], ok")

	beam.AwaitEval(t, b, "Cached(moved)", "true")
	require.Equal(t, "moved", b.Eval("element(1, gen_server:call({via, paxos_kv_cached, moved}, who))"))
	require.Equal(t, "ok", a.Eval("paxos_kv_names:unregister_name(moved)"))
	beam.AwaitEval(t, b, "paxos_kv_cached:whereis_name(moved)", "undefined")
	require.Equal(t, "{badarg,{moved,hello}}", b.Eval("try paxos_kv_cached:send(moved, hello) catch exit:Why -> Why end"))

	// This node sees its own changes at once.
	for _, free := range []string{"ok = gen_server:stop(P)", "ok = paxos_kv_cached:unregister_name(moved)"} {
		require.Equal(t, "ok", b.Eval("element(1, gen_server:start({via, paxos_kv_cached, moved}, named, moved, []))"))
		beam.AwaitEval(t, b, "Cached(moved)", "true")
		require.Equal(t, "undefined", b.Eval("(fun(P) -> %s end)(paxos_kv_cached:whereis_name(moved)), paxos_kv_cached:whereis_name(moved)", free))
	}

	// The restart of a singleton ends its cached pid.
	beam.AwaitEval(t, b, "Cached({paxos_kv_singleton, single})", "true")
	b.Eval("First = paxos_kv_cached:whereis_name({paxos_kv_singleton, single}), exit(First, kill)")
	beam.AwaitEval(t, b, "Cached({paxos_kv_singleton, single}) andalso paxos_kv_cached:whereis_name({paxos_kv_singleton, single}) =/= First", "true")

	b.Eval("application:set_env(paxos_kv, max_cached_names, 5)")
	for name := range 20 {
		beam.AwaitEval(t, b, fmt.Sprintf("Cached(%d)", name+1), "true")
		require.Equal(t, "false", b.Eval("(fun(Size) -> is_integer(Size) andalso Size > 5 end)(ets:info(paxos_kv_cached, size))"))
	}

	// A cache whose process does not run expires too.
	beam.AwaitEval(t, b, "Cached(kept)", "true")
	b.Eval("Owner = whereis(paxos_kv_cached), erlang:suspend_process(Owner)")
	beam.AwaitEval(t, b, "Cached(kept)", "false")
	b.Eval("erlang:resume_process(Owner)")

	const lookup = "try is_pid(paxos_kv_cached:whereis_name(kept)) catch exit:{paxos_kv, _} -> fails end"
	beam.AwaitEval(t, b, "Cached(kept)", "true")
	serving := erlclient.Used(t, b, nodes)
	for _, n := range nodes {
		if n != serving {
			n.Pause()
		}
	}
	beam.AwaitEval(t, b, lookup, "fails") // the node replies to pings, but has no quorum
	for _, n := range nodes {
		n.Continue()
	}
	beam.AwaitEval(t, b, "catch Cached(kept)", "true")
	for _, n := range nodes {
		n.Pause()
	}
	beam.AwaitEval(t, b, lookup, "fails")
}

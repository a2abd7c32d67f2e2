package clients

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// With gaps in its versions, a configuration has the highest one, and a set is not replaced by an
// older value.
func TestErlangConfigReturnsHighestVersionDespiteGaps(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "gaps@127.0.0.1", network, nodes[0])
	beam.Evals(t, e, [][2]string{
		{"[{ok, Setter}, {ok, Reader}] = [paxos_kv_config:start_link(running) || _ <- [1, 2]], ok", "ok"},
		{"[{ok, _} = paxos_kv:put({config, K, V}, V) || K <- [running, unopened], V <- [1, 3, 7]], ok", "ok"},
		{"paxos_kv_config:set(Setter, new)", "{ok,new}"},
		{"Latest = fun(Key) -> {ok, C} = paxos_kv_config:start_link(Key), paxos_kv_config:latest(C) end, [Latest(running), Latest(unopened)]", "[{ok,new},{ok,7}]"},
	})
	beam.AwaitEval(t, e, "[paxos_kv_config:latest(P) || P <- [Setter, Reader]]", "[{ok,new},{ok,new}]")
	// Only the first updates make the store scan the bucket.
	require.Equal(t, "[]", e.Eval("{ok, _} = paxos_kv_config:set(Setter, second), erlang:trace_pattern({paxos_kv_retry, run, 3}, true, []), "+
		"{Updater, Done} = spawn_monitor(fun() -> receive go -> [{ok, _} = paxos_kv_config:set(Setter, N) || N <- lists:seq(1, 20)] end end), "+
		"erlang:trace(Updater, true, [call]), Updater ! go, receive {'DOWN', Done, _, _, normal} -> ok end, "+
		"Sent = [receive {trace, Updater, call, {_, _, [query, {config, _, _, Options}, _]}} -> Options end || _ <- lists:seq(1, 40)], lists:append(Sent)"))
}

// Processes that keep running while the cluster is replaced follow the versions of the new cluster.
func TestErlangConfigFollowsReplacedCluster(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c, nodes := cluster.Start(t, 1, cluster.Setup{EPMD: true, Size: 1})
	e := erlclient.Start(t, beam.All()[0], "across@127.0.0.1", erlclient.Network(c), nodes[0])
	beam.Evals(t, e, [][2]string{
		{"[{ok, Setter}, {ok, Reader}] = [paxos_kv_config:start_link(limits) || _ <- [1, 2]], ok", "ok"},
		{"[{ok, _} = paxos_kv_config:set(Setter, V) || V <- [monday, tuesday, wednesday]], ok", "ok"},
	})
	const both = "[paxos_kv_config:latest(P) || P <- [Setter, Reader]]"
	beam.AwaitEval(t, e, both, "[{ok,wednesday},{ok,wednesday}]")

	nodes[0].Kill()
	restarted := nodes[0].Restart()
	c.WaitReady(restarted)
	cluster.Put(t, restarted, etf.Tuple{cluster.Atom("config"), cluster.Atom("limits"), 1}, cluster.Atom("monday"))
	beam.AwaitEval(t, e, both, "[{ok,monday},{ok,monday}]")
	beam.Evals(t, e, [][2]string{{"paxos_kv_config:set(Setter, thursday)", "{ok,thursday}"}, {"paxos_kv:get({config, limits, 2})", "{ok,thursday}"}})
	beam.AwaitEval(t, e, both, "[{ok,thursday},{ok,thursday}]")
}

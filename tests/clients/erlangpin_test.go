package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// A client is also connected to another cluster. It uses that one neither while its own is down,
// nor for the name of a remote process, nor for a new bucket.
func TestErlangClientStaysWithItsCluster(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{EPMD: true, Size: 1})
	alone := func(a *agent.Config) { a.Connect = nil }
	ours, theirs := c.StartNode(1, alone), c.StartNode(2, alone)
	o, network := beam.All()[0], erlclient.Network(c)
	configured := erlclient.Start(t, o, "configured@127.0.0.1", network, ours)
	unconfigured := erlclient.Start(t, o, "unconfigured@127.0.0.1", network)
	for _, e := range []*beam.Node{configured, unconfigured} {
		e.Eval("T = [{timeout, 60000}], Ours = '%s', Theirs = '%s', true = net_kernel:connect_node(Theirs)", ours.Name, theirs.Name)
	}
	beam.Evals(t, unconfigured, [][2]string{{"paxos_kv:put(owner, theirs, T)", "{ok,theirs}"}})
	beam.Evals(t, configured, [][2]string{
		{"paxos_kv:put(owner, ours, T)", "{ok,ours}"},
		{"Remote = spawn('" + unconfigured.Name + "', timer, sleep, [infinity]), paxos_kv_names:register(name, Remote, 60000)", "ok"},
		{"{ok, {Named, _}} = paxos_kv:get(paxos_kv_names:key(name), T), Named =:= Remote", "true"},
	})

	ours.Kill()
	const noNode = "{error,no_node}"
	beam.AwaitEval(t, configured, "paxos_kv:get(owner, [{no_quorum, return}])", noNode)
	beam.Evals(t, configured, [][2]string{
		{"paxos_kv:watch(owner, [{timeout, 200}])", noNode},
		{"paxos_kv:try_lock(printer, [{timeout, 200}])", noNode},
		{"ok = gen_server:stop(paxos_kv_finder), paxos_kv:get(owner, [{timeout, 500}])", noNode},
	})

	// Both in-memory clusters bootstrap again, and each client follows its own.
	theirs.Kill()
	ours, theirs = c.StartNode(1, alone), c.StartNode(2, alone)
	beam.Evals(t, configured, [][2]string{{"paxos_kv:put(owner, ours_again, T)", "{ok,ours_again}"}})
	beam.Evals(t, unconfigured, [][2]string{{"paxos_kv:put(owner, theirs_again, T)", "{ok,theirs_again}"}})

	ours.Connect(theirs.Name)
	beam.AwaitEval(t, configured, "paxos_kv:nodes(T) =:= {ok, [Ours, Theirs]}", "true")
	beam.Evals(t, configured, [][2]string{
		{"paxos_kv:start_bucket(jobs, T)", "ok"},
		{"[length(maps:get(buckets, gen_server:call({'PaxosKV.Cluster', N}, report, 60000))) || N <- [Ours, Theirs]]", "[2,1]"},
	})
}

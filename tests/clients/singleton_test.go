package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// supervised starts nodes of both OTP releases, each with the singleton of
// testdata/single.erl under its supervisor.
func supervised(t *testing.T, nodes []*cluster.Node, network beam.Network, names ...string) []*beam.Node {
	t.Helper()
	var all []*beam.Node
	for i, name := range names {
		e := erlclient.Start(t, beam.All()[i%2], name+"@127.0.0.1", network, nodes[0])
		e.LoadErlang("../testdata/single.erl")
		require.Equal(t, "ok", e.Eval("single:supervise()"))
		all = append(all, e)
	}
	return all
}

// runs waits until one of the nodes runs the singleton, and no other does.
func runs(t *testing.T, all []*beam.Node) (one *beam.Node, others []*beam.Node) {
	t.Helper()
	expect.Eventually(t, "one node runs the singleton", func() (bool, any) {
		one, others = nil, nil
		for _, e := range all {
			switch {
			case e.Eval("single:here()") == "none":
				others = append(others, e)
			case one != nil:
				return false, "two run it"
			default:
				one = e
			}
		}
		return one != nil, "none runs it"
	})
	return one, others
}

// A singleton moves when its node is killed, and when the supervisor of its node stops
// it. All nodes can find it, and its revs grow. After a crash it starts again, on any
// node.
func TestSingletonFailsOver(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	all := supervised(t, nodes, network, "one", "two", "three")
	const found = "gen_server:call({via, paxos_kv_singleton, single}, rev)"
	before := "{0,<<>>,0}"
	for len(all) > 1 {
		one, _ := runs(t, all)
		rev := one.Eval("single:here()")
		for _, e := range all {
			beam.AwaitEval(t, e, found, rev)
		}
		require.Equal(t, "true", one.Eval("%s > %s", rev, before), "a fencing token")
		require.Equal(t, "asked", one.Eval("try gen_server:call(single, crash) catch exit:{R, _} -> R end"))
		one, others := runs(t, all)
		restarted := one.Eval("single:here()")
		require.Equal(t, "true", one.Eval("%s > %s", restarted, rev), "a fencing token")
		before, all = restarted, others
		if len(others) == 2 {
			one.Kill()
		} else {
			one.Eval("ok = application:stop(paxos_kv)")
		}
	}
	runs(t, all)
}

// A node is stopped for so long that another one runs its singleton. When it continues,
// it ends its own.
func TestSingletonStopsAfterTakeoverInPause(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network := startSuspectingCluster(t)
	all := supervised(t, nodes, network, "one", "two")
	one, others := runs(t, all)
	one.Pause()
	second, _ := runs(t, others)
	one.Continue()
	beam.AwaitEval(t, one, "single:here()", "none")
	still, _ := runs(t, all)
	require.Equal(t, second, still)
}

// Without a quorum no node runs the singleton; with a quorum one runs it again.
func TestSingletonRunsOnlyWithQuorum(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartClusterWith(t, expect.ProductSilence)
	all := supervised(t, nodes, network, "one", "two")
	runs(t, all)
	nodes[1].Kill()
	nodes[2].Kill()
	for _, e := range all {
		beam.AwaitEval(t, e, "single:here()", "none")
	}
	nodes[1].Restart()
	nodes[2].Restart()
	runs(t, all)
}

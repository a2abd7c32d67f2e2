package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A key is erased when the Erlang process ends that it is tied to, whatever the reason.
func TestKeyErasedWhenErlangProcessExits(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.StartTies(t, o, "ends"+o.Release+"@127.0.0.1", nodes, network)
		for i, end := range []string{
			"$P ! {stop, normal}", "$P ! {stop, shutdown}", "$P ! {stop, {shutdown, [a, {b, 2}]}}",
			"$P ! {stop, {self(), make_ref(), #{<<\"k\">> => [1|2]}, fun() -> ok end}}",
			"$P ! {stop, lists:duplicate(100000, {big, <<0:1000>>})}", "$P ! {stop, <<\"text\">>}", "$P ! {stop, [[]]}",
			"$P ! {stop, noconnection}", "$P ! {stop, noproc}", "$P ! {stop, unsupported}", "$P ! {stop, incarnation}",
			"exit($P, kill)", "exit($P, {killed, by, self()})",
			"begin $P ! hibernate, exit($P, gone) end",
		} {
			key := etf.Tuple{cluster.Atom("%s", o.Release), i}
			g := nodes[i%len(nodes)]
			p := fmt.Sprintf("P%d", i)
			e.Eval("begin %[1]s = ties:start(), {ok, 1} = ties:put_from(%[1]s, %[2]s, {'%[3]s', %[4]d}, [{pid, %[1]s}]) end",
				p, erlclient.Server(g), o.Release, i)
			r, err := nodes[(i+1)%len(nodes)].Get(key)
			require.NoError(t, err, end)
			require.Len(t, r.Ties.PIDs, 1, end)
			require.Equal(t, e.Name, string(r.Ties.PIDs[0].Node))
			e.Eval("begin %s, ok end", strings.ReplaceAll(end, "$P", p))
			cluster.Gone(t, nodes, key)
			cluster.Again(t, nodes, key, r)
		}
	})
}

// startBoth starts a node of the oldest and of the newest OTP.
func startBoth(t *testing.T, name string, nodes []*cluster.Node, n beam.Network) (both []*beam.Node) {
	t.Helper()
	for _, o := range beam.Ends() {
		both = append(both, erlclient.StartTies(t, o, name+o.Release+"@127.0.0.1", nodes, n))
	}
	return both
}

// keyOf is a key for one of them.
func keyOf(e *beam.Node, text string) etf.Atom { return cluster.Atom("%s of %s", text, e.Name) }

// A suspended process keeps its key. It can be killed anyway.
func TestSuspendedErlangProcessKeepsItsKey(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	both := startBoth(t, "suspended", nodes, network)
	held := make(map[*beam.Node]cluster.Result)
	for _, e := range both {
		e.Eval("begin P = ties:start(), true = erlang:suspend_process(P), {ok, 1} = ties:put(%s, '%s', 1, [{pid, P}]) end",
			erlclient.Server(nodes[0]), keyOf(e, "k"))
		r, err := nodes[1].Get(keyOf(e, "k"))
		require.NoError(t, err)
		held[e] = r
	}
	swept(t, nodes)
	for _, e := range both {
		cluster.Holds(t, nodes, keyOf(e, "k"), held[e])
		e.Eval("exit(P, kill)")
		cluster.Gone(t, nodes, keyOf(e, "k"))
	}
}

// swept waits until each of the nodes has made another sweep.
func swept(t *testing.T, nodes []*cluster.Node) {
	t.Helper()
	for _, n := range nodes {
		before := n.Retained()
		expect.Eventually(t, "two sweeps of "+n.Name, func() (bool, any) {
			now := n.Retained()
			return now.Sweeps >= before.Sweeps+2, now
		})
	}
}

// Processes that end as soon as their put is answered, or during it, leave nothing
// behind.
func TestShortLivedErlangProcessesLeaveNoKeys(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		e := erlclient.StartTies(t, o, "quick"+o.Release+"@127.0.0.1", nodes, network)
		const n = 300
		require.Equal(t, "[]", e.Eval("ties:quick(%d, %s, exit%s, {bye, []})", n, erlclient.Servers(nodes), o.Release))
		e.Eval("[exit(P, kill) || P <- [begin P = ties:start(), P ! {put, self(), lists:nth(I rem 3 + 1, %s), "+
			"{kill%s, I}, [{pid, P}]}, P end || I <- lists:seq(1, %d)]], ok", erlclient.Servers(nodes), o.Release, n)
		cluster.NothingLeft(t, nodes)
		for i := range n {
			for _, tag := range []string{"exit", "kill"} {
				cluster.Gone(t, nodes[i%len(nodes):][:1], etf.Tuple{cluster.Atom("%s%s", tag, o.Release), i + 1})
			}
		}
	})
}

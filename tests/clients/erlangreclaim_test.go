package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// exitReason is the expression that waits for the exit of the process with the monitor Ref.
const exitReason = "receive {'DOWN', Ref, process, _, Reason} -> Reason after 30000 -> running end"

// startSuspectingCluster starts a cluster that suspects a client after one second. The clients keep
// their default timeout, because a lease that matches the cluster's would expire under load.
func startSuspectingCluster(t *testing.T) ([]*cluster.Node, beam.Network) {
	t.Helper()
	_, nodes, network := erlclient.StartClusterWith(t, time.Second)
	network.Silence = expect.ProductSilence
	return nodes, network
}

// While a client is paused, another process has one of its names, and exits.
func TestErlangNameReturnsOnlyIfUndisputed(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network := startSuspectingCluster(t)
	a, b := erlclient.StartNaming(t, nodes, network)
	a.Eval("{ok, Kept} = named:start(kept), {ok, Cart} = named:start(cart), Ref = monitor(process, Cart), ok")
	a.Pause()
	beam.AwaitEval(t, b, "element(1, named:start(cart))", "ok")
	require.Equal(t, "ok", b.Eval("gen_server:call({via, paxos_kv_names, cart}, stop)"))
	beam.AwaitEval(t, b, "[State || {_, State} <- element(2, paxos_kv:info({paxos_kv_names, cart}))]", "[nothing,nothing,nothing]")
	require.Equal(t, "undefined", b.Eval("paxos_kv_names:whereis_name(kept)"))
	a.Continue()
	require.Equal(t, "{name_conflict,cart,undefined}", a.Eval(exitReason))
	beam.AwaitEval(t, a, "Kept =:= paxos_kv_names:whereis_name(kept)", "true")
	require.Equal(t, "undefined", b.Eval("paxos_kv_names:whereis_name(cart)"))
}

// The registration of a process on a node without the client outlasts a partition of that node.
func TestErlangNameOfProcessWithoutClientReturns(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network := startSuspectingCluster(t)
	o := beam.All()[0]
	a := erlclient.Start(t, o, "registrar@127.0.0.1", network, nodes[0])
	plain := beam.StartErlang(t, o, "plain@127.0.0.1", network)
	plain.Eval("register(far, spawn(timer, sleep, [infinity]))")
	require.Equal(t, "ok", a.Eval("Far = erpc:call('%s', erlang, whereis, [far]), paxos_kv_names:register(far, Far)", plain.Name))

	plain.Eval("Cookie = erlang:get_cookie(), erlang:set_cookie(another), [erlang:disconnect_node(N) || N <- nodes(connected)]")
	beam.AwaitEval(t, a, "paxos_kv_names:whereis_name(far)", "undefined")
	a.Eval(`Self = self(), [{_, Registration, _, _}] = supervisor:which_children(paxos_kv_registrations),
		Tracer = spawn(fun() -> [receive {trace, _, 'receive', {claim, _}} -> ok end || _ <- lists:seq(1, 3)], Self ! claimed end),
		erlang:trace(Registration, true, ['receive', {tracer, Tracer}])`)
	require.Equal(t, "claimed", a.Eval("receive claimed -> claimed after 30000 -> gave_up end"))
	plain.Eval("erlang:set_cookie(Cookie)")
	beam.AwaitEval(t, a, "Far =:= paxos_kv_names:whereis_name(far)", "true")
}

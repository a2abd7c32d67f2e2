package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// No packet reaches a client. Its processes are stopped or notified before another client can
// register their names.
func TestPartitionedErlangNameIsReportedBeforeSuccessor(t *testing.T) {
	parts.Need(t, parts.Network)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	n := cluster.StartNetwork(t, 5, 8*time.Second)
	start := func(machine int) *beam.Node {
		m := n.Machine(machine)
		network := networkOn(n, m.In)
		e := erlclient.Start(t, beam.All()[0], "client@"+m.Addr.String(), network, n.Nodes...)
		e.LoadErlang("../testdata/held.erl")
		beam.AwaitEval(t, e, "length(nodes(connected))", "3")
		return e
	}
	first, second := start(3), start(4)
	first.Eval("Start = fun(N, OnLoss) -> {ok, P} = held:start(N, [{on_loss, OnLoss}]), held:token(P) end, " +
		"[Stopped, Taken, Kept] = [Start(stopped, stop), Start(taken, notify), Start(kept, notify)], ok")

	n.Alone(3, true, 0, 1, 2)
	beam.AwaitEval(t, second, "paxos_kv_names:register(stopped, self())", "ok")
	require.Regexp(t, `^{exit,{name_lost,stopped,no_(node|quorum)}}$`, first.Eval("held:next(stopped, 0)"))
	require.Equal(t, "[lost,lost]", first.Eval("[element(1, held:next(N, 0)) || N <- [taken, kept]]"))
	beam.AwaitEval(t, second, "[paxos_kv_names:whereis_name(N) || N <- [taken, kept]]", "[undefined,undefined]")
	for name, token := range map[string]string{"stopped": first.Eval("Stopped"), "taken": first.Eval("Taken")} {
		require.Equal(t, "true", second.Eval("element(1, element(2, paxos_kv_names:hold(%s))) > %s", name, token))
	}

	n.Alone(3, false, 0, 1, 2)
	require.Equal(t, "true", first.Eval("{reclaimed, {Token, _, _}} = held:next(kept, 50000), Token > Kept"))
	require.Equal(t, "taken", first.Eval("{exit, {name_conflict, Name, _}} = held:next(taken, 50000), Name"))
}

// A node without the client loses two members. The third maintains its name, and notifies it before
// they can erase the name.
func TestNameMaintainedByMemberIsReportedBeforeMembersSuspect(t *testing.T) {
	parts.Need(t, parts.Network)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	n := cluster.StartNetwork(t, 4, 12*time.Second) // the notification is 4 s earlier than the first timeout
	m := n.Machine(3)
	network := networkOn(n, m.In)
	e := erlclient.StartTies(t, beam.All()[0], "named@"+m.Addr.String(), n.Nodes, network)
	e.Eval("{ok, _} = gen_server:call(%s, {register, cart, self(), [{on_loss, notify}, {timeout, 30000}]}, infinity)", erlclient.Server(n.Nodes[0]))

	n.Alone(3, true, 1, 2)
	defer n.Alone(3, false, 1, 2)
	require.Equal(t, "{name_lost,cart,no_quorum}", e.Eval("receive {paxos_kv, _, Event} -> Event after 30000 -> nothing end"))
	require.NotZero(t, n.Nodes[1].Creation(e.Name))
	require.NotZero(t, n.Nodes[2].Creation(e.Name))
}

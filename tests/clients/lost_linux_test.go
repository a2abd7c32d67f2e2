package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// An Erlang node is disconnected from the members one by one. The member that still reaches it
// notifies its process when the others would erase its key.
func TestPartitionedErlangHolderIsNotified(t *testing.T) {
	parts.Need(t, parts.Network)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	n := cluster.StartNetwork(t, 4, 2*time.Second)
	m := n.Machine(3)
	e := erlclient.StartTies(t, beam.All()[0], "owner@"+m.Addr.String(), n.Nodes, networkOn(n, m.In))
	e.Eval("{ok, v, R} = gen_server:call({'PaxosKV.Proposer', '%s'}, {put, k, v, [rev, {pid, self()}]}), ok", n.Nodes[0].Name)
	require.Equal(t, "ok", e.Eval("gen_server:call({'PaxosKV.Learner', '%s'}, {lost, self(), k, R})", n.Nodes[0].Name))
	n.Alone(3, true, 1)
	expect.Eventually(t, "one member notices", func() (bool, any) { return n.Nodes[1].Creation(e.Name) == 0, n.Nodes[1].Peers() })
	require.Equal(t, "nothing", e.Eval("receive Early -> Early after 100 -> nothing end"))
	n.Alone(3, true, 2)
	require.Regexp(t, "^{{paxos_kv,'PaxosKV',{lost,k,.*,(no_quorum|erased)}},true}$",
		e.Eval("receive M -> {M, element(3, element(3, M)) =:= R} after %d -> nothing end", expect.Timeout.Milliseconds()))
	n.Alone(3, false, 1, 2)
}

// An Erlang holder loses two members. It is notified while their connections to it have not timed
// out, so it does not depend on its member learning of the erasure. A new request gets the loss
// before its reply.
func TestErlangHolderNotifiedBeforeMembersSuspect(t *testing.T) {
	parts.Need(t, parts.Network)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	n := cluster.StartNetwork(t, 4, 12*time.Second) // the notification is 4 s earlier than the first timeout
	m := n.Machine(3)
	e := erlclient.StartTies(t, beam.All()[0], "holder@"+m.Addr.String(), n.Nodes, networkOn(n, m.In))
	lost := "gen_server:call({'PaxosKV.Learner', '" + n.Nodes[0].Name + "'}, {lost, self(), k, R}, infinity)"
	e.Eval("{ok, v, R} = gen_server:call({'PaxosKV.Proposer', '%s'}, {put, k, v, [rev, {pid, self()}]}), ok", n.Nodes[0].Name)
	require.Equal(t, "ok", e.Eval("%s", lost))
	expect.Eventually(t, "all members are connected", func() (bool, any) {
		return n.Nodes[1].Creation(e.Name) != 0 && n.Nodes[2].Creation(e.Name) != 0, nil
	})
	require.Equal(t, "nothing", e.Eval("receive Early -> Early after 0 -> nothing end"))

	n.Alone(3, true, 1, 2)
	defer n.Alone(3, false, 1, 2)
	reason := "receive {paxos_kv, _, {lost, k, R, no_quorum}} -> no_quorum; {paxos_kv, _, {lost, k, R, erased}} -> erased after %d -> nothing end"
	require.Equal(t, "no_quorum", e.Eval(reason, expect.Timeout.Milliseconds()))
	require.NotZero(t, n.Nodes[1].Creation(e.Name))
	require.NotZero(t, n.Nodes[2].Creation(e.Name))
	require.Equal(t, "ok", e.Eval("%s", lost))
	require.NotEqual(t, "nothing", e.Eval(reason, 0))
}

// networkOn returns the configuration for an Erlang node on a machine of a network.
func networkOn(n *cluster.Network, machine spawn.Starter) beam.Network {
	network := erlclient.Network(n.Cluster)
	network.On = machine
	return network
}

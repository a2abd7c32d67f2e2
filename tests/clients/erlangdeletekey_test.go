package clients

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

func TestErlangDeleteKeyErasesWithoutARev(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := erlclient.Start(t, beam.All()[0], "deletes@127.0.0.1", network, nodes...)
	beam.AwaitEval(t, e, "{paxos_kv:has_quorum(), length(nodes(connected))}", "{true,3}")
	e.Eval("T = [{timeout, 60000}], ok = paxos_kv:start_bucket(jobs, T), Jobs = [{bucket, jobs} | T], ok")
	beam.Evals(t, e, [][2]string{
		{"{ok, 1, _} = paxos_kv:set(k, 1, T), {ok, 2, _} = paxos_kv:set(k, 2, Jobs), paxos_kv:delete_key(k)", "ok"},
		{"[paxos_kv:delete_key(k, T), paxos_kv:get(k, Jobs)]", "[{error,not_found},{ok,2}]"},
		{"[paxos_kv:delete_key(k, Jobs), paxos_kv:get(k, Jobs)]", "[ok,{error,not_found}]"},
		{"{ok, 1} = paxos_kv:put(permanent, 1, T), paxos_kv:delete_key(permanent, T)", "{error,refused}"},
		{"{error, {refused, Why}} = paxos_kv:delete_key(permanent, [why | T]), is_binary(Why)", "true"},
		{"{ok, 1, Rev} = paxos_kv:put(tied, 1, [rev, {pid, self()} | T]), {ok, W} = paxos_kv:lost(tied, Rev, T), " +
			"paxos_kv:delete_key(tied, #{no_quorum => return, timeout => 60000})", "ok"},
		{"receive {paxos_kv, W, {lost, tied, Rev, Reason}} -> Reason after 30000 -> nothing end", "erased"},
		{matchesError("paxos_kv:delete_key(k, [since])", "bad_request", "no option since"), "true"},
	})
}

func TestErlangDeleteKeyIsRefusedByReleasedNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	// Release 0.2 has no capabilities, and release 0.4 has others.
	release.EachOf(t, []release.Version{release.V02, release.V04}, func(t *testing.T, r release.Release) {
		nodes, network, _ := release.StartNode(t, r)
		e := erlclient.Start(t, beam.All()[0], "deletes@127.0.0.1", network, nodes...)
		e.Eval(`T = [{timeout, 60000}], {ok, 1} = paxos_kv:put(k, 1, [{pid, self()} | T]), ok`)
		beam.Evals(t, e, [][2]string{
			{"paxos_kv:delete_key(k, T)", "{error,refused}"},
			{matchesError("paxos_kv:delete_key(k, [why | T])", "refused", nodes[0].Name+".*delete_key"), "true"},
			{"paxos_kv:get(k, T)", "{ok,1}"},
		})
	})
}

// One upgraded node of three is enough, although the client has selected an old one.
func TestErlangDeleteKeyUsesTheUpgradedNode(t *testing.T) {
	parts.Need(t, parts.History)
	beam.Need(t, beam.Erlang)
	t.Parallel()
	old := release.Build(t, release.V04).Program
	c := cluster.New(t, cluster.Setup{EPMD: true, Size: 3})
	var shells []*cluster.Shell
	for i, program := range []string{old, old, cluster.Program(t)} {
		shells = append(shells, c.StartProgram(program, i+1))
		name, port, _ := strings.Cut(c.At(i+1), ":")
		listed, err := epmd.NewKeeper(name, "127.0.0.1:"+port, c.EPMDPort())
		require.NoError(t, err)
		require.NoError(t, listed.Start(t.Context()))
	}
	for _, s := range shells {
		s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	}
	network := erlclient.Network(c)
	e := erlclient.Start(t, beam.All()[0], "deletes@127.0.0.1", network, &cluster.Node{Name: c.Name(1)})
	e.Eval("T = [{timeout, 60000}], Old = ['%s', '%s'], {ok, 1, _} = paxos_kv:set(k, 1, T), ok", c.Name(1), c.Name(2))
	// Each search avoids the selected node, until it selects an old one.
	beam.AwaitEval(t, e, "lists:member(element(2, paxos_kv_finder:find(paxos_kv_finder:selected(), retry, 30000)), Old)", "true")
	beam.Evals(t, e, [][2]string{
		{"paxos_kv:delete_key(k, [{at, hd(Old)} | T])", "{error,refused}"},
		{"[paxos_kv:delete_key(k, T) || _ <- [1, 2]]", "[ok,{error,not_found}]"},
	})
}

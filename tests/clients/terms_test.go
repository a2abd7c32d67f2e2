package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// startTerms starts an Erlang node with the module of testdata, and with the terms that only it can
// make, and those that all nodes can.
func startTerms(t *testing.T, o beam.OTP, name string, n beam.Network) *beam.Node {
	t.Helper()
	p := beam.StartErlang(t, o, name, n)
	p.LoadErlang("../testdata/terms.erl")
	p.Eval("Own = terms:own(), Common = terms:common(), ok")
	return p
}

// Whatever key and value an Erlang node puts through one node of the cluster, it reads a
// term that is =:= through another, and so does an Erlang node of another OTP release. The
// terms of Elixir are the same.
func TestTermsRoundTripAcrossNodesAndOTPVersions(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	var peers []*beam.Node // each has a bucket with its own name
	for i, o := range beam.Ends()[:2] {
		p := startTerms(t, o, "terms"+o.Release+"@127.0.0.1", network)
		peers = append(peers, p)
		for _, n := range nodes {
			p.Eval("ok = gen_server:call({'%s', '%s'}, {start_bucket, '%s'})", driver.ClusterName, n.Name, p.Name)
		}
		p.Eval("{ok, Own} = gen_server:call({'%s', '%s'}, {put, '%s', Own, []})", erlclient.Proposer, nodes[i%3].Name, p.Name)
	}
	next := func(i int) *beam.Node { return peers[(i+1)%len(peers)] }
	// wrong lists the terms for which the answer was not the very term.
	wrong := func(by *beam.Node, function string, at *cluster.Node, server string, of *beam.Node) string {
		return by.Eval("terms:%s(Terms, '%s', '%s', '%s')", function, at.Name, server, of.Name)
	}
	for i, p := range peers {
		p.Eval("{ok, Others} = gen_server:call({'%s', '%s'}, {get, '%s', []}), Terms = Own ++ Others ++ Common",
			erlclient.Learner, nodes[2].Name, next(i).Name)
		require.Equal(t, "true", p.Eval("length(lists:usort([Name || {_, Name, _} <- Common])) > 200"))
		require.Equal(t, "true", p.Eval("length(terms:get(Terms, '%s', '%s', '%s')) =:= length(Terms)", nodes[1].Name, erlclient.Learner, p.Name),
			"no answer is right before the terms are put")
		require.Equal(t, "[]", wrong(p, "put", nodes[0], erlclient.Proposer, p))
		require.Equal(t, "[]", wrong(p, "get", nodes[2], erlclient.Learner, p))
		require.Equal(t, "[]", wrong(p, "put_other", nodes[1], erlclient.Proposer, p))
	}
	for i, p := range peers {
		require.Equal(t, "[]", wrong(p, "get", nodes[1], erlclient.Learner, next(i)))
	}
}

// A key or a value that is nested too deeply is refused, and the connection stays up.
func TestTooDeepTermsAreRefused(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	p := startTerms(t, beam.All()[0], "deep@127.0.0.1", network)
	require.Equal(t, "2", p.Eval("length([Why || {error, {bad_request, Why}} <- terms:refused('%s', '%s'), is_binary(Why)])",
		nodes[0].Name, erlclient.Proposer))
	require.Equal(t, "['"+nodes[0].Name+"']", p.Eval("nodes(hidden)"))
}

// A call over a connection that is too new for the store to know is answered too.
func TestFirstCallOnNewConnectionGetsReply(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	p := beam.StartErlang(t, beam.All()[0], "often@127.0.0.1", network)
	p.Eval("Call = fun(Server, Request) -> true = erlang:disconnect_node('%[1]s'), gen_server:call({Server, '%[1]s'}, Request) end, "+
		"net_adm:ping('%[1]s')", nodes[0].Name)
	for server, request := range map[string]string{erlclient.Learner: "{get, k, [{default, v}]}", driver.ClusterName: "quorum", erlclient.Proposer: "{put, p, v, []}"} {
		answer := p.Eval("gen_server:call({'%s', '%s'}, %s)", server, nodes[0].Name, request)
		require.Equal(t, "["+answer+"]", p.Eval("lists:usort([Call('%s', %s) || _ <- lists:seq(1, 100)])", server, request))
	}
}

package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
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

package clients

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// The documented limits hold through the client, and what it has written can be read.
func TestErlangClientMeetsTheLimitsOfTheStore(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "limits", network, nodes...)
	hostOn(t, "kind", "#{}", e)
	e.Eval(`Long = [{timeout, 60000}], MiB = fun(N) -> <<0:(N bsl 20)/unit:8>> end,
		Tag = fun({error, {Reason, _}}) -> Reason; ({error, Reason}) -> Reason; (_) -> ok end,
		Ties = fun(N) -> [{pid, spawn(timer, sleep, [infinity])} || _ <- lists:seq(1, N)] end,
		Nested = fun(N) -> lists:foldl(fun(_, Term) -> {Term} end, x, lists:seq(1, N)) end,
		Depths = lists:seq(1016, 1026),
		Save = fun(Id, State) -> Call(kind, Id, {run, fun() -> paxos_kv_entity:save(State()) end}) end, ok`)
	for _, c := range [][2]string{
		{"[Tag(paxos_kv:F(MiB(2), v, Long)) || F <- [put, set]]", "[too_large,too_large]"},
		{"Tag(paxos_kv:lock(MiB(2), Long))", "too_large"},
		{"Tag(paxos_kv_names:register(MiB(2), self(), 60000))", "too_large"},
		{"Tag(paxos_kv:update(k, fun(_) -> MiB(16) end, Long))", "too_large"},
		{"[Tag(paxos_kv:put({ties, N}, v, Ties(N) ++ Long)) || N <- [64, 65, 1001]]", "[ok,too_large,bad_request]"},
		{"[Tag(paxos_kv:keys_after(<<>>, [{limit, N} | Long])) || N <- [4000, 4001]]", "[ok,bad_request]"},
		{`{Save(<<"large">>, fun() -> MiB(16) end), Call(kind, <<"large">>, count)}`, "{{error,indeterminate},{ok,0}}"},
		{`lists:usort([{Tag(paxos_kv:set(N, Nested(N), Long)), paxos_kv:get(N, Long) =:= {ok, Nested(N)}}
			|| N <- Depths])`, "[{bad_request,false},{ok,true}]"},
		{"Tag(paxos_kv:keys([entries | Long]))", "ok"},
		{`lists:usort([{Tag(Save(<<N:16>>, fun() -> Nested(N) end)), Tag(Call(kind, <<N:16>>, {stop, normal})),
			Call(kind, <<N:16>>, count) =:= {ok, Nested(N)}} || N <- Depths])`, "[{indeterminate,ok,false},{ok,ok,true}]"},
		// The option prefix does not scope an erasure, so it must not be ignored.
		{`Tag(paxos_kv:delete_prefix(<<"tmp/">>, [{prefix, <<"tenant/">>}]))`, "bad_request"},
	} {
		assert.Equal(t, c[1], e.Eval("%s", c[0]), c[0])
	}
}

package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
)

// isDamaged returns an expression that is true if a call fails because of a lost value of a key.
func isDamaged(call, key string) string {
	return fmt.Sprintf(`(fun({error, {damaged, Text}}) -> string:find(Text, "<<\"%s\">>") =/= nomatch end)(%s)`, key, call)
}

const nextEvent = "Event = fun(W) -> receive {paxos_kv, W, E} -> E after 30000 -> nothing end end"

func TestBEAMClientsReportLostValues(t *testing.T) {
	beam.Need(t, beam.Erlang, beam.Elixir)
	t.Parallel()
	c, nodes := cluster.StartWithLostKeys(t)
	e := erlclient.Start(t, beam.All()[0], "lost@127.0.0.1", erlclient.Network(c), nodes...)
	e.Eval(`T = [{timeout, 60000}], M = <<"mutable">>, P = <<"permanent">>, %s, ok`, nextEvent)
	beam.Evals(t, e, [][2]string{
		{isDamaged("paxos_kv:get(M, T)", "mutable"), "true"},
		{isDamaged("paxos_kv:put(M, 1, T)", "mutable"), "true"},
		{isDamaged("paxos_kv:update(M, fun(_) -> 1 end, T)", "mutable"), "true"},
		{isDamaged("paxos_kv:commit([{set, M, 1}], T)", "mutable"), "true"},
		{isDamaged("paxos_kv:lock(M, T)", "mutable"), "true"},
		{isDamaged("paxos_kv:once(P, fun() -> 1 end, T)", "permanent"), "true"},
		{isDamaged("paxos_kv:set(P, 1, T)", "permanent"), "true"},
		{isDamaged("paxos_kv:keys([entries | T])", "permanent"), "true"},
		{"paxos_kv:keys([sorted | T])", `{ok,[<<"a">>,<<"mutable">>,<<"permanent">>,<<"z">>]}`},
		{isDamaged("paxos_kv:fold_keys(fun({K, _, _, _}, _) -> put(last, K) end, 0, [entries, sorted | T])", "permanent") +
			" andalso get(last)", `<<"z">>`},
		{"{ok, W} = paxos_kv:watch_all(T), lists:sort([element(2, Event(W)) || _ <- [1, 2]])", `[<<"a">>,<<"z">>]`},
		{"{damaged, M, <<_/binary>>} = Event(W), Event(W)", "closed"},
		{"{ok, Presence} = paxos_kv:watch_presence(<<>>, T), [element(1, Event(Presence)) || _ <- [1, 2, 3]]", "[arrived,arrived,damaged]"},
	})

	x := startElixirClient(t, beam.All()[0], "lostex@127.0.0.1", erlclient.Network(c), nodes...)
	raised := x.Eval(`try do
		PaxosKV.Client.stream_keys(entries: true, sorted: true, timeout: 60_000) |> Enum.each(&Process.put(:last, elem(&1, 0)))
	rescue
		e in PaxosKV.Client.Error -> {Process.get(:last), elem(e.reason, 0), Exception.message(e) =~ ~r/^stream_keys: damaged.*permanent/}
	end`)
	require.Equal(t, `{"z", :damaged, true}`, raised)

	beam.Evals(t, e, [][2]string{
		{"{ok, 1, _} = paxos_kv:set(M, 1, T), paxos_kv:get(M, T)", "{ok,1}"},
		{"[paxos_kv:delete_key(P, T), paxos_kv:put(P, 2, T), paxos_kv:delete_key(P, T)]", "[ok,{ok,2},{error,refused}]"},
		{"(fun L() -> case Event(Presence) of {arrived, P, _, V, _} -> V; E when E =/= nothing -> L() end end)()", "2"},
	})
}

package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// saveLimitFunctions binds Both, which runs callbacks in an entity of the cluster and in a
// simulated one. It returns the last result in the cluster, and whether the last simulation has
// succeeded. A callback is a function, or {once, Function} for a keyed call. Once repeats an
// indeterminate call as a caller does, because a large commit can time out on a busy machine.
const saveLimitFunctions = `
	Bytes = fun(N) -> <<0:N/unit:8>> end,
	MiB = 1024 * 1024,
	Saving = fun(State) -> fun() -> paxos_kv_entity:save(State, #{reply => ok}) end end,
	Nested = fun(Depth) -> lists:foldl(fun(_, Inner) -> [Inner] end, a, lists:seq(1, Depth)) end,
	Posting = fun(Id, Count) ->
		fun() ->
			Built = [paxos_kv_entity:message(mailed, Id, Bytes(60000), #{at => Far}) || _ <- lists:seq(1, Count)],
			{Tickets, Messages} = lists:unzip(Built),
			paxos_kv_entity:save(paxos_kv_entity:load([]) ++ Tickets, #{post => Messages})
		end
	end,
	Canceling = fun(Count) ->
		fun() -> paxos_kv_entity:save([], #{cancel => lists:sublist(paxos_kv_entity:load([]), Count)}) end
	end,
	Once = fun(Id, Request) ->
		Repeat = fun(_, {error, indeterminate}) -> Attempt(mailed, Id, Request); (_, Decided) -> Decided end,
		lists:foldl(Repeat, Attempt(mailed, Id, Request), [second, third])
	end,
	Real = fun
		(Id, {once, Fun}) -> Once(Id, {run, Fun});
		(Id, Fun) -> Call(mailed, Id, {run, Fun})
	end,
	Simulated = fun
		Simulate({once, Fun}, {_, Entity}) -> Simulate(Fun, {true, Entity#{once => true}});
		Simulate(Fun, {true, Entity}) -> paxos_kv_entity_testing:run(Entity, fun() -> Raised(Fun) =:= ok end)
	end,
	Both = fun(Id, Callbacks) ->
		Result = {lists:last([Real(Id, C) || C <- Callbacks]), element(1, lists:foldl(Simulated, {true, #{}}, Callbacks))},
		ok = paxos_kv_entity:delete(mailed, Id, 60000),
		Result
	end, ok`

// The store has the default limits.
func TestErlangSavesNearLimits(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	hostOn(t, "mailed", "#{repeatable => true}", e)
	e.Eval(messageFunctions)
	e.Eval(saveLimitFunctions)
	t.Run("simulation", func(t *testing.T) { checkSimulatedLimits(t, e) })
	t.Run("large state", func(t *testing.T) { checkLargeState(t, e) })
	t.Run("refused reply", func(t *testing.T) { checkRefusedReplyLeavesNoChange(t, e) })
}

func checkSimulatedLimits(t *testing.T, e *beam.Node) {
	for i, c := range []struct {
		callbacks string
		fits      bool
	}{
		{"Saving(Bytes(16 * MiB - 8))", true},
		{"Saving(Bytes(16 * MiB - 7))", false},
		{"Saving(Nested(1023))", true},
		{"Saving(Nested(1024))", false},
		{"{once, Saving(Bytes(MiB))}", false},
		{"Saving(Bytes(3 * MiB)), {once, Saving(Bytes(2 * MiB))}", true},
		{"Saving(Bytes(9 * MiB)), {once, Saving(Bytes(7 * MiB - 1000))}", true},
		{"Saving(Bytes(9 * MiB)), {once, Saving(Bytes(7 * MiB))}", false},
		{"Posting(Id, 34)", true},
		{"Posting(Id, 35)", false},
		{"Posting(Id, 34), Posting(Id, 1), Canceling(34)", true},
		{"Posting(Id, 34), Posting(Id, 1), Canceling(35)", false},
	} {
		got := e.Eval(`(fun(Id) -> Both(Id, [%s]) end)(<<"%d">>)`, c.callbacks, i)
		want := `(?s)^\{\{error,.*\},\s*false\}$`
		if c.fits {
			want = `^\{\{ok,ok\},true\}$`
		}
		require.Regexp(t, want, got, "the cluster and the simulation: %s", c.callbacks)
	}
}

// Plain calls have grown each state beyond the limit state_bytes.
func checkLargeState(t *testing.T, e *beam.Node) {
	e.Eval(`Grow = fun(Id, Size) -> ok = Run(Id, Saving(Bytes(Size))) end,
		Requests = [{run, Saving(1)}, {run, fun() -> paxos_kv_entity:erase(#{reply => ok}) end}, {run, fun() -> ok end}],
		Keyed = fun(Id, Request) -> Grow(Id, 3 * MiB), Once(Id, Request) end,
		Mailed = fun(Id, Request) -> Ticket = Timer(Id, Request), Grow(Id, 3 * MiB), Fire(Ticket) end,
		Each = fun(Prefix, Send) -> [Send(<<Prefix, N>>, Request) || {N, Request} <- lists:enumerate(Requests)] end, ok`)
	const remedy = "limit of a transaction.*shrink that state with a plain call"
	beam.Evals(t, e, [][2]string{
		{`Each($k, Keyed)`, "[{ok,ok},{ok,ok},{ok,ok}]"},
		{`Each($m, Mailed)`, "[ok,ok,ok]"},
		// The old and the new state together exceed the limit value.
		{`Stuck = Timer(<<"huge">>, count), Grow(<<"huge">>, 9 * MiB), Attempt(mailed, <<"huge">>, count)`, "{error,too_large}"},
		{`length(tally:seen("killing.*huge.*` + remedy + `"))`, "1"},
		{`Attempt(mailed, <<"huge">>, {run, Saving(Bytes(8 * MiB))})`, "{error,too_large}"},
		{`{error, {failed, Text}} = Fire(Stuck), re:run(Text, "` + remedy + `", [{capture, none}])`, "match"},
		{`Grow(<<"huge">>, 0), Once(<<"huge">>, {run, Saving(1)})`, "{ok,ok}"},
	})
	beam.AwaitEval(t, e, `length(tally:seen("huge.*has exited.*`+remedy+`"))`, "1")
}

// The callback changes only its memory, and the stored state is too large for the commit of its
// reply. The repetition follows a plain call that has shrunk that state.
func checkRefusedReplyLeavesNoChange(t *testing.T, e *beam.Node) {
	e.Eval(`Resize = fun(Id, Size) -> ok = Run(Id, Saving(Bytes(Size))) end,
		Changes = fun() -> proplists:get_value(changes, get(), 0) end,
		Change = {run, fun() -> put(changes, Changes() + 1), Changes() end}, ok`)
	beam.Evals(t, e, [][2]string{
		{`Resize(<<"keyed">>, 9 * MiB), Attempt(mailed, <<"keyed">>, Change)`, "{error,too_large}"},
		{`Refused = Timer(<<"mail">>, Change), Resize(<<"mail">>, 9 * MiB), element(1, Fire(Refused))`, "error"},
		{`Resize(<<"keyed">>, 0), Resize(<<"mail">>, 0), Attempt(mailed, <<"keyed">>, Change), ok`, "ok"},
	})
	beam.AwaitEval(t, e, `Fire(Refused)`, "{error,no_message}")
	require.Equal(t, "[1,1]", e.Eval(`[Run(Id, Changes) || Id <- [<<"keyed">>, <<"mail">>]]`))
}

package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// indexFunctions binds functions that write records as a restore does, and count hints.
const indexFunctions = `
	Restore = fun(Kind, Ids, Value) ->
		[{ok, _, _} = paxos_kv:update({paxos_kv_entity, Kind, Id}, fun(_) -> Value end, [{timeout, 60000}]) || Id <- Ids],
		paxos_kv_entity_store:retry(fun() -> paxos_kv_entity_repair:mark_stale(Kind) end)
	end,
	Hints = fun(Kind) ->
		{ok, Keys} = paxos_kv:keys([{prefix, {paxos_kv_entity_due, Kind}}, {timeout, 60000}]),
		length(Keys)
	end, ok`

func awaitIndex(t *testing.T, e *beam.Node, kind, state string) {
	t.Helper()
	beam.AwaitEval(t, e, "paxos_kv:get({paxos_kv_entity_host, "+kind+", index})", "{ok,"+state+"}")
}

// The kinds fresh and used have the same running entities, and used also has finished ones. The
// kind sleeping has only alarms in the distant future.
func TestErlangHostReadsNoFinishedOrSleepingEntity(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := startTally(t, beam.All()[0], "a", network, nodes...), startTally(t, beam.All()[0], "b", network, nodes...)
	b.Eval(indexFunctions)
	b.Eval("ok = Restore(sleeping, tally:ids(100), {idle, 1, #{alarm => {1 bsl 45, 1 bsl 45, 1}}})")
	kinds := []string{"fresh", "used", "sleeping"}
	const options = "#{remember => true, alarms => true}"
	for _, kind := range kinds {
		hostOn(t, kind, options, b)
		awaitIndex(t, b, kind, "complete")
	}
	b.Eval("[{ok, 1}] = tally:each(used, 100, add), [{ok, stopping}] = tally:each(used, 100, {stop, normal})")
	beam.AwaitEval(t, b, "{Hints(used), Hints(sleeping)}", "{0,100}")
	b.Eval("[[{ok, _}] = tally:each(Kind, 10, add) || Kind <- [fresh, used]]")

	a.LoadErlang("../testdata/reads.erl")
	a.Eval("{module, _} = code:ensure_loaded(paxos_kv), reads:trace()")
	for _, kind := range kinds {
		a.Eval("tally:host(%s, %s)", kind, options)
		awaitHosts(t, kind, 2, a)
	}
	b.Kill()
	beam.AwaitEval(t, a, "{tally:local(fresh), tally:local(used)}", "{10,10}")
	a.Eval("Polls = fun() -> reads:listings({paxos_kv_entity_due, sleeping}) end, Before = Polls(), ok")
	beam.AwaitEval(t, a, "Polls() >= max(Before + 1, 2)", "true")
	// The join and the failover read a record and a hint for each running entity. A poll reads one
	// hint.
	require.Equal(t, "[20,20,1]", a.Eval("[reads:keys(Kind) || Kind <- [fresh, used, sleeping]]"))
}

func TestErlangHostMaintainsIndex(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	e.Eval(indexFunctions)
	checkRestoredEntities(t, e)
	checkRestoredAlarm(t, e)
	checkErasedInfo(t, e)
	checkOldHost(t, e)
	checkObsoleteHints(t, e)
}

func checkRestoredEntities(t *testing.T, e *beam.Node) {
	hostOn(t, "restored", "#{remember => true}", e)
	e.Eval("ok = Restore(restored, tally:ids(3), {wanted, 1})")
	beam.AwaitEval(t, e, "tally:local(restored)", "3")
	awaitIndex(t, e, "restored", "complete")
	e.Eval("[{ok, stopping}] = tally:each(restored, 2, {stop, normal})")
	beam.AwaitEval(t, e, "Hints(restored)", "1")
}

// A running instance does not know an alarm that a restore has written, so its successor fires it.
func checkRestoredAlarm(t *testing.T, e *beam.Node) {
	hostOn(t, "replaced", "#{alarms => true}", e)
	e.Eval(`persistent_term:put({tally, <<"due">>}, fun(Result) -> put(alarm, {run, fun() -> ok end}), Result end),
		{ok, 1} = Call(replaced, <<"due">>, add),
		ok = Restore(replaced, [<<"due">>], {idle, 7, #{alarm => {1, 1, 1}}})`)
	beam.AwaitEval(t, e, "{length(tally:seen({[entity, alarm], #{kind => replaced}})), Hints(replaced)}", "{1,0}")
	require.Equal(t, "{ok,7}", e.Eval(`Call(replaced, <<"due">>, count)`))
}

func checkErasedInfo(t *testing.T, e *beam.Node) {
	hostOn(t, "described", "#{version => 3}", e)
	e.Eval(`Info = {paxos_kv_entity_host, described, whereis(described), info},
		{ok, _, InfoRev} = paxos_kv:get(Info, [rev], 60000), ok = paxos_kv:delete(Info, InfoRev, [{timeout, 60000}])`)
	beam.AwaitEval(t, e, "paxos_kv:get(Info) =:= {ok, #{version => 3, index => false, options => true, casts => true}}", "true")
}

// A host key without an info key stands for a host of release 0.4, whose entity has no hint.
func checkOldHost(t *testing.T, e *beam.Node) {
	hostOn(t, "mixed", "#{remember => true}", e)
	awaitIndex(t, e, "mixed", "complete")
	e.Eval(`Old = spawn(timer, sleep, [infinity]),
		[{ok, _, {OldToken, _, _}}, {ok, _, _}] =
			[paxos_kv:put({paxos_kv_entity_host, Kind, Old}, serving, [rev, {pid, Old}], 60000) || Kind <- [mixed, versioned]],
		tally:host(versioned, #{version => 1})`)
	awaitIndex(t, e, "mixed", "partial")
	beam.AwaitEval(t, e, `length(tally:seen("no entities of versioned"))`, "1")
	beam.Evals(t, e, [][2]string{
		{"paxos_kv:get({paxos_kv_entity_host, versioned, whereis(versioned)}, [], 60000)", "{error,not_found}"},
		{`{ok, _} = paxos_kv:put({paxos_kv_entity, mixed, <<"a">>}, {{Old, OldToken}, 1}, [mutable], 60000), exit(Old, kill)`, "true"},
		{`Call(versioned, <<"a">>, add)`, "{ok,1}"},
	})
	awaitIndex(t, e, "mixed", "complete")
	beam.AwaitEval(t, e, "tally:local(mixed)", "1")
}

// The hints have no records, and fill several pages of a poll.
func checkObsoleteHints(t *testing.T, e *beam.Node) {
	e.Eval(`[{ok, 0} = paxos_kv:put({paxos_kv_entity_due, swept, <<Wake:64, 0:64>>, <<>>}, 0, [mutable], 60000)
		|| Wake <- [1 bsl 45 | lists:seq(0, 30)]], ok`)
	hostOn(t, "swept", "#{remember => true, alarms => true}", e)
	beam.AwaitEval(t, e, "{Hints(swept), tally:local(swept)}", "{1,0}")
}

package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// singletonFunctions binds Supervise, which starts a singleton under a supervisor with the default
// intensity. Its child is a tally, whose start Init can change. Ask repeats a lookup that has timed
// out.
const singletonFunctions = `
	Tally = fun(Id, Restart) -> #{id => it, start => {gen_server, start_link, [tally, Id, []]}, restart => Restart} end,
	Init = fun(Id, Fun) -> persistent_term:put({tally, Id}, Fun) end,
	Supervise = fun(Name, Child) ->
		{ok, Top} = supervisor:start_link(tally, [paxos_kv_singleton:child_spec(Name, Child)]), unlink(Top), Top
	end,
	Ask = fun Again(Name, Request) ->
		case catch gen_server:call({via, paxos_kv_singleton, Name}, Request, 60000) of
			{'EXIT', {{paxos_kv, _}, _}} -> Again(Name, Request);
			Reply -> Reply
		end
	end,
	Starts = fun(Name) -> length(tally:seen({[singleton, start], #{name => Name}})) end, ok`

func TestErlangSingletonFaults(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := startTally(t, beam.All()[0], "a", network, nodes...), startTally(t, beam.All()[1], "b", network, nodes...)
	a.Eval("%s", singletonFunctions)
	b.Eval("%s", singletonFunctions)
	for name, check := range map[string]func(t *testing.T, a, b *beam.Node){
		"ignored child":   checkIgnoredSingleton,
		"temporary child": checkTemporarySingleton,
		"failing init":    checkFailingSingleton,
		"crash loop":      checkCrashingSingleton,
		"state":           checkSingletonState,
		"stale function":  checkStaleChildFunction,
	} {
		t.Log(name)
		check(t, a, b)
	}
}

func checkIgnoredSingleton(t *testing.T, a, b *beam.Node) {
	a.Eval("Init(off, fun(_) -> ignore end), Supervise(off, Tally(off, permanent))")
	beam.AwaitEval(t, a, `length(tally:seen("singleton off returned ignore"))`, "1")
	b.Eval("Supervise(off, Tally(off, permanent))")
	beam.AwaitEval(t, a, "Ask(off, {run, fun erlang:node/0})", "'b@127.0.0.1'")
}

// A temporary child runs again after a crash. After a normal exit its node keeps the key, so that
// no other node repeats the work.
func checkTemporarySingleton(t *testing.T, a, _ *beam.Node) {
	a.Eval("Supervise(job, Tally(job, temporary))")
	beam.AwaitEval(t, a, "Starts(job)", "1")
	a.Eval("Ask(job, {stop, connection_lost})")
	beam.AwaitEval(t, a, "Starts(job)", "2")
	a.Eval("Ask(job, {stop, normal})")
	beam.AwaitEval(t, a, "length(tally:seen({[singleton, stop], #{name => job, reason => normal}}))", "1")
	require.Equal(t, "{undefined,ok}", a.Eval("{paxos_kv_singleton:whereis_name(job), element(1, paxos_kv:get({paxos_kv_singleton, job}))}"))
}

// A singleton crashes, and then cannot start on any node. All nodes try, and their supervisors keep
// running.
func checkFailingSingleton(t *testing.T, a, b *beam.Node) {
	both := []*beam.Node{a, b}
	for _, e := range both {
		e.Eval("Application = Supervise(db, Tally(db, permanent)), Children = supervisor:which_children(Application), ok")
	}
	beam.AwaitEval(t, a, "Ask(db, count)", "0")
	for _, e := range both {
		e.Eval("Init(db, fun(_) -> {stop, no_database} end)")
	}
	a.Eval("Ask(db, {stop, connection_lost})")
	for _, e := range both {
		beam.AwaitEval(t, e, "length(tally:seen({[singleton, start_failed], #{name => db, reason => no_database}})) >= 3", "true")
		require.Equal(t, "1", e.Eval(`length(tally:seen("singleton db failed.*no_database"))`))
		require.Equal(t, "true", e.Eval("supervisor:which_children(Application) =:= Children"))
	}
	b.Eval("persistent_term:erase({tally, db})")
	beam.AwaitEval(t, a, "Ask(db, {run, fun erlang:node/0})", "'b@127.0.0.1'")
}

// The successor starts after terminate has saved, and loads that state. So does a node that gets
// the key back.
func checkSingletonState(t *testing.T, a, b *beam.Node) {
	a.Eval("Init(kept, fun(Result) -> process_flag(trap_exit, true), Result end), Leader = Supervise(kept, Tally(kept, permanent))")
	beam.AwaitEval(t, a, "Starts(kept)", "1")
	b.Eval("Supervise(kept, Tally(kept, permanent))")
	beam.Evals(t, a, [][2]string{
		{"[Ask(kept, add), Ask(kept, add_in_memory)]", "[1,2]"},
		{"[#{rev := {Token, _, _}}] = tally:seen({[singleton, start], #{name => kept}}), Ask(kept, {run, fun paxos_kv_entity:token/0}) =:= Token", "true"},
		{"gen_server:stop(Leader)", "ok"},
	})
	beam.AwaitEval(t, b, "Ask(kept, count)", "2")

	a.Eval("Returned = Supervise(kept, Tally(kept, permanent))")
	b.Eval("Init(kept, fun(_) -> ignore end), Ask(kept, {stop, connection_lost})")
	beam.AwaitEval(t, a, "Starts(kept)", "2")
	require.Equal(t, "3", a.Eval("Ask(kept, add)"))
	b.Eval("persistent_term:erase({tally, kept})")
	a.Eval("gen_server:stop(Returned)")
	beam.AwaitEval(t, b, "Starts(kept)", "2")
	require.Equal(t, "[3,4]", b.Eval("[Ask(kept, count), Ask(kept, add)]"))

	// A save after another client's change fails, and the next child loads that change.
	b.Eval(`{ok, _, _} = paxos_kv:update({paxos_kv_entity, {paxos_kv_singleton, kept}, <<>>}, fun({ok, {Owner, _}}) -> {Owner, 10} end,
		[{timeout, 60000}]), {'EXIT', {killed, _}} = Ask(kept, add), ok`)
	beam.AwaitEval(t, b, "[R || #{reason := R} <- tally:seen({[singleton, save_failed], #{name => kept}})]", "[changed]")
	beam.AwaitEval(t, b, "Ask(kept, count)", "10")
}

// The module of a child function changes twice, which makes the function invalid. The singleton
// then loses its key.
func checkStaleChildFunction(t *testing.T, a, b *beam.Node) {
	const recompile = `Recompile = fun(Version) ->
		Forms = [element(2, erl_parse:parse_form(element(2, erl_scan:string(lists:flatten(Text))))) || Text <- [
			"-module(app).", "-export([child/0, version/0]).", io_lib:format("version() -> ~b.", [Version]),
			"child() -> fun(Rev) -> #{id => it, start => {gen_server, start_link, [tally, Rev, []]}} end."]],
		{ok, app, Code} = compile:forms(Forms), code:purge(app), {module, app} = code:load_binary(app, "app", Code)
	end, Recompile(1), Stale = app:child(), ok`
	a.Eval("%s, Writer = Supervise(writer, Stale), ok", recompile)
	beam.AwaitEval(t, a, "Starts(writer)", "1")
	a.Eval("Recompile(2), Recompile(3), {'EXIT', {{badfun, _}, _}} = (catch Stale(1)), " +
		"{ok, _, Lost} = paxos_kv:get({paxos_kv_singleton, writer}, [rev]), ok = paxos_kv:delete({paxos_kv_singleton, writer}, Lost)")
	beam.AwaitEval(t, a, "{Starts(writer), is_process_alive(Writer)}", "{2,true}")

	// A node that has never called the function can only leave the singleton to others.
	b.Eval("%s, Recompile(2), Recompile(3), Reader = Supervise(reader, Stale), ok", recompile)
	beam.AwaitEval(t, b, `{length(tally:seen("child function.*recompiled")), is_process_alive(Reader)}`, "{1,true}")
}

// The singletons of a starting node try their locks a limited number at a time, and all start.
func TestManyErlangSingletonsStartTogether(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "many", network, nodes...)
	// The handler runs at the end of an attempt, and keeps its turn until the test lets it
	// continue.
	e.Eval(`ok = paxos_kv:wait_for_quorum(60000), Attempts = ets:new(attempts, [public]),
		Hold = fun(_, _, #{request := try_lock}, _) -> ets:insert(Attempts, {self()}), receive go -> ok end; (_, _, _, _) -> ok end,
		telemetry:attach(hold, [paxos_kv, call, stop], Hold, []),
		Keepers = [element(2, paxos_kv_singleton:start_link(N, #{id => it, start => {gen_event, start_link, []}})) || N <- lists:seq(1, 2000)], ok`)
	beam.AwaitEval(t, e, "ets:info(Attempts, size) >= 128", "true")
	require.Equal(t, "128", e.Eval("{ok, Keys} = paxos_kv:keys([{prefix, {paxos_kv_singleton}}, {timeout, 60000}]), ets:info(Attempts, size)"))
	e.Eval("telemetry:attach(hold, [paxos_kv, call, stop], fun(_, _, _, _) -> ok end, []), [Pid ! go || {Pid} <- ets:tab2list(Attempts)], ok")
	beam.AwaitEval(t, e, "length(lists:flatmap(fun supervisor:which_children/1, Keepers))", "2000")
}

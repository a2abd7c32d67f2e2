package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The scenarios of tests/entities cover what both runtimes report. These checks add the telemetry,
// and the callbacks that only the BEAM has.
func TestErlangEntityFailuresAreVisible(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		t.Parallel()
		_, nodes, network := erlclient.StartCluster(t)
		e := startTally(t, o, "host", network, nodes...)
		e.Eval(`[tally:record([entity, E]) || E <- [request, delivery_error, oldest_callback, stranded]],
			Values = fun(Event, Kind, Keys) ->
				[[maps:get(K, M) || K <- Keys] || M <- tally:seen({[entity, Event], #{kind => Kind}})] end,
			Gauge = fun(Event, Kind, Key) -> hd(lists:last([[none] | Values(Event, Kind, [Key])])) end, ok`)
		blockEntities(e) // the next checks run while these callbacks age
		for _, check := range []func(*testing.T, *beam.Node){
			checkRequestEvents, checkMissingChild, checkStrandedGauge, checkLongCallbacks, checkLogOfManyCallbacks,
		} {
			check(t, e)
		}
	})
}

func checkRequestEvents(t *testing.T, e *beam.Node) {
	e.Eval(`tally:host(metered, #{alarms => true}), Metered = fun(R) -> Call(metered, <<"a">>, R) end,
		Cast = fun(R) -> ok = paxos_kv_entity:cast(metered, <<"a">>, R, 60000) end,
		Fire = fun(Reply) ->
			Metered({run, fun() -> put(alarm, {run, fun() -> Reply end}), paxos_kv_entity:save(0, #{alarm => 1 bsl 45}) end}),
			paxos_kv_entity_testing:fire_alarm(metered, <<"a">>, 60000) end, ok`)
	for _, step := range [][2]string{
		{"Metered(add)", "[[add,ok]]"},
		{"Metered({later, fun() -> {error, sold_out} end})", "[[later,rejected]]"},
		{`Metered({run, fun() -> {error, {failed, <<"down">>}} end})`, "[[run,failed]]"},
		{`Metered("crash")`, "[[other,failed]]"},
		{"Cast(add_in_memory), Cast({stop, normal}), Cast(crash)", "[[add_in_memory,ok],[stop,ok],[crash,failed]]"},
		{"Fire(ok), Fire({error, down})", "[[run,ok],[alarm,ok],[run,ok],[alarm,failed]]"},
	} {
		e.Eval("ets:delete(tally, [entity, request]), %s", step[0])
		beam.AwaitEval(t, e, "Values(request, metered, [method, result])", step[1])
	}
	beam.Evals(t, e, [][2]string{
		{"[D > 0 || [run, D] <- Values(request, metered, [method, duration])]", "[true,true]"},
		{"Values(delivery_error, metered, [reason, cause])", "[[indeterminate,none]]"},
	})
}

func checkMissingChild(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{"tally:each(absent, 100, add)", "[{error,not_started}]"},
		{`length(tally:seen("child_spec.absent, undefined"))`, "1"},
		{`paxos_kv_entity:call(absent, <<"a">>, add, #{cause => true})`,
			`{error,{not_started,{missing_child,<<"paxos_kv_entity:child_spec(absent, undefined, #{})">>}}}`},
	})
}

func checkStrandedGauge(t *testing.T, e *beam.Node) {
	e.Eval(`tally:host(canary, #{remember => true, version => 2}), [{ok, 1}] = tally:each(canary, 3, add),
		tally:unhost(canary), tally:host(canary, #{remember => true, version => 1})`)
	beam.AwaitEval(t, e, "Gauge(stranded, canary, count)", "3")
	require.Equal(t, "0", e.Eval("tally:unhost(canary), Gauge(stranded, canary, count)"))
	require.Equal(t, "1", e.Eval(`length(tally:seen("no host can run .* of canary, .* version 2"))`))
}

// blockEntities begins callbacks that no request has caused. The entity "busy" is never at rest
// either, but its callbacks are short.
func blockEntities(e *beam.Node) {
	e.Eval(`Hang = fun() -> process_flag(trap_exit, true), timer:sleep(infinity) end,
		tally:host(stuck, #{shutdown => 100}), tally:host(crowd, #{}),
		tally:host(children, fun(Id) -> #{id => Id, start => {gen_server, start_link, [tally, Id, []]}} end, #{shutdown => 100}),
		Instance(stuck, <<"busy">>) ! {run, fun Step() -> timer:sleep(20), self() ! {run, Step} end},
		persistent_term:put({tally, <<"continue">>}, fun({ok, S}) -> {ok, S, {continue, {run, Hang}}} end),
		persistent_term:put({tally, <<"init">>}, fun(_) -> Hang() end),
		[begin
			Instance(K, <<"continue">>),
			Instance(K, <<"info">>) ! {run, Hang},
			spawn(fun() -> gen_server:call(K, {deliver, start, <<"init">>, <<>>, 0}, infinity) end)
		end || K <- [stuck, children]],
		[Pid ! {run, Hang} || Pid <- [Instance(crowd, Id) || Id <- tally:ids(100)]], ok`)
}

func checkLongCallbacks(t *testing.T, e *beam.Node) {
	const logged = `length(tally:seen("still running.*%s.>> of %s has been in %s"))`
	for _, kind := range []string{"stuck", "children"} {
		for id, method := range map[string]string{"continue": "message", "info": "message", "init": "init"} {
			beam.AwaitEval(t, e, fmt.Sprintf(logged, id, kind, method), "1")
		}
	}
	require.Equal(t, "true", e.Eval("Gauge(oldest_callback, children, age) >= 4000"))
	beam.AwaitEval(t, e, `paxos_kv_entity:call(stuck, <<"info">>, add, 200),
		lists:usort([M || [{long_callback, M, _}] <- Values(delivery_error, stuck, [cause])])`, `[<<"message">>]`)
	beam.AwaitEval(t, e, `lists:usort([paxos_kv_entity:delete(K, Id, 2000)
		|| K <- [stuck, children], Id <- [<<"continue">>, <<"info">>, <<"init">>]])`, "[ok]")
	beam.AwaitEval(t, e, "Gauge(oldest_callback, children, age)", "0")
	require.Equal(t, "0", e.Eval(logged, "busy", "stuck", ""))
	require.Equal(t, "[]", e.Eval("Values(start_failed, stuck, [id])"))
}

// Each callback is logged once: with its id, or in a sum.
func checkLogOfManyCallbacks(t *testing.T, e *beam.Node) {
	const named = `length(tally:seen("of crowd has been in"))`
	const summed = `lists:sum([element(1, string:to_integer(L)) || L <- tally:seen("further callbacks of crowd")])`
	beam.AwaitEval(t, e, named+" + "+summed, "100")
	require.Equal(t, "true", e.Eval(named+" < 100"))
}

package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
)

// alarmFunctions binds the functions of the checks of alarms. Set makes an entity handle its alarm
// like Request.
const alarmFunctions = `
	Far = paxos_kv_entity:now() + 3600000,
	Save = fun(At) -> fun() -> paxos_kv_entity:save(0, #{alarm => At}) end end,
	Set = fun(Id, At, Request) -> {ok, ok} = Call(timed, Id, {run, fun() -> put(alarm, Request), (Save(At))() end}) end,
	Fire = fun(Id) -> paxos_kv_entity_testing:fire_alarm(timed, Id, 60000) end,
	Alarm = fun(Id) -> {ok, At} = Call(timed, Id, {run, fun paxos_kv_entity:alarm/0}), At end,
	Events = fun(Event, Id) -> tally:seen({[entity, Event], #{kind => timed, id => Id}}) end, ok`

// The scenarios of tests/entities cover alarms. These checks add the ways in which an OTP process
// can reply, exit and save.
func checkAlarms(t *testing.T, e *beam.Node) {
	hostOn(t, "timed", "#{alarms => true}", e)
	hostOn(t, "untimed", "#{}", e)
	e.Eval(alarmFunctions)
	beam.Evals(t, e, [][2]string{
		{`Call(untimed, <<"a">>, {run, fun() -> try (Save(Far))() catch error:Disabled -> Disabled end end})`,
			"{ok,alarms_not_enabled}"},
		{`Set(<<"early">>, Far, {run, fun() -> Far = paxos_kv_entity:now(), ok end}), Fire(<<"early">>)`, "ok"},
	})
	checkAlarmWithExit(t, e)
	checkDeferredAlarm(t, e)
	checkFailedAlarm(t, e)
	checkAlarmCanceledInMailbox(t, e)
}

// The reply ok ends an alarm even if the instance exits with it, unless the callback has set it
// again.
func checkAlarmWithExit(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Set(<<"a">>, Far, {stop, normal, fun() -> ok end}), {Fire(<<"a">>), Record(timed, <<"a">>)}`, "{ok,{ok,{idle,0}}}"},
		{`Set(<<"a">>, Far, {stop, normal, Save(Far)}), {Fire(<<"a">>), Alarm(<<"a">>) - Far}`, "{ok,0}"},
		{`Set(<<"a">>, Far, {run, Save(Far)}), {Fire(<<"a">>), Alarm(<<"a">>) - Far}`, "{ok,0}"},
		{`[length(Events(E, <<"a">>)) || E <- [alarm, alarm_late, alarm_failed]]`, "[3,0,0]"},
	})
}

// Requests continue while the reply to an alarm is deferred.
func checkDeferredAlarm(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Set(<<"b">>, 1000, {later, fun() -> Block(), ok end}), Deferring = Blocked(), Alarm(<<"b">>)`, "1000"},
		{`Deferring ! go, {Fire(<<"b">>), length(Events(alarm_late, <<"b">>))}`, "{{error,no_alarm},1}"},
	})
}

func checkFailedAlarm(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Set(<<"c">>, Far, count), Fire(<<"c">>)`, `{error,{failed,<<"the reply to {paxos_kv, alarm} was 0 instead of ok">>}}`},
		{`Set(<<"d">>, Far, {run, fun() -> exit(jammed) end}), Fire(<<"d">>)`, "{error,indeterminate}"},
		{`[{maps:get(reason, hd(Events(alarm_failed, Id))), is_map_key(failures, Meta)}
			|| Id <- [<<"c">>, <<"d">>], {ok, {_, _, Meta}} <- [Record(timed, Id)]]`, "[{{reply,0},true},{jammed,true}]"},
		{`tally:seen("backoff.*jammed") =/= []`, "true"},
	})
}

// A message that bypasses the queue cancels an alarm whose call is in the mailbox already. A
// suspended process handles only system messages, which include the check of the alarm.
func checkAlarmCanceledInMailbox(t *testing.T, e *beam.Node) {
	e.Eval(`Set(<<"e">>, Far, add), Suspended = Instance(timed, <<"e">>), ok = sys:suspend(Suspended, 60000),
		Cancel = gen_server:send_request(Suspended, {run, Save(cancel)}), Firing = Async(fun() -> Fire(<<"e">>) end), ok`)
	beam.AwaitEval(t, e, "lists:keymember({paxos_kv, alarm}, 3, element(2, process_info(Suspended, messages)))", "true")
	beam.Evals(t, e, [][2]string{
		{"ok = sys:resume(Suspended, 60000), {gen_server:receive_response(Cancel, 60000), Await(Firing)}",
			"{{reply,ok},{error,no_alarm}}"},
		{`{Call(timed, <<"e">>, count), Events(alarm, <<"e">>)}`, "{{ok,0},[]}"},
	})
}

package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The checks cover the outcomes of keyed calls and messages that depend on more than the callback's
// own save.
func TestErlangKeyedCallsAndMessagesCommitOnlyTheirOutcome(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	beam.AllAtOnce(t, func(t *testing.T, o beam.OTP) {
		_, nodes, network := erlclient.StartCluster(t)
		e := startTally(t, o, "host", network, nodes...)
		hostOn(t, "mailed", "#{repeatable => true, alarms => true}", e)
		e.Eval(messageFunctions)
		e.Eval(`Closing = fun(Reply, Terminate) -> {stop, normal, fun() -> put(terminate, Terminate), Reply end} end,
			Saving = fun(State) -> fun() -> paxos_kv_entity:save(State) end end,
			Saved = fun(Id) -> element(2, element(2, Record(mailed, Id))) end, ok`)
		for name, check := range map[string]func(*testing.T, *beam.Node){
			"stop with a reply": checkStopWithReply,
			"until":             checkUntilInMailbox,
			"old caller":        checkRefusalOfOldCaller,
		} {
			t.Run(name, func(t *testing.T) { check(t, e) })
		}
	})
}

// A gen_server replies to a stop after terminate/2, so a change there cannot commit with the reply.
func checkStopWithReply(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`[Attempt(mailed, <<"keyed">>, R) || R <- [Closing(bye, Saving(7)), add_in_memory]]`, "[{error,indeterminate},{ok,1}]"},
		{`length(tally:seen("killing.*keyed.*save in that callback"))`, "1"},
		{`[element(1, Fire(Timer(<<"message">>, Closing(ok, Saving(7))))), Pending(<<"message">>), Saved(<<"message">>)]`, "[error,1,0]"},
		{`[Fire(Timer(<<"unchanged">>, Closing(ok, Saving(0)))), Pending(<<"unchanged">>)]`, "[ok,0]"},
		{`SavesFirst = {stop, normal, fun() -> put(terminate, Saving(7)), paxos_kv_entity:save(1, #{reply => bye}) end},
			[Attempt(mailed, <<"saved">>, SavesFirst), Saved(<<"saved">>)]`, "[{ok,bye},7]"},
		{`[Call(mailed, <<"plain">>, Closing(bye, Saving(7))), Saved(<<"plain">>)]`, "[{ok,bye},7]"},
	})
}

// The instance admits each call in time, but is then busy with a direct message, or suspended. A
// slow machine may let the key expire before its admission, with the same result.
func checkUntilInMailbox(t *testing.T, e *beam.Node) {
	e.Eval(`Keyed = fun(Id, Until) -> paxos_kv_entity:call(mailed, Id, add_in_memory, #{once => {<<"k">>, Until}, timeout => 60000}) end,
		Outlast = fun Outlast(Until) ->
			paxos_kv_clock:time_until(Until + 100) =:= 0 orelse begin timer:sleep(10), Outlast(Until) end
		end,
		Queued = fun Queued(Pid) ->
			lists:keymember(paxos_kv_entity_step, 1, element(2, process_info(Pid, messages))) orelse
				begin timer:sleep(1), Queued(Pid) end
		end,
		Overtaken = fun(Id, Until) ->
			Pid = Instance(mailed, Id),
			Pid ! {run, Block},
			Pid = Blocked(),
			Request = Async(fun() -> Keyed(Id, Until) end),
			Queued(Pid),
			Pid ! {run, fun() -> Outlast(Until) end},
			Pid ! go,
			{Await(Request), Call(mailed, Id, count), is_process_alive(Pid)}
		end,
		Suspended = fun(Id, Until) ->
			Pid = Instance(mailed, Id),
			ok = sys:suspend(Pid, 60000),
			Request = Async(fun() -> Keyed(Id, Until) end),
			Outlast(Until),
			ok = sys:resume(Pid, 60000),
			{Await(Request), Call(mailed, Id, count), is_process_alive(Pid)}
		end,
		Soon = fun() -> paxos_kv_entity:now() + 400 end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Overtaken(<<"overtaken">>, Soon())`, "{{error,expired},{ok,0},true}"},
		{`Suspended(<<"suspended">>, Soon())`, "{{error,expired},{ok,0},true}"},
		{`Keyed(<<"overtaken">>, Far)`, "{ok,1}"},
		{`Overtaken(<<"overtaken">>, Soon())`, "{{ok,1},{ok,1},true}"},
	})
}

// Attempt lacks the option refusals, like a caller of release 0.6.
func checkRefusalOfOldCaller(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`[Attempt(mailed, <<"old">>, R) || R <- [{run, fun() -> {error, unknown_request} end}, count]]`,
			"[{ok,{error,unknown_request}},{ok,{error,unknown_request}}]"},
	})
}

package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The scenarios of tests/entities cover rejections and deletes in both runtimes. These checks add
// the replies and exits of OTP processes, and the testing module.
func TestErlangEntityKeepsAcceptedWork(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	hostOn(t, "mailed", "#{repeatable => true}", e)
	e.Eval(messageFunctions)
	e.Eval(`Rejected = fun(Id) ->
			{ok, Messages} = paxos_kv_entity_testing:rejected(mailed, Id),
			[{Failures, Text} || #{failures := Failures, error := Text} <- Messages]
		end,
		Indexed = fun(Id) -> length(element(2, paxos_kv:keys([{prefix, {paxos_kv_entity_timer, mailed, Id}}, {timeout, 60000}]))) end,
		Timers = fun(Id, Count) ->
			[element(2, paxos_kv_entity:message(mailed, Id, add, #{at => Far + N})) || N <- lists:seq(1, Count)]
		end, ok`)
	t.Run("terminate", func(t *testing.T) { checkTerminateAfterCrash(t, e) })
	t.Run("errors", func(t *testing.T) { checkErrorRepeatsMessage(t, e) })
	t.Run("rejection", func(t *testing.T) { checkRejectedMessage(t, e) })
	t.Run("timers", func(t *testing.T) { checkTimersEndWithState(t, e) })
}

// Each callback saves 1 and crashes. Its terminate/2 then tries to undo that.
func checkTerminateAfterCrash(t *testing.T, e *beam.Node) {
	e.Eval(`Undoing = fun(Undo) -> {run, fun() -> put(terminate, Undo), paxos_kv_entity:save(1, #{reply => ok}), error(jammed) end} end,
		Reset = Undoing(fun() -> paxos_kv_entity:save(0) end),
		Exit = fun(Pid, Send) -> Ref = monitor(process, Pid), Send(Pid), receive {'DOWN', Ref, _, _, Why} -> Why end end,
		After = fun(Id, Send) ->
			{{save_after_crash, _}, _} = Exit(Instance(mailed, Id), Send),
			Call(mailed, Id, count)
		end, ok`)
	beam.Evals(t, e, [][2]string{
		{`After(<<"call">>, fun(_) -> Call(mailed, <<"call">>, Reset) end)`, "{ok,1}"},
		{`After(<<"cast">>, fun(_) -> paxos_kv_entity:cast(mailed, <<"cast">>, Reset, 60000) end)`, "{ok,1}"},
		{`After(<<"info">>, fun(Pid) -> Pid ! Undoing(fun paxos_kv_entity:erase/0) end)`, "{ok,1}"},
		{`After(<<"keyed">>, fun(_) -> Attempt(mailed, <<"keyed">>, Reset) end)`, "{ok,1}"},
		{`After(<<"message">>, fun(_) -> Fire(Timer(<<"message">>, Reset)) end)`, "{ok,1}"},
		{`Start = fun() -> {ok, Pid} = gen_server:start_link(tally, <<"single">>, []), Me ! {single, Pid}, {ok, Pid} end,
			{ok, Keeper} = paxos_kv_singleton:start_link(single, #{id => single, start => {erlang, apply, [Start, []]}}),
			Single = fun() -> receive {single, Pid} -> Pid end end, unlink(Keeper),
			{{save_after_crash, _}, _} = Exit(Single(), fun(Pid) -> Pid ! Reset end),
			element(2, element(2, Record({paxos_kv_singleton, single}, <<>>)))`, "1"},
	})
	beam.AwaitEval(t, e, `length(tally:seen("info.*has exited.*only for the reason shutdown; the crash was jammed at"))`, "1")
}

func checkErrorRepeatsMessage(t *testing.T, e *beam.Node) {
	e.Eval(`Outcome = fun(Id, Fun) ->
		Result = case Fire(Timer(Id, {run, Fun})) of {error, {failed, _}} -> failed; Other -> Other end,
		{Result, Pending(Id), Rejected(Id)}
	end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Outcome(<<"busy">>, fun() -> {error, busy} end)`, "{failed,1,[]}"},
		{`Outcome(<<"atom">>, fun() -> error end)`, "{failed,1,[]}"},
		{`Outcome(<<"triple">>, fun() -> {error, step, busy} end)`, "{failed,1,[]}"},
		{`Outcome(<<"unused">>, fun() -> paxos_kv_entity:reject(closed), {error, busy} end)`, "{failed,1,[]}"},
		{`Outcome(<<"saved">>, fun() -> paxos_kv_entity:save(1), paxos_kv_entity:reject(closed) end)`, "{ok,0,[]}"},
	})
}

// The message is rejected until the entity has another state than 0.
func checkRejectedMessage(t *testing.T, e *beam.Node) {
	e.Eval(`Deposit = {run, fun() ->
			case paxos_kv_entity:load(0) of 0 -> paxos_kv_entity:reject(closed); N -> paxos_kv_entity:save(N + 10) end
		end},
		Payment = Timer(<<"closed">>, Deposit),
		Retry = fun() -> paxos_kv_entity_testing:retry_rejected(Payment, 60000) end, ok`)
	beam.Evals(t, e, [][2]string{
		{`{Call(mailed, <<"closed">>, Deposit), Rejected(<<"closed">>)}`, "{{ok,{error,closed}},[]}"},
		{`[Fire(Payment), Pending(<<"closed">>), Rejected(<<"closed">>)]`, `[ok,0,[{1,<<"closed">>}]]`},
		{`[{T, R} || #{ticket := T, request := R} <- element(2, paxos_kv_entity_testing:rejected(mailed, <<"closed">>))] =:= [{Payment, Deposit}]`, "true"},
		{`[Retry(), Rejected(<<"closed">>)]`, `[ok,[{2,<<"closed">>}]]`},
		{`[Call(mailed, <<"closed">>, add), Retry(), Stored(<<"closed">>), Rejected(<<"closed">>), Retry()]`, "[{ok,1},ok,11,[],{error,no_message}]"},
	})
	beam.AwaitEval(t, e, `Indexed(<<"closed">>)`, "0")
}

// The instance traps exits, so it would get the exit signals of the processes that write the index.
func checkTimersEndWithState(t *testing.T, e *beam.Node) {
	e.Eval(`Set = fun(Id, Count) -> Run(Id, fun() -> paxos_kv_entity:save(1, #{post => Timers(Id, Count)}) end) end,
		Left = fun(Id) -> {Pending(Id), Indexed(Id)} end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Run(<<"sender">>, fun() -> paxos_kv_entity:save(1, #{post => Timers(<<"erased">>, 1)}) end),
			[Set(<<"erased">>, 70), Set(<<"erased">>, 70), Left(<<"erased">>)]`, "[ok,ok,{141,140}]"},
		{`Run(<<"erased">>, fun() ->
				process_flag(trap_exit, true),
				ok = paxos_kv_entity:erase(#{post => Timers(<<"erased">>, 1)}),
				[M || {'EXIT', _, _} = M <- element(2, process_info(self(), messages))]
			end)`, "[]"},
		{`Left(<<"erased">>)`, "{1,0}"},
		{`[Set(<<"deleted">>, 3), paxos_kv_entity:delete(mailed, <<"deleted">>, 60000), Left(<<"deleted">>)]`, "[ok,ok,{0,0}]"},
		// A crash after the write of the record leaves this.
		{`Set(<<"void">>, 3), ok = paxos_kv_entity_testing:stop(mailed, <<"void">>, 60000),
			ok = paxos_kv:delete_key({paxos_kv_entity, mailed, <<"void">>}, [{timeout, 60000}]),
			[Left(<<"void">>), Call(mailed, <<"void">>, add), Left(<<"void">>)]`, "[{3,3},{ok,1},{0,0}]"},
		{`Run(<<"refused">>, fun() ->
				{too_large, _} = Raised(fun() -> paxos_kv_entity:save(<<0:1000000/unit:8>>, #{post => Timers(<<"refused">>, 2)}) end)
			end), Left(<<"refused">>)`, "{0,0}"},
	})
}

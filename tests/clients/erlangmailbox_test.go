package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
)

// checkBatches queues calls behind a blocked callback. A crash repeats no call that a callback has
// received itself, and loses no other.
func checkBatches(t *testing.T, e *beam.Node) {
	e.LoadErlang("../testdata/batcher.erl")
	e.Eval(`tally:host(batching, batcher, #{mailbox => selective}),
		Together = fun(Id, Requests) ->
			Server = Instance(batching, Id),
			Send = fun(R) -> gen_server:send_request(batching, {deliver, call, Id, term_to_binary(R), 60000}) end,
			Gate = Send({run, Block}), Server = Blocked(), Queued = lists:map(Send, Requests),
			{ok, _} = gen_server:call(batching, {deliver, start, Id, <<>>, 60000}, infinity), Server ! go,
			tl([case gen_server:receive_response(Q, 60000) of {reply, {ok, B}} -> binary_to_term(B); {reply, {error, E}} -> E end
				|| Q <- [Gate | Queued]])
		end, ok`)
	for _, request := range []string{"by_timeout", "by_message", "by_receive"} {
		require.Equal(t, "true", e.Eval(`lists:usort(Together(<<"a">>, lists:duplicate(200, %s))) =:= [200]`, request), request)
	}
	beam.Evals(t, e, [][2]string{
		{`Together(<<"b">>, [take_and_crash, by_receive, by_timeout, by_receive])`, "[indeterminate,indeterminate,1,indeterminate]"},
		{`paxos_kv_entity:cast(batching, <<"a">>, anything, 60000)`, "{error,unknown_request}"},
		{`paxos_kv_entity_testing:stop(batching, <<"a">>, 60000)`, "ok"},
		{`element(1, element(2, catch paxos_kv_entity:child_spec(k, batcher, #{mailbox => true})))`, "{bad_option,{mailbox,true}}"},
	})
}

// checkDirectCalls calls a child that does not trap exits by its pid. Neither the idle time nor a
// drain interrupts its callback, and the calls in its mailbox are served.
func checkDirectCalls(t *testing.T, e *beam.Node) {
	e.Eval(`Occupy = fun(Kind) ->
			Child = Instance(Kind, <<"a">>),
			Direct = [gen_server:send_request(Child, R) || R <- [{run, Block}, by_timeout, by_timeout]],
			Child = Blocked(),
			fun() -> Child ! go, [gen_server:receive_response(D, 60000) || D <- Direct] end
		end,
		tally:host(brief, {batcher, start_link, []}, #{idle => 2000}),
		tally:host(direct, {batcher, start_link, []}, #{shutdown => 600000}),
		Releases = lists:map(Occupy, [brief, direct]),
		[Instance(Kind, <<"unused">>) || Kind <- [brief, direct]],
		Unhost = Async(fun() -> tally:unhost(direct) end), ok`)
	const running = "{tally:local(brief), tally:local(direct)}"
	beam.AwaitEval(t, e, running, "{1,1}")
	beam.Evals(t, e, [][2]string{
		{"lists:usort([Release() || Release <- Releases])", "[[{reply,unblocked},{reply,2},{reply,2}]]"},
		{"Await(Unhost)", "ok"},
	})
	beam.AwaitEval(t, e, "tally:local(brief)", "0")
}

// checkFlushedAlarm discards the host's messages for a due alarm in a callback. It still fires.
func checkFlushedAlarm(t *testing.T, e *beam.Node) {
	hostOn(t, "flushing", "#{alarms => true}", e)
	e.Eval(`gen_server:call(Instance(flushing, <<"a">>), {run, fun() ->
		put(alarm, {run, fun() -> paxos_kv_entity:save(7) end}), ok = paxos_kv_entity:save(0, #{alarm => 1}),
		receive {system, _, _} -> ok end, receive {paxos_kv_entity_step, _, _} -> ok end end}, infinity)`)
	beam.AwaitEval(t, e, `tl(tuple_to_list(element(2, Record(flushing, <<"a">>))))`, "[7]")
}

func checkPostponedCasts(t *testing.T, e *beam.Node) {
	e.LoadErlang("../testdata/postponer.erl")
	e.Eval(`tally:host(postponing, postponer, #{shutdown => 600000}),
		[ok = paxos_kv_entity:cast(postponing, <<"a">>, N, 60000) || N <- [1, 2]], tally:unhost(postponing)`)
	require.Equal(t, "1", e.Eval(`length(element(2, paxos_kv:keys([{prefix, {paxos_kv_entity_casts, postponing}}])))`))
	e.Eval(`paxos_kv:delete_prefix({paxos_kv_entity_casts, postponing})`)
}

package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// messageFunctions binds the functions of the checks of keyed calls and messages. Attempt is a
// keyed call without the caller's repetitions. Timer posts a message that only Fire delivers.
const messageFunctions = `
	Far = paxos_kv_entity:now() + 3600000,
	Run = fun(Id, Fun) -> {ok, Result} = Call(mailed, Id, {run, Fun}), Result end,
	Raised = fun(Fun) -> try Fun() catch error:Reason -> Reason end end,
	Attempt = fun(Kind, Id, Request) ->
		Key = #{key => <<"k">>, until => Far, retention => 0},
		case paxos_kv_entity_route:request(self(), Kind, once, Id, Request, Key, 60000) of
			{error, Reason, _Cause} -> {error, Reason};
			Result -> Result
		end
	end,
	Timer = fun(Id, Request) ->
		Run(Id, fun() ->
			{Ticket, Message} = paxos_kv_entity:message(mailed, Id, Request, #{at => Far}),
			ok = paxos_kv_entity:save(0, #{post => [Message]}),
			Ticket
		end)
	end,
	Fire = fun(Ticket) -> paxos_kv_entity_testing:fire_message(Ticket, 60000) end,
	Pending = fun(Id) -> {ok, Messages} = paxos_kv_entity_testing:pending(mailed, Id), length(Messages) end,
	Stored = fun(Id) -> {ok, {_, State}} = Record(mailed, Id), State end,
	tally:record([entity, message_failed]), ok`

// The scenarios of tests/entities cover keyed calls and messages. These checks add the ways in
// which an OTP process can reply, exit and save.
func TestErlangKeyedCallsAndMessagesCommitWithExplicitSaves(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		_, nodes, network := erlclient.StartCluster(t)
		e := startTally(t, o, "host", network, nodes...)
		hostOn(t, "mailed", "#{repeatable => true}", e)
		e.Eval(messageFunctions)
		for _, check := range []func(*testing.T, *beam.Node){
			checkKeyedSaves, checkKeyedReplies, checkKeyedStateMachine, checkTakenKeyedCall,
			checkFiredMessages, checkSaveInTerminate, checkStaleMessages, checkMessageCanceledInMailbox,
		} {
			check(t, e)
		}
	})
}

// The first save must have the reply, which every attempt then returns. A later save needs none.
func checkKeyedSaves(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Saves = fun() ->
			Missing = Raised(fun() -> paxos_kv_entity:save(1) end),
			ok = paxos_kv_entity:save(2, #{reply => {Missing, paxos_kv_entity:load(unwritten)}}),
			paxos_kv_entity:save(3)
		end, Attempt(mailed, <<"saves">>, {run, Saves})`, "{ok,{{missing_option,reply},unwritten}}"},
		{`{Attempt(mailed, <<"saves">>, count), Stored(<<"saves">>)}`, "{{ok,{{missing_option,reply},unwritten}},3}"},
		{`Erase = fun() -> paxos_kv_entity:erase(#{reply => erased}), exit(afterwards) end,
			paxos_kv_entity:call(mailed, <<"saves">>, {run, Erase}, #{once => true, timeout => 60000})`, "{ok,erased}"},
		{`Call(mailed, <<"saves">>, count)`, "{ok,0}"},
	})
}

// The second attempt of each key returns the count 0 unless the first has left a receipt.
func checkKeyedReplies(t *testing.T, e *beam.Node) {
	e.Eval(`Twice = fun(Id, Request) -> [Attempt(mailed, Id, R) || R <- [Request, count]] end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Twice(<<"early">>, {noreply, fun(From) -> gen_server:reply(From, early) end})`, "[{ok,early},{ok,early}]"},
		{`Twice(<<"stop">>, {stop, normal})`, "[{ok,stopping},{ok,stopping}]"},
		{`Twice(<<"saved">>, {noreply, fun(_) -> paxos_kv_entity:save(1, #{reply => saved}) end})`, "[{ok,saved},{ok,saved}]"},
		{`Twice(<<"deferred">>, {noreply, fun(_) -> ok end})`, "[{error,indeterminate},{ok,0}]"},
		{`length(tally:seen("killing.*deferred.*neither replied nor saved"))`, "1"},
	})
}

// A gen_statem has other debug events. This one is a child, whose start is the user's own.
func checkKeyedStateMachine(t *testing.T, e *beam.Node) {
	e.LoadErlang("../testdata/postponer.erl")
	e.Eval(`Spec = fun(Id) -> #{id => Id, start => {gen_statem, start_link, [postponer, Id, []]}} end,
		tally:host(machine, Spec, #{repeatable => true}),
		Replies = fun(Reply) -> fun(From) -> {keep_state_and_data, {reply, From, Reply}} end end,
		Machine = fun(Id, Fun) -> [Attempt(machine, Id, F) || F <- [Fun, Replies(second)]] end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Machine(<<"a">>, Replies(first))`, "[{ok,first},{ok,first}]"},
		{`Machine(<<"b">>, fun(From) -> {stop_and_reply, normal, {reply, From, last}} end)`, "[{ok,last},{ok,last}]"},
		{`Machine(<<"c">>, fun(_) -> paxos_kv_entity:save(1, #{reply => saved}), keep_state_and_data end)`,
			"[{ok,saved},{ok,saved}]"},
		{`Machine(<<"d">>, fun(_) -> {keep_state_and_data, postpone} end)`, "[{error,indeterminate},{ok,second}]"},
	})
}

// overtake runs a function in a callback of an entity while the call for a request is in its
// mailbox, and evaluates to the result of that request. A suspended process handles only system
// messages, which include the admission.
func overtake(t *testing.T, e *beam.Node, id, function, request string) string {
	t.Helper()
	e.Eval(`put(overtaken, Instance(mailed, <<%q>>)), ok = sys:suspend(get(overtaken), 60000),
		get(overtaken) ! {run, %s}, put(request, Async(fun() -> %s end)), ok`, id, function, request)
	beam.AwaitEval(t, e, "lists:keymember('$gen_call', 1, element(2, process_info(get(overtaken), messages)))", "true")
	return e.Eval("ok = sys:resume(get(overtaken), 60000), Await(get(request))")
}

// A callback that takes a keyed call from the mailbox cannot save its effect without the receipt.
func checkTakenKeyedCall(t *testing.T, e *beam.Node) {
	const take = `fun() -> receive {'$gen_call', _, _} -> paxos_kv_entity:save(1) end end`
	require.Equal(t, "{ok,0}", overtake(t, e, "taken", take, `Attempt(mailed, <<"taken">>, count)`))
	require.Equal(t, "1", e.Eval(`length(tally:seen("killing.*has taken a keyed call"))`))
}

func checkFiredMessages(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`Clock = Timer(<<"clock">>, {run, fun() -> paxos_kv_entity:save(paxos_kv_entity:now() - Far + 1) end}),
			[Pending(<<"clock">>), Fire(Clock), Stored(<<"clock">>), Fire(Clock)]`, "[1,ok,1,{error,no_message}]"},
		{`Fire(Timer(<<"exits">>, {run, fun() -> paxos_kv_entity:save(1), exit(afterwards) end}))`, "ok"},
		{`Fire(Timer(<<"rejects">>, {run, fun() -> paxos_kv_entity:reject(closed) end}))`, "ok"},
		{`Fire(Timer(<<"fails">>, {run, fun() -> {error, bad_request} end}))`, `{error,{failed,<<"{error,bad_request}">>}}`},
		{`lists:usort([{Id, R} || #{id := Id, reason := R} <- tally:seen({[entity, message_failed], #{}})])`,
			`[{<<"fails">>,{error,bad_request}}]`},
	})
	beam.AwaitEval(t, e, `length(tally:seen("has rejected a message.*closed"))`, "1")
}

// The save of terminate/2 must not consume the message whose callback has crashed. It is called
// directly, and from a stack that is too deep for a stack trace.
func checkSaveInTerminate(t *testing.T, e *beam.Node) {
	e.Eval(`Crash = fun(Id, Terminate) ->
			{error, {failed, _}} = Fire(Timer(Id, {run, fun() -> put(terminate, Terminate), exit(jammed) end})),
			{Pending(Id), Stored(Id)}
		end,
		Deep = fun Deep(0) -> paxos_kv_entity:save(1); Deep(N) -> lists:map(Deep, [N - 1]) end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Crash(<<"shallow">>, fun paxos_kv_entity:erase/0)`, "{1,0}"},
		{`Crash(<<"deep">>, fun() -> Deep(30) end)`, "{1,0}"},
		{`Attempt(mailed, <<"deep call">>, {run, fun() -> Raised(fun() -> Deep(30) end) end})`, "{ok,{missing_option,reply}}"},
	})
}

func checkStaleMessages(t *testing.T, e *beam.Node) {
	e.Eval(`{Foreign, Built} = Run(<<"stale">>, fun() -> paxos_kv_entity:message(mailed, <<"other">>, add) end),
		Refusal = fun(Options) -> Run(<<"stale">>, fun() -> Raised(fun() -> paxos_kv_entity:save(1, Options) end) end) end, ok`)
	beam.Evals(t, e, [][2]string{
		{`Refusal(#{post => [Built]}) =:= {stale_message, Foreign}`, "true"},
		{`Refusal(#{cancel => Foreign}) =:= {not_the_receiver, Foreign}`, "true"},
	})
}

// A message that bypasses the queue cancels a timer whose call is in the mailbox already.
func checkMessageCanceledInMailbox(t *testing.T, e *beam.Node) {
	e.Eval(`Canceled = Timer(<<"canceled">>, add), ok`)
	const cancel = `fun() -> paxos_kv_entity:save(0, #{cancel => Canceled}) end`
	require.Equal(t, "ok", overtake(t, e, "canceled", cancel, "Fire(Canceled)"))
	require.Equal(t, "{{ok,0},true}", e.Eval(`{Call(mailed, <<"canceled">>, count), is_process_alive(get(overtaken))}`))
}

// The messages of the stuck entity come first. All are older than any partial poll.
func TestErlangHostWorksOffBacklog(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	e.Eval(`Post = fun(Id, Request, At) ->
			Keys = [paxos_kv_entity_ticket:key(mailed, <<At:64, 0:32, N:96>>, Id) || N <- lists:seq(1, 110)],
			Message = paxos_kv_entity_message:new(term_to_binary(Request), [], false, At),
			ok = paxos_kv:commit([{create, Key, Message, [mutable]} || Key <- Keys], [{timeout, 60000}])
		end,
		[Post(<<"stuck">>, {run, Block}, At) || At <- lists:seq(1, 10)],
		[Post(<<"busy">>, add, At) || At <- lists:seq(11, 20)], ok`)
	hostOn(t, "mailed", "#{repeatable => true}", e)
	e.Eval("Blocked(), ok")
	for count := 100; count <= 1100; count += 100 {
		beam.AwaitEval(t, e, fmt.Sprintf(`element(2, Call(mailed, <<"busy">>, count)) >= %d`, count), "true")
	}
	beam.Evals(t, e, [][2]string{
		{`paxos_kv_entity_testing:pending(mailed, <<"busy">>)`, "{ok,[]}"},
		{`Call(mailed, <<"busy">>, count)`, "{ok,1100}"},
	})
}

// Each call returns how many messages have ended since just before it was sent. A call of a loaded
// machine may be late, so the median counts.
func TestErlangCallWaitsBehindFewMessages(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	e.Eval(`Handled = counters:new(1, []),
		Slow = term_to_binary({run, fun() -> timer:sleep(50), counters:add(Handled, 1, 1) end}),
		[ok = paxos_kv:commit([{create, paxos_kv_entity_ticket:key(mailed, <<At:64, 0:32, N:96>>, <<"busy">>),
			paxos_kv_entity_message:new(Slow, [], false, At), [mutable]} || N <- lists:seq(1, 100)], [{timeout, 60000}])
		 || At <- lists:seq(1, 10)], ok`)
	hostOn(t, "mailed", "#{repeatable => true}", e)
	beam.AwaitEval(t, e, "counters:get(Handled, 1) > 10", "true")
	e.Eval(`Overtaken = fun() ->
			Before = counters:get(Handled, 1),
			{ok, After} = Call(mailed, <<"busy">>, {run, fun() -> counters:get(Handled, 1) end}),
			After - Before
		end, ok`)
	require.Contains(t, []string{"1", "2"}, e.Eval("lists:nth(5, lists:sort([Overtaken() || _ <- lists:seq(1, 9)]))"))
}

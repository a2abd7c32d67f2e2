package clients

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// confirmationFunctions binds these functions:
//   - Overwrite changes the state in the store, which makes the running instance stale.
//   - Confirmer returns the process that a test suspends to keep replies waiting.
//   - Held makes a call, and returns its request id once the callback has run.
const confirmationFunctions = `
	Overwrite = fun(Kind, Id, State) ->
		Change = fun({ok, Value}) -> {element(1, Value), State} end,
		{ok, _, _} = paxos_kv:update({paxos_kv_entity, Kind, Id}, Change, [{timeout, 60000}])
	end,
	Confirmer = fun(Kind) ->
		hd([Pid || {confirmer, Pid, _, _} <- supervisor:which_children(element(2, process_info(whereis(Kind), parent)))])
	end,
	Held = fun(Kind, Id, ToRequest) ->
		Ref = make_ref(),
		Pending = Async(fun() -> Call(Kind, Id, ToRequest(fun() -> Me ! Ref, held end)) end),
		receive Ref -> Pending after 60000 -> error(not_handled) end
	end,
	Running = fun(Fun) -> {run, Fun} end, ok`

func startConfirming(t *testing.T, network beam.Network, nodes []*cluster.Node) *beam.Node {
	e := startTally(t, beam.All()[0], "host", network, nodes...)
	e.LoadErlang("../testdata/readers.erl")
	e.Eval(confirmationFunctions)
	return e
}

func TestErlangRepliesAreConfirmed(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	e := startConfirming(t, network, nodes)
	t.Run("stale instance", func(t *testing.T) { checkStaleInstance(t, e) })
	t.Run("options", func(t *testing.T) { checkCallOptions(t, e) })
	t.Run("waiting replies", func(t *testing.T) { checkWaitingReplies(t, e) })
	t.Run("own saves", func(t *testing.T) { checkReadsBesideSaves(t, e) })
	t.Run("messages", func(t *testing.T) { checkSharedConfirmations(t, e, nodes) })
}

// A released node lacks the request revs.
func TestErlangRepliesAreConfirmedByReleasedNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	t.Parallel()
	nodes, network, _ := release.StartNode(t, release.Build(t))
	network.Silence = expect.Silence // the released node has the default
	e := startConfirming(t, network, nodes)
	checkStaleInstance(t, e)
	checkReadsBesideSaves(t, e)
	require.Equal(t, "128", e.Eval("readers:read(busy, 64, 2)"))
}

func checkStaleInstance(t *testing.T, e *beam.Node) {
	hostOn(t, "replaced", "#{}", e)
	e.Eval(`Stale = fun(Id) -> {ok, 1} = Call(replaced, Id, add), Pid = Instance(replaced, Id), Overwrite(replaced, Id, 10), Pid end,
		Outcome = fun(Id, Request) -> Pid = Stale(Id), {Call(replaced, Id, Request), Call(replaced, Id, count), is_process_alive(Pid)} end, ok`)
	const killed = "{{error,indeterminate},{ok,10},false}"
	beam.Evals(t, e, [][2]string{
		{`Outcome(<<"read">>, count)`, killed},
		{`Outcome(<<"rejection">>, {run, fun() -> {error, too_low} end})`, killed},
		{`Outcome(<<"deferred">>, {later, fun() -> ok end})`, killed},
		{`length(tally:seen("killing.*replaced.*later instance"))`, "3"},
		{`Outcome(<<"stop">>, {stop, normal})`, killed},
		{`Stale(<<"start">>) =:= Instance(replaced, <<"start">>)`, "false"},
		{`Stale(<<"via">>), gen_server:call({via, paxos_kv_entity, {replaced, <<"via">>}}, count, 60000)`, "10"},
		{`Stale(<<"deleted">>), ok = paxos_kv:delete_key({paxos_kv_entity, replaced, <<"deleted">>}, [{timeout, 60000}]),
			[Call(replaced, <<"deleted">>, count) || _ <- [1, 2]]`, "[{error,indeterminate},{ok,0}]"},
		{`Stale(<<"option">>), paxos_kv_entity:call(replaced, <<"option">>, count, #{stale => true, timeout => 60000})`, "{ok,1}"},
		{`gen_server:call(replaced, {call, <<"option">>, count, #{stale => true, timeout => 60000}}, infinity)`, "{ok,1}"},
		{`gen_server:call(replaced, {call, <<"option">>, count, #{timeout => 60000}}, infinity)`, "{error,indeterminate}"},
	})
}

func checkCallOptions(t *testing.T, e *beam.Node) {
	hostOn(t, "keyed", "#{repeatable => true}", e)
	e.Eval(`Keyed = fun(Request, Options) -> paxos_kv_entity:call(keyed, <<"a">>, Request, [{timeout, 60000} | Options]) end,
		Refusal = fun(Options) -> try Keyed(count, Options) catch error:{bad_option, _, Why} -> Why end end,
		Once = {once, {<<"k">>, {retention, 600000}}}, ok`)
	require.Regexp(t, "remove once or stale", e.Eval("Refusal([{stale, true}, {once, true}])"))
	require.Regexp(t, "remove once or stale", e.Eval("Refusal([Once, {stale, true}])"))
	require.Regexp(t, "remove the option compare", e.Eval("Refusal([Once, {compare, true}])"))
	require.Regexp(t, "(?s)bad_request.*remove the option compare",
		e.Eval(`gen_server:call(keyed, {once, <<"a">>, add, #{compare => true}}, infinity)`))
	beam.Evals(t, e, [][2]string{
		{"[Keyed(R, [{stale, false}, Once]) || R <- [count, add_in_memory, count]]", "[{ok,0},{error,key_reused},{ok,0}]"},
		// A caller of release 0.7 sends no fingerprint.
		{`gen_server:call(keyed, {deliver, once, <<"a">>, term_to_binary(add), 60000,
			#{key => <<"k">>, until => paxos_kv_entity:now() + 60000, retention => 1}}, infinity)`, "{error,key_reused}"},
		// A keyed call without a handler commits nothing.
		{`Call(keyed, <<"b">>, add), Unknown = fun() -> {error, unknown_request} end,
			Before = Instance(keyed, <<"b">>), Overwrite(keyed, <<"b">>, 11),
			paxos_kv_entity:call(keyed, <<"b">>, {run, Unknown}, #{once => true, timeout => 60000}), is_process_alive(Before)`, "false"},
		{`gen_server:call(keyed, {call, <<"a">>, count, #{stael => true}}, infinity)`, "{error,bad_request}"},
		{`element(1, element(2, catch paxos_kv_entity:cast(keyed, <<"a">>, add, #{stale => true})))`, "{bad_option,{stale,true}}"},
	})
}

// While a reply waits, its instance handles later requests, and can stop.
func checkWaitingReplies(t *testing.T, e *beam.Node) {
	hostOn(t, "waiting", "#{shutdown => 60000}", e)
	e.Eval(`Ids = [<<"saves">>, <<"stops">>, <<"crashes">>, <<"deleted">>, <<"drained">>],
		[Saves, Stops, Crashes, Deleted, Drained] = Pids = [Instance(waiting, Id) || Id <- Ids],
		Suspended = Confirmer(waiting), ok = sys:suspend(Suspended),
		[BeforeSave | Others] = [Held(waiting, Id, Running) || Id <- Ids], ok`)
	beam.Evals(t, e, [][2]string{
		{`{Call(waiting, <<"saves">>, add), Await(BeforeSave)}`, "{{ok,1},{ok,held}}"},
		{`Call(waiting, <<"crashes">>, {run, fun() -> exit(oops) end})`, "{error,indeterminate}"},
		{`paxos_kv_entity:call(waiting, <<"saves">>, count, 200) < {ok, 0}`, "true"},
	})
	e.Eval(`Last = Held(waiting, <<"stops">>, fun(Fun) -> {stop, normal, Fun} end),
		Delete = Async(fun() -> paxos_kv_entity:delete(waiting, <<"deleted">>, 60000) end), ok`)
	beam.AwaitEval(t, e, "is_process_alive(Deleted)", "false")
	e.Eval("Drain = Async(fun() -> tally:unhost(waiting) end), ok")
	beam.AwaitEval(t, e, "lists:any(fun erlang:is_process_alive/1, Pids)", "false")
	beam.Evals(t, e, [][2]string{
		{"ok = sys:resume(Suspended), lists:usort(lists:map(Await, [Last | Others]))", "[{ok,held}]"},
		{"{Await(Delete), Await(Drain)}", "{ok,ok}"},
	})
}

// A save changes the rev during the reads for other calls, and must not make those look stale.
func checkReadsBesideSaves(t *testing.T, e *beam.Node) {
	hostOn(t, "busy", "#{repeatable => true}", e)
	require.Equal(t, "{ok,80}", e.Eval("readers:read_beside_saves(busy, 10)"))
	require.Equal(t, "1", e.Eval("length(tally:seen({[entity, start], #{kind => busy}}))"))
}

func checkSharedConfirmations(t *testing.T, e *beam.Node, nodes []*cluster.Node) {
	hostOn(t, "shared", "#{}", e)
	sent := func() (sum int) {
		for _, n := range nodes {
			sum += int(n.SentMessages())
		}
		return sum
	}
	for _, entities := range []int{1, 64} {
		e.Eval("readers:read(shared, %d, 1)", entities)
		before := sent()
		replies, err := strconv.Atoi(e.Eval("readers:read(shared, %d, 100)", entities))
		require.NoError(t, err)
		messages := sent() - before
		t.Logf("%d entities: %d messages of all members for %d replies", entities, messages, replies)
		require.Positive(t, messages)
		require.LessOrEqual(t, 8*messages, replies)
	}
}

package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// entityFunctions binds the functions that the expressions of these tests use. Their timeouts suit
// an overloaded machine.
const entityFunctions = `
	Call = fun(Kind, Id, Request) -> paxos_kv_entity:call(Kind, Id, Request, 60000) end,
	Instance = fun(Kind, Id) -> {ok, Pid} = paxos_kv_entity:start(Kind, Id, 60000), Pid end,
	Record = fun(Kind, Id) -> paxos_kv:get({paxos_kv_entity, Kind, Id}, [], 60000) end,
	Async = fun(Fun) -> erpc:send_request(node(), Fun) end,
	Await = fun(Request) -> erpc:receive_response(Request, 60000) end,
	Me = self(),
	Block = fun() -> Me ! {blocked, self()}, receive go -> unblocked end end,
	Blocked = fun() -> receive {blocked, Pid} -> Pid after 60000 -> error(not_blocked) end end, ok`

// startTally starts a client with the module of testdata/tally.erl, and records its events and log
// lines.
func startTally(t *testing.T, o beam.OTP, name string, network beam.Network, nodes ...*cluster.Node) *beam.Node {
	t.Helper()
	e := erlclient.StartPatient(t, o, name+"@127.0.0.1", network, nodes...)
	e.LoadErlang(erlclient.Source + "/test/telemetry.erl")
	e.LoadErlang("../testdata/tally.erl")
	e.Eval("ok = tally:observe(), %s", entityFunctions)
	return e
}

// hostOn starts a host of a kind on each node, and waits until they know each other.
func hostOn(t *testing.T, kind, options string, hosts ...*beam.Node) {
	t.Helper()
	for _, e := range hosts {
		e.Eval("tally:host(%s, %s)", kind, options)
	}
	awaitHosts(t, kind, len(hosts), hosts...)
}

func awaitHosts(t *testing.T, kind string, count int, on ...*beam.Node) {
	t.Helper()
	for _, e := range on {
		beam.AwaitEval(t, e, "length(paxos_kv_entity:hosts("+kind+"))", fmt.Sprint(count))
	}
}

// The scenarios of tests/entities cover the lifecycle. These checks add the logs, the telemetry and
// the client's own interface.
func TestErlangEntityLifecycle(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		_, nodes, network := erlclient.StartCluster(t)
		e := startTally(t, o, "host", network, nodes...)
		for _, check := range []func(*testing.T, *beam.Node){
			checkPrefixWatch, checkRequests, checkPlainRequests, checkCrash, checkFailedStart, checkChangedRecord,
			checkWaitingRequests, checkStop, checkAbandonedDrain, checkLostHostKey, checkAlarms,
			checkBatches, checkDirectCalls, checkFlushedAlarm, checkPostponedCasts, checkLargeTerms,
		} {
			check(t, e)
		}
	})
}

// A host watches the host keys without getting every save of the bucket.
func checkPrefixWatch(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`{ok, Watch} = paxos_kv_entity_members:watch(watched, none), receive {paxos_kv, Watch, current} -> ok after 60000 -> nothing end`, "ok"},
		{`[{ok, 1} = paxos_kv:put(K, 1, [], 60000) || K <- [other, {paxos_kv_entity_host, other, 1}, {paxos_kv_entity_host, watched, 1}]],
			receive {paxos_kv, Watch, {chosen, First, _, _, _}} -> paxos_kv:unwatch(Watch), First after 60000 -> nothing end`,
			"{paxos_kv_entity_host,watched,1}"},
	})
}

func checkRequests(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{`{paxos_kv_entity:call(basic, <<"a">>, add), paxos_kv_entity:hosts(basic)}`, "{{error,not_started},[]}"},
		{"try paxos_kv_entity:child_spec(basic, tally, [{idle, soon}]) catch error:Why -> Why end", "{bad_option,{idle,soon}}"},
		{"try paxos_kv_entity:save(1) catch error:Outside -> Outside end", "not_an_entity"},
		// The first call waits for the host key.
		{`tally:host(basic, #{}), [Call(basic, Id, add) || Id <- [<<"a">>, <<"a">>, <<"b">>]]`, "[{ok,1},{ok,2},{ok,1}]"},
		{`paxos_kv_entity:cast(basic, <<"a">>, add_in_memory, 60000)`, "ok"},
		{`sys:get_state(Instance(basic, <<"a">>))`, "{unsaved,3}"},
		{`{ok, {{Host, _}, 2}} = Record(basic, <<"a">>), Host =:= whereis(basic)`, "true"},
		{`Call(basic, <<"a">>, {later, fun() -> deferred end})`, "{ok,deferred}"},
		{"Call(basic, <<0:1025/unit:8>>, add)", "{error,too_large}"},
		{"[R || #{running := R} <- tally:seen({[entity, start], #{kind => basic}})]", "[1,2]"},
		{"element(1, element(2, paxos_kv_entity:start_link(basic, tally, [])))", "already_started"},

		// A warm call makes one request to the store.
		{`telemetry:attach(warm, [paxos_kv, call, stop], fun(_, _, #{request := R}, _) -> Me ! {store, R} end, []),
			{ok, 3} = Call(basic, <<"a">>, count), {ok, 4} = Call(basic, <<"a">>, add),
			telemetry:attach(warm, [paxos_kv, call, stop], fun(_, _, _, _) -> ok end, []),
			[receive {store, R} -> R after 0 -> none end || _ <- [1, 2, 3]]`, "[revs,swap,none]"},

		{`Call(basic, <<"b">>, {run, fun paxos_kv_entity:erase/0}), Call(basic, <<"b">>, {stop, normal})`, "{ok,stopping}"},
	})
	beam.AwaitEval(t, e, `Record(basic, <<"b">>)`, "{error,not_found}")
	require.Equal(t, `[{<<"b">>,normal,1}]`,
		e.Eval("[{Id, R, N} || #{id := Id, reason := R, running := N} <- tally:seen({[entity, stop], #{kind => basic}})]"))
}

func checkPlainRequests(t *testing.T, e *beam.Node) {
	hostOn(t, "plain", "#{}", e)
	beam.Evals(t, e, [][2]string{
		{`gen_server:receive_response(gen_server:send_request(plain, {call, <<"a">>, add, 60000}), infinity)`, "{reply,{ok,1}}"},
		{`[gen_server:call(plain, {deliver, call, <<"a">>, Payload, 60000}, infinity) || Payload <- [add, <<"no term">>]]`,
			"[{error,bad_request},{error,bad_request}]"},
	})
}

// A remembered entity restarts after a crash without a request, but not after a normal exit.
func checkCrash(t *testing.T, e *beam.Node) {
	hostOn(t, "kept", "#{remember => true}", e)
	beam.Evals(t, e, [][2]string{
		{`Call(kept, <<"a">>, add), Call(kept, <<"a">>, {run, fun() -> exit(oops) end})`, "{error,indeterminate}"},
	})
	beam.AwaitEval(t, e, "{length(tally:seen({[entity, start], #{kind => kept}})), tally:local(kept)}", "{2,1}")
	beam.Evals(t, e, [][2]string{
		{`length(tally:seen("kept has exited.*oops"))`, "1"},
		{`Call(kept, <<"a">>, {stop, normal})`, "{ok,stopping}"},
	})
	beam.AwaitEval(t, e, `{Record(kept, <<"a">>), tally:local(kept)}`, "{{ok,{idle,1}},0}")
}

func checkFailedStart(t *testing.T, e *beam.Node) {
	hostOn(t, "failing", "#{remember => true}", e)
	beam.Evals(t, e, [][2]string{
		{`persistent_term:put({tally, <<"off">>}, fun(_) -> ignore end), Call(failing, <<"off">>, add)`, "{error,ignore}"},
		{`Record(failing, <<"off">>)`, "{error,not_found}"},
		{`persistent_term:put({tally, <<"db">>}, fun(_) -> {stop, no_database} end), Call(failing, <<"db">>, add)`,
			`{error,{start_failed,<<"no_database">>}}`},
		{`{ok, _} = paxos_kv:put({paxos_kv_entity, failing, <<"foreign">>}, 7, [mutable], 60000),
			{error, {start_failed, Foreign}} = Call(failing, <<"foreign">>, add),
			{_, _} = binary:match(Foreign, <<"not the record">>), ok`, "ok"},
	})
	beam.AwaitEval(t, e, `length(tally:seen({[entity, start_failed], #{id => <<"db">>, reason => no_database}})) > 1`, "true")
	e.Eval(`persistent_term:erase({tally, <<"db">>})`)
	beam.AwaitEval(t, e, "tally:local(failing)", "1")
	beam.Evals(t, e, [][2]string{{`length(tally:seen("failed to start.*no_database"))`, "1"}})
}

// A save that fails kills the instance, although it catches exceptions. The next instance loads the
// operator's state.
func checkChangedRecord(t *testing.T, e *beam.Node) {
	hostOn(t, "edited", "#{}", e)
	beam.Evals(t, e, [][2]string{
		{`{ok, 1} = Call(edited, <<"a">>, add),
			{ok, _, _} = paxos_kv:update({paxos_kv_entity, edited, <<"a">>}, fun({ok, {Owner, 1}}) -> {Owner, 10} end, [{timeout, 60000}]),
			Call(edited, <<"a">>, {run, fun() -> catch paxos_kv_entity:save(2) end})`, "{error,indeterminate}"},
		{"[R || #{reason := R} <- tally:seen({[entity, save_failed], #{kind => edited}})]", "[changed]"},
		{`Call(edited, <<"a">>, add)`, "{ok,11}"},
	})
}

// Requests wait for a slow start up to a limit. One whose time has run out is not delivered.
func checkWaitingRequests(t *testing.T, e *beam.Node) {
	hostOn(t, "slow", "#{}", e)
	beam.Evals(t, e, [][2]string{
		// The watch may report the host key before the host has its reply, and deliver is not
		// retried.
		{`Call(slow, <<"other">>, count)`, "{ok,0}"},
		{`persistent_term:put({tally, <<"slow">>}, fun(Result) -> Block(), Result end),
			Deliver = fun(Request, Ms) -> gen_server:send_request(slow, {deliver, call, <<"slow">>, term_to_binary(Request), Ms}) end,
			gen_server:receive_response(Deliver(add_in_memory, 10), 60000)`, "{reply,{error,unavailable}}"},
		{`Starting = Blocked(), Waiting = [Deliver(add_in_memory, 60000) || _ <- lists:seq(1, 4096)],
			gen_server:receive_response(Deliver(add_in_memory, 60000), 60000)`, "{reply,{error,busy}}"},
		{`Starting ! go, Counts = [binary_to_term(B) || W <- Waiting, {reply, {ok, B}} <- [gen_server:receive_response(W, 60000)]],
			Counts =:= lists:seq(1, 4096)`, "true"},
		// The mailbox of a blocked instance has the same limit.
		{`Stuck = Async(fun() -> Call(slow, <<"slow">>, {run, Block}) end), Starting = Blocked(),
			Casts = [paxos_kv_entity:cast(slow, <<"slow">>, add_in_memory, 60000) || _ <- lists:seq(1, 4097)],
			Starting ! go, {Await(Stuck), [C || C <- Casts, C =/= ok]}`, "{{ok,unblocked},[{error,busy}]}"},
		{"[R || #{reason := R} <- tally:seen({[entity, refused], #{kind => slow}})]", "[limit,limit]"},
	})
}

// A drain waits for a deferred reply, and for terminate.
func checkStop(t *testing.T, e *beam.Node) {
	hostOn(t, "drained", "#{remember => true, shutdown => 60000}", e)
	e.Eval(`{ok, 1} = Call(drained, <<"a">>, add_in_memory),
		Deferred = Async(fun() -> Call(drained, <<"a">>, {later, Block}) end), Replier = Blocked(),
		Drain = Async(fun() -> tally:unhost(drained) end), ok`)
	beam.AwaitEval(t, e, "paxos_kv:get({paxos_kv_entity_host, drained, whereis(drained)}, [], 60000)", "{ok,draining}")
	beam.Evals(t, e, [][2]string{
		{`Replier ! go, {Await(Deferred), Await(Drain), Record(drained, <<"a">>)}`, "{{ok,unblocked},ok,{ok,{wanted,1}}}"},
		{"length(tally:seen({[entity, move], #{kind => drained}}))", "1"},
		{"tally:host(drained, #{remember => true})", "ok"},
	})
	beam.AwaitEval(t, e, "tally:local(drained)", "1")
}

func checkAbandonedDrain(t *testing.T, e *beam.Node) {
	hostOn(t, "hanging", "#{shutdown => 100}", e)
	// More instances hang than move at a time, so the last one is not killed by its own timeout.
	beam.Evals(t, e, [][2]string{
		{`Hanging = [Async(fun() -> Call(hanging, Id, {run, Block}) end) || Id <- tally:ids(129)], Hung = [Blocked() || _ <- Hanging],
			ok = tally:unhost(hanging), lists:usort(lists:map(Await, Hanging))`, "[{error,indeterminate}]"},
		{`length(tally:seen("abandoning.* hanging"))`, "1"},
	})
	beam.AwaitEval(t, e, "lists:any(fun erlang:is_process_alive/1, Hung)", "false")
}

// After the loss of the host key, a blocked instance is killed before its successor starts. Another
// one runs terminate.
func checkLostHostKey(t *testing.T, e *beam.Node) {
	hostOn(t, "lost", "#{remember => true}", e)
	beam.Evals(t, e, [][2]string{
		{`{ok, 1} = Call(lost, <<"a">>, add), Responsive = Instance(lost, <<"b">>),
			Interrupted = Async(fun() -> Call(lost, <<"a">>, {run, fun() -> process_flag(trap_exit, true), Block() end}) end), Deaf = Blocked(),
			HostKey = {paxos_kv_entity_host, lost, whereis(lost)}, {ok, serving, HostRev} = paxos_kv:get(HostKey, [rev], 60000),
			ok = paxos_kv:delete(HostKey, HostRev, [{timeout, 60000}]), Await(Interrupted)`, "{error,indeterminate}"},
		{`Call(lost, <<"a">>, {run, fun() -> is_process_alive(Deaf) end})`, "{ok,false}"},
		{`{Call(lost, <<"a">>, add), length(tally:seen("stopping.* of lost"))}`, "{{ok,2},1}"},
		{`length(tally:seen({terminate, #{pid => Responsive}}))`, "1"},
	})
}

// It runs last, because such terms can stall a busy VM until it loses its keys.
func checkLargeTerms(t *testing.T, e *beam.Node) {
	e.Eval("Huge = fun() -> binary:copy(<<0:(1 bsl 20)/unit:8>>, 65) end, ok")
	hostOn(t, "large", "#{}", e)
	beam.Evals(t, e, [][2]string{
		{`gen_server:call(large, {call, <<"a">>, Huge()}, infinity)`, "{error,too_large}"},
		{`Call(large, <<"a">>, Huge())`, "{error,too_large}"},
		{`Call(large, <<"a">>, {run, Huge})`, "{error,indeterminate}"},
		{`gen_server:call(large, {deliver, call, <<"a">>, Huge(), 60000}, infinity)`, "{error,too_large}"},
		// The request is routed by the host on which it also waits for the start.
		{`Padded = fun(Bytes) -> {run, fun() -> byte_size(Bytes) bsr 20 end} end,
			gen_server:call(large, {call, <<"b">>, Padded(<<0:(33 bsl 20)/unit:8>>), 60000}, infinity)`, "{ok,33}"},
	})
}

// Entities spread over two hosts, and follow them through a rolling deploy and a kill. A third node
// only routes.
func TestErlangEntitiesMoveBetweenHosts(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := startTally(t, beam.All()[0], "a", network, nodes...), startTally(t, beam.All()[1], "b", network, nodes...)
	caller := startTally(t, beam.All()[0], "caller", network, nodes...)
	const options = "#{remember => true, shutdown => 60000}"
	// The shares are those of the rendezvous hashing in docs/internals/entities.md.
	share := `length([Id || Id <- tally:ids(300),
		erlang:md5([atom_to_list(node()), 0, Id]) =:= lists:max([erlang:md5([N, 0, Id]) || N <- ["a@127.0.0.1", "b@127.0.0.1"]])])`
	awaitBalance := func() {
		t.Helper()
		beam.AwaitEval(t, a, "tally:local(moving)", a.Eval("%s", share))
		beam.AwaitEval(t, b, "tally:local(moving)", b.Eval("%s", share))
	}

	hostOn(t, "moving", options, a)
	caller.Eval("tally:host(moving, undefined, #{})")
	require.Equal(t, "[{ok,1}]", caller.Eval("tally:each(moving, 300, add_in_memory)"))
	caller.Eval("Callers = tally:load(moving, 20, add_in_memory), ok")
	b.Eval("tally:host(moving, %s)", options)
	awaitBalance()
	for _, e := range []*beam.Node{a, b} {
		e.Eval("ok = tally:unhost(moving), tally:host(moving, %s)", options)
		awaitBalance()
	}
	beam.Evals(t, caller, [][2]string{
		{"[R || {Id, Done, Errors} = R <- tally:results(Callers), {Errors, Call(moving, Id, count)} =/= {[], {ok, Done + 1}}]", "[]"},
		{"[R || R <- tally:each(moving, 300, add), element(1, R) =/= ok]", "[]"},
		{"{paxos_kv_entity:hosts(moving), tally:local(moving)}", "{['a@127.0.0.1','b@127.0.0.1'],0}"},
	})

	b.Kill()
	beam.AwaitEval(t, a, "tally:local(moving)", "300")
	require.Equal(t, "{ok,2}", caller.Eval(`Call(moving, <<"300">>, count)`))
}

// The host of an instance stops noticing anything, as when it is paused, and loses its key. When
// the instance saves or replies, its successor has saved.
func TestStaleErlangInstanceCannotOverwriteSuccessor(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := startTally(t, beam.All()[1], "a", network, nodes...), startTally(t, beam.All()[0], "b", network, nodes...)
	hostOn(t, "fenced", "#{}", a)
	a.Eval(`{ok, 1} = Call(fenced, <<"x">>, add), Stale = Instance(fenced, <<"x">>), Instance(fenced, <<"y">>),
		ok = sys:suspend(fenced),
		Key = {paxos_kv_entity_host, fenced, whereis(fenced)}, {ok, _, Rev} = paxos_kv:get(Key, [rev], 60000),
		ok = paxos_kv:delete(Key, Rev, [{timeout, 60000}])`)
	b.Eval("tally:host(fenced, #{})")
	beam.AwaitEval(t, b, "paxos_kv_entity:hosts(fenced)", "['b@127.0.0.1']")
	require.Equal(t, "[{ok,2},{ok,3}]", b.Eval(`[Call(fenced, <<"x">>, add) || _ <- [1, 2]]`))
	require.Equal(t, "{ok,1}", b.Eval(`Call(fenced, <<"y">>, add)`))
	beam.Evals(t, a, [][2]string{
		{`Call(fenced, <<"y">>, count)`, "{error,indeterminate}"},
		{`paxos_kv_entity:call(fenced, <<"x">>, count, #{stale => true, timeout => 60000})`, "{ok,1}"},
		{`{Call(fenced, <<"x">>, add), is_process_alive(Stale)}`, "{{error,indeterminate},false}"},
		{`length(tally:seen("cannot save.*later instance"))`, "1"},
		{`{ok, {{Owner, _}, Count}} = Record(fenced, <<"x">>), {node(Owner), Count}`, "{'b@127.0.0.1',3}"},
		{`ok = sys:resume(fenced), Call(fenced, <<"x">>, add)`, "{ok,4}"},
	})
}

// The store node that serves a host is killed while entities save. No increment is lost or applied
// twice, and the host still follows others.
func TestErlangEntitiesSurviveFailoverOfStoreNode(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	_, nodes, network := erlclient.StartCluster(t)
	a, b := startTally(t, beam.All()[0], "a", network, nodes...), startTally(t, beam.All()[1], "b", network, nodes...)
	hostOn(t, "steady", "#{}", a)
	beam.AwaitEval(t, a, "length([N || N <- nodes(connected), lists:member(N, "+erlclient.List(nodes)+")])", "3")
	a.Eval("[{ok, 0}] = tally:each(steady, 10, count), Callers = tally:load(steady, 10, add), ok")
	beam.AwaitEval(t, a, "lists:min(tally:each(steady, 10, count)) > {ok, 2}", "true")
	erlclient.Used(t, a, nodes).Kill()
	a.Eval("{ok, Before} = lists:max(tally:each(steady, 10, count)), ok")
	beam.AwaitEval(t, a, "lists:min(tally:each(steady, 10, count)) > {ok, Before + 2}", "true")
	require.Equal(t, "[]", a.Eval(`[R || {Id, Done, Errors} = R <- tally:results(Callers), {ok, Count} <- [Call(steady, Id, count)],
		Count < Done orelse Count > Done + length(Errors)]`))
	b.Eval("tally:host(steady, #{})")
	awaitHosts(t, "steady", 2, a, b)
}

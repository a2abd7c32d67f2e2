package clients

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestErlangHostSurvivesProcessLimit(t *testing.T) {
	beam.Need(t, beam.Erlang)
	parts.Long(t)
	t.Parallel()
	beam.Each(t, func(t *testing.T, o beam.OTP) {
		_, nodes, network := erlclient.StartCluster(t)
		e := beam.StartErlang(t, o, "host@127.0.0.1", network, "+P", "1024",
			"-pa", erlclient.Build(t, o)+"/ebin", "-paxos_kv", "nodes", erlclient.List(nodes))
		e.Eval("{ok, _} = application:ensure_all_started(paxos_kv)")
		e.LoadErlang(erlclient.Source + "/test/telemetry.erl")
		e.LoadErlang("../testdata/tally.erl")
		e.LoadErlang("../testdata/crowd.erl")
		e.Eval("ok = tally:observe(), %s", entityFunctions)
		hostOn(t, "crowded", "#{alarms => true, shutdown => 60000}", e)
		e.Eval(`Survivors = [Instance(crowded, <<"a">>) | [whereis(N) || N <- [crowded, paxos_kv_finder, paxos_kv_clock]]]`)

		checkVMFilledByApplication(t, e)
		checkRemoteCallerOfFullVM(t, e, beam.StartErlang(t, o, "caller@127.0.0.1", network, "-hidden"))
		checkVMFilledByEntities(t, e)
	})
}

func checkVMFilledByApplication(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		// Only a stale read needs no request to the store.
		{`crowd:with_full_vm(fun() ->
			[Call(crowded, <<"new">>, count), gen_server:call(crowded, {call, <<"a">>, count}, 60000),
				paxos_kv_entity:call(crowded, <<"a">>, count, #{stale => true, timeout => 60000})]
		  end)`, "[{error,busy},{error,busy},{ok,0}]"},
		// The confirmation of a reply waits for a process.
		{`crowd:with_full_vm(fun() ->
			put(read, gen_server:send_request(crowded, {deliver, call, <<"a">>, term_to_binary({run, Block}), 60000})),
			Blocked() ! go
		  end), {reply, {ok, Read}} = gen_server:receive_response(erase(read), 60000), binary_to_term(Read)`, "unblocked"},
		// A save and a gen_server cast wait. The fault lasts longer than the interval of the polls.
		{`crowd:with_full_vm(fun() ->
			{error, _} = paxos_kv_entity:call(crowded, <<"a">>, {run, fun() -> paxos_kv_entity:save(0), Block() end}, 1500),
			gen_server:cast(crowded, {cast, <<"a">>, add_in_memory}),
			sys:get_state(crowded, 60000)
		  end), Blocked() ! go`, "go"},
		// An instance stops, although there is no process for its reaper.
		{`Stopping = monitor(process, Instance(crowded, <<"b">>)),
		  crowd:with_full_vm(fun() ->
			gen_server:send_request(crowded, {deliver, stop, <<"b">>, <<>>, 60000}),
			receive {'DOWN', Stopping, _, _, _} -> stopped after 60000 -> running end
		  end)`, "stopped"},
	})
	beam.AwaitEval(t, e, `[Call(crowded, Id, count) || Id <- [<<"a">>, <<"b">>, <<"new">>]]`, "[{ok,1},{ok,0},{ok,0}]")
}

// The host and the slot have no process for their replies.
func checkRemoteCallerOfFullVM(t *testing.T, e, caller *beam.Node) {
	beam.AwaitEval(t, e, "net_kernel:connect_node('"+caller.Name+"')", "true")
	e.Eval(`Remote = spawn('%s', fun() -> receive go ->
		Me ! {remote, [gen_server:call({crowded, node(Me)}, {deliver, call, Id, term_to_binary(count), 60000, #{stale => true}}, 60000)
			|| Id <- [<<"absent">>, <<"a">>]]} end end)`, caller.Name)
	beam.Evals(t, e, [][2]string{
		{`crowd:with_full_vm(fun() ->
			Remote ! go, receive {remote, [Refused, {ok, Count}]} -> {Refused, binary_to_term(Count)} after 60000 -> no_reply end
		  end)`, "{{error,busy},1}"},
	})
}

// The running entities stay callable, and have the processes to save and to drain.
func checkVMFilledByEntities(t *testing.T, e *beam.Node) {
	beam.Evals(t, e, [][2]string{
		{"lists:usort(lists:map(Await, [Async(fun() -> crowd:start_entities(crowded) end) || _ <- lists:seq(1, 16)]))", "[{error,busy}]"},
		{`length(tally:seen("crowded.*busy"))`, "1"},
		{`gen_server:call(crowded, {call, <<"a">>, add, 60000}, infinity)`, "{ok,2}"},
		{"lists:all(fun erlang:is_process_alive/1, Survivors)", "true"},
		{`Call(crowded, <<"a">>, add_in_memory), tally:unhost(crowded), Record(crowded, <<"a">>)`, "{ok,{idle,3}}"},
	})
}

%% The stage that terminate finds after each way in which a gen_server or a gen_statem can end.
-module(paxos_kv_entity_terminate_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2, handle_info/2, handle_continue/2, terminate/2]).
-export([callback_mode/0, handle_event/4, terminate/3]).

%% The state is the test's pid. A message is a function that returns the result of its callback.
init({gen_server, Test}) -> {ok, Test};
init({gen_statem, Test}) -> {ok, state, Test}.

handle_call(Fun, _, Test) -> Fun(Test).
handle_cast(Fun, Test) -> Fun(Test).
handle_info(Fun, Test) -> Fun(Test).
handle_continue(Fun, Test) -> Fun(Test).
terminate(_, Test) -> report(Test).

callback_mode() -> handle_event_function.
handle_event(_, Fun, _, Test) -> Fun(Test).
terminate(_, _, Test) -> report(Test).

%% The second look is from a stack that is too deep for a stack trace.
report(Test) ->
    Test ! {self(), paxos_kv_entity_terminate:stage(), deep(30, fun paxos_kv_entity_terminate:stage/0)}.

deep(0, Fun) -> Fun();
deep(N, Fun) -> hd(lists:map(fun(Less) -> deep(Less, Fun) end, [N - 1])).

stage(Behaviour, End) ->
    {ok, Pid} = Behaviour:start(?MODULE, {Behaviour, self()}, []),
    _ = End(Pid),
    receive
        {Pid, Stage, OfDeepStack} ->
            exit(Pid, kill),
            ?assertEqual(Stage, OfDeepStack),
            Stage
    end.

stages(Behaviour, Callback) ->
    [stage(Behaviour, End)
     || End <- [fun(Pid) -> Behaviour:send_request(Pid, Callback) end,
                fun(Pid) -> Behaviour:cast(Pid, Callback) end,
                fun(Pid) -> Pid ! Callback end]].

crash_test_() ->
    Crashes = [fun(_) -> error(failure) end,
               fun(_) -> exit(normal) end,
               fun(_) -> exit(shutdown) end,
               fun(_) -> erlang:raise(exit, normal, []) end,
               fun(_) -> throw(thrown) end,
               fun(_) -> ok end,
               fun(_) -> {keep_state_and_data, [no_action]} end,
               fun(_) -> deep(30, fun() -> gen_server:call(no_such_server, request) end) end],
    [?_assertMatch([{crashed, _}, {crashed, _}, {crashed, _}], stages(Behaviour, Crash))
     || Behaviour <- [gen_server, gen_statem], Crash <- Crashes].

crash_in_continuation_test() ->
    Continue = fun(Test) -> {noreply, Test, {continue, fun(_) -> exit(normal) end}} end,
    ?assertMatch({crashed, _}, stage(gen_server, fun(Pid) -> Pid ! Continue end)).

cause_has_reason_and_place_test_() ->
    [?_assertMatch({crashed, <<"{jammed,1} at [{paxos_kv_entity_terminate_tests,", _/binary>>},
                   stage(Behaviour, fun(Pid) -> Pid ! fun(_) -> error({jammed, 1}) end end))
     || Behaviour <- [gen_server, gen_statem]].

stop_test_() ->
    [?_assertEqual([stopping, stopping, stopping], stages(Behaviour, fun(Test) -> {stop, Reason, Test} end))
     || Behaviour <- [gen_server, gen_statem], Reason <- [normal, {shutdown, done}, failure]].

stop_with_reply_test_() ->
    [?_assertEqual(stopping, stage(Behaviour, fun(Pid) -> Behaviour:send_request(Pid, Stop) end))
     || {Behaviour, Stop} <- [{gen_server, fun(Test) -> {stop, normal, bye, Test} end},
                              {gen_statem, fun(_) -> {stop_and_reply, normal, []} end}]].

stop_between_callbacks_test_() ->
    [?_assertEqual(stopping, stage(Behaviour, fun(Pid) -> sys:terminate(Pid, shutdown) end))
     || Behaviour <- [gen_server, gen_statem]].

stop_by_host_test_() ->
    [?_assertEqual(stopping, stage(Behaviour, fun paxos_kv_entity_terminate:stop/1))
     || Behaviour <- [gen_server, gen_statem]].

%% The test receives the requests of a stop, and passes them on with a crash before the last one.
crash_during_stop_by_host_test_() ->
    Interleave = fun(Pid) ->
                     ok = paxos_kv_entity_terminate:stop(self()),
                     [Install, Mark, Stop] = [receive {system, _, _} = M -> M end || _ <- [1, 2, 3]],
                     [Pid ! Message || Message <- [Install, Mark, fun(_) -> exit(shutdown) end, Stop]]
                 end,
    [?_assertMatch({crashed, _}, stage(Behaviour, Interleave)) || Behaviour <- [gen_server, gen_statem]].

exit_of_parent_test_() ->
    [fun() ->
         {ok, Pid} = Behaviour:start_link(?MODULE, {Behaviour, self()}, []),
         true = unlink(Pid),
         Pid ! {'EXIT', self(), shutdown},
         ?assertEqual({stopping, stopping}, receive {Pid, Stage, Deep} -> {Stage, Deep} end)
     end
     || Behaviour <- [gen_server, gen_statem]].

callback_is_running_test_() ->
    [?_assertEqual(running, stage(Behaviour, fun(Pid) -> Pid ! fun(Test) -> report(Test), timer:sleep(infinity) end end))
     || Behaviour <- [gen_server, gen_statem]].

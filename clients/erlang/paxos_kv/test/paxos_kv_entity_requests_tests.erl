%% The queue of a slot. The test process is the slot, and this module is the instance.
-module(paxos_kv_entity_requests_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2]).

-define(LIMIT, 4096).
%% A time that no backlog of these tests exceeds, in milliseconds.
-define(FOREVER, 16#ffffffff).

init(Test) ->
    {ok, Test}.

handle_call(_, _, Test) ->
    {reply, ok, Test}.

handle_cast(exit, Test) ->
    {stop, normal, Test};
handle_cast(block, Test) ->
    Test ! {blocked, self()},
    receive proceed -> {noreply, Test} end;
handle_cast({sleep, Ms}, Test) ->
    ok = timer:sleep(Ms),
    {noreply, Test};
handle_cast(N, Test) ->
    Test ! {got, N},
    {noreply, Test}.

%% A slot that has many senders accepts many casts before it learns that one is handled.
many_senders_do_not_overflow_a_fast_instance_test_() ->
    with_instance(fun(Server, New) ->
        Round = fun(I, R) -> turn(Server, accept(lists:seq(I * 64, I * 64 + 63), R)) end,
        _ = finish(Server, lists:foldl(Round, New, lists:seq(0, 99))),
        ?assertEqual(lists:seq(0, 6399), received())
    end).

%% The message handled can be behind thousands of casts in the mailbox of the slot.
next_batch_does_not_wait_for_the_message_handled_test_() ->
    with_instance(fun(Server, New) ->
        Sent = send([1], Server, New),
        receive {handled, _} -> ok end,
        _ = paxos_kv_entity_requests:advance(Server, infinity, accept([2], Sent)),
        _ = sys:get_state(Server),
        ?assertEqual([1, 2], received())
    end).

successor_gets_the_casts_that_were_not_begun_test_() ->
    with_instance(fun(Server, New) ->
        Monitor = monitor(process, Server),
        Sent = send([1, 2, exit, 3, 4], Server, New),
        receive {'DOWN', Monitor, _, _, normal} -> ok end,
        Left = paxos_kv_entity_requests:after_exit(accept([5], Sent)),
        ?assertEqual([1, 2], received()),
        ?assert(paxos_kv_entity_requests:has_casts(Left)),
        ?assert(paxos_kv_entity_requests:has_progressed(Left)),
        {ok, Successor} = gen_server:start(?MODULE, self(), []),
        _ = finish(Successor, Left),
        ok = gen_server:stop(Successor),
        ?assertEqual([3, 4, 5], received())
    end).

stop_does_not_wait_for_the_rest_of_a_batch_test_() ->
    with_instance(fun(Server, New) ->
        Monitor = monitor(process, Server),
        Sent = send([block, 1, 2, 3], Server, New),
        receive {blocked, Server} -> ok end,
        Server ! {system, {self(), stopped}, {terminate, shutdown}},
        Server ! proceed,
        receive {'DOWN', Monitor, _, _, shutdown} -> ok end,
        ?assertEqual([], received()),
        Left = paxos_kv_entity_requests:after_exit(Sent),
        ?assertMatch({3, _}, paxos_kv_entity_requests:drop_casts(Left))
    end).

batch_survives_the_removal_of_debug_functions_test_() ->
    with_instance(fun(Server, New) ->
        Sent = send([block, 1, 2], Server, New),
        receive {blocked, Server} -> ok end,
        Server ! {system, {self(), removed}, {debug, no_debug}},
        Server ! proceed,
        _ = finish(Server, Sent),
        ?assertEqual([1, 2], received())
    end).

limit_counts_the_casts_of_a_batch_test_() ->
    with_instance(fun(Server, New) ->
        Sent = send([block, 1, 2, 3], Server, New),
        receive {blocked, Server} -> ok end,
        Full = accept(lists:seq(4, ?LIMIT), Sent),
        ?assertMatch({{error, busy}, _}, add(0, Full))
    end).

host_limits_the_bytes_of_all_inboxes_test() ->
    New = new(paxos_kv_entity_budget:new()),
    Large = <<0:(1 bsl 20)/unit:8>>,
    Full = accept(lists:duplicate(63, Large), New),
    ?assertMatch({{error, busy}, _}, add(Large, Full)),
    %% The first request for another entity does not wait.
    ?assertMatch({{error, busy}, _}, add(0, accept([Large], New))).

host_limits_the_requests_of_all_inboxes_test_() ->
    {timeout, 60, fun() ->
        New = new(paxos_kv_entity_budget:new()),
        [Half | _] = [accept(lists:seq(1, 2048), New) || _ <- lists:seq(1, 32)],
        ?assertMatch({{error, busy}, _}, add(0, Half))
    end}.

every_request_returns_its_budget_test_() ->
    with_instance(fun(Server, _) ->
        Budget = paxos_kv_entity_budget:new(),
        Monitor = monitor(process, Server),
        Sent = send([1, exit, 2, 3], Server, new(Budget)),
        receive {'DOWN', Monitor, _, _, normal} -> ok end,
        Queued = add_call(60000, add_call(0, accept([4], Sent))),
        Expired = receive {timeout, Timer, {request, N}} -> paxos_kv_entity_requests:expire(Timer, N, Queued) end,
        {3, Dropped} = paxos_kv_entity_requests:drop_casts(paxos_kv_entity_requests:after_exit(Expired)),
        Resent = paxos_kv_entity_requests:advance(Server, infinity, paxos_kv_entity_requests:settle(deliver, Server, Dropped)),
        _ = paxos_kv_entity_requests:settle({reply, {error, ignore}}, undefined, paxos_kv_entity_requests:after_exit(Resent)),
        ?assertEqual([ok, busy], [paxos_kv_entity_budget:reserve(Bytes, Budget) || Bytes <- [64 bsl 20, 1]])
    end).

estimate_omits_the_longest_of_the_last_samples_test() ->
    Estimate = fun(Durations) ->
        Samples = paxos_kv_entity_admission:new(),
        [paxos_kv_entity_admission:add_sample(Duration, Samples) || Duration <- Durations],
        paxos_kv_entity_admission:estimate(Samples)
    end,
    ?assertEqual(0, Estimate([10, 10, 10])),
    ?assertEqual(20, Estimate([10, 9000, 20, 30])),
    ?assertEqual(5, Estimate([9000, 9000 | lists:duplicate(31, 5)])).

%% The backlog takes at least 10 s, and the estimate survives the instance.
call_behind_a_long_backlog_is_refused_test_() ->
    with_instance(fun(Server, New) ->
        Slow = paxos_kv_entity_requests:after_exit(slow_down(Server, New)),
        Queued = add_call(?FOREVER, accept(lists:seq(1, 1000), Slow)),
        ?assertEqual([], replies()),
        _ = add_call(13000, Queued),
        ?assertEqual([{error, busy}], replies())
    end).

%% It is refused, or it has expired if the machine is slow.
call_with_too_little_time_at_its_turn_is_not_sent_test_() ->
    with_instance(fun(Server, New) ->
        Sent = send([block], Server, slow_down(Server, New)),
        receive {blocked, Server} -> ok end,
        Queued = add_call(5, Sent),
        Server ! proceed,
        Ready = receive {handled, Tag} -> paxos_kv_entity_requests:handled(Tag, Queued) end,
        _ = paxos_kv_entity_requests:advance(Server, infinity, Ready),
        ?assertMatch([{error, _}], replies())
    end).

cast_waits_until_the_backlog_fits_the_shutdown_time_test_() ->
    with_instance(fun(Server, _) ->
        check_backpressure(Server, slow_down(Server, new(paxos_kv_entity_budget:new(), 10)))
    end).

cast_waits_for_an_empty_queue_in_a_drain_test_() ->
    with_instance(fun(Server, _) ->
        Budget = paxos_kv_entity_budget:new(),
        ok = paxos_kv_entity_budget:drain(Budget),
        check_backpressure(Server, new(Budget))
    end).

check_backpressure(Server, R) ->
    Cast = {{self(), make_ref()}, cast, term_to_binary(2), paxos_kv_retry:deadline(?FOREVER)},
    Waiting = paxos_kv_entity_requests:add(Cast, deliver, Server, accept([1], R)),
    ?assertEqual({none, []}, {paxos_kv_entity_requests:promote(Waiting), replies()}),
    {ok, Promoted} = paxos_kv_entity_requests:promote(finish(Server, Waiting)),
    ?assertMatch([{ok, _}], replies()),
    _ = finish(Server, Promoted),
    ?assertEqual([1, 2], received()).

alarm_divides_a_batch_test_() ->
    with_instance(fun(Server, New) ->
        Before = accept([1], slow_down(Server, New)),
        Alarm = paxos_kv_entity_requests:position(),
        Sent = paxos_kv_entity_requests:advance(Server, Alarm, accept([2], Before)),
        ?assertEqual(none, paxos_kv_entity_requests:take_turn(Alarm, Sent)),
        receive {handled, _} -> ok end,
        Stopped = paxos_kv_entity_requests:advance(Server, Alarm, Sent),
        ?assertEqual({alarm, [1]}, {paxos_kv_entity_requests:take_turn(Alarm, Stopped), received()})
    end).

%% Raises the estimate to at least 10 ms.
slow_down(Server, R) ->
    finish(Server, accept(lists:duplicate(4, {sleep, 10}), R)).

replies() ->
    receive {Ref, Reply} when is_reference(Ref) -> [Reply | replies()] after 0 -> [] end.

new(Budget) ->
    new(Budget, ?FOREVER).

new(Budget, Shutdown) ->
    paxos_kv_entity_requests:new({#{name => kind, budget => Budget, shutdown => Shutdown}, <<"id">>}).

add_call(Timeout, R) ->
    Request = {{self(), make_ref()}, call, term_to_binary(call), paxos_kv_retry:deadline(Timeout)},
    paxos_kv_entity_requests:add(Request, deliver, undefined, R).

with_instance(Test) ->
    {spawn, {timeout, 60, fun() ->
        {ok, Server} = gen_server:start(?MODULE, self(), []),
        try
            Test(Server, new(paxos_kv_entity_budget:new()))
        after
            exit(Server, kill)
        end
    end}}.

add(Message, R) ->
    Ref = make_ref(),
    Request = {{self(), Ref}, cast, term_to_binary(Message), paxos_kv_retry:deadline(60000)},
    Next = paxos_kv_entity_requests:add(Request, deliver, undefined, R),
    receive {Ref, Reply} -> {Reply, Next} end.

accept(Messages, R) ->
    lists:foldl(fun(Message, Acc) -> {{ok, _}, Next} = add(Message, Acc), Next end, R, Messages).

%% Sends the messages as one batch. Batches grow with the requests that an instance has handled.
send(Messages, Server, R) ->
    Warm = finish(Server, accept([0 || _ <- Messages], R)),
    _ = received(),
    paxos_kv_entity_requests:advance(Server, infinity, accept(Messages, Warm)).

turn(Server, R) ->
    Sent = paxos_kv_entity_requests:advance(Server, infinity, R),
    receive {handled, Tag} -> paxos_kv_entity_requests:handled(Tag, Sent) end.

finish(Server, R) ->
    case paxos_kv_entity_requests:is_quiet(R) of
        true -> R;
        false -> finish(Server, turn(Server, R))
    end.

received() ->
    receive {got, N} -> [N | received()] after 0 -> [] end.

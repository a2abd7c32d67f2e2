%% Requests from their arrival until their callback. The test process is both the slot and the
%% caller, and this module is the instance.
-module(paxos_kv_entity_requests_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-define(LIMIT, 4096).
%% In milliseconds.
-define(PATIENT, 60000).
-define(STALL, 1000).

-record(slot, {server, budget, requests, alarm, dispatcher, goal = stay, reached = false}).

%% The instance logs its messages in a table. In the mailbox of the test, they would slow down each
%% selective receive.
init(State) ->
    {ok, State}.

handle_call(Message, _, State) ->
    _ = handle_cast(Message, State),
    {reply, ok, State}.

handle_cast({block, Then}, {Test, _} = State) ->
    Test ! blocked,
    receive proceed -> Then() end,
    {noreply, State};
handle_cast({run, Fun}, State) ->
    _ = Fun(),
    {noreply, State};
handle_cast(Message, {_, Log} = State) ->
    true = ets:insert(Log, {received, Message}),
    {noreply, State}.

handle_info(Message, State) ->
    handle_cast(Message, State).

requests_test_() ->
    Tests = [fun unread_receipts_do_not_count_against_limit/1,
             fun successor_gets_requests_that_have_not_begun/1,
             fun hurry_does_not_wait_for_backlog/1,
             fun move_leaves_calls_behind_last_cast/1,
             fun finish_handles_only_casts/1,
             fun instance_becomes_quiet_without_debug_function/1,
             fun pause_survives_flush_of_mailbox/1,
             fun pause_keeps_suspension_by_user/1,
             fun expired_call_does_not_begin/1,
             fun late_call_is_refused_only_in_overload/1,
             fun cast_waits_near_limit_unless_instance_stalls/1,
             fun idle_time_is_no_stall/1,
             fun host_limits_bytes_and_requests/1,
             fun adopted_casts_precede_waiting_requests/1,
             fun malformed_batch_is_refused_whole/1,
             fun alarm_divides_casts/1],
    HeldBack = [fun callback_sees_no_request/1,
                fun backlog_follows_request_that_other_callback_took/1,
                fun busy_instance_gets_backlog_without_debug_function/1,
                fun equal_direct_cast_is_not_taken_for_held_one/1],
    Cases = [{selective, fun killed_taker_gets_no_request_twice/1}] ++
        [{next, Test} || Test <- HeldBack] ++
        [{Mailbox, Test} || Mailbox <- [next, all], Test <- Tests],
    {inparallel,
     [{lists:concat([element(2, erlang:fun_info(Test, name)), " with ", Mailbox]),
       {spawn, {timeout, 60, fun() -> run(Test, Mailbox) end}}}
      || {Mailbox, Test} <- Cases]}.

%% Each test also shows that all requests return their budget, and that none stays held.
run(Test, Mailbox) ->
    put(mailbox, Mailbox),
    Held = paxos_kv_entity_holdback:new_table(),
    put(log, ets:new(log, [duplicate_bag, public])),
    Budget = paxos_kv_entity_budget:new(),
    Subject = {#{name => kind, budget => Budget, shutdown => 10, held => Held,
                 meter => paxos_kv_entity_meter:new()}, <<"id">>},
    put(subject, Subject),
    New = #slot{budget = Budget, requests = paxos_kv_entity_requests:new(Subject),
                alarm = paxos_kv_entity_alarm:new(Subject)},
    Ended = kill(Test(start(New))),
    ?assertEqual([], ets:tab2list(Held)),
    _ = paxos_kv_entity_inbox:take_casts(inbox(Ended)),
    _ = paxos_kv_entity_requests:settle({reply, {error, ignore}}, Ended#slot.requests),
    ?assertEqual([ok, busy], [paxos_kv_entity_budget:reserve(N, Budget) || N <- [64 bsl 20, 1]]).

%% The acknowledgements go to another process, because each receive here would scan the receipts.
unread_receipts_do_not_count_against_limit(S) ->
    From = {spawn(fun() -> ok end), ignored},
    Cast = fun(N, Acc) ->
               Request = paxos_kv_entity_request:new(From, cast, term_to_binary(N), ?PATIENT),
               Next = add(Request, Acc),
               ?assertNot(paxos_kv_entity_requests:has_waiting(Next#slot.requests)),
               Next
           end,
    Round = fun(_, Acc) ->
                Sent = lists:foldl(Cast, Acc, lists:seq(1, 1000)),
                ok = await_received(1000),
                Sent
            end,
    lists:foldl(Round, S, lists:seq(1, 5)).

successor_gets_requests_that_have_not_begun(S) ->
    Queued = casts(lists:seq(3, 100), call(2, ?PATIENT, casts([1], block(S)))),
    Done = reach(quiet, start(kill(Queued))),
    ?assertEqual(lists:seq(1, 100), received()),
    Done.

killed_taker_gets_no_request_twice(S) ->
    Queued = call(2, ?PATIENT, casts([1], block(S))),
    Done = reach(quiet, start(kill(Queued))),
    ?assertEqual([], received()),
    expect(2, {error, indeterminate}, Done).

callback_sees_no_request(#slot{server = Server} = S) ->
    Log = get(log),
    Flush = fun() -> ets:insert(Log, {received, flush()}) end,
    Queued = casts([{run, Flush}, 2, {run, Flush}], call(1, ?PATIENT, block(S))),
    Ticked = handle(tick, handle(tick, Queued)),
    ?assertEqual({messages, []}, process_info(Server, messages)),
    Done = reach(quiet, proceed(casts([3], Ticked))),
    ?assertEqual([1, [], 2, [], 3], received()),
    Done.

%% The direct message precedes the cast 1, so its callback finds that cast in the mailbox.
backlog_follows_request_that_other_callback_took(#slot{server = Server} = S) ->
    Queued = casts([1, 2, 3], block(S)),
    Server ! {run, fun flush/0},
    Done = reach(quiet, start(kill(reach(quiet, proceed(Queued))))),
    ?assertEqual([2, 3], received()),
    Done.

busy_instance_gets_backlog_without_debug_function(#slot{server = Server} = S) ->
    Spin = fun Spin() -> self() ! {run, Spin}, timer:sleep(1) end,
    ok = sys:suspend(Server),
    Server ! {run, Spin},
    Queued = casts([1, 2, 3], S),
    ok = sys:no_debug(Server),
    ok = sys:resume(Server),
    Done = await(fun is_idle/1, Queued),
    ?assertEqual([1, 2, 3], received()),
    Done.

equal_direct_cast_is_not_taken_for_held_one(#slot{server = Server} = S) ->
    Queued = casts([1, 2], block(S)),
    [gen_server:cast(Server, N) || N <- [2, 1, 2]],
    Done = reach(quiet, proceed(Queued)),
    ?assertEqual([1, 1, 2, 2, 2], lists:sort(received())),
    Done.

flush() ->
    receive Message -> [Message | flush()] after 0 -> [] end.

hurry_does_not_wait_for_backlog(S) ->
    Done = reach(hurry, proceed(aim(hurry, casts([1, 2, 3], block(S))))),
    ?assertEqual([], received()),
    ?assertEqual(3, paxos_kv_entity_inbox:count(inbox(Done))),
    Done.

move_leaves_calls_behind_last_cast(#slot{server = Server} = S) ->
    Queued = casts([2], call(1, ?PATIENT, block(S))),
    Server ! direct,
    Done = reach(quiet, proceed(aim(quiet, call(3, ?PATIENT, Queued)))),
    Orders = #{next => [direct, 1, 2], all => [1, 2, direct]},
    ?assertEqual(maps:get(get(mailbox), Orders), received()),
    Done.

finish_handles_only_casts(S) ->
    Finishing = aim(finish, casts([2], call(1, ?PATIENT, block(S)))),
    Done = reach(finish, proceed(casts([4], call(3, ?PATIENT, Finishing)))),
    ?assertEqual([2, 4], received()),
    Done.

instance_becomes_quiet_without_debug_function(#slot{server = Server} = S) ->
    ok = sys:suspend(Server),
    Queued = casts([1, 2], S),
    ok = sys:no_debug(Server),
    ok = sys:resume(Server),
    Done = reach(quiet, start(kill(reach(quiet, Queued)))),
    ?assertEqual([1, 2], received()),
    Done.

pause_survives_flush_of_mailbox(#slot{server = Server} = S) ->
    Server ! {block, fun() -> receive {system, _, suspend} -> ok end end},
    reach(finish, proceed(S)).

pause_keeps_suspension_by_user(#slot{server = Server} = S) ->
    ok = sys:suspend(Server),
    Server ! direct,
    Done = reach(finish, S),
    ?assertEqual([], received()),
    Done.

expired_call_does_not_begin(S) ->
    Expired = expect(1, {error, unavailable}, casts([2], call(1, 20, block(S)))),
    Done = await(fun is_idle/1, proceed(Expired)),
    ?assertEqual([2], received()),
    Done.

%% On a slow machine a call expires instead, and the test is repeated with longer times.
late_call_is_refused_only_in_overload(S) ->
    overload(100, S).

overload(Unit, S) ->
    Slow = {block, fun() -> ok end},
    Queued = call(fresh, ?PATIENT, call(late, 7 * Unit, call(Slow, 4 * Unit, block(S)))),
    ok = timer:sleep(2 * Unit + 2),
    {First, Missed} = reply(Slow, proceed(Queued)),
    {Second, Refused} = reply(late, proceed(Missed)),
    {{ok, _}, Done} = reply(fresh, Refused),
    ?assertNotEqual({error, busy}, First),
    case {First, Second, received()} of
        {{error, indeterminate}, {error, busy}, [fresh]} ->
            Done;
        _ ->
            receive blocked -> ok after 0 -> ok end,
            overload(2 * Unit, start(kill(Done)))
    end.

cast_waits_near_limit_unless_instance_stalls(S) ->
    Waiting = add(cast, last, ?PATIENT, casts(lists:seq(1, 3840), block(S))),
    {{ok, _}, Accepted} = reply(last, Waiting),
    ?assert(is_stalled(Accepted)),
    expect(0, {error, busy}, add(cast, 0, ?PATIENT, casts(lists:seq(3842, ?LIMIT), Accepted))).

%% The suspended instance stands for one that a loaded node has not scheduled yet.
idle_time_is_no_stall(#slot{server = Server} = S) ->
    ok = sys:suspend(Server),
    ok = timer:sleep(?STALL),
    Before = erlang:monotonic_time(millisecond),
    Queued = casts([1], S),
    ?assert(not is_stalled(Queued) orelse erlang:monotonic_time(millisecond) - Before >= ?STALL),
    ok = timer:sleep(?STALL),
    Stalled = casts([2], Queued),
    ?assert(is_stalled(Stalled)),
    Stalled.

%% The other entities of the host have used its budget. An instance without a backlog accepts one.
host_limits_bytes_and_requests(#slot{budget = Budget} = S) ->
    Check = fun(Others, Acc) ->
                [ok = paxos_kv_entity_budget:reserve(Bytes, Budget) || Bytes <- Others],
                Full = expect(2, {error, busy}, call(2, ?PATIENT, casts([1], block(Acc)))),
                [paxos_kv_entity_budget:refund(Bytes, Budget) || Bytes <- Others],
                await(fun is_idle/1, proceed(Full))
            end,
    lists:foldl(Check, S, [[64 bsl 20], lists:duplicate(65536, 0)]).

adopted_casts_precede_waiting_requests(S) ->
    #slot{requests = Requests} = Absent = kill(S),
    Waiting = paxos_kv_entity_requests:add(request(cast, 5001, ?PATIENT), wait, Requests),
    Chunks = [request(adopt, lists:map(fun erlang:term_to_binary/1, Chunk), ?PATIENT)
              || Chunk <- [lists:seq(1, 4500), lists:seq(4501, 5000)]],
    Adopted = lists:foldl(fun paxos_kv_entity_requests:adopt/2, Waiting, Chunks),
    Done = reach(quiet, start(Absent#slot{requests = Adopted})),
    ?assertEqual(lists:seq(1, 5001), received()),
    Done.

malformed_batch_is_refused_whole(S) ->
    Refuse = fun(Bad, Acc) -> expect(Bad, {error, bad_request}, add(casts, Bad, ?PATIENT, Acc)) end,
    Refused = lists:foldl(Refuse, S, [no_list, [term_to_binary(0), <<"no term">>]]),
    Done = reach(quiet, add(casts, [term_to_binary(N) || N <- [1, 2]], ?PATIENT, Refused)),
    ?assertEqual([1, 2], received()),
    Done.

alarm_divides_casts(#slot{server = Server, requests = Requests} = S) ->
    Before = paxos_kv_entity_requests:add(request(cast, 1, ?PATIENT), deliver, Requests),
    Alarm = paxos_kv_entity_request:position(),
    After = paxos_kv_entity_requests:add(request(cast, 2, ?PATIENT), deliver, Before),
    Sent = paxos_kv_entity_inbox:advance(Alarm, paxos_kv_entity_requests:inbox(After)),
    ?assertEqual(none, paxos_kv_entity_inbox:take_turn(Alarm, Sent)),
    _ = sys:get_state(Server),
    Done = read_reports(S#slot{requests = paxos_kv_entity_requests:set_inbox(Sent, After)}),
    ?assertEqual({alarm, [1]}, {paxos_kv_entity_inbox:take_turn(Alarm, inbox(Done)), received()}),
    Done.

sender_delay_is_bounded_test() ->
    Cases = [{20, 5000}, {9000, infinity}, {9000, 1500}, {20, 900}, {-1, 5000}],
    ?assertEqual([20, 3000, 500, 0, 0], [paxos_kv_entity_pacing:delay(Ms, T) || {Ms, T} <- Cases]).

%% The slot

start(#slot{requests = Requests} = S) ->
    {ok, Server} = gen_server:start(?MODULE, {self(), get(log)}, []),
    Traits = #{module => ?MODULE, loop => behaviour, mailbox => get(mailbox)},
    aim(stay, S#slot{server = Server,
                     requests = paxos_kv_entity_requests:serve(Server, Traits, Requests),
                     dispatcher = paxos_kv_entity_dispatcher:new(Server, Traits, get(subject))}).

kill(#slot{server = Server} = S) ->
    ok = paxos_kv_fake:stop(Server),
    S#slot{requests = paxos_kv_entity_requests:after_exit((read_reports(S))#slot.requests)}.

read_reports(S) ->
    receive
        {mailbox, _} = Report -> read_reports(handle(Report, S))
    after 0 ->
        S
    end.

aim(Goal, #slot{requests = R, alarm = A, dispatcher = D} = S) ->
    {Reached, Requests, _, Dispatcher} = paxos_kv_entity_dispatcher:advance(Goal, deliver, R, A, D),
    S#slot{goal = Goal, reached = Reached, requests = Requests, dispatcher = Dispatcher}.

reach(Goal, S) ->
    await(fun(#slot{reached = Reached}) -> Reached end, aim(Goal, S)).

await(IsDone, S) ->
    case IsDone(S) of
        true -> S;
        false -> await(IsDone, step(S))
    end.

step(#slot{goal = Goal, dispatcher = D} = S) ->
    receive
        {{pause, _}, _} = Message ->
            aim(Goal, S#slot{dispatcher = paxos_kv_entity_dispatcher:handle(Message, D)});
        {'$gen_call', From, {check, Status}} ->
            aim(Goal, handle({check, From, Status}, S));
        {Tag, _} = Message when Tag =:= mailbox; Tag =:= expired; element(1, Tag) =:= request ->
            aim(Goal, handle(Message, S));
        tick ->
            aim(Goal, handle(tick, S))
    end.

handle(Message, #slot{requests = Requests} = S) ->
    S#slot{requests = paxos_kv_entity_requests:handle(Message, Requests)}.

inbox(#slot{requests = Requests}) ->
    paxos_kv_entity_requests:inbox(Requests).

is_idle(S) ->
    paxos_kv_entity_inbox:is_idle(inbox(S)).

is_stalled(S) ->
    paxos_kv_entity_pacing:is_stalled(paxos_kv_entity_inbox:pacing(inbox(S))).

%% The caller

request(Op, Message, Timeout) ->
    paxos_kv_entity_request:new({self(), {reply, Message}}, Op, term_to_binary(Message), Timeout).

add(Op, Message, Timeout, S) ->
    add(request(Op, Message, Timeout), S).

add(Request, #slot{goal = Goal, requests = Requests} = S) ->
    aim(Goal, S#slot{requests = paxos_kv_entity_requests:add(Request, deliver, Requests)}).

call(Message, Timeout, S) ->
    add(call, Message, Timeout, S).

%% Each cast must be acknowledged at once.
casts(Messages, S) ->
    Cast = fun(Message, Acc) ->
               Next = add(cast, Message, ?PATIENT, Acc),
               receive {{reply, Message}, {ok, _}} -> Next after 0 -> error({waits, Message}) end
           end,
    lists:foldl(Cast, S, Messages).

block(S) ->
    Sent = casts([{block, fun() -> ok end}], S),
    Begun = await(fun(Next) -> paxos_kv_entity_inbox:count(inbox(Next)) =:= 0 end, Sent),
    receive blocked -> read_reports(Begun) end.

proceed(#slot{server = Server} = S) ->
    Server ! proceed,
    S.

reply(Message, S) ->
    receive
        {{reply, Message}, Reply} -> {Reply, S}
    after 0 ->
        reply(Message, step(S))
    end.

expect(Message, Expected, S) ->
    {Reply, Next} = reply(Message, S),
    ?assertEqual(Expected, Reply),
    Next.

await_received(0) ->
    ok;
await_received(Count) when Count > 0 ->
    ok = timer:sleep(1),
    await_received(Count - length(received())).

received() ->
    [Message || {_, Message} <- ets:take(get(log), received)].

%% The feeder of a kind whose host is the test. A notified message to an entity with a slot runs
%% without a read, so no store is needed.
-module(paxos_kv_entity_feeder_tests).

-include_lib("eunit/include/eunit.hrl").

feeder_test_() ->
    Tests = [fun slot_gets_two_messages_at_a_time/1,
             fun event_leaves_the_sequence_to_the_attempt/1,
             fun interleaved_sequences_skip_their_earlier_messages/1,
             fun gap_in_a_sequence_proves_nothing/1,
             fun moved_entity_gets_one_notification/1,
             fun followers_of_a_skipped_message_are_skipped/1],
    [{spawn, {timeout, 120, fun() -> with_feeder(Test) end}} || Test <- Tests].

with_feeder(Test) ->
    true = register(?MODULE, self()),
    Table = paxos_kv_entity_table:new(?MODULE),
    ok = paxos_kv_entity_table:set_server(Table, indexer, self()),
    _ = [paxos_kv_entity_table:add_slot(Table, Id, self()) || Id <- [<<"a">>, <<"b">>]],
    Kind = #{name => ?MODULE, table => Table},
    {ok, Feeder} = paxos_kv_entity_feeder:start_link(Kind),
    try
        Test(Feeder)
    after
        unregister(?MODULE),
        unlink(Feeder),
        exit(Feeder, kill)
    end.

sequence(Id, At, Length) ->
    [paxos_kv_entity_ticket:key(?MODULE, paxos_kv_entity_ticket:position(At, Count, <<0:96>>), Id)
     || Count <- lists:seq(0, Length - 1)].

%% Returns the messages that the host has received since the last call, each with its sender.
passed(Feeder) ->
    _ = paxos_kv_entity_feeder:backlog(Feeder),
    receive
        {'$gen_cast', {run_message, From, Key, _}} -> [{Key, From} | passed(Feeder)]
    after 0 ->
        []
    end.

slot_gets_two_messages_at_a_time(Feeder) ->
    [A1, A2, A3, A4] = Backlog = lists:append([sequence(<<"a">>, At, 1) || At <- [1, 2, 3, 4]]),
    [B] = sequence(<<"b">>, 5, 1),
    ok = paxos_kv_entity_feeder:notify(?MODULE, Backlog ++ [B]),
    [{A1, First}, {A2, Second}, {B, _}] = passed(Feeder),
    gen_server:reply(First, {ok, handled}),
    ?assertMatch([{A3, _}], passed(Feeder)),
    gen_server:reply(Second, {ok, absent}),
    ?assertMatch([{A4, _}], passed(Feeder)).

event_leaves_the_sequence_to_the_attempt(Feeder) ->
    [A1, A2] = sequence(<<"a">>, 1, 2),
    [B] = sequence(<<"b">>, 2, 1),
    ok = paxos_kv_entity_feeder:notify(?MODULE, [A1, A2, B]),
    [{A1, Slot}, {B, OtherSlot}] = passed(Feeder),
    gen_server:reply(OtherSlot, {ok, {blocked, A1}}),
    Feeder ! {paxos_kv_entity_absences, {absent, [A1]}},
    ?assertMatch([{B, _}], passed(Feeder)),
    gen_server:reply(Slot, {ok, handled}),
    ?assertMatch({A2, sequence}, receive {'$gen_cast', {run_message, _, Key, Ended}} -> {Key, Ended} end).

%% Returns the next message that the host receives, with its sender and what it need not read.
next_run() ->
    receive
        {'$gen_cast', {run_message, From, Key, Ended}} -> {Key, From, Ended}
    end.

%% A2 follows B1, which ends by its attempt, and then C, whose end a watch reports.
interleaved_sequences_skip_their_earlier_messages(Feeder) ->
    [A1, A2] = sequence(<<"a">>, 1, 2),
    [B1] = sequence(<<"b">>, 1, 1),
    [C] = sequence(<<"a">>, 2, 1),
    ok = paxos_kv_entity_feeder:notify(?MODULE, [A1, A2, B1]),
    [{A1, SlotOfA1}, {B1, SlotOfB1}] = passed(Feeder),
    gen_server:reply(SlotOfA1, {ok, handled}),
    {A2, Slot, sequence} = next_run(),
    gen_server:reply(Slot, {ok, {blocked, B1}}),
    gen_server:reply(SlotOfB1, {ok, handled}),
    ?assertEqual({A2, Slot, sequence}, next_run()),
    gen_server:reply(Slot, {ok, {blocked, C}}),
    Feeder ! {paxos_kv_entity_absences, {absent, [C]}},
    ?assertEqual({A2, Slot, sequence}, next_run()).

%% A2 may have been canceled while A1 is still pending.
gap_in_a_sequence_proves_nothing(Feeder) ->
    [_, A2, _, A4] = sequence(<<"a">>, 1, 4),
    ok = paxos_kv_entity_feeder:notify(?MODULE, [A4]),
    {A4, Slot, none} = next_run(),
    gen_server:reply(Slot, {ok, {blocked, A2}}),
    Feeder ! {paxos_kv_entity_absences, {absent, [A2]}},
    ?assertEqual({A4, Slot, none}, next_run()).

%% Only the messages whose attempts had begun reach the slot.
moved_entity_gets_one_notification(Feeder) ->
    Backlog = lists:append([sequence(<<"a">>, At, 1) || At <- lists:seq(1, 100)]),
    ok = paxos_kv_entity_feeder:notify(?MODULE, Backlog),
    ?assertEqual(8, refuse_all({moved, self()}, Feeder)),
    {messages, Notifications} = process_info(self(), messages),
    ?assertEqual([{'$gen_cast', {notify, [hd(Backlog) | lists:nthtail(8, Backlog)]}}], Notifications).

refuse_all(Reply, Feeder) ->
    case [gen_server:reply(From, Reply) || {_, From} <- passed(Feeder)] of
        [] -> 0;
        Refused -> length(Refused) + refuse_all(Reply, Feeder)
    end.

followers_of_a_skipped_message_are_skipped(Feeder) ->
    Backlog = paxos_kv_entity_feeder:backlog(Feeder),
    Timer = {timer, make_ref()},
    Wait = fun(N) -> paxos_kv_entity_backlog:put({mail, kind, N, <<>>}, Timer, Backlog) end,
    Fill = fun(State) ->
               lists:foreach(Wait, lists:seq(1, 1048575)),
               State
           end,
    _ = sys:replace_state(Feeder, Fill, infinity),
    [_, _ | Skipped] = Offered = sequence(<<"b">>, 600, 120),
    ok = paxos_kv_entity_feeder:notify(?MODULE, [hd(Offered)]),
    ?assertEqual(Skipped, paxos_kv_entity_feeder:offer(Feeder, Offered)).

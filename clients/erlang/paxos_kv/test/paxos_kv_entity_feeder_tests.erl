%% The feeder of a kind whose host is the test. A notified message runs without a read, so no store
%% is needed.
-module(paxos_kv_entity_feeder_tests).

-include_lib("eunit/include/eunit.hrl").

feeder_test_() ->
    Tests = [fun slot_gets_two_messages_at_a_time/1, fun followers_of_a_skipped_message_are_skipped/1],
    [{spawn, {timeout, 60, fun() -> with_feeder(Test) end}} || Test <- Tests].

with_feeder(Test) ->
    true = register(?MODULE, self()),
    Kind = #{name => ?MODULE, table => paxos_kv_entity_table:new(?MODULE)},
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
    _ = paxos_kv_entity_feeder:known(Feeder),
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
    gen_server:reply(Second, {error, unavailable}),
    ?assertMatch([{A4, _}], passed(Feeder)).

%% The notified sequences use up the room for waiting messages.
followers_of_a_skipped_message_are_skipped(Feeder) ->
    [ok = paxos_kv_entity_feeder:notify(?MODULE, sequence(<<"a">>, At, 120)) || At <- lists:seq(1, 551)],
    [_ | Followers] = Offered = sequence(<<"b">>, 600, 120),
    ?assertEqual(Followers, paxos_kv_entity_feeder:offer(Feeder, Offered)).

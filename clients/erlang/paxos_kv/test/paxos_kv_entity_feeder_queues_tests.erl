-module(paxos_kv_entity_feeder_queues_tests).

-include_lib("eunit/include/eunit.hrl").

-import(paxos_kv_entity_feeder_queues, [new/0, push/2, finish/2, pause/2, resume/2]).

key(Entity, N) ->
    paxos_kv_entity_ticket:key(kind, <<N:192>>, <<Entity:16>>).

task(Entity, N) ->
    {key(Entity, N), check}.

%% Returns the tasks that have begun, and the queues.
push_all(Tasks, Queues) ->
    {Begun, Pushed} = lists:mapfoldl(fun paxos_kv_entity_feeder_queues:push/2, Queues, Tasks),
    {lists:append(Begun), Pushed}.

backlog_of_one_entity_delays_no_other_test() ->
    {Begun, _} = push_all([task(1, N) || N <- lists:seq(1, 1000)] ++ [task(2, 1)], new()),
    ?assertEqual([task(1, N) || N <- lists:seq(1, 8)] ++ [task(2, 1)], Begun).

paused_entity_repeats_one_message_test() ->
    {_, Busy} = push_all([task(1, N) || N <- lists:seq(1, 20)], new()),
    Pause = fun(N, Queues) ->
                {[], Next} = pause(key(1, N), Queues),
                Next
            end,
    {[], Paused} = push(task(1, 21), lists:foldl(Pause, Busy, lists:seq(1, 8))),
    {First, Probing} = resume(<<1:16>>, Paused),
    ?assertEqual([task(1, 9)], First),
    {Second, Again} = resume(<<1:16>>, Pause(9, Probing)),
    ?assertEqual([task(1, 10)], Second),
    ?assertEqual(8, length(element(1, finish(key(1, 10), Again)))).

entities_beyond_the_limit_take_turns_test() ->
    {Begun, Full} = push_all([task(Entity, N) || N <- [1, 2], Entity <- lists:seq(1, 4097)], new()),
    ?assertEqual([task(Entity, 1) || Entity <- lists:seq(1, 4096)], Begun),
    {Next, Turned} = finish(key(1, 1), Full),
    ?assertEqual([task(4097, 1)], Next),
    ?assertEqual([task(1, 2)], element(1, finish(key(2, 1), Turned))).

idle_entity_is_forgotten_test() ->
    {_, Busy} = push(task(1, 1), new()),
    ?assertEqual({[], new()}, finish(key(1, 1), Busy)).

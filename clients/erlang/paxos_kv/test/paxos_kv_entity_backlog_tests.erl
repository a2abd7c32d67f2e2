-module(paxos_kv_entity_backlog_tests).

-include_lib("eunit/include/eunit.hrl").

-import(paxos_kv_entity_backlog,
        [new/0, put/3, remove/2, between/3, followers/2, has_followers/2, awaited/1]).

key(Entity, N) ->
    paxos_kv_entity_ticket:key(kind, <<N:192>>, <<Entity:16>>).

activate(Entities, Count, Backlog) ->
    _ = [put(key(Entity, N), active, Backlog) || Entity <- Entities, N <- lists:seq(1, Count)],
    Backlog.

has_room(Entity, Backlog) ->
    paxos_kv_entity_backlog:may_activate(key(Entity, 0), Backlog).

entity_has_limited_active_messages_test() ->
    Backlog = activate([1], 16384, new()),
    ?assertEqual([false, true], [has_room(Entity, Backlog) || Entity <- [1, 2]]),
    ok = put(key(1, 1), {blocked, key(2, 1)}, Backlog),
    ?assert(has_room(1, Backlog)).

stuck_entities_leave_room_for_others_test_() ->
    Test = fun() ->
               Backlog = activate([17], 63, activate(lists:seq(1, 16), 16384, new())),
               ?assert(has_room(17, Backlog)),
               ?assertNot(has_room(17, activate([17], 64, Backlog))),
               ?assert(has_room(18, Backlog)),
               %% Followers become active without room.
               ?assert(has_room(18, activate([1], 2 * 262144, Backlog))),
               ?assertNot(has_room(18, activate(lists:seq(101, 101 + 8192), 64, Backlog)))
           end,
    {spawn, {timeout, 120, Test}}.

followers_outlast_their_predecessor_test() ->
    Backlog = activate([1], 2, new()),
    [First, Second] = [key(1, 1), key(1, 2)],
    _ = [put(key(2, N), {blocked, Awaited}, Backlog) || {N, Awaited} <- [{4, First}, {3, First}, {5, Second}]],
    ok = remove(First, Backlog),
    ?assertEqual([key(2, 3), key(2, 4)], followers(First, Backlog)),
    ?assertEqual([First, Second], awaited(Backlog)),
    _ = [put(key(2, N), active, Backlog) || N <- [3, 4]],
    ?assertEqual([false, true], [has_followers(Key, Backlog) || Key <- [First, Second]]).

%% The store sorts the ids of one position in another way than ETS.
range_omits_the_positions_of_its_bounds_test() ->
    ?assertEqual([key(Entity, 2) || Entity <- [1, 2, 3]],
                 between(key(2, 1), key(2, 3), activate([1, 2, 3], 3, new()))).

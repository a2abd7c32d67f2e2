-module(paxos_kv_entity_backlog_tests).

-include_lib("eunit/include/eunit.hrl").

key(Entity, N) ->
    paxos_kv_entity_ticket:key(kind, <<N:192>>, <<Entity>>).

fill(Entities, Count, Status) ->
    lists:foldl(fun(Key, Backlog) -> paxos_kv_entity_backlog:put(Key, Status, Backlog) end,
                paxos_kv_entity_backlog:new(),
                [key(Entity, N) || Entity <- Entities, N <- lists:seq(1, Count)]).

has_room(Entity, Backlog) ->
    paxos_kv_entity_backlog:may_activate(key(Entity, 0), Backlog).

entity_has_limited_active_messages_test() ->
    Full = fill([1], 1024, active),
    ?assertNot(has_room(1, Full)),
    ?assert(has_room(1, paxos_kv_entity_backlog:remove(key(1, 1), Full))).

stuck_entities_leave_one_message_for_each_other_test() ->
    Full = fill([1, 2, 3, 4], 1024, active),
    ?assert(has_room(5, Full)),
    ?assertNot(has_room(5, paxos_kv_entity_backlog:put(key(5, 1), active, Full))).

waiting_messages_have_a_limit_of_their_own_test_() ->
    {timeout, 60,
     fun() ->
         Full = fill([1], 65536, {blocked, key(2, 1)}),
         ?assert(has_room(1, Full)),
         ?assertNot(paxos_kv_entity_backlog:may_wait(Full)),
         ?assert(paxos_kv_entity_backlog:may_wait(paxos_kv_entity_backlog:remove(key(1, 1), Full)))
     end}.

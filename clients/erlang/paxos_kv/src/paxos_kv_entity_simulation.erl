%% @private Applies a save to the simulated entity of a test, with the limits of a real one.
-module(paxos_kv_entity_simulation).

-export([save/3,
         describe/1]).

-type entity() :: paxos_kv_entity_testing:entity().

-spec save(paxos_kv_entity_save:save(), paxos_kv_entity_save:options(), entity()) -> entity().
save(#{state := State, alarm := Alarm, posts := Posts, deleted := Deleted}, Options, Entity) ->
    IsTransaction = Posts =/= [] orelse Deleted =/= [] orelse maps:get(once, Entity, false),
    _ = IsTransaction andalso paxos_kv_entity_commit:check_state(State),
    save_messages(Posts, Deleted, save_reply(Options, save_record(State, Alarm, Entity))).

save_record(none, _, Entity) ->
    maps:without([state, alarm], Entity);
save_record({ok, State}, keep, Entity) ->
    Entity#{state => State};
save_record({ok, State}, cancel, Entity) ->
    maps:remove(alarm, Entity#{state => State});
save_record({ok, State}, At, Entity) ->
    Entity#{state => State, alarm => At}.

save_reply(Options, #{once := true} = Entity) ->
    Reply = binary_to_term(paxos_kv_entity_receipt:encode_reply(Options)),
    maps:remove(once, Entity#{reply => Reply});
save_reply(_, Entity) ->
    Entity.

save_messages([], [], Entity) ->
    Entity;
save_messages(Posts, Deleted, Entity) ->
    Canceled = lists:map(fun paxos_kv_entity_ticket:encode/1, Deleted),
    Kept = [Message || #{ticket := Ticket} = Message <- maps:get(messages, Entity, []),
                       not lists:member(Ticket, Canceled)],
    Entity#{messages => Kept ++ lists:map(fun describe/1, Posts)}.

%% @doc Returns a message in the form that tests get.
-spec describe(paxos_kv_entity_posts:post()) -> paxos_kv_entity_testing:pending().
describe({{_, Kind, _, Id} = Key, #{request := Request, follows := Follows} = Value}) ->
    #{ticket => paxos_kv_entity_ticket:encode(Key),
      kind => Kind,
      id => Id,
      request => binary_to_term(Request),
      at => paxos_kv_entity_ticket:time(Key),
      follows => Follows,
      failures => maps:get(failures, Value)}.

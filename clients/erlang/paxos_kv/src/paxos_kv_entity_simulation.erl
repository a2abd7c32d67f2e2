%% @private Applies a save to the simulated entity of a test, with the limits of a real one.
-module(paxos_kv_entity_simulation).

-export([save/3,
         describe/1]).

-type entity() :: paxos_kv_entity_testing:entity().

-spec save(paxos_kv_entity_save:save(), paxos_kv_entity_save:options(), entity()) -> entity().
save(#{state := none, posts := Posts} = Save, Options, #{kind := Kind, id := Id} = Entity) ->
    IsKept = fun(Message) -> not is_timer(Message, Kind, Id) end,
    case write(Save#{posts := [Post || Post <- Posts, IsKept(describe(Post))]}, Options, Entity) of
        #{messages := Messages} = Erased ->
            Erased#{messages := lists:filter(IsKept, Messages)};
        Erased ->
            Erased
    end;
save(Save, Options, Entity) ->
    write(Save, Options, Entity).

is_timer(#{kind := Kind, id := Id, timer := IsTimer}, Kind, Id) ->
    IsTimer;
is_timer(_, _, _) ->
    false.

write(#{state := State, alarm := Alarm, posts := Posts, deleted := Deleted}, Options, Entity) ->
    Receipts = [paxos_kv_entity_receipt:encode_reply(Options) || maps:get(once, Entity, false)],
    {Canceled, Kept} = partition_messages(Deleted, Entity),
    Others = Receipts ++ Deleted ++ lists:map(fun value/1, Canceled) ++
        [Term || {Key, Value} <- Posts, Term <- [Key, Value]],
    ok = check_limits(State, Others, Entity),
    Saved = save_reply(Receipts, save_record(State, Alarm, Entity)),
    case {Posts, Deleted} of
        {[], []} ->
            Saved;
        _ ->
            Saved#{messages => Kept ++ lists:map(fun describe/1, Posts)}
    end.

check_limits(State, [], Entity) ->
    paxos_kv_entity_store_limits:check_swap(State, value_limit(Entity));
check_limits(State, Others, Entity) ->
    Stored = stored(Entity),
    ok = paxos_kv_entity_commit:check_state(State, Stored),
    paxos_kv_entity_store_limits:check_transaction(State, Stored, Others, value_limit(Entity)).

value_limit(Entity) ->
    maps:get(value_limit, Entity, paxos_kv_entity_store_limits:default_value_limit()).

stored(#{state := State}) ->
    {ok, State};
stored(_) ->
    none.

partition_messages(Deleted, Entity) ->
    Tickets = lists:map(fun paxos_kv_entity_ticket:encode/1, Deleted),
    lists:partition(fun(Message) -> lists:member(maps:get(ticket, Message, none), Tickets) end,
                    maps:get(messages, Entity, [])).

%% A test may give its entity a message with only some keys.
value(Message) ->
    paxos_kv_entity_message:new(term_to_binary(maps:get(request, Message, [])),
                                maps:get(follows, Message, []), false, maps:get(at, Message, 0)).

save_record(none, _, Entity) ->
    maps:without([state, alarm], Entity);
save_record({ok, State}, keep, Entity) ->
    Entity#{state => State};
save_record({ok, State}, cancel, Entity) ->
    maps:remove(alarm, Entity#{state => State});
save_record({ok, State}, At, Entity) ->
    Entity#{state => State, alarm => At}.

save_reply([Reply], Entity) ->
    maps:remove(once, Entity#{reply => binary_to_term(Reply)});
save_reply([], Entity) ->
    Entity.

%% @doc Returns a message in the form that tests get.
-spec describe(paxos_kv_entity_posts:post()) -> paxos_kv_entity_testing:pending().
describe({{_, Kind, _, Id} = Key, #{request := Request, follows := Follows} = Value}) ->
    #{ticket => paxos_kv_entity_ticket:encode(Key),
      kind => Kind,
      id => Id,
      request => binary_to_term(Request),
      at => paxos_kv_entity_ticket:time(Key),
      follows => Follows,
      timer => maps:get(timer, Value),
      failures => maps:get(failures, Value),
      error => maps:get(error, Value)}.

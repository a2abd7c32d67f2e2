%% @private The index of the timers that an entity has posted to itself, by which they end with its
%% state. See "Keyed calls and messages" in docs/internals/entities.md.
%%
%% A timer has its index key from before its commit, and that commit saves a state. So the indexed
%% timers of a record without state are void, and no instance runs while they exist.
-module(paxos_kv_entity_timers).

-export([save/5,
         delete_with/3,
         drop_void/3,
         note_ended/1,
         unindex/1]).

-type key() :: paxos_kv_entity_ticket:key().
-type mandate() :: paxos_kv_entity_record:mandate().
-type claim() :: paxos_kv_entity_record:claim().
-type result() :: {ok, claim()} | {error, term()}.

%% @doc Calls Write with the steps of a save of the calling instance. It indexes the new timers
%% before that, or drops all timers after an erase.
-spec save(paxos_kv_entity_record:state(), [paxos_kv:step()], fun(([paxos_kv:step()]) -> result()),
           mandate(), Id :: binary()) -> result().
save(none, Steps, Write, #{kind := Kind} = Mandate, Id) ->
    Erase = fun() -> Write([Step || Step <- Steps, not is_timer(Step, Kind, Id)]) end,
    {Result, Dropped} = drop_after(Erase, Mandate, Id),
    lists:foreach(fun paxos_kv_entity_handling:withdraw/1, Dropped),
    Result;
save({ok, _}, Steps, Write, #{kind := Kind}, Id) ->
    case [element(2, Step) || Step <- Steps, is_timer(Step, Kind, Id)] of
        [] ->
            Write(Steps);
        Timers ->
            write_indexed(Timers, fun() -> Write(Steps) end)
    end.

is_timer({create, {paxos_kv_entity_mail, Kind, _, Id}, #{timer := IsTimer}, _}, Kind, Id) ->
    IsTimer;
is_timer(_, _, _) ->
    false.

%% Each repetition of a refused callback has new timers, whose index keys would accumulate.
write_indexed(Timers, Write) ->
    try index_and_write(Timers, Write) of
        {error, Reason} = Refusal
          when Reason =:= full; Reason =:= old_hosts; element(1, Reason) =:= rejected ->
            _ = paxos_kv_entity_parallel:each(fun unindex/1, Timers),
            Refusal;
        Result ->
            Result
    catch
        error:{too_large, _} = Reason:Stack ->
            _ = paxos_kv_entity_parallel:each(fun unindex/1, Timers),
            erlang:raise(error, Reason, Stack)
    end.

index_and_write(Timers, Write) ->
    case paxos_kv_entity_parallel:each(fun index/1, Timers) of
        ok ->
            Write();
        Error ->
            Error
    end.

index(Key) ->
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:put(index_key(Key), 0, [mutable]) end) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

%% @doc Calls Delete, which deletes the record, and then drops the timers.
-spec delete_with(fun(() -> ok | {error, term()}), mandate(), Id :: binary()) ->
    ok | {error, term()}.
delete_with(Delete, Mandate, Id) ->
    element(1, drop_after(Delete, Mandate, Id)).

%% @doc Completes an erase or a delete that a crash has interrupted, between a claim and init.
%% Only a repeatable host delivers timers, so the starts of other kinds are spared the request.
-spec drop_void(claim(), mandate(), Id :: binary()) -> result().
drop_void(Record, Mandate, Id) ->
    IsEmpty = paxos_kv_entity_record:state(Record) =:= none,
    case IsEmpty andalso maps:get(repeatable, Mandate) andalso list(Mandate, Id) of
        Timers when Timers =:= false; Timers =:= {ok, []} ->
            {ok, Record};
        Listed ->
            element(1, drop_listed(Listed, fun() -> paxos_kv_entity_record:confirm(Record) end))
    end.

drop_after(Fence, Mandate, Id) ->
    drop_listed(list(Mandate, Id), Fence).

%% Fence succeeds only if the record is without state after the listing. So none of the listed
%% timers belongs to a successor. Returns its result, and the dropped timers.
drop_listed({ok, Timers}, Fence) ->
    case Fence() of
        {error, _} = Refusal ->
            {Refusal, []};
        Result ->
            case paxos_kv_entity_parallel:each(fun drop/1, Timers) of
                ok ->
                    {Result, Timers};
                Error ->
                    {Error, []}
            end
    end;
drop_listed(Error, _) ->
    {Error, []}.

list(#{kind := {paxos_kv_singleton, _}}, _) ->
    {ok, []};
list(#{kind := Kind}, Id) ->
    Collect = fun(Page, Found) ->
                  {true, [paxos_kv_entity_ticket:key(Kind, Position, Id)
                          || {_, _, _, <<_:192>> = Position} <- Page] ++ Found}
              end,
    Options = [{prefix, {paxos_kv_entity_timer, Kind, Id}}],
    List = fun() -> paxos_kv_entity_store:fold_pages(Options, Collect, []) end,
    case paxos_kv_entity_store:retry(List) of
        %% A node without sorted listings supports no messages either.
        {error, {bad_request, _}} ->
            {ok, []};
        Result ->
            Result
    end.

%% The index key is deleted last, so that the next start finds the timer after a crash.
drop({_, Kind, _, _} = Key) ->
    case paxos_kv_entity_message:drop(Key) of
        ok ->
            ok = paxos_kv_entity_feeder:recheck(Kind, [Key]),
            unindex(Key);
        Error ->
            Error
    end.

%% @doc Deletes the index key of a handled or canceled timer, in the background. A key that a crash
%% leaves is deleted with the entity.
-spec note_ended(key()) -> ok.
note_ended({_, Kind, _, _} = Key) ->
    paxos_kv_entity_indexer:unindex_timer(Kind, Key).

-spec unindex(key()) -> ok | {error, term()}.
unindex(Key) ->
    paxos_kv_entity_message:drop(index_key(Key)).

index_key({_, Kind, Position, Id}) ->
    {paxos_kv_entity_timer, Kind, Id, Position}.

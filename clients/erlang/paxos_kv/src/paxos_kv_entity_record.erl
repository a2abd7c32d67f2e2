%% @private The record of an entity in the store, with its state, alarm and version. Every change is
%% conditional on its rev, so the claim of a new instance fences the previous one: see "Safety" in
%% docs/internals/entities.md. The changes also maintain the hints, by the rules of
%% paxos_kv_entity_hint.
%%
%% Each change repeats its requests until their outcome is certain. Its process is killed when the
%% host key is lost, which bounds the wait without a quorum.
-module(paxos_kv_entity_record).

-export([claim/2,
         inspect/2,
         save/2,
         save/3,
         save/4,
         commit/2,
         release/2,
         delete/1,
         delete_lost/2]).

-export([end_alarm/1,
         move_alarm/1,
         fail_alarm/2,
         fail_alarm/3,
         alarm_backoff/1]).

-export([confirm/1,
         migrate/2,
         state/1,
         alarm/1,
         rev/1,
         token/1,
         fold_ids/3]).

-export_type([owner/0,
              mandate/0,
              claim/0,
              state/0,
              alarm/0,
              prefetched/0]).

%% The pid in a host key, and the fencing token of that lock, or 0 to mark stored casts.
-type owner() :: {pid(), non_neg_integer()}.
%% One host's hold on its key. The kind of a singleton is its key, and it has no optional field.
-type mandate() :: #{
    kind := atom() | {paxos_kv_singleton, term()},
    owner := owner(),
    table => paxos_kv_entity_table:table(),
    %% The process that has to know of the writes: see paxos_kv_entity_confirmation.
    slot => pid(),
    version => non_neg_integer(),
    remember => boolean(),
    repeatable => boolean()
}.
-type state() :: {ok, term()} | none.
%% wake precedes at if the alarm was postponed, and follows it after a failure.
-type alarm() :: #{
    at := pos_integer(),
    wake := pos_integer(),
    token := non_neg_integer(),
    failures := non_neg_integer()
}.
-type hint_revs() :: #{paxos_kv_entity_hint:hint() => paxos_kv:rev()}.
%% What the check of a hint has read. It saves requests of the claim, and may be out of date.
-type prefetched() :: {Value :: term(), paxos_kv:rev(), hint_revs()}.
-type result() :: {ok, claim()} | {error, term()}.

-record(record, {
    mandate :: mandate(),
    id :: binary(),
    rev :: paxos_kv:rev(),
    state :: state(),
    meta :: paxos_kv_entity_value:meta(),
    %% The state after its migrations. It is never written, and the next save drops it.
    migrated = none :: state(),
    hint_revs = #{} :: hint_revs(),
    %% What has to commit with the write in progress.
    steps = [] :: [paxos_kv:step()],
    %% The value of a hint that this write creates.
    hint_value = 0 :: paxos_kv_entity_hint:value()
}).

-opaque claim() :: #record{}.

%% A postponed alarm keeps a hint that is further ahead than this, in milliseconds.
-define(KEEP_HINT_AHEAD, 2000).
%% The mean delay after the first failure of an alarm, and the longest delay, in milliseconds.
-define(FIRST_ALARM_BACKOFF, 1000).
-define(MAX_ALARM_BACKOFF, 60000).

%% Claims

%% @doc Makes the mandate the owner of an entity. owned names the host to use instead: another owner
%% that still has its lock, or a host with the record's version.
-spec claim(mandate(), binary()) -> result() | {owned, pid()}.
claim(Mandate, Id) ->
    case paxos_kv_entity_store:retry(fun() -> acquire(Mandate, Id, prefetched(Mandate, Id)) end) of
        {ok, Previous, Record} when map_get(remember, Mandate), Previous =/= wanted ->
            remember(publish(Record));
        {ok, _, Record} ->
            {ok, publish(Record)};
        {error, Reason} when Reason =:= not_found; element(1, Reason) =:= changed ->
            claim(Mandate, Id);
        Refusal ->
            Refusal
    end.

prefetched(#{table := Table}, Id) ->
    paxos_kv_entity_table:take_prefetched(Table, Id);
prefetched(_, _) ->
    none.

%% Returns the previous owner and the claim.
acquire(#{kind := Kind, owner := Owner} = Mandate, Id, none) ->
    case paxos_kv:put(paxos_kv_entity_store:record_key(Kind, Id), {Owner}, [mutable, created]) of
        {ok, _, Rev, true} when is_atom(Kind) ->
            {ok, idle, #record{mandate = Mandate, id = Id, rev = Rev, state = none, meta = #{}}};
        {ok, Value, Rev, _} ->
            take_over(decode(Mandate, Id, Value, Rev));
        {error, full} ->
            {error, no_room_for_record};
        Error ->
            Error
    end;
acquire(Mandate, Id, {Value, Rev, HintRevs}) ->
    case take_over(decode(Mandate, Id, Value, Rev)) of
        {ok, Previous, Record} ->
            {ok, Previous, Record#record{hint_revs = HintRevs}};
        _ ->
            acquire(Mandate, Id, none)
    end.

%% The swap is needed even if the owner stays: it fences a save that is still in flight.
take_over({ok, Previous, #record{mandate = #{owner := Owner} = Mandate, meta = Meta} = Record}) ->
    Required = paxos_kv_entity_value:version(Meta),
    case {may_replace(Previous, Mandate), Required =< version(Mandate)} of
        {ok, true} ->
            case swap(Owner, Record) of
                {ok, Claimed} ->
                    ok = note_stored_casts(Previous, Claimed),
                    {ok, Previous, Claimed};
                Error ->
                    Error
            end;
        {ok, false} ->
            redirect(Required, Record);
        {Refusal, _} ->
            Refusal
    end;
take_over(Error) ->
    Error.

%% No lock has the token 0, so a host that does not know this mark takes it for a former owner.
note_stored_casts({_, 0}, #record{mandate = #{table := Table}, id = Id}) ->
    paxos_kv_entity_table:expect_casts(Table, Id);
note_stored_casts(_, _) ->
    ok.

redirect(Required, #record{mandate = Mandate, id = Id}) ->
    case [paxos_kv_entity_table:place(Table, Id, Required) || #{table := Table} <- [Mandate]] of
        [Host] when is_pid(Host) ->
            {owned, Host};
        _ ->
            {error, {version, Required, version(Mandate)}}
    end.

%% A singleton claims at its first load or save, when a successor may have come and gone.
may_replace(_, #{kind := {paxos_kv_singleton, _} = Key, owner := {_, Token}}) ->
    case is_held(Key, Token) of
        true ->
            ok;
        false ->
            {error, erased};
        Error ->
            Error
    end;
may_replace(Previous, #{owner := Owner}) when is_atom(Previous); Previous =:= Owner ->
    ok;
may_replace({Host, Token} = Previous, #{kind := Kind, table := Table}) ->
    IsKnown = paxos_kv_entity_table:is_gone(Table, Previous),
    case not IsKnown andalso is_held(paxos_kv_entity_store:host_key(Kind, Host), Token) of
        true ->
            {owned, Host};
        false when IsKnown ->
            ok;
        false ->
            paxos_kv_entity_table:set_gone(Table, Previous);
        Error ->
            Error
    end.

%% The read is linearizable, and a lock never gets a token again, so false is final.
is_held(Key, Token) ->
    case paxos_kv:get(Key, [since]) of
        {ok, _, _, {Current, _, _}} ->
            Current =:= Token;
        {error, not_found} ->
            false;
        Error ->
            Error
    end.

%% @doc Returns the record of an entity if it names the mandate, as it may after a restore.
-spec inspect(mandate(), binary()) -> {ok, claim()} | unclaimed.
inspect(Mandate, Id) ->
    case read_own(Mandate, Id) of
        {ok, Record} ->
            {ok, Record};
        {error, _} ->
            unclaimed
    end.

read_own(#{kind := Kind, owner := Owner} = Mandate, Id) ->
    case paxos_kv:get(paxos_kv_entity_store:record_key(Kind, Id), [rev]) of
        {ok, Value, Rev} ->
            case decode(Mandate, Id, Value, Rev) of
                {ok, Owner, Record} ->
                    {ok, Record};
                _ ->
                    {error, changed}
            end;
        Error ->
            Error
    end.

%% Saves and alarms

%% @equiv save(State, keep, Record)
-spec save(state(), claim()) -> result().
save(State, Record) ->
    save(State, keep, Record).

%% @doc Replaces the state, and keeps, cancels or sets the alarm. A record without state has no
%% alarm. After the error old_hosts, nothing has changed and the claim is still valid.
%% `{fresh, At}' never keeps the hint, so the alarm differs from one whose callback is running.
-spec save(state(), keep | cancel | integer() | {fresh, integer()}, claim()) -> result().
save(State, Alarm, #record{migrated = {ok, _}} = Record) ->
    save(State, Alarm, Record#record{migrated = none});
save(none, _, Record) ->
    change(none, #{}, Record);
save(State, keep, #record{meta = Meta} = Record) ->
    change(State, maps:merge(Meta, stamp(Record)), Record);
save(State, cancel, Record) ->
    change(State, stamp(Record), Record);
save(State, {fresh, At}, Record) ->
    set_alarm(State, with_new_hint(max(At, 1), max(At, 1), Record), Record);
save(State, At, Record) when is_integer(At) ->
    set_alarm(State, schedule(max(At, 1), Record), Record).

%% @doc Like save/3, in one transaction with any further steps: see paxos_kv_entity_commit.
-spec save(state(), keep | cancel | integer() | {fresh, integer()}, [paxos_kv:step()], claim()) ->
    result().
save(State, Alarm, Steps, Record) ->
    save(State, Alarm, Record#record{steps = Steps}).

%% @doc Like save/4, but keeps the state, the alarm and the version.
-spec commit([paxos_kv:step(), ...], claim()) -> result().
commit(Steps, #record{state = State, meta = Meta} = Record) ->
    change(State, Meta, Record#record{steps = Steps}).

set_alarm(State, Alarm, Record) ->
    case paxos_kv_entity_store:retry(fun() -> excludes_old_host(Record) end) of
        false ->
            change(State, (stamp(Record))#{alarm => Alarm}, Record);
        true ->
            {error, old_hosts};
        Error ->
            Error
    end.

stamp(#record{mandate = #{version := Version}}) when Version > 0 ->
    #{version => Version};
stamp(_) ->
    #{}.

%% Returns whether an alarm would make the record unreadable for a serving host of release 0.4.
excludes_old_host(#record{mandate = #{kind := Kind, table := Table}, meta = Meta})
  when map_size(Meta) =:= 0 ->
    paxos_kv_entity_members:is_any_old(Kind, paxos_kv_entity_table:without_info(Table));
excludes_old_host(_) ->
    false.

schedule(At, #record{meta = #{alarm := {_, Wake, Token}}} = Record) when At >= Wake ->
    case Wake > paxos_kv_clock:now() + ?KEEP_HINT_AHEAD of
        true ->
            {At, Wake, Token};
        false ->
            with_new_hint(At, At, Record)
    end;
schedule(At, Record) ->
    with_new_hint(At, At, Record).

with_new_hint(At, Wake, Record) ->
    {At, Wake, token(Record)}.

%% @doc Removes the alarm after its callback has succeeded.
-spec end_alarm(claim()) -> result().
end_alarm(#record{meta = Meta} = Record) ->
    change_meta(maps:without([alarm, failures], Meta), Record).

%% @doc Moves the hint of a postponed alarm to the time of that alarm.
-spec move_alarm(claim()) -> result().
move_alarm(Record) ->
    change_meta(with_moved_hint(Record), Record).

with_moved_hint(#record{meta = #{alarm := {At, Wake, _}} = Meta} = Record) when Wake < At ->
    Meta#{alarm := with_new_hint(At, At, Record)};
with_moved_hint(#record{meta = Meta}) ->
    Meta.

%% @doc Counts a failed attempt of the alarm, and delays the next one. The new hint has the error,
%% unless its size would prevent the change.
-spec fail_alarm(Error :: binary(), claim()) -> result().
fail_alarm(Error, #record{meta = #{alarm := {At, _, _}} = Meta} = Record) ->
    Failures = maps:get(failures, Meta, 0),
    Now = paxos_kv_clock:now(),
    Alarm = with_new_hint(At, max(At, Now + alarm_backoff(Failures)), Record),
    Delayed = Meta#{alarm := Alarm, failures => Failures + 1},
    Failure = paxos_kv_entity_failure:for_hint(Failures + 1, Error, Now),
    case change_meta(Delayed, Record#record{hint_value = Failure}) of
        {ok, Changed} ->
            {ok, Changed#record{hint_value = 0}};
        {error, Reason} when Reason =:= full; Reason =:= too_large ->
            change_meta(Delayed, Record);
        Refusal ->
            Refusal
    end;
fail_alarm(_, Record) ->
    {ok, Record}.

%% @doc Like fail_alarm/2 after the exit of the instance, if the record still has this alarm.
-spec fail_alarm(alarm(), Error :: binary(), claim()) -> result().
fail_alarm(Alarm, Error, Record) ->
    Fail = fun(Current) ->
               case alarm(Current) of
                   Alarm ->
                       fail_alarm(Error, Current);
                   _ ->
                       {ok, Current}
               end
           end,
    while_owned(Fail, Record).

%% @doc Returns the delay in milliseconds after a failure that follows a number of others. It is
%% random, also at its maximum, so that alarms that have failed together are not repeated together.
-spec alarm_backoff(non_neg_integer()) -> pos_integer().
alarm_backoff(Earlier) ->
    Delay = min(?FIRST_ALARM_BACKOFF bsl min(Earlier, 16), ?MAX_ALARM_BACKOFF),
    paxos_kv_jitter:between(Delay div 2, min(Delay + Delay div 2, ?MAX_ALARM_BACKOFF)).

change_meta(Meta, #record{meta = Meta} = Record) ->
    {ok, Record};
change_meta(Meta, #record{state = State} = Record) ->
    change(State, Meta, Record).

change(State, Meta, #record{mandate = #{owner := Owner}, state = Stored, steps = Steps} = Record) ->
    _ = Steps =:= [] orelse paxos_kv_entity_commit:check_state(State, Stored),
    case report_write(fun() -> write(Owner, Meta, Record#record{state = State}) end, Record) of
        {ok, Written} when Meta =/= Record#record.meta ->
            {ok, publish(Written)};
        Result ->
            Result
    end.

report_write(Write, #record{mandate = #{slot := Slot}}) ->
    paxos_kv_entity_confirmation:report_write(Slot, Write);
report_write(Write, _) ->
    Write().

%% Releases

%% @doc Gives up the record, unless it has another owner already. casts marks that the entity
%% has stored casts.
-spec release(idle | wanted | casts, claim()) -> ok.
release(To, Record) ->
    _ = while_owned(fun(Current) -> release_to(To, Current) end, Record),
    publish(released, Record).

release_to(casts, #record{mandate = #{owner := {Host, _}}, meta = Meta} = Record) ->
    write({Host, 0}, Meta, Record);
release_to(wanted, #record{meta = Meta} = Record) ->
    write(wanted, Meta, Record);
release_to(idle, #record{state = none} = Record) ->
    erase_record(Record);
%% The hint of a postponed alarm would start the entity too early.
release_to(idle, Record) ->
    release_idle(with_moved_hint(Record), Record).

release_idle(Meta, Record) ->
    case write(idle, Meta, Record) of
        {ok, Released} ->
            forget(Released);
        {error, full} when Meta =/= Record#record.meta ->
            release_idle(Record#record.meta, Record);
        Error ->
            Error
    end.

%% @doc Deletes the record and then its hints. The error is changed if it has another owner.
-spec delete(claim()) -> ok | {error, term()}.
delete(Record) ->
    ok = publish(released, Record),
    case while_owned(fun erase_record/1, Record) of
        {error, not_found} ->
            ok;
        Result ->
            Result
    end.

%% @doc Deletes a record that cannot be claimed, because its value is lost. That fences its unknown
%% owner. A host deletes its hints when they are due.
-spec delete_lost(mandate(), binary()) -> ok | {error, term()}.
delete_lost(#{kind := Kind}, Id) ->
    case paxos_kv:delete_key(paxos_kv_entity_store:record_key(Kind, Id)) of
        {error, not_found} ->
            ok;
        Result ->
            Result
    end.

erase_record(#record{rev = Rev, meta = Meta} = Record) ->
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:delete(key(Record), Rev) end) of
        Result when Result =:= ok; Result =:= {error, not_found} ->
            forget(discard_hint(paxos_kv_entity_hint:of_alarm(Meta), Record));
        {error, {changed, _, _}} ->
            {error, changed};
        Error ->
            Error
    end.

forget(#record{mandate = #{kind := Kind, remember := true}, id = Id} = Record) ->
    paxos_kv_entity_hint:discard(Kind, Id, remembered, hint_rev(remembered, Record));
forget(_) ->
    ok.

%% Repeats Change with the current record if the instance was killed during a save, or an operator
%% has changed the state.
while_owned(Change, #record{mandate = Mandate, id = Id, hint_revs = HintRevs} = Record) ->
    case Change(Record) of
        {error, changed} ->
            case paxos_kv_entity_store:retry(fun() -> read_own(Mandate, Id) end) of
                {ok, Current} ->
                    while_owned(Change, Current#record{hint_revs = HintRevs});
                Error ->
                    Error
            end;
        Result ->
            Result
    end.

%% Reads

%% @doc Returns the claim if a linearizable read shows that the record has not changed.
-spec confirm(claim()) -> result().
confirm(#record{rev = Rev} = Record) ->
    case paxos_kv_entity_revs:read_one(key(Record)) of
        {ok, Rev} ->
            {ok, Record};
        {ok, _} ->
            {error, changed};
        Error ->
            Error
    end.

%% @doc Makes state/1 return the state in the version of the host. It writes nothing.
-spec migrate(paxos_kv_entity_migration:migrations(), claim()) -> result().
migrate(Migrations, #record{state = {ok, State}, meta = Meta} = Record) ->
    case paxos_kv_entity_migration:run(State, paxos_kv_entity_value:version(Meta), Migrations) of
        {ok, State} ->
            {ok, Record};
        {ok, _} = Migrated ->
            {ok, Record#record{migrated = Migrated}};
        Error ->
            Error
    end;
migrate(_, Record) ->
    {ok, Record}.

-spec state(claim()) -> state().
state(#record{migrated = none, state = State}) ->
    State;
state(#record{migrated = Migrated}) ->
    Migrated.

-spec alarm(claim()) -> alarm() | none.
alarm(#record{meta = #{alarm := {At, Wake, Token}} = Meta}) ->
    #{at => At, wake => Wake, token => Token, failures => maps:get(failures, Meta, 0)};
alarm(#record{}) ->
    none.

-spec rev(claim()) -> paxos_kv:rev().
rev(#record{rev = Rev}) ->
    Rev.

%% @doc Returns the fencing token of the last change.
-spec token(claim()) -> pos_integer().
token(#record{rev = {Counter, _, _}}) ->
    Counter.

%% @doc Folds over the ids of the entities that have state, in no particular order.
-spec fold_ids(atom(), fun((binary(), Acc) -> Acc), Acc) -> {ok, Acc} | {error, paxos_kv:reason()}.
fold_ids(Kind, Fun, Initial) ->
    Visit = fun(Id, Value, Acc) ->
                case paxos_kv_entity_value:decode(Value) of
                    {ok, _, none, _} ->
                        Acc;
                    {error, not_a_record} when Value =/= damaged ->
                        Acc;
                    _ ->
                        Fun(Id, Acc)
                end
            end,
    paxos_kv_entity_store:fold_records(Kind, Visit, Initial).

%% Writes

write(Owner, Meta, #record{steps = [_ | _], meta = Before} = Record) ->
    case {paxos_kv_entity_hint:of_alarm(Before), paxos_kv_entity_hint:of_alarm(Meta)} of
        {Same, Same} ->
            transact(Owner, none, none, Record#record{meta = Meta});
        {Old, New} ->
            ok = publish([Old, New], Record),
            transact(Owner, Old, New, Record#record{meta = Meta})
    end;
%% Puts the new hint, swaps the record, and then discards the old hint.
write(Owner, Meta, #record{meta = Before} = Record) ->
    case {paxos_kv_entity_hint:of_alarm(Before), paxos_kv_entity_hint:of_alarm(Meta)} of
        {Same, Same} ->
            swap_once(Owner, Record#record{meta = Meta}, false);
        {Old, New} ->
            ok = publish([Old, New], Record),
            replace_hint(Owner, Old, New, Record#record{meta = Meta})
    end.

transact(Owner, Old, New, #record{mandate = #{kind := Kind}, id = Id, rev = Rev} = Record) ->
    Steps = [paxos_kv_entity_hint:step(Kind, Id, New) || New =/= none] ++ Record#record.steps,
    case paxos_kv_entity_commit:run(key(Record), Rev, encode(Owner, Record), Steps) of
        {ok, Next} ->
            {ok, discard_hint(Old, Record#record{rev = Next, steps = []})};
        Error ->
            Error
    end.

replace_hint(Owner, Old, none, Record) ->
    swap_and_discard(Owner, Old, Record);
replace_hint(Owner, Old, New, #record{mandate = #{kind := Kind}, id = Id} = Record) ->
    Create = fun() -> paxos_kv_entity_hint:create(Kind, Id, New, Record#record.hint_value) end,
    case paxos_kv_entity_store:retry(Create) of
        {error, _} = Error ->
            Error;
        {How, Rev} ->
            Result = swap_and_discard(Owner, Old, note_hint(New, Rev, Record)),
            _ = {How, Result} =:= {created, {error, full}} andalso
                    paxos_kv_entity_hint:withdraw(Kind, Id, New, Rev),
            Result
    end.

swap_and_discard(Owner, Hint, Record) ->
    case swap_once(Owner, Record, false) of
        {ok, Swapped} ->
            {ok, discard_hint(Hint, Swapped)};
        Error ->
            Error
    end.

%% An indeterminate swap is repeated with the same rev, so it takes effect at most once. If the
%% record then has this value, it has.
swap_once(Owner, Record, IsUncertain) ->
    Value = encode(Owner, Record),
    Result = swap(Owner, Record),
    case {Result, paxos_kv_entity_store:is_transient(Result)} of
        {{error, {changed, Value, Rev}}, _} when IsUncertain ->
            {ok, Record#record{rev = Rev}};
        {{error, {changed, _, _}}, _} ->
            {error, changed};
        {{error, Reason}, _}
          when IsUncertain, Reason =:= full orelse element(1, Reason) =:= damaged ->
            {error, indeterminate};
        {{error, Reason}, true} ->
            paxos_kv_entity_store:pause(),
            swap_once(Owner, Record, IsUncertain orelse Reason =:= indeterminate);
        _ ->
            Result
    end.

swap(Owner, #record{rev = Rev} = Record) ->
    case paxos_kv:swap(key(Record), Rev, encode(Owner, Record)) of
        {ok, _, Next} ->
            {ok, Record#record{rev = Next}};
        Error ->
            Error
    end.

%% Without room for the hint, the record becomes idle, because a wanted one must have its hint.
remember(#record{mandate = #{kind := Kind}, id = Id} = Record) ->
    Known = hint_rev(remembered, Record),
    Renew = fun() -> paxos_kv_entity_hint:renew(Kind, Id, remembered, Known) end,
    case paxos_kv_entity_store:retry(Renew) of
        {ok, Rev} ->
            {ok, note_hint(remembered, Rev, Record)};
        {error, full} = Error ->
            ok = release(idle, Record),
            Error;
        Error ->
            Error
    end.

note_hint(Hint, Rev, #record{hint_revs = HintRevs} = Record) ->
    Record#record{hint_revs = HintRevs#{Hint => Rev}}.

%% The indexer does it, so that a save does not wait, and the instance's tree gets no process.
discard_hint(none, Record) ->
    Record;
discard_hint(Hint, #record{mandate = Mandate, id = Id, hint_revs = HintRevs} = Record) ->
    _ = [paxos_kv_entity_indexer:discard(Table, Id, Hint, hint_rev(Hint, Record))
         || #{table := Table} <- [Mandate]],
    Record#record{hint_revs = maps:remove(Hint, HintRevs)}.

hint_rev(Hint, #record{hint_revs = HintRevs}) ->
    maps:get(Hint, HintRevs, unknown).

%% The balancer places the entity by its version, and the poll skips the hint that its slot awaits.
publish(#record{meta = Meta} = Record) ->
    ok = publish([paxos_kv_entity_hint:of_alarm(Meta)], Record),
    Record.

publish(Hints, #record{mandate = #{table := Table}, id = Id, meta = Meta}) ->
    paxos_kv_entity_table:set_record(Table, Id, paxos_kv_entity_value:version(Meta), Hints);
publish(_, _) ->
    ok.

decode(Mandate, Id, Value, Rev) ->
    case paxos_kv_entity_value:decode(Value) of
        {ok, Owner, State, Meta} ->
            {ok, Owner, #record{mandate = Mandate, id = Id, rev = Rev, state = State, meta = Meta}};
        Error ->
            Error
    end.

encode(Owner, #record{state = State, meta = Meta}) ->
    paxos_kv_entity_value:encode(Owner, State, Meta).

key(#record{mandate = #{kind := Kind}, id = Id}) ->
    paxos_kv_entity_store:record_key(Kind, Id).

version(Mandate) ->
    maps:get(version, Mandate, 0).

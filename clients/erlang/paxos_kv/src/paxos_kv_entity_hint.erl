%% @private The hints of one kind: keys, sorted by time, that name the entities to start. The record
%% decides, so a surplus hint is harmless. These rules ensure that none is missing:
%%
%% <ol>
%% <li>The hint of an alarm is put before the save that names it. It has the token of the rev that
%% this save replaces, so no later save creates the same hint. A transaction includes the hint
%% instead, because its own aborts raise that rev.</li>
%% <li>The hint of a remembered entity gets a new rev after each claim. A wanted record is
%% exempt, because it has not been idle since such a claim.</li>
%% <li>A hint is deleted by a rev that was known before the read or swap of the record that proves
%% it obsolete, or by the save that has created it and was refused.</li>
%% </ol>
-module(paxos_kv_entity_hint).

-export([of_alarm/1,
         create/4,
         step/3,
         withdraw/4,
         renew/4,
         renew_with_failure/3,
         check/4,
         discard/4]).

-export([remembered/2,
         due/4]).

-export_type([hint/0,
              value/0,
              entry/0]).

-type hint() :: remembered | {Wake :: pos_integer(), Token :: non_neg_integer()}.
%% The hint of an alarm's next attempt has the failure of the last one.
-type value() :: 0 | paxos_kv_entity_failure:failure().
-type entry() :: {Id :: binary(), hint(), paxos_kv:rev()}.
-type filter() :: fun((Id :: binary(), hint()) -> boolean()).

%% @doc Returns the hint that a record names.
-spec of_alarm(paxos_kv_entity_value:meta()) -> hint() | none.
of_alarm(#{alarm := {_, Wake, Token}}) ->
    {Wake, Token};
of_alarm(#{}) ->
    none.

%% @doc Like renew/4, but also returns whether the hint was absent.
-spec create(atom(), binary(), hint(), value()) -> {created | ok, paxos_kv:rev()} | {error, term()}.
create(Kind, Id, Hint, Value) ->
    case paxos_kv:put(key(Kind, Id, Hint), Value, [mutable, created]) of
        {ok, _, Rev, true} ->
            {created, Rev};
        {ok, _, Rev, false} ->
            paxos_kv_entity_store:overwrite(key(Kind, Id, Hint), Value, Rev);
        Error ->
            Error
    end.

%% @doc Returns the step by which a transaction creates a hint, or gives it a new rev.
-spec step(atom(), binary(), hint()) -> paxos_kv:step().
step(Kind, Id, Hint) ->
    {set, key(Kind, Id, Hint), 0}.

%% @doc Deletes a hint that was created for a refused save. On a full cluster, such hints would use
%% up the room for locks.
-spec withdraw(atom(), binary(), hint(), paxos_kv:rev()) -> ok.
withdraw(Kind, Id, Hint, Rev) ->
    _ = paxos_kv:delete(key(Kind, Id, Hint), Rev),
    ok.

%% @doc Creates a hint, or gives it a new rev. Its last known rev saves a request.
-spec renew(atom(), binary(), hint(), paxos_kv:rev() | unknown) ->
    {ok, paxos_kv:rev()} | {error, term()}.
renew(Kind, Id, Hint, Rev) ->
    paxos_kv_entity_store:overwrite(key(Kind, Id, Hint), 0, Rev).

%% @doc Like renew/4, but keeps the failure in an existing hint.
-spec renew_with_failure(atom(), binary(), hint()) -> {ok, paxos_kv:rev()} | {error, term()}.
renew_with_failure(Kind, Id, Hint) ->
    case paxos_kv:put(key(Kind, Id, Hint), 0, [mutable, created]) of
        {ok, _, Rev, true} ->
            {ok, Rev};
        {ok, Value, Rev, false} ->
            paxos_kv_entity_store:overwrite(key(Kind, Id, Hint), Value, Rev);
        Error ->
            Error
    end.

%% @doc Reads the record, and returns it unless it proves the hint obsolete, which is then deleted.
-spec check(atom(), binary(), hint(), paxos_kv:rev()) ->
    {ok, Record :: term(), paxos_kv:rev()} | obsolete | {error, term()}.
check(Kind, Id, Hint, Rev) ->
    Read = paxos_kv:get(paxos_kv_entity_store:record_key(Kind, Id), [rev]),
    case is_obsolete(Hint, Read) of
        true ->
            delete(Kind, Id, Hint, Rev);
        false ->
            Read
    end.

is_obsolete(_, {error, Reason}) ->
    Reason =:= not_found;
is_obsolete(Hint, {ok, Value, {Current, _, _}}) ->
    case {Hint, paxos_kv_entity_value:decode(Value)} of
        {remembered, {ok, Owner, _, _}} ->
            Owner =:= idle;
        %% Until the record has a higher token, the save that names the hint may still succeed.
        {{_, Token}, {ok, _, _, Meta}} ->
            Current > Token andalso of_alarm(Meta) =/= Hint;
        {_, {error, _}} ->
            false
    end.

delete(Kind, Id, Hint, Rev) ->
    case paxos_kv:delete(key(Kind, Id, Hint), Rev) of
        {error, {changed, _, Renewed}} ->
            check(Kind, Id, Hint, Renewed);
        {error, Reason} when Reason =/= not_found ->
            {error, Reason};
        _ ->
            obsolete
    end.

%% @doc Deletes a hint that the caller's change of the record has made obsolete. Rev must precede
%% that change. After a failure, the hint stays until it is due.
-spec discard(atom(), binary(), hint(), paxos_kv:rev() | unknown) -> ok.
discard(Kind, Id, Hint, unknown) ->
    case paxos_kv:get(key(Kind, Id, Hint), [rev]) of
        {ok, _, Rev} ->
            _ = check(Kind, Id, Hint, Rev),
            ok;
        _ ->
            ok
    end;
discard(Kind, Id, Hint, Rev) ->
    _ = delete(Kind, Id, Hint, Rev),
    ok.

%% @doc Lists the hints of remembered entities. It is unsorted, as release 0.3 requires.
-spec remembered(atom(), filter()) -> {ok, [entry()]} | {error, paxos_kv:reason()}.
remembered(Kind, IsWanted) ->
    Collect = fun
                  ({{_, _, _, Id}, _, Rev, _}, Found) when is_binary(Id) ->
                      [{Id, remembered, Rev} || IsWanted(Id, remembered)] ++ Found;
                  (_, Found) ->
                      Found
              end,
    Prefix = {paxos_kv_entity_due, Kind, position(remembered)},
    paxos_kv:fold_keys(Collect, [], [entries, {prefix, Prefix}]).

%% @doc Lists the hints of alarms whose time is in From..To, the earliest first.
-spec due(atom(), pos_integer(), integer(), filter()) ->
    {ok, [entry()]} | {error, paxos_kv:reason()}.
due(Kind, From, To, IsWanted) ->
    Before = key(Kind, <<>>, {From - 1, (1 bsl 64) - 1}),
    Options = [entries, {prefix, {paxos_kv_entity_due, Kind}}, {start_after, Before}],
    Collect =
        fun(Entries, Found) ->
            Hints = [{Id, {Wake, Token}, Rev}
                     || {{_, _, <<Wake:64, Token:64>>, Id}, _, Rev, _} <- Entries, is_binary(Id)],
            {Due, Later} = lists:splitwith(fun({_, {Wake, _}, _}) -> Wake =< To end, Hints),
            Page = [Entry || {Id, Hint, _} = Entry <- Due, IsWanted(Id, Hint)],
            {Later =:= [], lists:reverse(Page, Found)}
        end,
    case paxos_kv_entity_store:fold_pages(Options, Collect, []) of
        {ok, Reversed} ->
            {ok, lists:reverse(Reversed)};
        Error ->
            Error
    end.

key(Kind, Id, Hint) ->
    {paxos_kv_entity_due, Kind, position(Hint), Id}.

%% A binary, because the encodings of large integers are little-endian and do not sort.
position(remembered) ->
    <<0:128>>;
position({Wake, Token}) ->
    <<Wake:64, Token:64>>.

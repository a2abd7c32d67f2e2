%% @private The casts that a host has stored for the next claim of their entity: see "Stored casts"
%% in docs/internals/entities.md. The functions run in jobs, and repeat their requests until the
%% outcome is certain.
-module(paxos_kv_entity_stored_casts).

-export([store/4,
         take/3,
         ids/1,
         has_any/2]).

%% The size of a chunk, in bytes. It is halved while the store refuses it as too large.
-define(MAX_CHUNK, (1024 * 1024)).
-define(MIN_CHUNK, 64).

%% @doc Stores encoded casts. If the store refuses a part, it removes the others. Token is that of
%% the record, or 0 without a claim.
-spec store(atom(), binary(), Token :: non_neg_integer(), [binary()]) -> ok | {error, term()}.
store(Kind, Id, Token, Casts) ->
    <<Random:64, _/binary>> = paxos_kv_entity_store:unique_name(),
    KeyAt = fun(At) -> {paxos_kv_entity_casts, Kind, Id, <<Token:64, Random:64, At:64>>} end,
    Backlog = iolist_to_binary([[<<(byte_size(Cast)):32>>, Cast] || Cast <- Casts]),
    put_chunks(Backlog, 0, ?MAX_CHUNK, KeyAt, []).

put_chunks(Backlog, Offset, _, _, _) when Offset =:= byte_size(Backlog) ->
    ok;
put_chunks(Backlog, Offset, Limit, KeyAt, Written) ->
    Size = min(Limit, byte_size(Backlog) - Offset),
    Key = KeyAt(Offset),
    Put = fun() -> paxos_kv:put(Key, binary:part(Backlog, Offset, Size), [mutable, rev]) end,
    case paxos_kv_entity_store:retry(Put) of
        {ok, _, Rev} ->
            put_chunks(Backlog, Offset + Size, Limit, KeyAt, [{Key, Rev} | Written]);
        {error, too_large} when Size > ?MIN_CHUNK ->
            put_chunks(Backlog, Offset, Size div 2, KeyAt, Written);
        Error ->
            case delete_chunks(Written) of
                ok ->
                    Error;
                {error, _} ->
                    {error, indeterminate}
            end
    end.

%% @doc Removes the stored casts of a claimed record, and returns them in order.
%%
%% The first confirmation keeps a former owner from deleting the casts that its successors have
%% stored. The second shows that all deletes precede the next claim, so no other host has read these
%% casts and may run them.
-spec take(atom(), binary(), paxos_kv_entity_record:claim()) -> {ok, [binary()]} | {error, term()}.
take(Kind, Id, Record) ->
    Collect = fun
                  ({{_, _, _, <<_:192>>} = Key, Bytes, Rev, _}, Found) ->
                      [{Key, Bytes, Rev} | Found];
                  (_, Found) ->
                      Found
              end,
    Options = [entries, {prefix, {paxos_kv_entity_casts, Kind, Id}}],
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:fold_keys(Collect, [], Options) end) of
        {ok, []} ->
            {ok, []};
        {ok, Found} ->
            Chunks = lists:keysort(1, Found),
            Revs = [{Key, Rev} || {Key, _, Rev} <- lists:reverse(Chunks)],
            case if_confirmed(Record, fun() -> delete_chunks(Revs) end) of
                ok ->
                    if_confirmed(Record, fun() -> {ok, join(Chunks)} end);
                Error ->
                    Error
            end;
        Error ->
            Error
    end.

if_confirmed(Record, Continue) ->
    case paxos_kv_entity_record:confirm(Record) of
        {ok, _} ->
            Continue();
        Error ->
            Error
    end.

%% The callers begin with the last chunk, so that an interruption leaves the first casts readable.
delete_chunks([]) ->
    ok;
delete_chunks([{Key, Rev} | Earlier]) ->
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:delete(Key, Rev) end) of
        Result when Result =:= ok; Result =:= {error, not_found} ->
            delete_chunks(Earlier);
        Error ->
            Error
    end.

%% Returns the casts in sorted chunks. A backlog ends at its first missing chunk.
join([]) ->
    [];
join([{{_, _, _, <<Backlog:128, _:64>>}, _, _} | _] = Chunks) ->
    IsSame = fun({{_, _, _, <<Other:128, _:64>>}, _, _}) -> Other =:= Backlog end,
    {Own, Later} = lists:splitwith(IsSame, Chunks),
    split_casts(lists:foldl(fun append_chunk/2, <<>>, Own)) ++ join(Later).

append_chunk({{_, _, _, <<_:128, Offset:64>>}, Bytes, _}, Joined)
  when Offset =:= byte_size(Joined), is_binary(Bytes) ->
    <<Joined/binary, Bytes/binary>>;
append_chunk(_, Joined) ->
    Joined.

split_casts(<<Size:32, Cast:Size/binary, Rest/binary>>) ->
    [Cast | split_casts(Rest)];
split_casts(_) ->
    [].

%% @doc Returns the entities of a kind that have stored casts. It makes one attempt.
-spec ids(atom()) -> {ok, [binary()]} | {error, paxos_kv:reason()}.
ids(Kind) ->
    ids_with({paxos_kv_entity_casts, Kind}).

%% @doc Whether one attempt finds stored casts of an entity.
-spec has_any(atom(), binary()) -> boolean().
has_any(Kind, Id) ->
    ids_with({paxos_kv_entity_casts, Kind, Id}) =:= {ok, [Id]}.

ids_with(Prefix) ->
    Collect = fun
                  ({_, _, Id, <<_:192>>}, Found) when is_binary(Id) ->
                      Found#{Id => true};
                  (_, Found) ->
                      Found
              end,
    case paxos_kv:fold_keys(Collect, #{}, [{prefix, Prefix}]) of
        {ok, Found} ->
            {ok, maps:keys(Found)};
        Error ->
            Error
    end.

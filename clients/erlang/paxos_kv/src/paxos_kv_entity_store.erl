%% @private The keys of a kind, and the requests that its records, hints and hosts have in common.
-module(paxos_kv_entity_store).

-export([record_key/2,
         host_key/2,
         info_key/2,
         index_key/1,
         unique_name/0]).

-export([fold_records/3,
         fold_pages/3,
         overwrite/3,
         quorum_time/0,
         is_transient/1,
         retry/1,
         pause/0]).

%% The delay before a request is repeated, in milliseconds. The request has had retries of its own.
-define(RETRY_DELAY, 50).
%% A listing has no upper bound, so its first page has one key, and each further page is larger by
%% this factor, up to MAX_PAGE keys.
-define(PAGE_GROWTH, 4).
-define(MAX_PAGE, 1024).

-spec record_key(atom() | {paxos_kv_singleton, term()}, binary()) -> paxos_kv:key().
record_key(Kind, Id) ->
    {paxos_kv_entity, Kind, Id}.

-spec host_key(atom(), pid()) -> paxos_kv:key().
host_key(Kind, Host) ->
    {paxos_kv_entity_host, Kind, Host}.

-spec info_key(atom(), pid()) -> paxos_kv:key().
info_key(Kind, Host) ->
    {paxos_kv_entity_host, Kind, Host, info}.

-spec index_key(atom()) -> paxos_kv:key().
index_key(Kind) ->
    {paxos_kv_entity_host, Kind, index}.

%% @doc Returns 16 bytes that no other call returns on any node. They need not be secret, so the
%% client does not depend on the application crypto.
-spec unique_name() -> binary().
unique_name() ->
    erlang:md5(term_to_binary({make_ref(), os:getpid(), os:system_time(), os:perf_counter()})).

%% @doc Folds over the ids and values of all records, one page at a time. A lost value is the
%% atom damaged.
-spec fold_records(atom(), fun((binary(), term(), Acc) -> Acc), Acc) ->
    {ok, Acc} | {error, paxos_kv:reason()}.
fold_records(Kind, Fun, Initial) ->
    Visit = fun
                ({{_, _, Id}, Value, _, _}, Acc) when is_binary(Id) ->
                    Fun(Id, Value, Acc);
                (_, Acc) ->
                    Acc
            end,
    fold_entries(<<>>, [entries, {prefix, {paxos_kv_entity, Kind}}], Visit, Initial).

fold_entries(done, _, _, Acc) ->
    {ok, Acc};
fold_entries(Cursor, Options, Visit, Acc) ->
    case paxos_kv:keys_after(Cursor, Options) of
        {ok, Entries, Next} ->
            fold_entries(Next, Options, Visit, lists:foldl(Visit, Acc, Entries));
        {error, {damaged, _, Key, Next}} ->
            fold_entries(Next, Options, Visit, Visit({Key, damaged, none, []}, Acc));
        Error ->
            Error
    end.

%% @doc Folds over the pages of a sorted listing, for as long as Fun asks for more.
-spec fold_pages([paxos_kv:option()], fun(([term()], Acc) -> {WantsMore :: boolean(), Acc}), Acc) ->
    {ok, Acc} | {error, paxos_kv:reason()}.
fold_pages(Options, Fun, Initial) ->
    fold_pages(<<>>, 1, Options, Fun, Initial).

fold_pages(Cursor, Limit, Options, Fun, Acc) ->
    case paxos_kv:keys_after(Cursor, [sorted, {limit, Limit} | Options]) of
        {ok, Page, Next} ->
            case Fun(Page, Acc) of
                {true, Folded} when Next =/= done ->
                    fold_pages(Next, min(?PAGE_GROWTH * Limit, ?MAX_PAGE), Options, Fun, Folded);
                {_, Folded} ->
                    {ok, Folded}
            end;
        Error ->
            Error
    end.

%% @doc Gives a mutable key this value and a new rev. Unlike a set, it works with release 0.3.
-spec overwrite(paxos_kv:key(), term(), LastKnown :: paxos_kv:rev() | unknown) ->
    {ok, paxos_kv:rev()} | {error, term()}.
overwrite(Key, Value, unknown) ->
    case paxos_kv:put(Key, Value, [mutable, created]) of
        {ok, _, Rev, true} ->
            {ok, Rev};
        {ok, _, Rev, false} ->
            overwrite(Key, Value, Rev);
        Error ->
            Error
    end;
overwrite(Key, Value, Rev) ->
    case paxos_kv:swap(Key, Rev, Value) of
        {ok, _, Next} ->
            {ok, Next};
        {error, {changed, _, Current}} ->
            overwrite(Key, Value, Current);
        {error, not_found} ->
            overwrite(Key, Value, unknown);
        Error ->
            Error
    end.

%% @doc Like paxos_kv_clock:now/0, but waits for a store that can report its time. No poll would
%% find a message that the local clock has dated too late.
-spec quorum_time() -> paxos_kv_entity:time().
quorum_time() ->
    case paxos_kv_clock:await_estimate() of
        unknown ->
            time_of(retry(fun paxos_kv_clock:request/0));
        Time ->
            Time
    end.

time_of({ok, _LowerUs, UpperUs}) ->
    UpperUs div 1000;
time_of({error, _}) ->
    os:system_time(millisecond).

%% @doc Returns whether a result is an error that a repeated request may not have.
-spec is_transient(term()) -> boolean().
is_transient({error, Reason}) ->
    lists:member(Reason, [indeterminate, timeout, busy, no_quorum, no_node, closed]);
is_transient(_) ->
    false.

%% @doc Repeats Request until its result is not a transient error.
-spec retry(fun(() -> Result)) -> Result.
retry(Request) ->
    Result = Request(),
    case is_transient(Result) of
        true ->
            pause(),
            retry(Request);
        false ->
            Result
    end.

-spec pause() -> ok.
pause() ->
    timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY)).

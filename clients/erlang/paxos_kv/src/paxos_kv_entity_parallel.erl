%% @private Makes many requests to the store at a time, and waits for them. The caller may be an
%% instance, so it reads no other messages and leaves none, even if it traps exits.
-module(paxos_kv_entity_parallel).

-export([each/2,
         map/2]).

-export([work/3]).

-type result() :: ok | {error, term()}.

%% The maximum number of requests at a time.
-define(MAX_WORKERS, 128).

%% @doc Calls Fun for each item, and returns when no call is running. After an error, it may have
%% skipped some items.
-spec each(fun((Item) -> result()), [Item]) -> result().
each(Fun, [Item]) ->
    Fun(Item);
each(Fun, Items) ->
    case [Error || {error, _} = Error <- run(fun(Share) -> until_error(Fun, Share) end, Items)] of
        [] ->
            ok;
        [First | _] ->
            First
    end.

%% @doc Like lists:map/2. The caller must not trap exits, so that it exits with a failed call.
-spec map(fun((Item) -> Result), [Item]) -> [Result].
map(Fun, [Item]) ->
    [Fun(Item)];
map(Fun, Items) ->
    lists:append(run(fun(Share) -> lists:map(Fun, Share) end, Items)).

%% Returns the results of Fun for consecutive shares of the items, in their order.
run(Fun, Items) ->
    Size = ceil(length(Items) / ?MAX_WORKERS),
    Shares = maps:groups_from_list(fun({N, _}) -> (N - 1) div Size end,
                                   fun({_, Item}) -> Item end,
                                   lists:enumerate(Items)),
    Monitors = [start(Fun, Share) || {_, Share} <- lists:keysort(1, maps:to_list(Shares))],
    lists:map(fun await/1, Monitors).

%% The link ends the requests of a caller that is killed.
start(Fun, Share) ->
    Spawn = fun() -> spawn_opt(?MODULE, work, [self(), Fun, Share], [link, monitor]) end,
    {_, Monitor} = paxos_kv_spawn:await(Spawn),
    Monitor.

-spec work(Caller :: pid(), fun(([Item]) -> term()), [Item]) -> no_return().
work(Caller, Fun, Share) ->
    Result = Fun(Share),
    true = unlink(Caller),
    exit({done, Result}).

until_error(_, []) ->
    ok;
until_error(Fun, [Item | Others]) ->
    case Fun(Item) of
        ok ->
            until_error(Fun, Others);
        Error ->
            Error
    end.

await(Monitor) ->
    receive
        {'DOWN', Monitor, process, _, {done, Result}} ->
            Result;
        {'DOWN', Monitor, process, _, Reason} ->
            {error, Reason}
    end.

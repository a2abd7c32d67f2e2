%% Records the keys that this node reads from the store, one by one or in listings.
-module(reads).
-export([trace/0, keys/1, listings/1]).

trace() ->
    Table = ets:new(?MODULE, [named_table, public]),
    Tracer = spawn(fun loop/0),
    register(?MODULE, Tracer),
    ets:give_away(Table, Tracer, []),
    [1 = erlang:trace_pattern({paxos_kv, Function, Arity}, [{'_', [], [{return_trace}]}], [local])
     || {Function, Arity} <- [{get, 2}, {put, 3}, {keys_after, 2}]],
    erlang:trace(processes, true, [call, {tracer, Tracer}]),
    ok.

%% The number of distinct records and hints of a kind that have been read.
keys(Kind) ->
    flush(),
    Patterns = [{paxos_kv_entity, Kind, '_'}, {paxos_kv_entity_due, Kind, '_', '_'}],
    ets:select_count(?MODULE, [{{Key}, [], [true]} || Key <- Patterns]).

%% The number of listings with this prefix that have begun.
listings(Prefix) -> count({prefix, Prefix}, 0).

count(Name, Increment) -> ets:update_counter(?MODULE, Name, Increment, {Name, 0}).

flush() ->
    Ref = erlang:trace_delivered(all),
    receive {trace_delivered, all, Ref} -> ?MODULE ! {flush, self(), Ref} end,
    receive Ref -> ok end.

loop() ->
    receive
        {trace, _, call, {_, keys_after, [Cursor, Options]}} ->
            Cursor =:= <<>> andalso count(lists:keyfind(prefix, 1, Options), 1);
        {trace, _, call, {_, _, [Key | _]}} -> ets:insert(?MODULE, {Key});
        {trace, _, return_from, {_, keys_after, _}, {ok, Entries, _}} ->
            ets:insert(?MODULE, [{element(1, Entry)} || Entry <- Entries]);
        {flush, From, Ref} -> From ! Ref;
        _ -> ok
    end,
    loop().

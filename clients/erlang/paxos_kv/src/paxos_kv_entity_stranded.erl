%% @private The stranded entities whose hints belong on this host. Such an entity has a due alarm or
%% is remembered, while no serving host has the version of its state. Or its alarm is overdue, and
%% this host has no alarm handler.
%%
%% An entity stays in the table until its hint is checked with another result, or is missing from a
%% complete listing.
-module(paxos_kv_entity_stranded).

-export([new/0,
         add/4,
         remove/3,
         retain/3,
         find_unhandled/2,
         count/1,
         example/1]).

-export_type([table/0]).

-type table() :: ets:tid().

%% How long an alarm must be due before a host without a handler counts it, in milliseconds. Its
%% entity may still run on another host.
-define(UNHANDLED_AGE, 5000).

-spec new() -> table().
new() ->
    ets:new(?MODULE, [public]).

-spec add(table(), binary(), paxos_kv_entity_hint:hint(), Version :: non_neg_integer()) -> ok.
add(Table, Id, Hint, Version) ->
    true = ets:insert(Table, {Id, Hint, Version}),
    ok.

-spec remove(table(), binary(), paxos_kv_entity_hint:hint()) -> ok.
remove(Table, Id, Hint) ->
    true = ets:match_delete(Table, {Id, Hint, '_'}),
    ok.

%% @doc Removes the entities whose hints a full poll or a pass no longer lists.
-spec retain(table(), poll | pass, [paxos_kv_entity_hint:entry()]) -> ok.
retain(Table, Activity, Entries) ->
    Known = [{Id, Hint} || {Id, Hint, _} <- ets:tab2list(Table), listed_by(Hint) =:= Activity],
    Listed = [{Id, Hint} || {Id, Hint, _} <- Entries],
    lists:foreach(fun({Id, Hint}) -> remove(Table, Id, Hint) end, Known -- Listed).

listed_by(remembered) ->
    pass;
listed_by(_) ->
    poll.

%% @doc The job that replaces the poll on a host without an alarm handler. After an error the table
%% stays as it is.
-spec find_unhandled(paxos_kv_entity_sup:kind(), Host :: pid()) -> ok | {error, term()}.
find_unhandled(Kind, Host) ->
    find_unhandled(Kind, Host, paxos_kv_clock:await_estimate()).

find_unhandled(_, _, unknown) ->
    {error, unknown_time};
find_unhandled(#{name := Name, table := Hosts, stranded := Table}, Host, Now) ->
    Overdue = Now - ?UNHANDLED_AGE,
    IsOwn = fun(Id, _) -> paxos_kv_entity_table:place(Hosts, Id) =:= Host end,
    case paxos_kv_entity_hint:due(Name, 1, Overdue, IsOwn) of
        {ok, Entries} ->
            _ = [add(Table, Id, Hint, paxos_kv_entity_value:version(Meta))
                 || {Id, Hint, Rev} <- Entries,
                    {ok, Value, _} <- [paxos_kv_entity_hint:check(Name, Id, Hint, Rev)],
                    {ok, _, _, Meta} <- [paxos_kv_entity_value:decode(Value)],
                    element(1, map_get(alarm, Meta)) < Overdue],
            retain(Table, poll, Entries);
        Error ->
            Error
    end.

-spec count(table()) -> non_neg_integer().
count(Table) ->
    ets:info(Table, size).

-spec example(table()) -> {Id :: binary(), Version :: non_neg_integer()} | none.
example(Table) ->
    case ets:match_object(Table, '_', 1) of
        {[{Id, _, Version}], _} ->
            {Id, Version};
        '$end_of_table' ->
            none
    end.

%% @private The stranded entities whose hints belong on this host. Such an entity has a due alarm or
%% is remembered, while no serving host has the version of its state.
%%
%% An entity stays in the table until its hint is checked with another result, or is missing from a
%% complete listing.
-module(paxos_kv_entity_stranded).

-export([new/0,
         add/4,
         remove/3,
         retain/3,
         count/1,
         example/1]).

-export_type([table/0]).

-type table() :: ets:tid().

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

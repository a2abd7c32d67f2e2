%% @private The table of one kind on this node, which callers read without a process in between.
%%
%% It has the serving hosts, the slot of each local entity, the balancer, the owners whose locks are
%% known to be gone, and the number of casts that the drain has lost.
-module(paxos_kv_entity_table).

-compile({no_auto_import, [nodes/1]}).

-export([new/1,
         locate/2,
         nodes/1]).

-export([set_hosts/2,
         place/2,
         place_among/2]).

-export([add_slot/3,
         set_instance/3,
         remove_slot/2,
         slot/2,
         slots/1]).

-export([set_balancer/2,
         balancer/1,
         set_gone/2,
         is_gone/2,
         add_lost_casts/2,
         lost_casts/1]).

-export_type([table/0]).

-type table() :: ets:tid().

%% @doc Creates the table. It has no name, because the application may use Name for its own.
-spec new(atom()) -> table().
new(Name) ->
    Table = ets:new(?MODULE, [public, {read_concurrency, true}]),
    ok = set_hosts(Table, []),
    ok = persistent_term:put({?MODULE, Name}, Table),
    Table.

%% @doc Returns the process that gets the requests for an entity: its local slot, or else the host
%% that it belongs on. stopped: this node's host has exited.
-spec locate(atom(), binary()) -> pid() | none | not_started | stopped.
locate(Name, Id) ->
    case persistent_term:get({?MODULE, Name}, undefined) of
        undefined ->
            not_started;
        Table ->
            locate_in(Table, Id)
    end.

locate_in(Table, Id) ->
    try
        case slot(Table, Id) of
            none ->
                place(Table, Id);
            Slot ->
                Slot
        end
    catch
        error:badarg ->
            stopped
    end.

%% @doc Returns the nodes of the serving hosts.
-spec nodes(atom()) -> [node()].
nodes(Name) ->
    try ets:lookup_element(persistent_term:get({?MODULE, Name}), hosts, 2) of
        Hosts ->
            lists:usort([node(Pid) || {_, _, Pid} <- Hosts])
    catch
        error:badarg ->
            []
    end.

-spec set_hosts(table(), Serving :: [paxos_kv_entity_record:owner()]) -> ok.
set_hosts(Table, Serving) ->
    true = ets:insert(Table, {hosts, with_names(Serving)}),
    ok.

with_names(Serving) ->
    [{atom_to_binary(node(Pid)), Token, Pid} || {Pid, Token} <- Serving].

%% @doc Returns the host that an entity belongs on, by the rendezvous hashing of docs/entities.md.
-spec place(table(), binary()) -> pid() | none.
place(Table, Id) ->
    highest(ets:lookup_element(Table, hosts, 2), Id).

%% @doc Like place/2, for hosts that are not in a table.
-spec place_among(Serving :: [paxos_kv_entity_record:owner()], binary()) -> pid() | none.
place_among(Serving, Id) ->
    highest(with_names(Serving), Id).

highest(Hosts, Id) ->
    case [{erlang:md5([Node, 0, Id]), Token, Pid} || {Node, Token, Pid} <- Hosts] of
        [] ->
            none;
        Scores ->
            element(3, lists:max(Scores))
    end.

-spec add_slot(table(), binary(), pid()) -> ok.
add_slot(Table, Id, Slot) ->
    true = ets:insert(Table, {Id, Slot, undefined}),
    ok.

-spec set_instance(table(), binary(), pid() | undefined) -> ok.
set_instance(Table, Id, Instance) ->
    _ = ets:update_element(Table, Id, {3, Instance}),
    ok.

-spec remove_slot(table(), binary()) -> ok.
remove_slot(Table, Id) ->
    true = ets:delete(Table, Id),
    ok.

-spec slot(table(), binary()) -> pid() | none.
slot(Table, Id) ->
    case ets:lookup(Table, Id) of
        [{_, Slot, _}] ->
            Slot;
        [] ->
            none
    end.

-spec slots(table()) -> [{Id :: binary(), Slot :: pid(), Instance :: pid() | undefined}].
slots(Table) ->
    ets:match_object(Table, {'_', '_', '_'}).

-spec set_balancer(table(), pid()) -> ok.
set_balancer(Table, Balancer) ->
    true = ets:insert(Table, {balancer, Balancer}),
    ok.

-spec balancer(table()) -> pid().
balancer(Table) ->
    ets:lookup_element(Table, balancer, 2).

-spec set_gone(table(), paxos_kv_entity_record:owner()) -> ok.
set_gone(Table, Owner) ->
    true = ets:insert(Table, {{gone, Owner}}),
    ok.

-spec is_gone(table(), paxos_kv_entity_record:owner()) -> boolean().
is_gone(Table, Owner) ->
    ets:member(Table, {gone, Owner}).

-spec add_lost_casts(table(), pos_integer()) -> ok.
add_lost_casts(Table, Casts) ->
    _ = ets:update_counter(Table, lost_casts, Casts, {lost_casts, 0}),
    ok.

-spec lost_casts(table()) -> non_neg_integer().
lost_casts(Table) ->
    ets:update_counter(Table, lost_casts, 0, {lost_casts, 0}).

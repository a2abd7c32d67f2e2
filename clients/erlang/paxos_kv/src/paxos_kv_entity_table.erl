%% @private The table of one kind on this node, which callers read without a process in between.
%%
%% It has the serving hosts, the slot of each local entity, the kind's servers, the owners whose
%% locks are known to be gone, prefetched records, and the number of casts that the drain has lost.
-module(paxos_kv_entity_table).

-compile({no_auto_import, [nodes/1]}).

-export([new/1,
         locate/2,
         successor/3,
         accepts_options/2,
         owners/1,
         repeatable_hosts/1,
         cast/3,
         nodes/1]).

-export([set_hosts/2,
         set_last_hosts/2,
         set_members/2,
         without_info/1,
         place/2,
         place/3,
         place_among/2,
         is_local/3]).

-export([add_slot/3,
         set_instance/4,
         set_record/4,
         remove_slot/2,
         slot/2,
         serving_slot/2,
         slots/1,
         sampled_instances/1,
         version/3,
         hint_status/3]).

-export([set_server/3,
         server/2,
         set_prefetched/3,
         take_prefetched/2,
         set_gone/2,
         is_gone/2,
         expect_casts/2,
         expects_casts/2,
         take_expected_casts/2,
         add_casts/3]).

-export_type([table/0]).

-type table() :: ets:tid().
-type role() :: balancer | confirmer | feeder | indexer | watchdog.

%% @doc Creates the table. It has no name, because the application may use Name for its own.
-spec new(atom()) -> table().
new(Name) ->
    Table = ets:new(?MODULE, [public, {read_concurrency, true}]),
    ok = set_hosts(Table, []),
    ok = set_last_hosts(Table, []),
    ok = set_members(Table, paxos_kv_entity_members:new(Name)),
    ok = persistent_term:put({?MODULE, Name}, Table),
    Table.

%% @doc Returns the process that gets the requests for an entity: its local slot, or else the host
%% that it belongs on. draining: no host serves. stopped: this node's host has exited.
-spec locate(atom(), binary()) -> pid() | {draining, pid()} | none | not_started | stopped.
locate(Name, Id) ->
    case persistent_term:get({?MODULE, Name}, undefined) of
        undefined ->
            not_started;
        Table ->
            locate_in(Table, Id)
    end.

locate_in(Table, Id) ->
    try
        case {slot(Table, Id), ets:lookup_element(Table, last_hosts, 2)} of
            {none, []} ->
                place(Table, Id);
            {Slot, []} ->
                Slot;
            {none, Draining} ->
                {draining, place_among(Draining, Id)};
            {Slot, _} ->
                {draining, Slot}
        end
    catch
        error:badarg ->
            stopped
    end.

%% @doc Returns the serving host of another node that gets an entity with a state of this version.
-spec successor(atom(), binary(), Version :: non_neg_integer()) -> pid() | none.
successor(Name, Id, Version) ->
    Hosts = with_version(Version, serving(Name)),
    highest([Host || {_, _, Pid, _} = Host <- Hosts, node(Pid) =/= node()], Id).

%% @doc Returns the nodes of the serving hosts.
-spec nodes(atom()) -> [node()].
nodes(Name) ->
    lists:usort([node(Pid) || {_, _, Pid, _} <- serving(Name)]).

%% @doc Whether a host is known to accept the request deliver with options.
-spec accepts_options(atom(), Host :: pid()) -> boolean().
accepts_options(Name, Host) ->
    lists:member(Host, read_hosts(Name, accepting_options)).

%% @doc Returns all hosts, including those that drain.
-spec owners(atom()) -> [paxos_kv_entity_record:owner()].
owners(Name) ->
    read_hosts(Name, owners).

%% @doc Returns the serving hosts that accept keyed calls and messages.
-spec repeatable_hosts(atom()) -> [pid()].
repeatable_hosts(Name) ->
    read_hosts(Name, repeatable).

%% @doc Casts to a server of a kind, if this node has it.
-spec cast(atom(), role(), term()) -> ok.
cast(Name, Role, Message) ->
    try
        gen_server:cast(server(persistent_term:get({?MODULE, Name}), Role), Message)
    catch
        error:badarg ->
            ok
    end.

serving(Name) ->
    read_hosts(Name, hosts).

read_hosts(Name, Key) ->
    try
        ets:lookup_element(persistent_term:get({?MODULE, Name}), Key, 2)
    catch
        error:badarg ->
            []
    end.

-spec set_hosts(table(), Serving :: paxos_kv_entity_members:versions()) -> ok.
set_hosts(Table, Serving) ->
    true = ets:insert(Table, {hosts, with_names(Serving)}),
    ok.

%% @doc Notes the result of paxos_kv_entity_members:last_hosts/1.
-spec set_last_hosts(table(), [paxos_kv_entity_record:owner()]) -> ok.
set_last_hosts(Table, Draining) ->
    true = ets:insert(Table, {last_hosts, Draining}),
    ok.

%% @doc Notes which hosts exist, and what they accept.
-spec set_members(table(), paxos_kv_entity_members:members()) -> ok.
set_members(Table, Members) ->
    true = ets:insert(Table,
                      [{owners, paxos_kv_entity_members:owners(Members)},
                       {accepting_options, paxos_kv_entity_members:accepting_options(Members)},
                       {repeatable, paxos_kv_entity_members:repeatable(Members)}]),
    ok.

with_names(Serving) ->
    [{atom_to_binary(node(Pid)), Token, Pid, Version} || {{Pid, Token}, Version} <- Serving].

%% @doc Returns the serving hosts that may be of release 0.4.
-spec without_info(table()) -> [pid()].
without_info(Table) ->
    [Pid || {_, _, Pid, unknown} <- ets:lookup_element(Table, hosts, 2)].

%% @doc Returns the host that an entity belongs on, by the rendezvous hashing of
%% docs/internals/entities.md.
-spec place(table(), binary()) -> pid() | none.
place(Table, Id) ->
    highest(ets:lookup_element(Table, hosts, 2), Id).

%% @doc Like place/2, among the hosts that have at least this version.
-spec place(table(), binary(), non_neg_integer()) -> pid() | none.
place(Table, Id, Required) ->
    highest(with_version(Required, ets:lookup_element(Table, hosts, 2)), Id).

with_version(0, Hosts) ->
    Hosts;
with_version(Required, Hosts) ->
    [Host || {_, _, _, V} = Host <- Hosts, V =/= unknown, V >= Required].

%% @doc Like place/2, for hosts that are not in a table.
-spec place_among(Serving :: [paxos_kv_entity_record:owner()], binary()) -> pid() | none.
place_among(Serving, Id) ->
    highest(with_names([{Owner, unknown} || Owner <- Serving]), Id).

%% @doc Whether an entity has a slot on this node's host, or belongs on it.
-spec is_local(table(), binary(), Host :: pid()) -> boolean().
is_local(Table, Id, Host) ->
    ets:member(Table, Id) orelse place(Table, Id) =:= Host.

highest(Hosts, Id) ->
    case [{erlang:md5([Node, 0, Id]), Token, Pid} || {Node, Token, Pid, _} <- Hosts] of
        [] ->
            none;
        Scores ->
            element(3, lists:max(Scores))
    end.

-spec add_slot(table(), binary(), pid()) -> ok.
add_slot(Table, Id, Slot) ->
    true = ets:insert(Table, {Id, Slot, undefined, unclaimed, false}),
    ok.

%% @doc IsSampled: the instance has the debug function of paxos_kv_entity_progress.
-spec set_instance(table(), binary(), pid() | undefined, IsSampled :: boolean()) -> ok.
set_instance(Table, Id, Instance, IsSampled) ->
    _ = ets:update_element(Table, Id, [{3, Instance}, {5, IsSampled}]),
    ok.

%% @doc Notes the version of a slot's record, and the hints that it may name: two during a save.
-spec set_record(table(), binary(), non_neg_integer(),
                 [paxos_kv_entity_hint:hint() | none] | released) -> ok.
set_record(Table, Id, Version, Hints) ->
    _ = ets:update_element(Table, Id, {4, {Version, Hints}}),
    ok.

-spec remove_slot(table(), binary()) -> ok.
remove_slot(Table, Id) ->
    true = ets:delete(Table, Id),
    ok.

-spec slot(table(), binary()) -> pid() | none.
slot(Table, Id) ->
    case ets:lookup(Table, Id) of
        [{_, Slot, _, _, _}] ->
            Slot;
        [] ->
            none
    end.

%% @doc Returns the slot of an entity if its instance has started.
-spec serving_slot(table(), binary()) -> pid() | none.
serving_slot(Table, Id) ->
    case ets:lookup(Table, Id) of
        [{_, Slot, Instance, _, _}] when is_pid(Instance) ->
            Slot;
        _ ->
            none
    end.

-spec slots(table()) -> [{Id :: binary(), Slot :: pid(), Instance :: pid() | undefined}].
slots(Table) ->
    ets:select(Table, [{{'$1', '$2', '$3', '_', '_'}, [], [{{'$1', '$2', '$3'}}]}]).

-spec sampled_instances(table()) -> [{Slot :: pid(), Instance :: pid()}].
sampled_instances(Table) ->
    ets:select(Table, [{{'_', '$1', '$2', '_', true}, [], [{{'$1', '$2'}}]}]).

%% @doc Returns the version of a slot's record, or Default before its claim.
-spec version(table(), binary(), Default :: non_neg_integer()) -> non_neg_integer().
version(Table, Id, Default) ->
    case ets:lookup(Table, Id) of
        [{_, _, _, {Version, _}, _}] ->
            Version;
        _ ->
            Default
    end.

%% @doc Returns whether a local slot handles a hint. unknown_to: the slot has claimed a record that
%% did not name it.
-spec hint_status(table(), binary(), paxos_kv_entity_hint:hint()) ->
    handled | no_slot | unclaimed | {unknown_to, Slot :: pid()}.
hint_status(Table, Id, Hint) ->
    case ets:lookup(Table, Id) of
        [] ->
            no_slot;
        [{_, Slot, _, {_, Hints}, _}] when is_list(Hints) ->
            case Hint =:= remembered orelse lists:member(Hint, Hints) of
                true ->
                    handled;
                false ->
                    {unknown_to, Slot}
            end;
        _ ->
            unclaimed
    end.

-spec set_server(table(), role(), pid()) -> ok.
set_server(Table, Role, Pid) ->
    true = ets:insert(Table, {Role, Pid}),
    ok.

-spec server(table(), role()) -> pid().
server(Table, Role) ->
    ets:lookup_element(Table, Role, 2).

-spec set_prefetched(table(), binary(), paxos_kv_entity_record:prefetched()) -> ok.
set_prefetched(Table, Id, Prefetched) ->
    true = ets:insert(Table, {{prefetched, Id}, Prefetched}),
    ok.

-spec take_prefetched(table(), binary()) -> paxos_kv_entity_record:prefetched() | none.
take_prefetched(Table, Id) ->
    case ets:take(Table, {prefetched, Id}) of
        [{_, Prefetched}] ->
            Prefetched;
        [] ->
            none
    end.

-spec set_gone(table(), paxos_kv_entity_record:owner()) -> ok.
set_gone(Table, Owner) ->
    true = ets:insert(Table, {{gone, Owner}}),
    ok.

-spec is_gone(table(), paxos_kv_entity_record:owner()) -> boolean().
is_gone(Table, Owner) ->
    ets:member(Table, {gone, Owner}).

%% @doc Makes the next claim of an entity look for stored casts.
-spec expect_casts(table(), binary()) -> ok.
expect_casts(Table, Id) ->
    true = ets:insert(Table, {{expects_casts, Id}}),
    ok.

-spec expects_casts(table(), binary()) -> boolean().
expects_casts(Table, Id) ->
    ets:member(Table, {expects_casts, Id}).

%% @doc Like expects_casts/2, and ends the effect of expect_casts/2.
-spec take_expected_casts(table(), binary()) -> boolean().
take_expected_casts(Table, Id) ->
    expects_casts(Table, Id) andalso ets:delete(Table, {expects_casts, Id}).

%% @doc Adds to the casts that a drain has lost or stored, and returns their total.
-spec add_casts(table(), lost | stored, non_neg_integer()) -> non_neg_integer().
add_casts(Table, Outcome, Casts) ->
    ets:update_counter(Table, {casts, Outcome}, Casts, {{casts, Outcome}, 0}).

%% @doc Runs one instance of a process in the cluster, with automatic failover.
%%
%% Add the same child to the supervision tree of every node:
%% ```
%% init([]) ->
%%     Child = #{id => it, start => {my_scheduler, start_link, []}},
%%     {ok, {#{}, [paxos_kv_singleton:child_spec(my_scheduler, Child)]}}.
%% '''
%% One node runs the process, and the others stand by. When that node fails or its application
%% stops, another node starts the process, usually within 200 ms. Call it from any node through
%% `{via, paxos_kv_singleton, my_scheduler}'. A singleton is a special entity, so its process can
%% keep its state with paxos_kv_entity:load/1 and paxos_kv_entity:save/1.
%%
%% == Failures ==
%%
%% <ul>
%% <li>If the process crashes, or its start fails or returns `ignore', the node logs that and lets
%% other nodes try. Its own next attempt follows after 0.1 s, doubling to 5 s. The supervisor sees
%% no exit. `paxoskv doctor' reports a singleton that keeps crashing or failing to start.</li>
%% <li>A permanent process that exits normally starts again in the same way.</li>
%% <li>A transient or temporary process that exits normally has finished. It runs again only when
%% another node takes over, or its supervisor restarts.</li>
%% </ul>
%%
%% == Guarantees ==
%%
%% The store assigns the process to one node at a time. A node that is partitioned from the store
%% stops the process, and after 500 ms kills what remains of its supervision tree, before another
%% node may start it. Without a quorum no node can confirm that it is the only one, so the process
%% stops until there is a quorum again.
%%
%% Two instances can still overlap briefly: when a connection closes and another node detects that
%% first, or when a suspended machine resumes. If they must never write to the same resource, pass a
%% function instead of the child spec. It receives a rev, which increases with each takeover, and
%% returns the child spec. Use the rev as a fencing token: send it with every write, and have the
%% resource reject lower revs.
%%
%% An anonymous function becomes invalid when its module is reloaded twice. The node then puts the
%% new rev into the last spec that the function has returned, and fails to start if that is not
%% possible. An external function, such as `fun my_app:child/1', survives all reloads.
-module(paxos_kv_singleton).

-export([child_spec/2,
         start_link/2,
         whereis_name/1,
         send/2]).

-export([lookup/1,
         child/1,
         key/1]).

-export_type([child/0]).

%% The child spec, or a function that builds it from the fencing token. `{Module, Function, Args}'
%% gets the fencing token as its last argument.
-type child() ::
    supervisor:child_spec() |
    fun((paxos_kv:rev()) -> supervisor:child_spec()) |
    {module(), atom(), [term()]}.

%% The timeout of a lookup, in milliseconds. The timeout of the call that needs the lookup is not
%% known here.
-define(LOOKUP_TIMEOUT, 2000).

%% @doc Returns the child spec to add to a supervisor on every node.
-spec child_spec(Name :: term(), child()) -> supervisor:child_spec().
child_spec(Name, Child) ->
    #{id => {?MODULE, Name},
      start => {?MODULE, start_link, [Name, Child]},
      type => supervisor,
      modules => [paxos_kv_entity_slot]}.

%% @doc Starts a process that campaigns for Name, and runs the child while this node is elected.
-spec start_link(Name :: term(), child()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Name, Child) ->
    paxos_kv_entity_slot:start_singleton(Name, Child).

%% @doc Returns the singleton's pid, on any node, or `undefined'. It exits with `{paxos_kv, Reason}'
%% if the request to the store fails, if the singleton's node does not reply, or if the singleton is
%% slow to start.
-spec whereis_name(term()) -> pid() | undefined.
whereis_name(Name) ->
    element(1, lookup(Name)).

%% @private Like whereis_name/1, and also returns the rev. A Go program may hold the key with any
%% value.
-spec lookup(term()) -> {pid() | undefined, paxos_kv:rev() | none}.
lookup(Name) ->
    case paxos_kv:get(key(Name), [rev], ?LOOKUP_TIMEOUT) of
        {ok, {Keeper, _}, Rev} when is_pid(Keeper) ->
            {child(Keeper), Rev};
        {ok, Pid, Rev} when is_pid(Pid) ->
            {Pid, Rev};
        {error, Reason} when Reason =/= not_found ->
            exit({paxos_kv, Reason});
        _ ->
            {undefined, none}
    end.

%% @doc Sends a message to the singleton, and returns its pid. It exits with
%% `{badarg, {Name, Message}}' if the singleton is not running.
-spec send(term(), term()) -> pid().
send(Name, Message) ->
    paxos_kv_names:deliver(whereis_name(Name), Name, Message).

%% @private Returns the child of a keeper, the process that start_link/2 or a Go supervisor started.
%% Clients of releases 0.1 and 0.2 call it through erpc, and their keepers lack the call child.
-spec child(pid()) -> pid() | undefined.
child(Keeper) ->
    try
        case gen_server:call(Keeper, child, ?LOOKUP_TIMEOUT) of
            {error, bad_request} ->
                child_of(gen_server:call(Keeper, supervisor, ?LOOKUP_TIMEOUT), ?LOOKUP_TIMEOUT);
            Pid when is_pid(Pid) ->
                Pid
        end
    catch
        exit:{timeout, _} ->
            exit({paxos_kv, timeout});
        _:_ ->
            undefined
    end.

child_of(Supervisors, Timeout) ->
    hd([Pid || S <- Supervisors,
               {_, Pid, _, _} <- gen_server:call(S, which_children, Timeout),
               is_pid(Pid)]
       ++ [undefined]).

%% @private
-spec key(term()) -> {?MODULE, term()}.
key(Name) ->
    {?MODULE, Name}.

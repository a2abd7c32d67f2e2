%% @doc Name lookups from a cache on the caller's node: `{via, paxos_kv_cached, Name}'.
%%
%% The names are those of paxos_kv_names, and `{paxos_kv_singleton, Name}' is the singleton Name.
%% The first lookup of a name reads the store, and later ones read a local table.
%%
%% These lookups are not linearizable: they can return a process that has lost the name, usually for
%% a round trip, and during failures for at most 4 seconds. docs/reference/keys.md lists each case.
-module(paxos_kv_cached).

-behaviour(gen_server).

-export([whereis_name/1,
         send/2,
         register_name/2,
         unregister_name/1,
         start_link/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% How long the reply to a ping validates the cache, in milliseconds.
-define(LEASE, 1500).

-record(state, {
    learner :: {atom(), node()},
    lease :: paxos_kv_lease:lease(),
    valid_until :: atomics:atomics_ref()
}).

%% @doc Returns the process that has Name, or `undefined'. It exits with `{paxos_kv, Reason}' if the
%% name is not cached and the request to the store fails.
-spec whereis_name(term()) -> pid() | undefined.
whereis_name(Name) ->
    Key = key(Name),
    try ets:lookup(?MODULE, Key) of
        [{_, Pid, ValidUntil, _, _}] when is_pid(Pid) ->
            IsValid = erlang:monotonic_time(millisecond) < atomics:get(ValidUntil, 1),
            case IsValid andalso (node(Pid) =/= node() orelse is_process_alive(Pid)) of
                true ->
                    Pid;
                false ->
                    fetch(Key)
            end;
        _ ->
            fetch(Key)
    catch
        error:badarg ->
            fetch(Key)
    end.

key({paxos_kv_singleton, _} = Key) ->
    Key;
key(Name) ->
    paxos_kv_names:key(Name).

fetch({Registry, Name} = Key) ->
    Expiry = paxos_kv_retry:deadline(?LEASE),
    {Pid, Rev} = Registry:lookup(Name),
    _ = is_pid(Pid) andalso remember({add, Key, Pid, Rev, Expiry}),
    Pid.

%% A lookup succeeds even if the cache cannot start.
remember(Request) ->
    try
        server(whereis(?MODULE)) ! Request
    catch
        _:_ -> not_cached
    end.

server(undefined) ->
    paxos_kv_sup:ensure_child(?MODULE, ?MODULE);
server(Pid) ->
    Pid.

%% @doc Like paxos_kv_names:send/2, with a cached lookup.
-spec send(term(), term()) -> pid().
send(Name, Message) ->
    paxos_kv_names:deliver(whereis_name(Name), Name, Message).

%% @doc Like paxos_kv_names:register_name/2. It also drops this node's cached entry.
-spec register_name(term(), pid()) -> yes | no.
register_name(Name, Pid) ->
    forget(Name, paxos_kv_names:register_name(Name, Pid)).

%% @doc Like paxos_kv_names:unregister_name/1. It also drops this node's cached entry.
-spec unregister_name(term()) -> ok | {error, paxos_kv:reason() | nodedown}.
unregister_name(Name) ->
    forget(Name, paxos_kv_names:unregister_name(Name)).

%% Hides the entry until its loss notice deletes it.
forget(Name, Result) ->
    _ = lists:member(Result, [yes, ok]) andalso
            try
                ets:update_element(?MODULE, key(Name), {2, lost})
            catch
                error:_ -> false % there is no cache, or no such name can be in it
            end,
    Result.

%% @private Starts the owner of the table, which has a row {Key, Pid, ValidUntil, Rev, Monitor} for
%% each name. The process exits to empty the cache, which also cancels its subscriptions.
-spec start_link(?MODULE) -> {ok, pid()}.
start_link(Name) ->
    {ok, proc_lib:spawn_link(?MODULE, init, [Name])}.

%% @private The supervisor does not wait for the start, which needs a store node.
-spec init(?MODULE) -> no_return().
init(Name) ->
    Learner = {'PaxosKV.Learner', or_exit(paxos_kv_finder:find(undefined, once, ?LEASE))},
    true = register(Name, self()),
    Name = ets:new(Name, [named_table, public, {read_concurrency, true}]),
    ValidUntil = atomics:new(1, []),
    ok = atomics:put(ValidUntil, 1, paxos_kv_retry:deadline(0)),
    self() ! tick,
    Lease = or_exit(paxos_kv_lease:join(Learner, ?LEASE, ?LEASE)),
    S = #state{learner = Learner, lease = Lease, valid_until = ValidUntil},
    gen_server:enter_loop(?MODULE, [], S, {local, Name}).

or_exit({ok, Value}) ->
    Value;
or_exit({error, _}) ->
    exit(normal).

%% @private
-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

%% @private
-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

%% @private
-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info({add, Key, Pid, Rev, Expiry}, S) ->
    _ = paxos_kv_retry:left(Expiry) =:= 0 orelse
            ets:member(?MODULE, Key) orelse
            add(S#state.learner, Key, Pid, Rev, S#state.valid_until),
    {noreply, S};
handle_info({paxos_kv, _, {lost, Key, Rev, _}}, S) ->
    _ = [remove(Key, Ref) || {_, _, _, R, Ref} <- ets:lookup(?MODULE, Key), R =:= Rev],
    {noreply, S};
handle_info({{down, Key}, Ref, process, _, _}, S) ->
    _ = remove(Key, Ref),
    {noreply, S};
handle_info({'DOWN', Ref, process, _, _}, #state{lease = {Ref, _} = Lease} = S) ->
    _ = paxos_kv_lease:leave(Lease),
    {stop, normal, S};
handle_info({_, {error, _}}, S) ->
    {stop, normal, S}; % a subscription has failed
%% A renewal queues behind earlier loss notices, so a backlog or a blocked process expires the
%% cache.
handle_info(tick, S) ->
    self() ! {renewed, paxos_kv_lease:renewed_at(S#state.lease)},
    {noreply, S};
handle_info({renewed, At}, S) ->
    ok = atomics:put(S#state.valid_until, 1, At + ?LEASE),
    _ = erlang:send_after(?LEASE div 10, self(), tick),
    {noreply, S};
handle_info(_, S) ->
    {noreply, S}.

add(Learner, Key, Pid, Rev, ValidUntil) ->
    Ref = erlang:monitor(process, Pid, [{tag, {down, Key}}]),
    HasRoom = ets:info(?MODULE, size) < application:get_env(paxos_kv, max_cached_names, 0),
    _ = HasRoom andalso paxos_kv_call:send(Learner, Ref, {lost, self(), Key, Rev}) =:= sent orelse
            exit(normal),
    ets:insert(?MODULE, {Key, Pid, ValidUntil, Rev, Ref}).

remove(Key, Ref) ->
    erlang:demonitor(Ref, [flush]) andalso ets:delete(?MODULE, Key).

%% @private Registers one name for one process, and keeps it registered while that process and this
%% one run.
%%
%% The store erases a node's names when a majority of the members loses its connection to the node,
%% even briefly, although the node's processes keep running. This process therefore watches its key,
%% and registers the name again if the key is lost. If another process has the name by then, it
%% terminates the original process.
%%
%% If the named process runs on a node without this application, its name depends on this node only
%% for re-registration. The name is tied to a second key, the anchor, which is tied to the process.
%% The anchor is released when the name is unregistered or the registration fails.
-module(paxos_kv_registration).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_supervisor/0, register/3, unregister/2, stop/2]).
-export([start_link/2, init/1, handle_call/3, handle_continue/2, handle_cast/2, handle_info/2, terminate/2]).

%% The initial delay between attempts, in milliseconds. It doubles after each attempt.
-define(MIN_BACKOFF, 10).
%% The maximum delay between attempts, and the interval of re-registering and re-monitoring, in
%% milliseconds.
-define(MAX_BACKOFF, 500).
%% The minimum time that must remain for another attempt, in milliseconds.
-define(MIN_RETRY_TIME, 100).
%% The timeout of one re-registration, in milliseconds.
-define(CLAIM_TIMEOUT, 5000).
%% The silence timeout of the key's watch, in milliseconds. It is long because a lost name cannot be
%% restored before the store is reachable again, and because frequent pings are costly with many
%% names.
-define(SILENCE_TIMEOUT, 20000).
%% How long a process that traps exits has to terminate, in milliseconds.
-define(SHUTDOWN_TIMEOUT, 5000).

%% How long the reply of a registration on another node is awaited after its deadline, in milliseconds.
-define(REPLY_MARGIN, 1000).

%% A rev that no entry has. Releasing it probes whether the store supports release.
-define(NO_REV, {1, <<>>, 1}).

-record(state, {
    name :: term(),
    pid :: pid(),
    %% The monitors of the named process (while its node is connected) and of the key's watch.
    process :: reference() | undefined,
    watch = undefined :: reference() | undefined,
    %% When the name was last claimed, in monotonic milliseconds.
    claimed_at :: integer()
}).

%% @doc Starts the supervisor of this node's registrations.
-spec start_supervisor() -> {ok, pid()} | {error, term()}.
start_supervisor() -> supervisor:start_link({local, paxos_kv_registrations}, paxos_kv_sup, registrations).

%% @doc Registers Pid under Name, unless the name is taken. The registration runs on the node of Pid
%% if possible, so that the name does not depend on the calling node.
-spec register(term(), pid(), timeout()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid, Timeout) when node(Pid) =:= node() -> register_locally(Name, Pid, Timeout);
register(Name, Pid, Timeout) when is_pid(Pid) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    case paxos_kv_search:connect(node(Pid), connect_timeout(Deadline)) andalso register_remotely(Name, Pid, Deadline) of
        Result when Result =:= false; Result =:= {error, not_started} -> register_locally(Name, Pid, paxos_kv_retry:left(Deadline));
        Result -> Result
    end.

%% Leaves half of the time for a local registration.
connect_timeout(infinity) -> infinity;
connect_timeout(Deadline) -> paxos_kv_retry:left(Deadline) div 2.

register_remotely(Name, Pid, Deadline) ->
    Wait = paxos_kv_retry:left(if Deadline =:= infinity -> infinity; true -> Deadline + ?REPLY_MARGIN end),
    try erpc:call(node(Pid), ?MODULE, register, [Name, Pid, paxos_kv_retry:left(Deadline)], Wait)
    catch
        %% A paused node runs the request when it resumes.
        error:{erpc, Reason} when Reason =:= timeout; Reason =:= noconnection -> {error, indeterminate};
        error:_ -> {error, not_started} % the node of Pid lacks this application
    end.

register_locally(Name, Pid, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    Register = fun() ->
        {ok, Registration} = supervisor:start_child(paxos_kv_registrations, [Name, Pid]),
        gen_server:call(Registration, {register, Deadline}, infinity)
    end,
    try paxos_kv_gate:pass(Register, Deadline) of
        late -> {error, timeout};
        Result -> Result
    catch
        exit:_ ->
            case whereis(paxos_kv_registrations) =/= undefined andalso has_exited(Pid) of
                true -> {error, invalid_value};
                false -> {error, not_started}
            end
    end.

%% @doc Unregisters a name: stops its registration on any node, and releases its anchor, if any.
-spec unregister({pid(), pid()}, paxos_kv_retry:deadline()) -> ok | {error, paxos_kv:reason() | nodedown}.
unregister({Pid, Registration}, Deadline) ->
    case stop(Registration, paxos_kv_retry:left(Deadline)) of
        {error, timeout} = Error -> Error;
        Stopped when node(Pid) =:= node(Registration) -> Stopped;
        Stopped ->
            %% An unreachable registration may still be running. It reads this marker when it
            %% reconnects.
            _ = Stopped =:= ok orelse
                paxos_kv:put(unregistered_marker(Registration), true, [{pid, Pid}], paxos_kv_retry:left(Deadline)),
            case release(Registration, Deadline) of
                {error, not_found} -> Stopped;
                Released -> Released
            end
    end.

%% @doc Stops a registration on any node. It may have exited already.
-spec stop(pid(), timeout()) -> ok | {error, timeout | nodedown}.
stop(Registration, Timeout) ->
    Ref = erlang:monitor(process, Registration),
    true = exit(Registration, shutdown),
    receive
        {'DOWN', Ref, process, _, noconnection} -> {error, nodedown};
        {'DOWN', Ref, process, _, _} -> ok
    after Timeout ->
        true = erlang:demonitor(Ref, [flush]),
        {error, timeout}
    end.

-spec start_link(term(), pid()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Name, Pid) -> gen_server:start_link(?MODULE, {Name, Pid}, []).

%% The process does not trap exits, so that it can be stopped while it waits for the store.
-spec init({term(), pid()}) -> {ok, #state{}}.
init({Name, Pid}) ->
    {ok, #state{name = Name, pid = Pid, process = erlang:monitor(process, Pid), claimed_at = now_ms()}}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, ok, #state{}, {continue, {watch, paxos_kv:rev()}}} | {reply, term(), #state{}} |
    {stop, normal, #state{}}.
handle_call({register, Deadline}, From, S) ->
    case claim(S, Deadline) of
        {ok, Rev} -> {reply, ok, S#state{claimed_at = now_ms()}, {continue, {watch, Rev}}};
        {error, _} = Error ->
            gen_server:reply(From, Error),
            {stop, normal, S}
    end;
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

%% Starts the watch, which exits when the key is lost. It passes the gate, so that queued
%% registrations run first.
-spec handle_continue({watch, paxos_kv:rev()}, #state{}) -> {noreply, #state{}}.
handle_continue({watch, Rev}, #state{name = Name} = S) ->
    Start = fun() -> paxos_kv_watcher:start({lost, paxos_kv_names:key(Name), Rev}, [{silence, ?SILENCE_TIMEOUT}]) end,
    case paxos_kv_gate:pass(Start, infinity) of
        {ok, Watch} -> {noreply, S#state{watch = erlang:monitor(process, Watch)}};
        {error, _} -> {noreply, schedule_claim(S)}
    end.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), #state{}) ->
    {noreply, #state{}} | {noreply, #state{}, {continue, {watch, paxos_kv:rev()}}} | {stop, normal, #state{}}.
%% The node of the process has disconnected, but the process may still be running.
handle_info({'DOWN', Ref, process, _, noconnection}, #state{process = Ref} = S) ->
    _ = erlang:send_after(?MAX_BACKOFF, self(), monitor),
    {noreply, S#state{process = undefined}};
handle_info(monitor, S) -> {noreply, S#state{process = erlang:monitor(process, S#state.pid)}};
handle_info({'DOWN', Ref, process, _, _}, #state{process = Ref} = S) -> {stop, normal, S};
handle_info({'DOWN', Ref, process, _, _}, #state{watch = Ref} = S) -> {noreply, schedule_claim(S)};
handle_info(claim, #state{pid = Pid} = S) ->
    ClaimedAt = now_ms(),
    Deadline = ClaimedAt + ?CLAIM_TIMEOUT,
    case paxos_kv_gate:pass(fun() -> claim(S, Deadline) end, Deadline) of
        {ok, Rev} -> {noreply, S#state{claimed_at = ClaimedAt}, {continue, {watch, Rev}}};
        {error, {taken, Pid}} -> {stop, normal, S}; % another registration has the name for this process
        {error, given_up} -> {stop, normal, S};
        {error, {taken, Other}} ->
            terminate_on_conflict(Other, S),
            {stop, normal, S};
        %% Neither the store nor this node can reach the process.
        {error, invalid_value} when S#state.process =:= undefined -> {stop, normal, S};
        _ -> {noreply, schedule_claim(S#state{claimed_at = ClaimedAt})}
    end;
handle_info(_, S) -> {noreply, S}.

%% Releases the anchor. It runs only after a stop result, not when this node or the application stops,
%% so the name survives those.
-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{pid = Pid}) ->
    _ = node(Pid) =:= node() orelse release(self(), infinity),
    ok.

%% Schedules a re-registration: immediately, unless the last one was less than ?MAX_BACKOFF ago.
schedule_claim(#state{claimed_at = ClaimedAt} = S) ->
    _ = erlang:send_after(max(0, ClaimedAt + ?MAX_BACKOFF - now_ms()), self(), claim),
    S.

%% Puts the name, with backoff, until the result is definite or the deadline passes.
claim(S, Deadline) -> claim(S, Deadline, ?MIN_BACKOFF, indeterminate).

claim(S, Deadline, Backoff, Before) ->
    case put_name(S, Deadline) of
        {again, Answer} ->
            Reason = if Answer =:= indeterminate -> Before; true -> Answer end,
            case paxos_kv_retry:left(Deadline) > Backoff + ?MIN_RETRY_TIME of
                true -> receive after Backoff -> claim(S, Deadline, min(2 * Backoff, ?MAX_BACKOFF), Reason) end;
                false -> {error, Reason}
            end;
        Final -> Final
    end.

%% Puts the name, tied to the process and to either its anchor or this registration. The key is erased
%% with either tie, also after a put with an unknown outcome.
put_name(#state{name = Name, pid = Pid}, Deadline) ->
    Mine = {Pid, self()},
    Put = fun(Tie) -> paxos_kv:put(paxos_kv_names:key(Name), Mine, [rev, Tie, {pid, Pid} | attempt_options(Deadline)]) end,
    case with_anchor(Pid, Put, Deadline) of
        {ok, Mine, Rev} -> {ok, Rev};
        {ok, {Other, _}, _} when is_pid(Other) ->
            %% A supervisor can restart a process before the name of the old one is erased.
            case has_exited(Other) of
                true -> {again, timeout};
                false -> {error, {taken, Other}}
            end;
        {ok, _, _} -> {error, invalid_value};
        {error, Reason} when Reason =:= no_quorum; Reason =:= no_node; Reason =:= indeterminate -> {again, Reason};
        {error, _} = Error -> Error
    end.

with_anchor(Pid, Put, _) when node(Pid) =:= node() -> Put({pid, self()});
with_anchor(Pid, Put, Deadline) ->
    case paxos_kv:release(anchor(self()), ?NO_REV, attempt_options(Deadline)) of
        ok ->
            case paxos_kv:put(anchor(self()), Pid, [{pid, Pid} | attempt_options(Deadline)]) of
                {ok, _} ->
                    case paxos_kv:get(unregistered_marker(self()), attempt_options(Deadline)) of
                        {error, not_found} -> Put({key, anchor(self())});
                        {ok, _} -> {error, given_up};
                        Error -> Error
                    end;
                Error -> Error
            end;
        %% Nodes of 9fe3901 cannot release keys, so the name is tied to this process instead.
        {error, {bad_request, _}} -> Put({pid, self()});
        Error -> Error
    end.

attempt_options(Deadline) -> [{no_quorum, return}, {timeout, paxos_kv_retry:left(Deadline)}].

%% The keys of a registration's anchor, and of the marker that its name was unregistered.
anchor(Registration) -> {?MODULE, Registration}.
unregistered_marker(Registration) -> {?MODULE, Registration, given_up}.

%% Releases an anchor.
release(Registration, Deadline) ->
    case paxos_kv:get(anchor(Registration), [rev], paxos_kv_retry:left(Deadline)) of
        {ok, _, Rev} -> paxos_kv:release(anchor(Registration), Rev, [{timeout, paxos_kv_retry:left(Deadline)}]);
        {error, _} = Error -> Error
    end.

%% Returns true only if the process is known to have exited.
has_exited(Pid) when node(Pid) =:= node() -> not is_process_alive(Pid);
has_exited(Pid) ->
    try erpc:call(node(Pid), erlang, is_process_alive, [Pid], 1000) of
        Alive -> not Alive
    catch
        _:_ -> false
    end.

%% Terminates the named process, because Other has taken its name.
terminate_on_conflict(Other, #state{name = Name, pid = Pid, process = Ref}) ->
    ?LOG_WARNING("paxos_kv: terminating ~p: its name ~0tp was erased while its node was partitioned from the store, "
        "and ~p has registered it since",
        [Pid, Name, Other]),
    paxos_kv_telemetry:event([name, conflict], #{}, #{name => Name, pid => Pid, other => Other}),
    true = exit(Pid, {name_conflict, Name, Other}),
    receive {'DOWN', Ref, process, _, _} -> ok
    after ?SHUTDOWN_TIMEOUT -> exit(Pid, kill)
    end.

now_ms() -> erlang:monotonic_time(millisecond).

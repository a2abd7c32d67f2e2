%% @private Registers one name for one process, and keeps it registered while that process and this
%% one run.
%%
%% The store erases a node's names when a majority of the members loses its connection to the node,
%% even briefly, although the node's processes keep running. This process therefore reclaims the
%% name after a loss notice, and when the store node fails. Unless the store can show that no other
%% process has had the name in between, it terminates the original process.
-module(paxos_kv_registration).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([register/3,
         register_in/4,
         start/3,
         unregister/3,
         confirm/1]).

-export([start_link/2,
         init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The minimum interval of re-registering and re-monitoring, in milliseconds.
-define(RETRY_INTERVAL, 500).
%% How long a process on another node may be unreachable, in milliseconds. It is longer than the
%% store retains a name, so that a process that returns too late is terminated.
-define(MAX_UNREACHABLE, 3600000).
%% The timeout of one re-registration, in milliseconds.
-define(CLAIM_TIMEOUT, 5000).
%% The silence timeout for the lease, in milliseconds. It is long because a failover repeats the
%% requests of all names, and no guarantee depends on it.
-define(SILENCE_TIMEOUT, 20000).
%% How long a process that traps exits has to terminate, in milliseconds.
-define(SHUTDOWN_TIMEOUT, 5000).
%% How long the reply of a registration on another node is awaited after its deadline, in
%% milliseconds.
-define(REPLY_MARGIN, 1000).
%% The number of concurrent claims of this node. It keeps the store busy, with replies within
%% milliseconds.
-define(MAX_CONCURRENT, 200).

-record(state, {
    name :: term(),
    pid :: pid(),
    %% The monitor of the named process, while its node is connected.
    process :: reference() | undefined,
    %% Since when the store has been unable to reach that process, in monotonic milliseconds.
    unreachable_since :: integer() | undefined,
    %% The lease on the node that sends the loss notice; undefined while a claim is scheduled.
    lease = undefined :: {node(), paxos_kv_lease:lease()} | undefined,
    %% The earliest time of the next claim.
    next_claim = 0 :: paxos_kv_retry:deadline(),
    %% The worker that runs a claim, and whether a loss notice has arrived since it started.
    worker :: paxos_kv_reload:worker() | undefined,
    notified = false :: boolean(),
    %% The processes that have called confirm/1, and those whose call precedes the running claim.
    to_confirm = [] :: [pid()],
    confirming = [] :: [pid()]
}).

%% @doc Registers Pid under Name, unless the name is taken. The registration runs on the node of Pid
%% if possible, so that the name does not depend on the calling node.
-spec register(term(), pid(), timeout()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid, Timeout) when is_pid(Pid) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    Half =
        if
            Timeout =:= infinity ->
                infinity;
            true ->
                paxos_kv_retry:left(Deadline) div 2
        end,
    case node(Pid) =/= node() andalso
             paxos_kv_search:connect(node(Pid), Half) andalso
             register_remotely(Name, Pid, Deadline) of
        Result when Result =:= false; Result =:= {error, not_started} ->
            register_locally(Name, Pid, Deadline);
        Result ->
            Result
    end.

register_remotely(Name, Pid, Deadline) ->
    try
        call_register(Name, Pid, Deadline)
    catch
        %% A paused node runs the request when it resumes.
        error:{erpc, Reason} when Reason =:= timeout; Reason =:= noconnection ->
            {error, indeterminate};
        %% The node of Pid is no BEAM, or lacks this application.
        error:{erpc, _} ->
            {error, not_started};
        error:{exception, undef, _} ->
            {error, not_started};
        _:_ ->
            {error, indeterminate}
    end.

call_register(Name, Pid, Deadline) ->
    Cluster = cluster(Deadline),
    Wait = paxos_kv_retry:left(if
                                   Deadline =:= infinity ->
                                       infinity;
                                   true ->
                                       Deadline + ?REPLY_MARGIN
                               end),
    Arguments = [Name, Pid, paxos_kv_retry:left(Deadline)],
    try
        erpc:call(node(Pid), ?MODULE, register_in, [Cluster | Arguments], Wait)
    catch
        error:{exception, undef, _} ->
            erpc:call(node(Pid), ?MODULE, register, Arguments, Wait) % a client of release 0.7
    end.

%% @doc Registers a local process for a caller on another node, unless the two clients use different
%% clusters. The caller then registers it, as if this node lacked the application.
-spec register_in(paxos_kv_pin:id() | none | not_started, term(), pid(), timeout()) ->
    ok | {error, {taken, pid()} | paxos_kv:reason()}.
register_in(Cluster, Name, Pid, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    case Cluster =:= not_started orelse is_binary(Cluster) andalso Cluster =:= cluster(Deadline) of
        true ->
            register_locally(Name, Pid, Deadline);
        false ->
            {error, not_started}
    end.

%% Returns the client's cluster. Before the first request, that needs a search.
cluster(Deadline) ->
    case paxos_kv_pin:cluster() =:= none andalso
             paxos_kv_finder:find(undefined, once, paxos_kv_retry:left(Deadline)) of
        {error, not_started} ->
            not_started;
        _ ->
            paxos_kv_pin:cluster()
    end.

register_locally(Name, Pid, Deadline) ->
    case start(Name, Pid, Deadline) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

%% @doc Registers Pid under Name with a registration on this node, and returns the registration.
-spec start(term(), pid(), paxos_kv_retry:deadline()) ->
    {ok, pid()} | {error, {taken, pid()} | paxos_kv:reason()}.
start(Name, Pid, Deadline) ->
    try
        gen_server:call(element(2, supervisor:start_child(paxos_kv_registrations, [Name, Pid])),
                        {register, Deadline}, infinity)
    catch
        %% A registration exits when its process does.
        exit:_ ->
            {error,
             case whereis(paxos_kv_registrations) of
                 undefined ->
                     not_started;
                 _ ->
                     invalid_value
             end}
    end.

%% @doc Unregisters a name. The request names the stopped registration, so a delayed attempt is
%% harmless. Only the store can stop a registration that this node cannot reach.
-spec unregister(term(), pid(), paxos_kv_retry:deadline()) ->
    ok | {error, paxos_kv:reason() | nodedown}.
unregister(Name, Registration, Deadline) ->
    {Kind, Wire} =
        case paxos_kv_sup:stop(Registration, shutdown, paxos_kv_retry:left(Deadline)) of
            ok ->
                {release, [{registration, Registration}]};
            {error, _} ->
                {unrepeatable, []}
        end,
    %% A separate process sends it, so that the caller's mailbox gets no late reply.
    erpc:receive_response(
      erpc:send_request(node(),
                        fun() -> request(Kind, {unregister, Name, Wire}, Deadline, undefined) end)).

%% @doc Makes a registration claim its name again. The caller receives
%% {paxos_kv_registration, Registration, Rev} when a claim that began after this call has succeeded.
-spec confirm(pid()) -> ok.
confirm(Registration) ->
    gen_server:cast(Registration, {confirm, self()}).

request(Kind, Request, Deadline, Lost) ->
    paxos_kv_holder:request(
      Kind,
      Request,
      (paxos_kv_options:default([], Deadline))#{silence := ?SILENCE_TIMEOUT, lost => Lost}).

%% The supervisor does not wait for the start: it would scan its mailbox, which may have thousands
%% of requests.
-spec start_link(term(), pid()) -> {ok, pid()}.
start_link(Name, Pid) ->
    {ok, proc_lib:spawn_link(?MODULE, init, [#state{name = Name, pid = Pid}])}.

%% The process does not trap exits, so that it can be stopped while it waits for the store.
-spec init(#state{}) -> no_return().
init(#state{pid = Pid} = S) ->
    gen_server:enter_loop(?MODULE, [], S#state{process = erlang:monitor(process, Pid)}).

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {stop, normal, #state{}}.
handle_call({register, Deadline}, From, S) ->
    case claim(S, {register, self()}, Deadline, undefined) of
        {ok, #{node := Node, lease := Lease}} ->
            {reply, {ok, self()}, claimed(Node, Lease, S)};
        {error, _} = Error ->
            gen_server:reply(From, Error),
            give_up(S)
    end;
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({confirm, Pid}, #state{to_confirm = Pids} = S) ->
    Asked = S#state{to_confirm = [Pid | Pids]},
    case S#state.lease of
        undefined ->
            {noreply, Asked};
        _ ->
            schedule_claim(undefined, Asked#state{next_claim = paxos_kv_retry:deadline(0)})
    end;
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
%% The node of the process has disconnected, but the process may still be running.
handle_info({'DOWN', Ref, process, _, noconnection}, #state{process = Ref} = S) ->
    _ = erlang:send_after(retry_interval(S), self(), monitor),
    {noreply, S#state{process = undefined}};
handle_info(monitor, S) ->
    {noreply, S#state{process = erlang:monitor(process, S#state.pid)}};
handle_info({'DOWN', Ref, process, _, _}, #state{process = Ref} = S) ->
    {stop, normal, S};
handle_info({'DOWN', Ref, process, _, _}, #state{lease = {Node, {Ref, _}}} = S) ->
    schedule_claim(Node, S);
handle_info({paxos_kv, _, {lost, _, _, _}}, #state{lease = {_, _}} = S) ->
    schedule_claim(undefined, S);
handle_info({paxos_kv, _, {lost, _, _, _}}, S) ->
    {noreply, S#state{notified = true}};
handle_info({claim, Lost}, #state{worker = undefined} = S) ->
    {Type, Deadline} = {{reclaim, self()}, paxos_kv_retry:deadline(?CLAIM_TIMEOUT)},
    Worker = paxos_kv_reload:start_worker(fun() -> claim(S, Type, Deadline, Lost) end),
    Confirming = S#state.to_confirm ++ S#state.confirming,
    {noreply, S#state{worker = Worker, notified = false, to_confirm = [], confirming = Confirming}};
handle_info({'DOWN', Ref, process, _, Exit}, #state{worker = {_, Ref}} = S) ->
    on_reclaim(Exit, S#state{worker = undefined});
handle_info(_, S) ->
    {noreply, S}.

on_reclaim({done, {ok, #{what := {lost, _, Rev}, node := Node, lease := Lease}}}, S) ->
    _ = [Pid ! {?MODULE, self(), Rev} || Pid <- S#state.confirming],
    Claimed = claimed(Node, paxos_kv_lease:share(Lease), S#state{confirming = []}),
    case S#state.notified orelse S#state.to_confirm =/= [] of
        true ->
            schedule_claim(undefined, Claimed);
        false ->
            {noreply, Claimed}
    end;
on_reclaim({done, {error, {taken, Pid}}}, #state{pid = Pid} = S) ->
    give_up(S); % another registration has the name for this process
on_reclaim({done, {error, {taken, Other}}}, S) ->
    terminate_on_conflict(Other, S),
    give_up(S);
on_reclaim({done, {error, erased}}, S) ->
    terminate_on_conflict(undefined, S),
    give_up(S);
on_reclaim({done, {error, unregistered}}, S) ->
    give_up(S);
on_reclaim({done, {error, invalid_value}}, S) ->
    await_process(unreachable(S)); % the store cannot reach it
on_reclaim(_, S) ->
    schedule_claim(undefined, S#state{next_claim = paxos_kv_retry:deadline(?RETRY_INTERVAL)}).

claimed(Node, Lease, S) ->
    S#state{lease = {Node, Lease},
            next_claim = paxos_kv_retry:deadline(?RETRY_INTERVAL),
            unreachable_since = undefined}.

unreachable(#state{unreachable_since = undefined} = S) ->
    S#state{unreachable_since = erlang:monotonic_time(millisecond)};
unreachable(S) ->
    S.

unreachable_for(#state{unreachable_since = undefined}) ->
    0;
unreachable_for(#state{unreachable_since = Since}) ->
    erlang:monotonic_time(millisecond) - Since.

%% The interval grows, because most unreachable nodes never return.
retry_interval(S) ->
    ?RETRY_INTERVAL + unreachable_for(S) div 200.

%% Schedules the next claim for an unreachable process. It gives up only on one on another node.
await_process(#state{pid = Pid} = S) ->
    case node(Pid) =/= node() andalso unreachable_for(S) > ?MAX_UNREACHABLE of
        true ->
            give_up(S);
        false ->
            NextClaim = paxos_kv_retry:deadline(retry_interval(S)),
            schedule_claim(undefined, S#state{next_claim = NextClaim})
    end.

schedule_claim(Lost, #state{lease = Source} = S) ->
    _ = [paxos_kv_lease:leave(Lease) || {_, Lease} <- [Source]],
    _ = erlang:send_after(paxos_kv_retry:left(S#state.next_claim), self(), {claim, Lost}),
    {noreply, S#state{lease = undefined}}.

%% A delayed attempt to register could return the name after another process has had it, so
%% paxos_kv_retry fences it. A delayed attempt to reclaim is harmless.
claim(#state{name = Name, pid = Pid}, {Type, Registration}, Deadline, Lost) ->
    {Kind, Options} =
        case Type of
            register ->
                {register, [{registration, Registration}]};
            reclaim ->
                {query, [{registration, Registration}, reclaim]}
        end,
    Claim = fun() -> request(Kind, {register, Name, Pid, Options}, Deadline, Lost) end,
    %% The store checks a process on another node.
    case node(Pid) =/= node() orelse is_process_alive(Pid) of
        true ->
            throttled(Claim, Deadline);
        false ->
            {error, invalid_value}
    end.

%% Limits the concurrent claims, or else those of a starting node would time out behind each other.
%% Above the limit, a claim waits for the one that began MAX_CONCURRENT tickets earlier, whose
%% process replies to a call or exits when it is done.
throttled(Claim, Deadline) ->
    Ticket = ets:update_counter(?MODULE, tickets, 1, {tickets, 0}),
    true = ets:insert(?MODULE, {Ticket, self()}),
    Ahead = [Pid || ets:info(?MODULE, size) > ?MAX_CONCURRENT,
                    {_, Pid} <- ets:lookup(?MODULE, Ticket - ?MAX_CONCURRENT)],
    _ = [gen_server:receive_response(gen_server:send_request(Pid, done),
                                     paxos_kv_retry:left(Deadline))
         || Pid <- Ahead],
    try Ahead =:= [] orelse paxos_kv_retry:pause(0, Deadline) of
        true ->
            Claim();
        false ->
            {error, timeout}
    after
        %% A stopped registration leaves its row.
        [ets:delete(?MODULE, T) || T <- [Ticket, Ticket - ?MAX_CONCURRENT]]
    end.

%% The name of a process on another node is not tied to this one, so an earlier attempt has to be
%% undone.
give_up(#state{name = Name, pid = Pid} = S) ->
    _ = node(Pid) =:= node() orelse
            request(release, {unregister, Name, [{registration, self()}]}, infinity, undefined),
    {stop, normal, S}.

%% Terminates the named process, because Other has taken its name. Other is undefined if the name is
%% free, but another process may have had it.
terminate_on_conflict(Other, #state{name = Name, pid = Pid}) ->
    Cause =
        case Other of
            undefined ->
                "the store cannot show that no other process has had it since";
            _ ->
                io_lib:format("~p has registered it since", [Other])
        end,
    ?LOG_WARNING("paxos_kv: terminating ~p: its name ~0tp was erased, and ~ts", [Pid, Name, Cause]),
    paxos_kv_telemetry:event([name, conflict], #{}, #{name => Name, pid => Pid, other => Other}),
    paxos_kv_reaper:shut_down(Pid, {name_conflict, Name, Other}, ?SHUTDOWN_TIMEOUT).

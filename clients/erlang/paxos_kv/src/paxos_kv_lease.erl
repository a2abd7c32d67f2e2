%% @private Monitors and pings one server of a store node, on behalf of all local processes that
%% rely on its notifications. It exits when the server is down or the node stops responding.
%%
%% A loss notice does not arrive if this node is partitioned. So the reply to a ping acts as a lease
%% for 0.3 of the silence timeout, counted from when the ping was sent. The members wait longer
%% before they erase a key: see docs/reference/timeouts.md#failure-timing. The holders themselves
%% have no timer, and no remote monitor, which could block them: see paxos_kv_call.
-module(paxos_kv_lease).

-behaviour(gen_server).

-export([duration/1,
         join/3,
         share/1,
         leave/1,
         renewed_at/1,
         start_link/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-export_type([lease/0]).

%% The caller's monitor, the process, and the send time of the last ping that got a reply.
-type lease() :: {reference(), {pid(), atomics:atomics_ref()}}.
-type id() :: {Server :: {atom(), node()}, FailoverTimeout :: pos_integer()}.

%% The number of consecutive pings without a user after which the process exits.
-define(MAX_IDLE_PINGS, 40).

-record(state, {
    id :: id(),
    clock :: atomics:atomics_ref(),
    %% The send times of the pings that await a reply.
    pings = #{} :: #{reference() => integer()},
    idle_pings = 0 :: non_neg_integer()
}).

%% @doc Returns how long the reply to a ping is valid for a call, in milliseconds.
-spec duration(paxos_kv_options:call()) -> pos_integer().
duration(#{silence := Silence}) ->
    Silence * 3 div 10.

%% @doc Monitors the lease on a server. The reason of the DOWN is shutdown if the application stops.
-spec join({atom(), node()}, pos_integer(), timeout()) ->
    {ok, lease()} | {error, no_node | not_started}.
join(Server, FailoverTimeout, Timeout) ->
    Id = {Server, FailoverTimeout},
    try
        {Pid, Clock} =
            case ets:lookup(?MODULE, Id) of
                [{_, Running, Shared}] ->
                    {Running, Shared};
                [] ->
                    gen_server:call(paxos_kv_sup:ensure_child(Id, ?MODULE), join, Timeout)
            end,
        {ok, {erlang:monitor(process, Pid), {Pid, Clock}}}
    catch
        error:badarg ->
            {error, not_started};
        exit:_ ->
            {error, no_node}
    end.

%% @doc Joins a lease that another process has joined.
-spec share(lease()) -> lease().
share({_, {Pid, _} = Shared}) ->
    {erlang:monitor(process, Pid), Shared}.

%% @doc Removes the monitor, and returns the result of renewed_at/1.
-spec leave(lease()) -> integer().
leave({Ref, {_, Clock}} = Lease) ->
    %% A process that was killed has left its row.
    _ = erlang:demonitor(Ref, [flush, info]) orelse
            try
                ets:match_delete(?MODULE, {'_', '_', Clock})
            catch
                error:badarg -> true % the table has gone with its owner
            end,
    renewed_at(Lease).

%% @doc Returns when the lease was last renewed, in monotonic milliseconds.
-spec renewed_at(lease()) -> integer().
renewed_at({_, {_, Clock}}) ->
    atomics:get(Clock, 1).

-spec start_link(id()) -> {ok, pid()}.
start_link(Id) ->
    {ok, proc_lib:spawn_link(?MODULE, init, [Id])}.

%% The supervisor does not wait for the start, because the monitor can block. The priority keeps
%% the pings on time while thousands of other processes are runnable.
-spec init(id()) -> no_return().
init({Server, _} = Id) ->
    _ = process_flag(priority, high),
    _ = erlang:monitor(process, Server),
    Clock = atomics:new(1, []),
    ok = atomics:put(Clock, 1, paxos_kv_retry:deadline(0)),
    true = ets:insert(?MODULE, {Id, self(), Clock}),
    gen_server:enter_loop(?MODULE, [], schedule_tick(#state{id = Id, clock = Clock})).

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(join, _, S) ->
    {reply, {self(), S#state.clock}, S#state{idle_pings = 0}};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_info(tick, S) ->
    case time_left(S) > 0 andalso S#state.idle_pings < ?MAX_IDLE_PINGS of
        true ->
            {noreply, schedule_tick(ping(count_idle(S)))};
        false ->
            stop(normal, S)
    end;
%% The reply queues behind a DOWN that arrived first, so it cannot renew the lease on a dead server.
handle_info({Tag, pong}, #state{pings = Pings} = S) when is_map_key(Tag, Pings) ->
    SentAt = map_get(Tag, Pings),
    ok = atomics:put(S#state.clock, 1, SentAt),
    {noreply, S#state{pings = maps:filter(fun(_, At) -> At > SentAt end, Pings)}};
handle_info({'DOWN', _, _, _, noproc}, S) ->
    stop({shutdown, noproc}, S);
handle_info({'DOWN', _, _, _, _}, S) ->
    stop(normal, S);
handle_info(_, S) ->
    {noreply, S}.

stop(Reason, S) ->
    true = ets:delete(?MODULE, S#state.id),
    {stop, Reason, S}.

time_left(#state{id = {_, FailoverTimeout}, clock = Clock}) ->
    paxos_kv_retry:left(atomics:get(Clock, 1) + FailoverTimeout).

schedule_tick(#state{id = {_, FailoverTimeout}} = S) ->
    _ = erlang:send_after(min(FailoverTimeout div 3, time_left(S)), self(), tick),
    S.

ping(#state{id = {{_, Node}, _}, pings = Pings} = S) ->
    {Tag, SentAt} = {make_ref(), paxos_kv_retry:deadline(0)},
    _ = paxos_kv_call:send({'PaxosKV.Cluster', Node}, Tag, ping),
    S#state{pings = Pings#{Tag => SentAt}}.

count_idle(S) ->
    case process_info(self(), monitored_by) of
        {_, []} ->
            S#state{idle_pings = S#state.idle_pings + 1};
        _ ->
            S#state{idle_pings = 0}
    end.

%% @private Serves one watch for a local process. It forwards events from a store node, and fails over
%% to another node. A loss watch that finds none before its lease expires reports the loss: see
%% paxos_kv_lease.
%%
%% A node that does not reply may only be slow, and send more events later. Its events therefore pass
%% through a relay process, which is killed on failover.
-module(paxos_kv_watcher).

-behaviour(gen_server).

-export([start/2, start/3, stop/1, server/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

%% The request to the store, without the subscriber.
-type what() :: {watch} | {watch, paxos_kv:key()} | {lost, paxos_kv:key(), paxos_kv:rev()}.

%% The timeout of a request to a store node, in milliseconds.
-define(REQUEST_TIMEOUT, 1000).
%% The delay before the next attempt to subscribe, in milliseconds.
-define(RETRY_DELAY, 50).

-record(state, {
    owner :: pid(),
    what :: what(),
    %% Its field lost is the node that was tried last.
    call :: paxos_kv_options:call(),
    %% The relay of the events, and the lease on their node.
    source = undefined :: {pid(), paxos_kv_lease:lease()} | undefined,
    %% When the last lease was renewed, in monotonic milliseconds.
    confirmed_at :: integer()
}).

%% @doc Starts a watch for the caller.
-spec start(what(), paxos_kv:options()) -> {ok, pid()} | {error, paxos_kv:reason()}.
start(What, Options) ->
    Kind = case What of {lost, _, _} -> lost; _ -> watch end,
    paxos_kv_options:with(Kind, Options, fun(Call) -> start(What, Call, paxos_kv_retry:deadline(0)) end).

%% @doc Starts a watch whose lease was last renewed at ConfirmedAt.
-spec start(what(), paxos_kv_options:call(), integer()) -> {ok, pid()} | {error, paxos_kv:reason()}.
start(What, Call, ConfirmedAt) ->
    case gen_server:start(?MODULE, #state{owner = self(), what = What, call = Call, confirmed_at = ConfirmedAt}, []) of
        {ok, Pid} -> {ok, Pid};
        {error, {shutdown, Reason}} -> {error, Reason};
        _ -> {error, closed}
    end.

%% @doc Stops a watch, and flushes its messages from the caller's mailbox.
-spec stop(pid()) -> ok.
stop(Pid) ->
    Ref = erlang:monitor(process, Pid),
    Pid ! stop,
    %% The watcher exits in time, unless it is suspended or Pid is not a watcher.
    receive {'DOWN', Ref, process, _, _} -> ok
    after 5 * ?REQUEST_TIMEOUT -> true = erlang:demonitor(Ref, [flush])
    end,
    flush(Pid).

flush(Pid) -> receive {paxos_kv, Pid, _} -> flush(Pid) after 0 -> ok end.

%% @doc Returns the name of the learner of the bucket in the options.
-spec server([term()]) -> atom().
server(Options) ->
    Bucket = proplists:get_value(bucket, Options, 'PaxosKV'),
    binary_to_atom(<<(if is_atom(Bucket) -> atom_to_binary(Bucket); true -> Bucket end)/binary, ".Learner">>).

-spec init(#state{}) -> {ok, #state{}} | {stop, term()}.
init(#state{owner = Owner, call = #{timeout := Timeout}} = S) ->
    process_flag(trap_exit, true),
    _ = erlang:monitor(process, Owner),
    open(S, paxos_kv_retry:deadline(Timeout)).

open(#state{owner = Owner} = S, Deadline) ->
    case subscribe(S) of
        {ok, Next} -> {ok, Next};
        {Reason, _} when Reason =:= too_large; Reason =:= not_started; not is_atom(Reason) -> {stop, {shutdown, Reason}};
        {Reason, Next} ->
            case {lease_left(S), paxos_kv_retry:left(Deadline)} of
                {0, _} -> {stop, {shutdown, no_node}};
                {_, Left} when Left =< ?RETRY_DELAY -> {stop, {shutdown, Reason}};
                _ -> receive {'DOWN', _, process, Owner, _} -> {stop, normal} after retry_delay(S) -> open(Next, Deadline) end
            end
    end.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info({Relay, {paxos_kv, _, Event}}, #state{source = {Relay, _}} = S) ->
    case Event of
        closed -> fail_over(S);
        {lost, _, _, closed} -> fail_over(S);
        {lost, _, _, _} -> {stop, normal, notify(Event, S)};
        _ -> {noreply, notify(Event, S)}
    end;
handle_info({'DOWN', Ref, process, _, shutdown}, #state{source = {_, {Ref, _}}} = S) -> finish(closed, S);
handle_info({'DOWN', Ref, process, _, _}, #state{source = {_, {Ref, _}}} = S) -> fail_over(S);
%% The relay is killed when this module is reloaded twice, which purges the code that it runs.
handle_info({'EXIT', Relay, _}, #state{source = {Relay, _}} = S) -> fail_over(S);
handle_info({'DOWN', _, process, Owner, _}, #state{owner = Owner} = S) -> {stop, normal, S};
handle_info(stop, S) -> {stop, normal, S};
handle_info(subscribe, S) ->
    case {subscribe(S), lease_left(S)} of
        {{ok, Next}, _} -> {noreply, notify_scoped(missed, Next)};
        {{not_started, _}, _} -> finish(closed, S);
        {_, 0} -> finish(no_node, S);
        {{_, Next}, _} ->
            _ = erlang:send_after(retry_delay(S), self(), subscribe),
            {noreply, Next}
    end;
handle_info(_, S) -> {noreply, S}.

-spec terminate(term(), #state{}) -> term().
terminate(_, #state{source = Source}) -> Source =:= undefined orelse unsubscribe(Source).

fail_over(#state{source = Source} = S) ->
    handle_info(subscribe, notify_scoped(behind, S#state{source = undefined, confirmed_at = unsubscribe(Source)})).

finish(Reason, #state{what = {lost, Key, Rev}} = S) -> {stop, normal, notify({lost, Key, Rev, Reason}, S)};
finish(_, S) -> {stop, normal, notify(closed, S)}.

%% Makes one attempt to subscribe, and returns ok or the reason of the failure.
subscribe(#state{call = Call} = S) ->
    case paxos_kv_finder:find(Call#{no_quorum := return}, timeout(S)) of
        {ok, Node} -> subscribe({server(maps:get(wire, Call)), Node}, S#state{call = Call#{lost => Node}});
        {error, Reason} -> {Reason, S}
    end.

subscribe({_, Node} = Server, #state{what = What, call = Call} = S) ->
    %% A loss watch fails over after half of its lease, which leaves time to reach another node.
    FailoverTimeout = paxos_kv_lease:duration(Call) div case What of {lost, _, _} -> 2; _ -> 1 end,
    case paxos_kv_lease:join(Server, FailoverTimeout, timeout(S)) of
        {ok, {Ref, _} = Lease} ->
            Self = self(),
            Relay = spawn_link(fun() -> relay(Self) end),
            case reason(paxos_kv_call:call(Server, erlang:insert_element(2, What, Relay), {Ref, none}, timeout(S)), Node, Relay, S) of
                ok -> {ok, S#state{source = {Relay, Lease}}};
                Reason ->
                    _ = unsubscribe({Relay, Lease}),
                    {Reason, S}
            end;
        {error, not_started} -> {not_started, S};
        {error, no_node} -> {reason(unsent, Node, none, S), S}
    end.

%% The node sends a loss notice before its reply if the members did not confirm this node. The notice
%% is forwarded before start/2 returns, so that the caller can check for it.
reason({reply, ok}, _, Relay, #state{what = {lost, _, _}} = S) ->
    Relay ! flushed,
    receive
        {Relay, {paxos_kv, _, {lost, _, _, closed}}} -> closed;
        {Relay, {paxos_kv, _, {lost, _, _, _} = Lost}} -> self() ! stop, _ = notify(Lost, S), ok;
        {Relay, flushed} -> ok
    after timeout(S) -> timeout
    end;
reason({reply, ok}, _, _, _) -> ok;
reason({reply, {error, Reason}}, _, _, _) -> Reason;
reason(unsent, Node, _, _) ->
    case paxos_kv_call:is_connected(Node) of true -> unknown_bucket; false -> no_node end;
reason(_, _, _, _) -> timeout.

relay(To) -> receive Message -> To ! {self(), Message}, relay(To) end.

%% Kills the relay, which the store node monitors, and returns when the lease was last renewed.
unsubscribe({Relay, Lease}) ->
    true = unlink(Relay),
    true = exit(Relay, kill),
    paxos_kv_lease:leave(Lease).

timeout(S) -> min(?REQUEST_TIMEOUT, lease_left(S)).
retry_delay(S) -> min(?RETRY_DELAY, lease_left(S)).

lease_left(#state{what = {lost, _, _}, confirmed_at = At, call = Call}) -> paxos_kv_retry:left(At + paxos_kv_lease:duration(Call));
lease_left(_) -> infinity.

notify_scoped(Event, #state{what = {watch}} = S) -> notify(Event, S);
notify_scoped(Event, #state{what = {watch, Key}} = S) -> notify({Event, Key}, S);
notify_scoped(_, S) -> S.

notify(Event, #state{owner = Owner} = S) ->
    Owner ! {paxos_kv, self(), Event},
    S.

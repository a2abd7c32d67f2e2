%% @private Serves one watch for a local process. It forwards events from a store node, and fails over
%% to another node.
%%
%% == Loss detection ==
%%
%% The store node replies to a lost request once enough members have confirmed this node, and sends a
%% loss notice when too few do. That notice does not arrive if this node is partitioned, so this
%% process also pings the store node. A reply acts as a lease for 0.3 of the silence timeout, counted
%% from when the ping was sent. The members wait longer than both periods before they erase the key:
%% see docs/erasure.md.
%%
%% A node that does not reply may only be slow, and send more events later. Its events therefore pass
%% through a relay process, which is killed on failover. The relay also monitors the server, because
%% that can block: see paxos_kv_call.
-module(paxos_kv_watcher).

-behaviour(gen_server).

-export([start_supervisor/0, start/2, stop/1]).
-export([start_link/3, init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([what/0]).

-type what() :: watch | {watch, paxos_kv:key()} | {lost, paxos_kv:key(), paxos_kv:rev()}.

%% The timeout of a request to a store node, in milliseconds.
-define(REQUEST_TIMEOUT, 1000).
%% The delay before the next attempt to start the watch, in milliseconds.
-define(RETRY_DELAY, 50).
%% The minimum interval between pings, and the timeout of a ping, in milliseconds.
-define(PING_INTERVAL, 300).

-record(state, {
    owner :: pid(),
    what :: what(),
    server :: atom(),
    at :: node() | undefined,
    %% The process that waits for the start of the watch.
    caller :: {pid(), reference(), paxos_kv_retry:deadline()} | undefined,
    %% The node that sends the events, and their relay process.
    node = undefined :: {node(), pid()} | undefined,
    lost = undefined :: node() | undefined,
    %% The send time of the last ping that got a reply, and how long a reply is valid, in
    %% milliseconds.
    confirmed_at :: integer(),
    lease :: pos_integer()
}).

%% @doc Starts the supervisor of this node's watchers.
-spec start_supervisor() -> {ok, pid()} | {error, term()}.
start_supervisor() -> supervisor:start_link({local, paxos_kv_watchers}, paxos_kv_sup, watchers).

%% @doc Starts a watch for the caller.
-spec start(what(), paxos_kv:options()) -> {ok, pid()} | {error, paxos_kv:reason()}.
start(What, Options) ->
    case paxos_kv_options:read(kind(What), Options) of
        {error, _} = Error -> Error;
        {ok, Call} ->
            Tag = make_ref(),
            try supervisor:start_child(paxos_kv_watchers, [self(), Tag, Call#{what => What}]) of
                {ok, Pid} -> await_start(Pid, Tag)
            catch
                exit:_ -> {error, not_started}
            end
    end.

kind({lost, _, _}) -> lost;
kind(_) -> watch.

await_start(Pid, Tag) ->
    Ref = erlang:monitor(process, Pid),
    receive
        {Tag, Result} ->
            true = erlang:demonitor(Ref, [flush]),
            Result;
        {'DOWN', Ref, process, _, _} -> {error, not_started}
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

flush(Pid) ->
    receive {paxos_kv, Pid, _} -> flush(Pid)
    after 0 -> ok
    end.

-spec start_link(pid(), reference(), map()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Owner, Tag, Call) -> gen_server:start_link(?MODULE, {Owner, Tag, Call}, []).

-spec init({pid(), reference(), map()}) -> {ok, #state{}, {continue, connect}}.
init({Owner, Tag, #{what := What, at := At, timeout := Timeout, wire := Wire}}) ->
    process_flag(trap_exit, true),
    _ = erlang:monitor(process, Owner),
    #{bucket := Bucket, silence := Silence} = maps:merge(#{bucket => 'PaxosKV', silence => 5000}, maps:from_list(Wire)),
    {ok, schedule_ping(#state{owner = Owner, what = What, server = server(Bucket), at = At,
                              confirmed_at = now_ms(), lease = Silence * 3 div 10,
                              caller = {Owner, Tag, paxos_kv_retry:deadline(Timeout)}}), {continue, connect}}.

schedule_ping(#state{lease = Lease} = S) ->
    _ = erlang:send_after(max(?PING_INTERVAL, Lease div 5), self(), beat),
    S.

server(Bucket) when is_atom(Bucket) -> server(atom_to_list(Bucket));
server(Bucket) -> binary_to_atom(unicode:characters_to_binary([Bucket, ".Learner"])).

-spec handle_continue(connect, #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_continue(connect, S) -> connect(S).

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info({Relay, {paxos_kv, _, Event}}, #state{node = {_, Relay}} = S) ->
    on_event(Event, S);
handle_info({Relay, {'DOWN', _, process, _, _}}, #state{node = {_, Relay}} = S) ->
    connect(leave_node(S));
%% The relay is killed when this module is reloaded twice, which purges the code that it runs.
handle_info({'EXIT', Relay, _}, #state{node = {_, Relay}} = S) ->
    connect(leave_node(S));
handle_info({'DOWN', _, process, Owner, _}, #state{owner = Owner} = S) ->
    {stop, normal, S};
handle_info(stop, S) ->
    {stop, normal, S};
handle_info(connect, #state{node = undefined} = S) ->
    connect(S);
handle_info(beat, S) -> ping_node(schedule_ping(S));
handle_info(_, S) ->
    {noreply, S}.

%% Handles an event from the store. closed is ignored, because the server's monitor triggers the
%% failover.
on_event(closed, S) -> {noreply, S};
on_event({lost, _, _, closed}, S) -> {noreply, S};
on_event({lost, _, _, _} = Lost, S) ->
    notify(Lost, S),
    {stop, normal, S};
on_event(Event, S) ->
    notify(Event, S),
    {noreply, S}.

%% Notifies the watching process when the application stops.
-spec terminate(term(), #state{}) -> ok.
terminate(normal, _) -> ok;
terminate(_, #state{what = {lost, Key, Rev}} = S) -> notify({lost, Key, Rev, closed}, S);
terminate(_, S) -> notify(closed, S).

%% Starts the watch on a store node, or schedules a retry.
connect(S) ->
    Wait = min(?REQUEST_TIMEOUT, lease_left(S)),
    case node_for(S, Wait) of
        {ok, Node} -> subscribe(Node, Wait, S);
        {error, Reason} -> retry(Reason, S)
    end.

node_for(#state{at = undefined, lost = Lost}, Wait) -> paxos_kv_finder:find(Lost, once, Wait);
node_for(#state{at = Node}, Wait) ->
    case paxos_kv_search:connect(Node, Wait) of
        true -> {ok, Node};
        false -> {error, no_node}
    end.

subscribe(Node, Wait, #state{server = Server} = S) ->
    Self = self(),
    Relay = spawn_link(fun() ->
        _ = erlang:monitor(process, {Server, Node}),
        Self ! {self(), monitors},
        relay(Self)
    end),
    SentAt = now_ms(),
    Subscribing = S#state{node = {Node, Relay}},
    Answer = receive {Relay, monitors} -> paxos_kv_call:request({Server, Node}, request(S#state.what, Relay), Wait)
    after Wait -> unknown
    end,
    case Answer of
        {reply, ok} -> accepted(early_loss(S#state.what, Relay, Wait), SentAt, Subscribing);
        _ -> refused(Answer, Node, stop_relay(Subscribing))
    end.

%% A loss is forwarded before start/2 returns, so that the caller can check for it.
accepted(none, SentAt, S) -> {noreply, on_started(S#state{lost = undefined, confirmed_at = SentAt})};
accepted({lost, _, _, closed}, _, #state{node = {Node, _}} = S) -> refused({reply, {error, closed}}, Node, stop_relay(S));
accepted(Lost, _, S) ->
    notify(Lost, S),
    {stop, normal, on_started(S)}.

%% Returns the loss notice that the node sent before its reply, if the members did not confirm this
%% node.
-spec early_loss(what(), pid(), timeout()) -> none | {lost, paxos_kv:key(), paxos_kv:rev(), term()}.
early_loss({lost, _, _}, Relay, Wait) ->
    Relay ! flushed,
    receive
        {Relay, {paxos_kv, _, {lost, _, _, _} = Lost}} -> Lost;
        {Relay, flushed} -> none
    after Wait -> none
    end;
early_loss(_, _, _) -> none.

relay(To) ->
    receive Message ->
        To ! {self(), Message},
        relay(To)
    end.

request(watch, Relay) -> {watch, Relay};
request({watch, Key}, Relay) -> {watch, Relay, Key};
request({lost, Key, Rev}, Relay) -> {lost, Relay, Key, Rev}.

%% Kills the relay. The store node monitors it and stops sending events.
stop_relay(#state{node = {Node, Relay}} = S) ->
    true = unlink(Relay),
    true = exit(Relay, kill),
    S#state{node = undefined, lost = Node}.

leave_node(S) ->
    notify(scoped_event(behind, S), S),
    stop_relay(S).

%% Replies to the caller of start/2. After a failover it sends missed instead, because events may have
%% been dropped in between.
on_started(#state{caller = {Caller, Tag, _}} = S) ->
    Caller ! {Tag, {ok, self()}},
    S#state{caller = undefined};
on_started(S) ->
    notify(scoped_event(missed, S), S),
    S.

refused({reply, {error, {bad_request, _} = Reason}}, _, #state{caller = {_, _, _}} = S) -> failed(Reason, S);
refused({reply, {error, too_large}}, _, #state{caller = {_, _, _}} = S) -> failed(too_large, S);
refused({reply, {error, Reason}}, _, S) -> retry(Reason, S);
refused(unsent, Node, S) ->
    case lists:member(Node, [node() | nodes(connected)]) of
        true -> retry(unknown_bucket, S);
        false -> retry(no_node, S)
    end;
refused(_, _, S) -> retry(timeout, S).

retry(Reason, #state{caller = {_, _, Deadline}} = S) ->
    case paxos_kv_retry:left(Deadline) of
        Left when Left > ?RETRY_DELAY -> schedule_connect(S);
        _ -> failed(Reason, S)
    end;
retry(_, S) -> schedule_connect(S).

schedule_connect(S) ->
    _ = erlang:send_after(?RETRY_DELAY, self(), connect),
    expire(S).

failed(Reason, #state{caller = {Caller, Tag, _}} = S) ->
    Caller ! {Tag, {error, Reason}},
    {stop, normal, S}.

%% Pings the node, and fails over if it stops responding. A loss watch fails over after half of its
%% lease, which leaves time to reach another node.
ping_node(#state{node = {Node, _}} = S) ->
    case paxos_kv_ping:last_reply(Node, min(?PING_INTERVAL, lease_left(S))) of
        SentAt when is_integer(SentAt) -> {noreply, S#state{confirmed_at = max(SentAt, S#state.confirmed_at)}};
        none ->
            case now_ms() - S#state.confirmed_at > failover_timeout(S) of
                true -> connect(leave_node(S));
                false -> expire(S)
            end
    end;
ping_node(S) -> expire(S).

failover_timeout(#state{what = {lost, _, _}, lease = Lease}) -> Lease div 2;
failover_timeout(#state{lease = Lease}) -> Lease.

%% Notifies the holder and stops if the lease of a loss watch has expired.
expire(#state{what = {lost, Key, Rev}, caller = Caller} = S) ->
    case lease_left(S) of
        0 when Caller =:= undefined ->
            notify({lost, Key, Rev, no_node}, S),
            {stop, normal, S};
        0 -> failed(no_node, S);
        _ -> {noreply, S}
    end;
expire(S) -> {noreply, S}.

%% Returns the remaining lease of a loss watch, in milliseconds.
lease_left(#state{what = {lost, _, _}, confirmed_at = SentAt, lease = Lease}) -> max(0, SentAt + Lease - now_ms());
lease_left(_) -> infinity.

now_ms() -> erlang:monotonic_time(millisecond).

scoped_event(What, #state{what = watch}) -> What;
scoped_event(What, #state{what = {watch, Key}}) -> {What, Key};
scoped_event(_, _) -> none.

notify(none, _) -> ok;
notify(Event, #state{owner = Owner}) ->
    Owner ! {paxos_kv, self(), Event},
    ok.

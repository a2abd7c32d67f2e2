%% @private Follows the hosts of one kind, moves the local entities that belong elsewhere, and
%% restarts the remembered entities that run nowhere. Each of these has a limit on its concurrency.
-module(paxos_kv_entity_balancer).

-behaviour(gen_server).

-export([start_link/1,
         restart/2,
         restart_by/2,
         drain/1,
         on_watch/3]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The maximum number of moves in progress.
-define(MAX_CONCURRENT, 128).
%% How long a move counts against that limit, in milliseconds. A longer one waits for its instance,
%% and must not keep the other entities from moving.
-define(SLOW_MOVE, 1000).
%% The delay after a failed watch, in milliseconds.
-define(RETRY_DELAY, 500).
%% The interval at which the watch's store node is compared with the selected one, in milliseconds.
-define(NODE_CHECK_INTERVAL, 1000).

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    host :: pid(),
    draining = false :: boolean(),
    watch :: pid() | undefined,
    %% The store node that was selected when the watch began.
    watched_node :: node() | undefined,
    members :: paxos_kv_entity_members:members(),
    %% The serving hosts in the last complete copy of the host keys.
    hosts = [] :: paxos_kv_entity_members:versions(),
    %% The slots that have to move, and the monitors and timers of those that are moving.
    to_move = [] :: [pid()],
    moving = #{} :: #{Monitor :: reference() => Timer :: reference()},
    restarts :: paxos_kv_entity_pool:pool()
}).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Starts a remembered entity on the host that it belongs on.
-spec restart(paxos_kv_entity_sup:kind(), binary()) -> ok.
restart(#{name := Name, table := Table}, Id) ->
    restart_by(Table, [{Id, {paxos_kv_entity_wakeup, start, [Name, Id]}}]).

%% @doc Queues tasks that each restart an entity.
-spec restart_by(paxos_kv_entity_table:table(), [{term(), paxos_kv_entity_pool:task()}]) -> ok.
restart_by(Table, Tasks) ->
    gen_server:cast(paxos_kv_entity_table:server(Table, balancer), {restart, Tasks}).

%% @doc Moves all local entities, even if there is no other host.
-spec drain(paxos_kv_entity_table:table()) -> ok.
drain(Table) ->
    gen_server:cast(paxos_kv_entity_table:server(Table, balancer), drain).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, balancer, self()),
    self() ! watch,
    self() ! check_node,
    {ok, #state{kind = Kind,
                host = whereis(Name),
                members = paxos_kv_entity_members:new(Name),
                restarts = paxos_kv_entity_pool:new()}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({restart, Tasks}, #state{restarts = Restarts} = S) ->
    {noreply, S#state{restarts = paxos_kv_entity_pool:add_all(Tasks, Restarts)}};
handle_cast(drain, S) ->
    {noreply, advance(plan_moves(S#state{draining = true}))};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(watch, S) ->
    watch(S);
handle_info(check_node, S) ->
    _ = erlang:send_after(?NODE_CHECK_INTERVAL, self(), check_node),
    follow_node(paxos_kv_finder:selected(), S);
%% All keys follow in any case, and a new watch may reach an upgraded node that selects them.
handle_info({paxos_kv, Watch, missed}, #state{watch = Watch} = S) ->
    ok = paxos_kv_watcher:stop(Watch),
    watch(S);
handle_info({paxos_kv, Watch, Event}, #state{watch = Watch} = S) ->
    case paxos_kv_entity_members:update(Event, S#state.members) of
        {changed, Members} ->
            {noreply, advance(on_members(S#state{members = Members}))};
        {unchanged, Members} ->
            {noreply, S#state{members = Members}}
    end;
handle_info({'DOWN', _, process, Watch, _}, #state{watch = Watch} = S) ->
    {noreply, watch_later(S)};
handle_info({'DOWN', Monitor, process, _, _}, S) ->
    {noreply, advance(forget_move(Monitor, S))};
handle_info({slow_move, Monitor}, S) ->
    {noreply, advance(forget_move(Monitor, S))};
handle_info({'EXIT', Job, Reason}, #state{restarts = Restarts} = S) ->
    {noreply, advance(S#state{restarts = paxos_kv_entity_pool:on_exit(Job, Reason, Restarts)})};
handle_info(_, S) ->
    {noreply, S}.

%% Hosts

%% It must be a tail call of handle_info/2, or a code reload could kill this process.
watch(#state{kind = #{name := Name}} = S) ->
    paxos_kv_entity_members:watch(Name, {?MODULE, on_watch, [paxos_kv_finder:selected(), S]}).

%% @private Continues watch/1.
-spec on_watch({ok, pid()} | {error, term()}, node() | undefined, #state{}) -> {noreply, #state{}}.
on_watch({ok, Watch}, Node, #state{kind = #{name := Name}} = S) ->
    _ = erlang:monitor(process, Watch),
    Members = paxos_kv_entity_members:new(Name),
    {noreply, S#state{watch = Watch, watched_node = Node, members = Members}};
on_watch({error, _}, _, S) ->
    {noreply, watch_later(S)}. % the host logs why the store is unreachable

%% A watch stays on a connected node that has lost its quorum, and then gets no events.
follow_node(Node, #state{watch = Watch, watched_node = Watched, draining = false} = S)
  when is_pid(Watch), Node =/= undefined, Node =/= Watched ->
    ok = paxos_kv_watcher:stop(Watch),
    watch(S);
follow_node(_, S) ->
    {noreply, S}.

watch_later(S) ->
    _ = erlang:send_after(paxos_kv_jitter:apply_to(?RETRY_DELAY), self(), watch),
    S#state{watch = undefined}.

on_members(#state{kind = #{table := Table}, members = Members, hosts = Before} = S) ->
    Hosts = paxos_kv_entity_members:versions(Members),
    ok = paxos_kv_entity_table:set_members(Table, Members),
    ok = paxos_kv_entity_table:set_hosts(Table, Hosts),
    ok = paxos_kv_entity_indexer:set_members(Table, Members),
    case Hosts of
        Before ->
            S;
        _ ->
            plan_moves(S#state{hosts = Hosts})
    end.

%% Moves

plan_moves(#state{kind = #{table := Table, version := Own}, host = Host} = S) ->
    IsMisplaced = fun(Id) ->
                      Version = paxos_kv_entity_table:version(Table, Id, Own),
                      Target = paxos_kv_entity_table:place(Table, Id, Version),
                      Target =/= Host andalso Target =/= none
                  end,
    S#state{to_move = [Slot || {Id, Slot, _} <- paxos_kv_entity_host:slots(Host),
                               S#state.draining orelse IsMisplaced(Id)]}.

%% Except in a drain, no further entity is stopped while others wait for their restart.
advance(#state{to_move = [Slot | ToMove], moving = Moving} = S)
  when map_size(Moving) < ?MAX_CONCURRENT ->
    case S#state.draining orelse not paxos_kv_entity_pool:has_backlog(S#state.restarts) of
        true ->
            Monitor = erlang:monitor(process, Slot),
            Timer = erlang:send_after(?SLOW_MOVE, self(), {slow_move, Monitor}),
            ok = paxos_kv_entity_slot:move(Slot, misplaced),
            advance(S#state{to_move = ToMove, moving = Moving#{Monitor => Timer}});
        false ->
            S
    end;
advance(S) ->
    S.

forget_move(Monitor, #state{moving = Moving} = S) ->
    case maps:take(Monitor, Moving) of
        {Timer, Others} ->
            true = erlang:demonitor(Monitor),
            ok = erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
            S#state{moving = Others};
        error ->
            S
    end.

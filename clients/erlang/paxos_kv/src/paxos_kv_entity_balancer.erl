%% @private Follows the hosts of one kind, moves the local entities that belong elsewhere, and
%% restarts the remembered entities that run nowhere. Each of these has a limit on its concurrency.
-module(paxos_kv_entity_balancer).

-behaviour(gen_server).

-export([start_link/1,
         restart/2,
         drain/1]).

-export([scan/3,
         start/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The maximum number of moves in progress, and separately of restarts.
-define(MAX_CONCURRENT, 128).
%% How long a move counts against that limit, in milliseconds. A longer one waits for its instance,
%% and must not keep the other entities from moving.
-define(SLOW_MOVE, 1000).
%% The timeout of one request to restart an entity, in milliseconds.
-define(START_TIMEOUT, 5000).
%% The delay after a failed watch, scan or restart, in milliseconds.
-define(RETRY_DELAY, 500).
%% The minimum interval of the periodic scan in milliseconds, and its minimum ratio to the duration
%% of a scan. That scan finds the records of a restored backup.
-define(SCAN_INTERVAL, 10000).
-define(SCAN_RATIO, 100).

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    host :: pid(),
    draining = false :: boolean(),
    watch :: pid() | undefined,
    members :: paxos_kv_entity_members:members(),
    %% The hosts in the last complete copy of the host keys.
    owners = [] :: [paxos_kv_entity_record:owner()],
    %% The slots that have to move, and the monitors and timers of those that are moving.
    to_move = [] :: [pid()],
    moving = #{} :: #{Monitor :: reference() => Timer :: reference()},
    %% The ids that have to start, and the jobs that start them.
    to_start = queue:new() :: queue:queue(binary()),
    starting = #{} :: #{pid() => binary()},
    %% The scan in progress with its start time, or the timer of the next one.
    scan :: {pid(), integer()} | reference() | undefined,
    %% The hosts have changed during the scan.
    rescan = false :: boolean()
}).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Starts a remembered entity on the host that it belongs on.
-spec restart(pid(), binary()) -> ok.
restart(Balancer, Id) ->
    gen_server:cast(Balancer, {restart, Id}).

%% @doc Moves all local entities, even if there is no other host.
-spec drain(pid()) -> ok.
drain(Balancer) ->
    gen_server:cast(Balancer, drain).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_balancer(Table, self()),
    self() ! watch,
    {ok, #state{kind = Kind, host = whereis(Name), members = paxos_kv_entity_members:new(Name)}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({restart, Id}, #state{to_start = ToStart} = S) ->
    {noreply, advance(S#state{to_start = queue:in(Id, ToStart)})};
handle_cast(drain, S) ->
    {noreply, advance(plan_moves(S#state{draining = true}))};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(watch, S) ->
    {noreply, watch(S)};
%% All keys follow in any case, and a new watch may reach an upgraded node that selects them.
handle_info({paxos_kv, Watch, missed}, #state{watch = Watch} = S) ->
    ok = paxos_kv_watcher:stop(Watch),
    {noreply, watch(S)};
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
handle_info({timeout, Timer, scan}, #state{scan = Timer} = S) ->
    {noreply, start_scan([], S#state{scan = undefined})};
handle_info({'EXIT', Job, Reason}, #state{scan = {Job, BeganAt}} = S) ->
    {noreply, advance(on_scanned(Reason, erlang:monotonic_time(millisecond) - BeganAt, S))};
handle_info({'EXIT', Job, Reason}, #state{starting = Starting} = S)
  when is_map_key(Job, Starting) ->
    {Id, Others} = maps:take(Job, Starting),
    _ = Reason =:= {done, ok} orelse restart(self(), Id),
    {noreply, advance(S#state{starting = Others})};
handle_info(_, S) ->
    {noreply, S}.

%% Hosts

watch(#state{kind = #{name := Name}} = S) ->
    case paxos_kv_entity_members:watch(Name) of
        {ok, Watch} ->
            _ = erlang:monitor(process, Watch),
            S#state{watch = Watch, members = paxos_kv_entity_members:new(Name)};
        {error, _} ->
            watch_later(S) % the host logs why the store is unreachable
    end.

watch_later(S) ->
    _ = erlang:send_after(paxos_kv_jitter:apply_to(?RETRY_DELAY), self(), watch),
    S#state{watch = undefined}.

%% Records lose their owner when a host key disappears. A host that joins may get some of those.
on_members(#state{kind = #{table := Table}, host = Host, members = Members, owners = Before} = S) ->
    ok = paxos_kv_entity_table:set_hosts(Table, paxos_kv_entity_members:serving(Members)),
    Owners = paxos_kv_entity_members:owners(Members),
    Planned = plan_moves(S#state{owners = Owners}),
    case Before -- Owners =/= [] orelse lists:keymember(Host, 1, Owners -- Before) of
        true ->
            start_scan(Owners, Planned);
        false ->
            Planned
    end.

%% Moves and restarts

plan_moves(#state{kind = #{table := Table}, host = Host, draining = Draining} = S) ->
    IsMisplaced = fun(Id) ->
                      not lists:member(paxos_kv_entity_table:place(Table, Id), [Host, none])
                  end,
    S#state{to_move = [Slot || {Id, Slot, _} <- paxos_kv_entity_host:slots(Host),
                               Draining orelse IsMisplaced(Id)]}.

advance(S) ->
    advance_moves(advance_starts(S)).

advance_starts(#state{starting = Starting} = S) when map_size(Starting) >= ?MAX_CONCURRENT ->
    S;
advance_starts(#state{kind = #{name := Name}, starting = Starting} = S) ->
    case queue:out(S#state.to_start) of
        {{value, Id}, ToStart} ->
            Job = paxos_kv_job:start_link(?MODULE, start, [Name, Id]),
            advance_starts(S#state{to_start = ToStart, starting = Starting#{Job => Id}});
        {empty, _} ->
            S
    end.

%% Except in a drain, no further entity is stopped while others wait for their restart.
advance_moves(#state{to_move = [Slot | ToMove], moving = Moving} = S)
  when map_size(Moving) < ?MAX_CONCURRENT ->
    case S#state.draining orelse queue:is_empty(S#state.to_start) of
        true ->
            Monitor = erlang:monitor(process, Slot),
            Timer = erlang:send_after(?SLOW_MOVE, self(), {slow_move, Monitor}),
            ok = paxos_kv_entity_slot:move(Slot, urgency(S)),
            advance_moves(S#state{to_move = ToMove, moving = Moving#{Monitor => Timer}});
        false ->
            S
    end;
advance_moves(S) ->
    S.

urgency(#state{draining = true}) ->
    move;
urgency(#state{draining = false}) ->
    misplaced.

forget_move(Monitor, #state{moving = Moving} = S) ->
    case maps:take(Monitor, Moving) of
        {Timer, Others} ->
            true = erlang:demonitor(Monitor),
            ok = erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
            S#state{moving = Others};
        error ->
            S
    end.

%% The host that has replied start_failed repeats the start itself.
-spec start(atom(), binary()) -> ok | retry.
start(Name, Id) ->
    case paxos_kv_entity:start(Name, Id, ?START_TIMEOUT) of
        {error, Reason} when Reason =:= unavailable; Reason =:= indeterminate; Reason =:= busy ->
            ok = timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY)),
            retry;
        _ ->
            ok
    end.

%% Scans

%% The scan skips the entities of other hosts in Live. The periodic scan skips none, because the
%% owner in a restored record may be live without running the entity.
start_scan(_, #state{kind = #{remember := Remember, module := Module}, draining = Draining} = S)
  when not Remember; Module =:= undefined; Draining ->
    S;
start_scan(_, #state{scan = {_, _}} = S) ->
    S#state{rescan = true};
start_scan(Live, #state{kind = Kind, host = Host} = S) ->
    Job = paxos_kv_job:start_link(?MODULE, scan, [Kind, Host, lists:keydelete(Host, 1, Live)]),
    S#state{scan = {Job, erlang:monotonic_time(millisecond)}, rescan = false}.

on_scanned({done, {ok, Ids}}, Duration, #state{to_start = ToStart} = S) ->
    Merged = queue:from_list(lists:usort(Ids ++ queue:to_list(ToStart))),
    Interval = max(?SCAN_INTERVAL, ?SCAN_RATIO * Duration),
    schedule_scan(Interval, S#state{to_start = Merged});
on_scanned(_, _, S) ->
    schedule_scan(paxos_kv_jitter:apply_to(?RETRY_DELAY), S#state{rescan = false}).

schedule_scan(_, #state{rescan = true, owners = Owners} = S) ->
    start_scan(Owners, S#state{scan = undefined});
schedule_scan(Ms, S) ->
    S#state{scan = erlang:start_timer(Ms, self(), scan)}.

%% Returns the remembered entities that this host has to start. It reads one page at a time.
-spec scan(paxos_kv_entity_sup:kind(), pid(), [paxos_kv_entity_record:owner()]) ->
    {ok, [binary()]} | {error, paxos_kv:reason()}.
scan(#{name := Name, table := Table}, Host, Skipped) ->
    Collect = fun
                  ({{_, _, Id}, Value, _, _}, Ids) when is_binary(Id) ->
                      Owner = paxos_kv_entity_record:owner(Value),
                      [Id || needs_start(Id, Owner, Table, Host, Skipped)] ++ Ids;
                  (_, Ids) ->
                      Ids
              end,
    paxos_kv:fold_keys(Collect, [], [entries, {prefix, {paxos_kv_entity, Name}}]).

needs_start(Id, Owner, Table, Host, Skipped) ->
    not lists:member(Owner, [idle, invalid | Skipped]) andalso
        paxos_kv_entity_table:slot(Table, Id) =:= none andalso
        paxos_kv_entity_table:place(Table, Id) =:= Host.

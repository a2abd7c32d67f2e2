%% @private Schedules a host's work on the index of its kind. Six activities run independently, each
%% as one job at a time: the polls for alarms and for messages, the polls for recent messages during
%% a slow one, the listing of a backlog of messages, the pass over the remembered entities, and the
%% repair. See "The index" in docs/internals/entities.md for when each runs.
-module(paxos_kv_entity_indexer).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_link/1,
         set_members/2,
         discard/4,
         unindex_timer/2,
         notify/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% In milliseconds.
-define(POLL_INTERVAL, 1000).
%% How long before the previous poll a partial one begins, in milliseconds. A hint that was skipped
%% because of a slot must be found again when that slot has retired. A message has only to commit in
%% that time, and each poll lists the recent part of a backlog again.
-define(HINT_OVERLAP, 60000).
-define(MESSAGE_OVERLAP, 10000).
%% The maximum number of notifications that wait. Polls find the messages of further ones.
-define(MAX_NOTIFICATIONS, 4096).
%% The minimum interval of a pass or repair in milliseconds, and its minimum ratio to the duration.
-define(SCAN_INTERVAL, 10000).
-define(SCAN_RATIO, 100).
%% The hints that count as one millisecond of such a duration. Other jobs read their records.
-define(HINTS_PER_MS, 10).
%% The delay before a pass that has found stored casts is repeated, in milliseconds.
-define(CASTS_INTERVAL, 2000).
%% The delay after a failed job, in milliseconds.
-define(RETRY_DELAY, 500).

-type activity() :: poll | messages | recent | backlog | pass | casts | repair.
%% A partial poll omits the hints that are long overdue. A partial pass skips the entities of other
%% live hosts, which a full one cannot: the owner in a restored record may not run the entity.
-type scope() :: full | partial.

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    host :: pid(),
    members :: paxos_kv_entity_members:members(),
    jobs = #{} :: #{pid() => {activity(), scope(), BeganAt :: integer()}},
    %% The timer of each activity's next run, or what has been requested during the current one.
    next = #{} :: #{activity() => reference() | {running, scope() | none}},
    polls :: paxos_kv_entity_poll_plan:plan(),
    message_polls :: paxos_kv_entity_poll_plan:plan(),
    notifications = paxos_kv_entity_pool:new() :: paxos_kv_entity_pool:pool(),
    %% The starts for alarms, and the writes that must not delay them.
    wakeups :: paxos_kv_entity_pool:pool(),
    writes :: paxos_kv_entity_pool:pool()
}).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Reports a complete copy of the host keys. The table must have its hosts already.
-spec set_members(paxos_kv_entity_table:table(), paxos_kv_entity_members:members()) -> ok.
set_members(Table, Members) ->
    ok = paxos_kv_entity_table:set_last_hosts(Table, paxos_kv_entity_members:last_hosts(Members)),
    gen_server:cast(paxos_kv_entity_table:server(Table, indexer), {members, Members}).

%% @doc Runs paxos_kv_entity_hint:discard/4 in the background.
-spec discard(paxos_kv_entity_table:table(), binary(), paxos_kv_entity_hint:hint(),
              paxos_kv:rev() | unknown) -> ok.
discard(Table, Id, Hint, Rev) ->
    gen_server:cast(paxos_kv_entity_table:server(Table, indexer), {discard, Id, Hint, Rev}).

%% @doc Runs paxos_kv_entity_timers:unindex/1 in the background.
-spec unindex_timer(atom(), paxos_kv_entity_ticket:key()) -> ok.
unindex_timer(Name, Key) ->
    paxos_kv_entity_table:cast(Name, indexer, {unindex_timer, Key}).

%% @doc Notifies the receiver of messages in the background, if this node has a host of its kind.
-spec notify(atom(), [paxos_kv_entity_ticket:key(), ...]) -> ok.
notify(Name, Keys) ->
    paxos_kv_entity_table:cast(Name, indexer, {notify, Keys}).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, indexer, self()),
    Now = erlang:monotonic_time(millisecond),
    {ok, #state{kind = Kind,
                host = whereis(Name),
                members = paxos_kv_entity_members:new(Name),
                polls = paxos_kv_entity_poll_plan:new(?HINT_OVERLAP, Now),
                message_polls = paxos_kv_entity_poll_plan:new(?MESSAGE_OVERLAP, Now),
                wakeups = paxos_kv_entity_pool:new(),
                writes = paxos_kv_entity_pool:new()}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({members, Members}, #state{kind = #{module := Module}, members = Before} = S)
  when Module =/= undefined ->
    Noted = note_old_hosts(Before, restore_info(S#state{members = Members})),
    Planned = plan_pass(Before, plan_repair(Before, Noted)),
    {noreply, request(messages, full, request(poll, full, Planned))};
handle_cast({notify, Keys}, #state{notifications = Pool} = S) ->
    Tasks = [{Keys, {paxos_kv_entity_notification, try_send, [Keys]}}
             || paxos_kv_entity_pool:waiting(Pool) < ?MAX_NOTIFICATIONS],
    {noreply, S#state{notifications = paxos_kv_entity_pool:add_all(Tasks, Pool)}};
handle_cast({discard, Id, Hint, Rev}, #state{kind = #{name := Name}} = S) ->
    {noreply, write({paxos_kv_entity_hint, discard, [Name, Id, Hint, Rev]}, S)};
handle_cast({unindex_timer, Key}, S) ->
    {noreply, write({paxos_kv_entity_timers, unindex, [Key]}, S)};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({timeout, Timer, {Activity, Scope}}, #state{next = Next} = S)
  when map_get(Activity, Next) =:= Timer ->
    {noreply, request(Activity, Scope, S)};
handle_info({'EXIT', Job, Reason}, #state{jobs = Jobs} = S) when is_map_key(Job, Jobs) ->
    {{Activity, Scope, BeganAt}, Others} = maps:take(Job, Jobs),
    {{running, Requested}, Next} = maps:take(Activity, S#state.next),
    Duration = erlang:monotonic_time(millisecond) - BeganAt,
    Ended = on_result({Activity, Scope}, Reason, Duration, S#state{jobs = Others, next = Next}),
    {noreply, request(Activity, Requested, Ended)};
handle_info({'EXIT', Job, Reason}, #state{wakeups = Wakeups, writes = Writes} = S) ->
    Notifications = paxos_kv_entity_pool:on_exit(Job, Reason, S#state.notifications),
    {noreply, S#state{notifications = Notifications,
                      wakeups = paxos_kv_entity_pool:on_exit(Job, Reason, Wakeups),
                      writes = paxos_kv_entity_pool:on_exit(Job, Reason, Writes)}};
handle_info(_, S) ->
    {noreply, S}.

%% Changes of the host keys

%% A lost connection can erase the info key between its put and the lock.
restore_info(#state{kind = Kind, host = Host, members = Members} = S) ->
    case paxos_kv_entity_members:lacks_info_key(Host, Members) of
        true ->
            write({paxos_kv_entity_join, put_info, [Kind, Host]}, S);
        false ->
            S
    end.

%% A host of release 0.4 remembers entities without hints. One that has left cannot be confirmed.
note_old_hosts(Before, #state{kind = #{name := Name, remember := true}, members = Members} = S) ->
    Known = paxos_kv_entity_members:without_info(Before),
    Joined = paxos_kv_entity_members:without_info(Members) -- Known,
    Left = Known -- paxos_kv_entity_members:owners(Members),
    Tasks = [{paxos_kv_entity_repair, mark_stale_if_old, [Name, Pid]} || {Pid, _} <- Joined] ++
        [{paxos_kv_entity_repair, mark_stale, [Name]} || Left =/= []],
    lists:foldl(fun write/2, S, Tasks);
note_old_hosts(_, S) ->
    S.

write(Task, #state{writes = Writes} = S) ->
    S#state{writes = paxos_kv_entity_pool:add(Task, Task, Writes)}.

plan_repair(Before, #state{members = Members} = S) ->
    Previous = paxos_kv_entity_members:index(Before),
    case {paxos_kv_entity_members:index(Members), repairer(Members) =:= repairer(Before)} of
        {Previous, true} ->
            S;
        %% The scan that has set it is not repeated at once.
        {{partial, _}, true} when is_map_key(repair, S#state.next) ->
            S;
        _ ->
            request(repair, full, S)
    end.

repairer(Members) ->
    paxos_kv_entity_table:place_among(paxos_kv_entity_members:indexing(Members), <<>>).

%% Records lose their owner when a host key disappears. A host that joins may get some of those, or
%% be the first with their version.
plan_pass(Before, #state{host = Host, members = Members} = S) ->
    {State, _} = Index = paxos_kv_entity_members:index(Members),
    Previous = paxos_kv_entity_members:owners(Before),
    Owners = paxos_kv_entity_members:owners(Members),
    IsRepaired = State =/= stale andalso Index =/= paxos_kv_entity_members:index(Before),
    MayHaveOrphans = Previous -- Owners =/= [] orelse
        lists:keymember(Host, 1, Owners -- Previous) orelse
        max_version(Members) > max_version(Before),
    if
        IsRepaired, Previous =/= [] ->
            request(casts, full, request(pass, full, S));
        MayHaveOrphans ->
            request(casts, full, request(pass, partial, S));
        true ->
            S
    end.

max_version(Members) ->
    lists:max([0 | [V || {_, V} <- paxos_kv_entity_members:versions(Members), V =/= unknown]]).

%% Activities

%% Runs an activity now, or after its current job.
request(_, none, S) ->
    S;
request(Activity, Scope, #state{next = Next, jobs = Jobs} = S) ->
    case {Next, is_enabled(Activity, S)} of
        {#{Activity := {running, full}}, _} ->
            S;
        {#{Activity := {running, _}}, _} ->
            S#state{next = Next#{Activity := {running, Scope}}};
        {_, true} ->
            Run = {Activity, Scope, erlang:monotonic_time(millisecond)},
            Started = S#state{next = Next#{Activity => {running, none}},
                              jobs = Jobs#{start_job(Activity, Scope, S) => Run}},
            plan_recent(Activity, Scope, Started);
        {_, false} ->
            _ = lists:member(Activity, [poll, pass]) andalso retain_stranded(Activity, [], S),
            S#state{next = maps:remove(Activity, Next)}
    end.

%% A full poll lists all waiting messages, which must not delay new ones.
plan_recent(messages, full, #state{next = Next} = S) when not is_map_key(recent, Next) ->
    schedule(recent, partial, ?POLL_INTERVAL div 2, S);
plan_recent(_, _, S) ->
    S.

%% Without an alarm handler, the poll only reports the alarms that other code has set. There are
%% none unless some host has used the index.
is_enabled(poll, #state{kind = #{alarms := Alarms}, members = Members} = S) ->
    {_, IndexRev} = paxos_kv_entity_members:index(Members),
    (Alarms orelse IndexRev =/= none) andalso is_serving(S);
is_enabled(Activity, #state{kind = #{repeatable := IsRepeatable}} = S)
  when Activity =:= messages; Activity =:= backlog ->
    IsRepeatable andalso is_serving(S);
is_enabled(recent, #state{jobs = Jobs}) ->
    [] =/= [Run || {messages, full, _} = Run <- maps:values(Jobs)];
is_enabled(pass, #state{kind = #{remember := Remember}} = S) ->
    Remember andalso is_serving(S);
is_enabled(casts, S) ->
    is_serving(S);
is_enabled(repair, #state{host = Host, members = Members}) ->
    {State, _} = paxos_kv_entity_members:index(Members),
    State =/= complete andalso repairer(Members) =:= Host.

is_serving(#state{host = Host, members = Members}) ->
    lists:keymember(Host, 1, paxos_kv_entity_members:serving(Members)).

start_job(poll, _, #state{kind = #{alarms := false} = Kind, host = Host}) ->
    paxos_kv_job:start_link(paxos_kv_entity_stranded, find_unhandled, [Kind, Host]);
start_job(poll, Scope, #state{kind = Kind, host = Host, polls = Polls}) ->
    From = paxos_kv_entity_poll_plan:first_time(Scope, Polls),
    paxos_kv_job:start_link(paxos_kv_entity_wakeup, poll, [Kind, Host, From]);
start_job(messages, Scope, #state{kind = Kind, host = Host, message_polls = Polls}) ->
    From = paxos_kv_entity_poll_plan:first_time(Scope, Polls),
    paxos_kv_job:start_link(paxos_kv_entity_feeder_jobs, poll, [Kind, Host, From]);
start_job(recent, _, #state{kind = Kind, host = Host}) ->
    From = {last, ?MESSAGE_OVERLAP},
    paxos_kv_job:start_link(paxos_kv_entity_feeder_jobs, poll, [Kind, Host, From]);
start_job(backlog, _, #state{kind = Kind, host = Host}) ->
    paxos_kv_job:start_link(paxos_kv_entity_feeder_jobs, work_off, [Kind, Host]);
start_job(pass, _, #state{kind = Kind, host = Host}) ->
    paxos_kv_job:start_link(paxos_kv_entity_wakeup, pass, [Kind, Host]);
start_job(casts, Scope, #state{kind = Kind, host = Host}) ->
    paxos_kv_job:start_link(paxos_kv_entity_cast_pass, find, [Kind, Host, Scope]);
start_job(repair, _, #state{kind = #{name := Name, remember := Remember}}) ->
    paxos_kv_job:start_link(paxos_kv_entity_repair, run, [Name, Remember]).

on_result({poll, _}, _, Duration, #state{kind = #{alarms := false}} = S) ->
    schedule(poll, full, scan_interval(Duration), S);
on_result({poll, full}, {done, {ok, Hints, _}} = Result, Duration, S) ->
    retain_stranded(poll, Hints, S),
    Now = erlang:monotonic_time(millisecond),
    Polls = paxos_kv_entity_poll_plan:note_full_poll(cost(Duration, Hints), Now, S#state.polls),
    on_result({poll, partial}, Result, Duration, S#state{polls = Polls});
on_result({poll, partial}, {done, {ok, Hints, QuorumTime}}, Duration, S) ->
    Wakeups = paxos_kv_entity_pool:add_all(tasks(Hints, [], S), S#state.wakeups),
    Polls = paxos_kv_entity_poll_plan:note_poll(QuorumTime, S#state.polls),
    schedule_poll(poll, Duration, Polls, S#state{wakeups = Wakeups, polls = Polls});
on_result({messages, full}, {done, {ok, _, HasSkipped}} = Result, Duration, S) ->
    Now = erlang:monotonic_time(millisecond),
    Polls = paxos_kv_entity_poll_plan:note_full_poll(Duration, Now, S#state.message_polls),
    Scheduled = on_result({messages, partial}, Result, Duration, S#state{message_polls = Polls}),
    %% Only a full poll begins this listing, which bounds its rate for a stuck entity.
    case HasSkipped andalso not is_map_key(backlog, S#state.next) of
        true ->
            request(backlog, full, Scheduled);
        false ->
            Scheduled
    end;
on_result({messages, partial}, {done, {ok, QuorumTime, _}}, Duration, S) ->
    Polls = paxos_kv_entity_poll_plan:note_poll(QuorumTime, S#state.message_polls),
    schedule_poll(messages, Duration, Polls, S#state{message_polls = Polls});
on_result({recent, _}, _, Duration, S) ->
    schedule(recent, partial, max(?POLL_INTERVAL - Duration, 0), S);
on_result({backlog, _}, {done, {ok, ok}}, _, S) ->
    S;
on_result({pass, Scope}, {done, {ok, Hints}}, Duration, #state{kind = #{table := Table}} = S) ->
    retain_stranded(pass, Hints, S),
    ok = paxos_kv_entity_balancer:restart_by(Table, tasks(Hints, skipped(Scope, S), S)),
    schedule(pass, full, scan_interval(cost(Duration, Hints)), S);
on_result({casts, _}, {done, {ok, []}}, _, S) ->
    S;
on_result({casts, _}, {done, {ok, Ids}}, Duration, #state{kind = Kind} = S) ->
    #{name := Name, table := Table} = Kind,
    Tasks = [{{Id, casts}, {paxos_kv_entity_cast_pass, start, [Name, Table, Id]}} || Id <- Ids],
    ok = paxos_kv_entity_balancer:restart_by(Table, Tasks),
    schedule(casts, partial, ?CASTS_INTERVAL + cost(Duration, Ids), S);
on_result({repair, _}, {done, ok}, Duration, S) ->
    schedule(repair, full, scan_interval(Duration), S);
on_result({repair, _}, {done, {error, refused}}, Duration, #state{kind = #{name := Name}} = S) ->
    ?LOG_WARNING("paxos_kv: cannot repair the index of ~0tp, because the store refuses a change: "
                 "a key of the index is permanent, or a member is older than release 0.3; "
                 "upgrade the members",
                 [Name]),
    schedule(repair, full, scan_interval(Duration), S);
on_result({Activity, _}, _, _, S) ->
    schedule(Activity, full, paxos_kv_jitter:apply_to(?RETRY_DELAY), S).

retain_stranded(Activity, Hints, #state{kind = #{stranded := Stranded}}) ->
    paxos_kv_entity_stranded:retain(Stranded, Activity, Hints).

tasks(Hints, Skipped, #state{kind = #{name := Name, table := Table, stranded := Stranded}}) ->
    [{{Id, Hint}, {paxos_kv_entity_wakeup, follow, [Name, Table, Stranded, Entry, Skipped]}}
     || {Id, Hint, _} = Entry <- Hints].

skipped(full, _) ->
    [];
skipped(partial, #state{host = Host, members = Members}) ->
    lists:keydelete(Host, 1, paxos_kv_entity_members:owners(Members)).

cost(Duration, Hints) ->
    Duration + length(Hints) div ?HINTS_PER_MS.

scan_interval(Duration) ->
    max(?SCAN_INTERVAL, ?SCAN_RATIO * Duration).

schedule_poll(Activity, Duration, Plan, S) ->
    Ms = max(?POLL_INTERVAL - Duration, 0),
    Scope = paxos_kv_entity_poll_plan:scope(erlang:monotonic_time(millisecond) + Ms, Plan),
    schedule(Activity, Scope, Ms, S).

schedule(Activity, Scope, Ms, #state{next = Next} = S) ->
    S#state{next = Next#{Activity => erlang:start_timer(Ms, self(), {Activity, Scope})}}.

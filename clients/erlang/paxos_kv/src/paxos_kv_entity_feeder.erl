%% @private Passes the messages that polls and notifications have found to their slots, once they
%% can run. Only a repeatable host has this server.
%%
%% It has only keys, and never blocks: paxos_kv_entity_feeder_jobs and paxos_kv_entity_absences have
%% its requests to the store. The instance reads each message itself, so one that is passed too
%% often or too early is harmless.
-module(paxos_kv_entity_feeder).

-behaviour(gen_server).

-export([start_link/1,
         backlog/1,
         offer/2,
         notify/2,
         recheck/2,
         report/3]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-type key() :: paxos_kv_entity_ticket:key().

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    host :: pid(),
    backlog :: paxos_kv_entity_backlog:backlog(),
    queues = paxos_kv_entity_feeder_queues:new() :: paxos_kv_entity_feeder_queues:queues(),
    window = paxos_kv_entity_feeder_window:new() :: paxos_kv_entity_feeder_window:window(),
    reads = paxos_kv_entity_pool:new() :: paxos_kv_entity_pool:pool(),
    %% The server that watches the predecessors, and those that the store has refused it.
    absences :: pid(),
    fallback :: paxos_kv_entity_feeder_fallback:fallback(),
    next_logs = #{} :: #{message_failed | message_rejected => paxos_kv_retry:deadline()}
}).

%% The pause of an entity after an error that is no failure of the message, and after its messages
%% were forwarded to another host, in milliseconds.
-define(RETRY_DELAY, 500).
-define(FORWARD_DELAY, 2000).
%% The maximum number of messages that are forwarded at a time.
-define(MAX_FORWARDED, 1024).
%% The delay before a predecessor on this host is watched, in milliseconds. Most have ended by then.
-define(WATCH_DELAY, 500).
%% The delay before paxos_kv_entity_absences is restarted, in milliseconds.
-define(RESTART_DELAY, 200).
%% The minimum interval of the log lines about failed messages, and of those about rejected ones, in
%% milliseconds.
-define(LOG_INTERVAL, 1000).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Returns the backlog, which the caller may only read.
-spec backlog(Feeder :: pid()) -> paxos_kv_entity_backlog:backlog().
backlog(Feeder) ->
    gen_server:call(Feeder, backlog, infinity).

%% @doc Adds the messages of a poll, and returns those for which there is no room.
-spec offer(Feeder :: pid(), [key()]) -> [key()].
offer(Feeder, Keys) ->
    gen_server:call(Feeder, {offer, Keys}, infinity).

%% @doc Adds the messages of a notification.
-spec notify(atom(), [key()]) -> ok.
notify(Name, Keys) ->
    paxos_kv_entity_table:cast(Name, feeder, {notify, Keys}).

%% @doc Reports messages that may have been canceled, dropped or moved.
-spec recheck(atom(), [key()]) -> ok.
recheck(Name, Keys) ->
    paxos_kv_entity_table:cast(Name, feeder, {recheck, Keys}).

%% @doc Reports a result for an attempt, in the form of a slot's reply. elsewhere: the entity
%% belongs on another host.
-spec report(Feeder :: pid(), key(), runnable | elsewhere | paxos_kv_entity_message:obstacle()) ->
    ok.
report(Feeder, Key, Result) ->
    Feeder ! {{result, Key}, Result},
    ok.

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, feeder, self()),
    Backlog = paxos_kv_entity_backlog:new(),
    {ok, #state{kind = Kind,
                host = whereis(Name),
                backlog = Backlog,
                absences = paxos_kv_entity_absences:start_link(Backlog),
                fallback = paxos_kv_entity_feeder_fallback:new(Backlog)}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(backlog, _, #state{backlog = Backlog} = S) ->
    {reply, Backlog, S};
handle_call({offer, Keys}, _, S) ->
    {Skipped, Added} = lists:foldl(fun add_or_skip/2, {#{}, S}, Keys),
    {reply, [Key || Key <- Keys, is_map_key(Key, Skipped)], Added};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({notify, Keys}, S) ->
    Add = fun(Key, Acc) -> add(Key, {run, none}, wake(Key, check, Acc)) end,
    {noreply, lists:foldl(Add, S, Keys)};
handle_cast({recheck, Keys}, S) ->
    {noreply, lists:foldl(fun on_possible_end/2, S, Keys)};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({{slot, Key}, Reply}, #state{window = Window} = S) ->
    handle_info({{result, Key}, Reply}, run(paxos_kv_entity_feeder_window:ended(Key, Window), S));
handle_info({{result, Key}, Result}, #state{queues = Queues} = S) ->
    case paxos_kv_entity_feeder_queues:has_begun(Key, Queues) of
        true ->
            {noreply, on_result(Result, Key, S)};
        false ->
            {noreply, S}
    end;
handle_info({timeout, Timer, {Key, Obstacle}}, S) ->
    case status(Key, S) of
        {timer, Timer} ->
            {noreply, on_timeout(Obstacle, Key, S)};
        _ ->
            {noreply, S}
    end;
handle_info({resume, Id}, #state{queues = Queues} = S) ->
    {noreply, begin_attempts(paxos_kv_entity_feeder_queues:resume(Id, Queues), S)};
handle_info({paxos_kv_entity_absences, {absent, Keys}}, S) ->
    handle_cast({recheck, Keys}, S);
handle_info({'EXIT', Absences, _}, #state{absences = Absences} = S) ->
    _ = erlang:send_after(paxos_kv_jitter:apply_to(?RESTART_DELAY), self(), restart_absences),
    {noreply, S};
handle_info(restart_absences, #state{backlog = Backlog} = S) ->
    {noreply, S#state{absences = paxos_kv_entity_absences:start_link(Backlog)}};
handle_info({'EXIT', Job, Reason} = Exit, #state{reads = Reads} = S) ->
    fall_back(Exit, S#state{reads = paxos_kv_entity_pool:on_exit(Job, Reason, Reads)});
handle_info(Message, S) ->
    fall_back(Message, S).

fall_back(Message, #state{fallback = Fallback} = S) ->
    {Keys, Next} = paxos_kv_entity_feeder_fallback:handle(Message, Fallback),
    handle_cast({recheck, Keys}, S#state{fallback = Next}).

%% New messages

%% A read would only show that the follower of a skipped message is blocked.
add_or_skip(Key, {Skipped, S}) ->
    Next = case [Earlier || Earlier <- previous(Key), is_map_key(Earlier, Skipped)] of
               [] ->
                   add(Key, check, S);
               [_] ->
                   S
           end,
    case status(Key, Next) of
        unknown ->
            {Skipped#{Key => true}, Next};
        _ ->
            {Skipped, Next}
    end.

add(Key, Action, #state{backlog = Backlog} = S) ->
    Previous = [Known || Known <- previous(Key), status(Known, S) =/= unknown],
    case {status(Key, S), Previous, paxos_kv_entity_backlog:may_activate(Key, Backlog)} of
        {unknown, [Predecessor], _} ->
            wait({blocked, Predecessor}, Key, S);
        {unknown, [], true} ->
            activate(Key, Action, S);
        _ ->
            S
    end.

previous(Key) ->
    paxos_kv_entity_ticket:earlier(Key, 1).

%% Attempts

activate(Key, Action, #state{backlog = Backlog, queues = Queues} = S) ->
    ok = paxos_kv_entity_backlog:put(Key, active, Backlog),
    begin_attempts(paxos_kv_entity_feeder_queues:push({Key, Action}, Queues), S).

finish(Key, #state{queues = Queues} = S) ->
    begin_attempts(paxos_kv_entity_feeder_queues:finish(Key, Queues), S).

begin_attempts({Tasks, Queues}, S) ->
    lists:foldl(fun begin_attempt/2, S#state{queues = Queues}, Tasks).

%% The check keeps a message that cannot run from starting its entity.
begin_attempt({{_, _, _, Id} = Key, Action}, #state{kind = #{table := Table}, host = Host} = S) ->
    IsLocal = paxos_kv_entity_table:is_local(Table, Id, Host),
    case {Action, paxos_kv_entity_table:slot(Table, Id)} of
        _ when not IsLocal ->
            ok = report(self(), Key, elsewhere),
            S;
        {check, _} ->
            start_read(check, [none], Key, S);
        {{run, Ended}, none} ->
            start_read(check, [Ended], Key, S);
        {{run, Ended}, _} ->
            pass(Key, Ended, S)
    end.

pass(Key, Ended, #state{window = Window} = S) ->
    run(paxos_kv_entity_feeder_window:add(Key, Ended, Window), S).

run({none, Window}, S) ->
    S#state{window = Window};
run({{Key, Ended}, Window}, #state{host = Host} = S) ->
    ok = paxos_kv_entity_host:run_message(Host, {self(), {slot, Key}}, Key, Ended),
    S#state{window = Window}.

start_read(Function, Arguments, Key, #state{reads = Reads} = S) ->
    Task = {paxos_kv_entity_feeder_jobs, Function, [self(), Key | Arguments]},
    S#state{reads = paxos_kv_entity_pool:add(Key, Task, Reads)}.

on_result({ok, Outcome}, Key, S) ->
    on_result(Outcome, Key, S);
on_result(runnable, Key, S) ->
    pass(Key, all, S);
%% A handled message proves that all earlier ones of its sequence have ended.
on_result(handled, Key, S) ->
    on_end(Key, sequence, S);
on_result({rejected, Reason}, Key, S) ->
    on_result(handled, Key, log(message_rejected, Reason, Key, S));
on_result(absent, Key, S) ->
    on_end(Key, none, S);
on_result(elsewhere, Key, S) ->
    finish(Key, forget(Key, S));
on_result({failed, Reason}, Key, S) ->
    start_read(back_off, [Reason], Key, log(message_failed, Reason, Key, S));
on_result({error, Reason}, Key, S)
  when Reason =:= ignore; Reason =:= full; Reason =:= bad_request; Reason =:= too_large;
       element(1, Reason) =:= start_failed ->
    on_result({failed, Reason}, Key, S);
on_result({Type, _}, Key, S) when Type =:= error; Type =:= moved ->
    pause(Type, Key, S);
on_result(Obstacle, Key, S) ->
    finish(Key, wait(Obstacle, Key, S)).

on_end(Key, Ended, #state{backlog = Backlog} = S) ->
    ok = paxos_kv_entity_backlog:remove(Key, Backlog),
    {Next, Others} = followers(Key, S),
    wake_all(Others, none, wake_all(Next, Ended, finish(Key, S))).

%% The obstacle concerns all messages of the entity, so only one of them is repeated after a delay.
pause(Cause, {_, _, _, Id} = Key, #state{queues = Queues} = S) ->
    _ = paxos_kv_entity_feeder_queues:is_paused(Id, Queues) orelse begin_pause(Cause, Key, S),
    begin_attempts(paxos_kv_entity_feeder_queues:pause(Key, Queues), S).

begin_pause(error, {_, _, _, Id}, _) ->
    erlang:send_after(paxos_kv_jitter:apply_to(?RETRY_DELAY), self(), {resume, Id});
%% Another host has the entity, or the version of its state. If that host is not repeatable, the
%% messages wait without a failure.
begin_pause(moved, {_, Name, _, Id} = Key, #state{queues = Queues}) ->
    Ready = paxos_kv_entity_feeder_queues:ready(Id, ?MAX_FORWARDED - 1, Queues),
    ok = paxos_kv_entity_indexer:notify(Name, [Key | Ready]),
    erlang:send_after(?FORWARD_DELAY, self(), {resume, Id}).

log(What, Reason, {_, _, _, Id} = Key, #state{kind = Kind, next_logs = NextLogs} = S) ->
    paxos_kv_entity_report:event({Kind, Id}, What, Reason),
    case is_map_key(What, NextLogs) andalso paxos_kv_retry:left(maps:get(What, NextLogs)) > 0 of
        true ->
            S;
        false ->
            Ticket = paxos_kv_entity_ticket:encode(Key),
            paxos_kv_entity_report:log({Kind, Id}, What, {Ticket, Reason}),
            S#state{next_logs = NextLogs#{What => paxos_kv_retry:deadline(?LOG_INTERVAL)}}
    end.

%% Waiting messages

wait(Obstacle, Key, #state{backlog = Backlog} = S) ->
    case paxos_kv_entity_backlog:may_wait(Backlog) of
        true ->
            begin_wait(Obstacle, Key, S);
        false ->
            forget(Key, S)
    end.

begin_wait({early, At} = Obstacle, Key, S) ->
    set_timer(paxos_kv_clock:time_until(At), Obstacle, Key, S);
begin_wait({delayed, Ms} = Obstacle, Key, S) ->
    set_timer(Ms, Obstacle, Key, S);
begin_wait({blocked, Predecessor} = Blocked, Key, S) ->
    watch(Predecessor, set_waiting(Key, Blocked, S)).

set_timer(Ms, Obstacle, Key, S) ->
    set_waiting(Key, {timer, erlang:start_timer(Ms, self(), {Key, Obstacle})}, S).

%% The message is watched again, because the event of its end may have come during its attempt.
set_waiting(Key, Status, #state{backlog = Backlog} = S) ->
    ok = paxos_kv_entity_backlog:put(Key, Status, Backlog),
    watch(Key, S).

forget(Key, #state{backlog = Backlog} = S) ->
    ok = paxos_kv_entity_backlog:remove(Key, Backlog),
    watch(Key, S).

%% Watches a message that has followers. One of this host can also end without an attempt here.
watch(Key, #state{backlog = Backlog, absences = Absences} = S) ->
    Delay = case status(Key, S) of
                unknown ->
                    0;
                _ ->
                    ?WATCH_DELAY
            end,
    _ = paxos_kv_entity_backlog:has_followers(Key, Backlog) andalso
            paxos_kv_entity_absences:add(Absences, Key, Delay),
    S.

on_timeout({early, At} = Obstacle, Key, S) ->
    case paxos_kv_clock:time_until(At) of
        0 ->
            wake(Key, check, S);
        _ ->
            begin_wait(Obstacle, Key, S)
    end;
on_timeout({delayed, _}, Key, S) ->
    wake(Key, check, S).

%% The next message of the sequence waits for the result of an active one, which may spare it the
%% reads of all earlier ones.
on_possible_end(Key, S) ->
    Woken = wake(Key, check, S),
    {Next, Others} = followers(Key, Woken),
    wake_all([Follower || status(Key, Woken) =/= active, Follower <- Next] ++ Others, none, Woken).

%% Returns the next message of the sequence, if it waits for this one, and the other followers.
followers(Key, #state{backlog = Backlog}) ->
    lists:partition(fun(Follower) -> previous(Follower) =:= [Key] end,
                    paxos_kv_entity_backlog:followers(Key, Backlog)).

wake_all(Keys, Ended, S) ->
    lists:foldl(fun(Key, Acc) -> wake(Key, {run, Ended}, Acc) end, S, Keys).

%% A waiting message needs no room, because it is in memory already.
wake(Key, Action, S) ->
    case status(Key, S) of
        {blocked, Predecessor} when Action =:= {run, none} ->
            activate(Key, {run, ended_before(Predecessor, Key)}, S);
        {_, _} ->
            activate(Key, Action, S);
        _ ->
            S
    end.

%% A check reads the earlier messages of the own sequence before any other predecessor.
ended_before(Predecessor, Key) ->
    case paxos_kv_entity_ticket:is_same_sequence(Predecessor, Key) of
        true ->
            none;
        false ->
            sequence
    end.

status(Key, #state{backlog = Backlog}) ->
    paxos_kv_entity_backlog:status(Key, Backlog).

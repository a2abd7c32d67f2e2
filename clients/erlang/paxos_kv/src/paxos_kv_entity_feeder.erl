%% @private Passes the messages that polls and notifications have found to their slots, once they
%% can run. Only a repeatable host has this server.
%%
%% It has only keys, and never blocks: paxos_kv_entity_feeder_jobs has its requests to the store.
%% The instance reads each message itself, so one that is passed too often or too early is harmless.
-module(paxos_kv_entity_feeder).

-behaviour(gen_server).

-export([start_link/1,
         known/1,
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
    backlog = paxos_kv_entity_backlog:new() :: paxos_kv_entity_backlog:backlog(),
    window = paxos_kv_entity_feeder_window:new() :: paxos_kv_entity_feeder_window:window(),
    %% The requests to the store, and those to other hosts, which must not delay them.
    reads = paxos_kv_entity_pool:new() :: paxos_kv_entity_pool:pool(),
    forwards = paxos_kv_entity_pool:new() :: paxos_kv_entity_pool:pool(),
    %% The jobs that watch the predecessors on other hosts.
    watches = #{} :: #{key() => pid()},
    next_logs = #{} :: #{message_failed | message_rejected => paxos_kv_retry:deadline()}
}).

%% The delay after an error that is no failure of the message, in milliseconds.
-define(RETRY_DELAY, 500).
%% The maximum number of watches, and how often a follower without one is read, in milliseconds.
-define(MAX_WATCHES, 1024).
-define(UNWATCHED_DELAY, 5000).
%% The minimum interval of the log lines about failed messages, and of those about rejected ones, in
%% milliseconds.
-define(LOG_INTERVAL, 1000).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

-spec known(Feeder :: pid()) -> [key()].
known(Feeder) ->
    gen_server:call(Feeder, known, infinity).

%% @doc Adds the messages of a poll, and returns those for which there is no room.
-spec offer(Feeder :: pid(), [key()]) -> [key()].
offer(Feeder, Keys) ->
    gen_server:call(Feeder, {offer, Keys}, infinity).

%% @doc Adds the messages of a notification.
-spec notify(atom(), [key()]) -> ok.
notify(Name, Keys) ->
    paxos_kv_entity_table:cast(Name, feeder, {notify, Keys}).

%% @doc Reports messages that may have been canceled or dropped.
-spec recheck(atom(), [key()]) -> ok.
recheck(Name, Keys) ->
    paxos_kv_entity_table:cast(Name, feeder, {recheck, Keys}).

%% @doc Reports the result of a job for an active message, in the form of a slot's reply.
-spec report(Feeder :: pid(), key(), runnable | paxos_kv_entity_message:obstacle()) -> ok.
report(Feeder, Key, Result) ->
    Feeder ! {{result, Key}, Result},
    ok.

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name, table := Table} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, feeder, self()),
    {ok, #state{kind = Kind, host = whereis(Name)}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(known, _, #state{backlog = Backlog} = S) ->
    {reply, paxos_kv_entity_backlog:keys(Backlog), S};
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
    Wake = fun(Key, Acc) -> wake_followers(Key, wake(Key, check, Acc)) end,
    {noreply, lists:foldl(Wake, S, Keys)};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({{slot, Key}, Reply}, #state{window = Window} = S) ->
    handle_info({{result, Key}, Reply}, run(paxos_kv_entity_feeder_window:ended(Key, Window), S));
handle_info({{result, Key}, Result}, S) ->
    case status(Key, S) of
        active ->
            {noreply, on_result(Result, Key, S)};
        _ ->
            {noreply, S}
    end;
handle_info({timeout, Timer, {Key, Obstacle}}, S) ->
    case status(Key, S) of
        {timer, Timer} ->
            {noreply, on_timeout(Obstacle, Key, S)};
        _ ->
            {noreply, S}
    end;
handle_info({'EXIT', Job, Reason}, #state{reads = Reads, forwards = Forwards} = S) ->
    Ended = S#state{reads = paxos_kv_entity_pool:on_exit(Job, Reason, Reads),
                    forwards = paxos_kv_entity_pool:on_exit(Job, Reason, Forwards)},
    Watched = [Key || Reason =/= {done, ok}, {Key, Pid} <- maps:to_list(S#state.watches),
                      Pid =:= Job],
    {noreply, lists:foldl(fun wake_followers/2, Ended, Watched)};
handle_info(_, S) ->
    {noreply, S}.

%% Active messages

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
            perform(Action, Key, set_status(Key, active, S));
        _ ->
            S
    end.

previous(Key) ->
    paxos_kv_entity_ticket:earlier(Key, 1).

%% The check keeps a message that cannot run from starting its entity. A message that has just been
%% posted is likely to run, and saves that read.
perform(check, Key, S) ->
    start_read(check, [], Key, S);
perform({run, Ended}, Key, #state{window = Window} = S) ->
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
    perform({run, all}, Key, S);
%% A handled message proves that all earlier ones of its sequence have ended.
on_result(handled, Key, S) ->
    Next = [Follower || Follower <- followers(Key, S), previous(Follower) =:= [Key]],
    Run = fun(Follower, Acc) -> wake(Follower, {run, sequence}, Acc) end,
    wake_followers(Key, lists:foldl(Run, remove(Key, S), Next));
on_result({rejected, Reason}, Key, S) ->
    on_result(handled, Key, log(message_rejected, Reason, Key, S));
on_result(absent, Key, S) ->
    forget(Key, S);
on_result({failed, Reason}, Key, S) ->
    start_read(back_off, [Reason], Key, log(message_failed, Reason, Key, S));
on_result({error, Reason}, Key, S)
  when Reason =:= ignore; Reason =:= full; Reason =:= bad_request; Reason =:= too_large;
       element(1, Reason) =:= start_failed ->
    on_result({failed, Reason}, Key, S);
on_result({error, _}, Key, S) ->
    retry_later(Key, S);
on_result({moved, _}, Key, #state{forwards = Forwards} = S) ->
    Task = {paxos_kv_entity_feeder_jobs, forward, [self(), Key]},
    S#state{forwards = paxos_kv_entity_pool:add(Key, Task, Forwards)};
on_result(Obstacle, Key, S) ->
    wait(Obstacle, Key, S).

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

retry_later(Key, S) ->
    wait({delayed, paxos_kv_jitter:apply_to(?RETRY_DELAY)}, Key, S).

wait(Obstacle, Key, S) ->
    Removed = remove(Key, S),
    case paxos_kv_entity_backlog:may_wait(Removed#state.backlog) of
        true ->
            begin_wait(Obstacle, Key, Removed);
        false ->
            wake_followers(Key, Removed)
    end.

begin_wait({early, At} = Obstacle, Key, S) ->
    set_timer(paxos_kv_clock:time_until(At), Obstacle, Key, S);
begin_wait({delayed, Ms} = Obstacle, Key, S) ->
    set_timer(Ms, Obstacle, Key, S);
begin_wait({blocked, Predecessor} = Blocked, Key, #state{watches = Watches} = S) ->
    case status(Predecessor, S) =/= unknown orelse is_map_key(Predecessor, Watches) of
        true ->
            set_status(Key, Blocked, S);
        false when map_size(Watches) < ?MAX_WATCHES ->
            Job = paxos_kv_job:start_link(paxos_kv_entity_feeder_jobs, await_end, [Predecessor]),
            set_status(Key, Blocked, S#state{watches = Watches#{Predecessor => Job}});
        false ->
            begin_wait({delayed, paxos_kv_jitter:apply_to(?UNWATCHED_DELAY)}, Key, S)
    end.

set_timer(Ms, Obstacle, Key, S) ->
    set_status(Key, {timer, erlang:start_timer(Ms, self(), {Key, Obstacle})}, S).

on_timeout({early, At} = Obstacle, Key, S) ->
    case paxos_kv_clock:time_until(At) of
        0 ->
            wake(Key, check, S);
        _ ->
            wait(Obstacle, Key, S)
    end;
on_timeout({delayed, _}, Key, S) ->
    wake(Key, check, S).

wake_followers(Key, S) ->
    lists:foldl(fun(Follower, Acc) -> wake(Follower, check, Acc) end, S, followers(Key, S)).

wake({_, _, _, Id} = Key, Action, #state{kind = #{table := Table}, host = Host} = S) ->
    IsWaiting = not lists:member(status(Key, S), [unknown, active]),
    IsLocal = IsWaiting andalso paxos_kv_entity_table:is_local(Table, Id, Host),
    HasRoom = paxos_kv_entity_backlog:may_activate(Key, S#state.backlog),
    if
        not IsWaiting ->
            S;
        not IsLocal ->
            forget(Key, S);
        HasRoom ->
            perform(Action, Key, set_status(Key, active, remove(Key, S)));
        true ->
            retry_later(Key, S)
    end.

%% The backlog

forget(Key, S) ->
    wake_followers(Key, remove(Key, S)).

remove(Key, #state{backlog = Backlog} = S) ->
    Removed = S#state{backlog = paxos_kv_entity_backlog:remove(Key, Backlog)},
    case status(Key, S) of
        {timer, Timer} ->
            ok = erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
            Removed;
        {blocked, Predecessor} ->
            unwatch_if_unused(Predecessor, Removed);
        _ ->
            Removed
    end.

unwatch_if_unused(Key, #state{backlog = Backlog, watches = Watches} = S) ->
    case paxos_kv_entity_backlog:has_followers(Key, Backlog) orelse maps:take(Key, Watches) of
        {Job, Others} ->
            ok = paxos_kv_job:stop(Job),
            S#state{watches = Others};
        _ ->
            S
    end.

set_status(Key, Status, #state{backlog = Backlog} = S) ->
    S#state{backlog = paxos_kv_entity_backlog:put(Key, Status, Backlog)}.

status(Key, #state{backlog = Backlog}) ->
    paxos_kv_entity_backlog:status(Key, Backlog).

followers(Key, #state{backlog = Backlog}) ->
    paxos_kv_entity_backlog:followers(Key, Backlog).

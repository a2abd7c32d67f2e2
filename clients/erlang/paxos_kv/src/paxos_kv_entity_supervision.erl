%% @private Starts and stops the process tree of a slot's instance, and reports its start, its end
%% and its failures. It runs in the slot, which passes the messages of that tree to handle/2.
-module(paxos_kv_entity_supervision).

-export([new/2,
         start/3,
         handle/2,
         accept/2,
         announce/2,
         stop/1,
         stop/2,
         abort/1,
         kill/2,
         set_loss/2,
         take_exit/1,
         report/3,
         forget_origin/1]).

-export([instance/1,
         server/1,
         reaper/1,
         children/1,
         stages/1,
         killed_for/1,
         lacks_room/1,
         cause_of_exit/2,
         has_child_spec/1]).

-export_type([stage/0,
              supervision/0]).

%% A row of supervisor:which_children/1.
-type row() :: {Id :: term(), pid(), worker | supervisor, Modules :: term()}.

%% How far an instance got. aborted: its lock was lost before it served. stable: it has served long
%% enough to forget earlier failures.
-type outcome() :: failed | aborted | served | stable.

%% Identifies a callback that is neither for a request nor for an alarm.
-type stage() :: {init | terminate, Instance :: pid()} | {message, non_neg_integer()}.

-type event() ::
    {started, row(), paxos_kv_entity_process:traits()} | {saved, paxos_kv_entity_record:claim()} |
    {exited, outcome(), Reason :: term()} | {save_failed, Reason :: term()} | reaped | none.

-record(supervision, {
    subject :: paxos_kv_entity_report:subject(),
    %% undefined if the instance is the user's own process.
    child :: paxos_kv_entity_child:child() | undefined,
    %% The linked process, and its row once it serves. The pid in that row gets the requests: with a
    %% child spec, the instance is the parent of the user's process.
    instance :: pid() | undefined,
    row :: row() | undefined,
    progress :: paxos_kv_entity_progress:progress() | undefined,
    killed_for = none :: delete | deadline | stale | none,
    %% The descendants of the instance at the end of its start.
    tree = [] :: [pid()],
    %% The process that stops the tree.
    reaper :: pid() | undefined,
    exited :: {exited, Reason :: term()} | undefined,
    %% When the start began and when it ended, in monotonic milliseconds.
    spawned_at = 0 :: integer(),
    started_at = 0 :: integer(),
    %% The error of the save that has killed the instance.
    save_error = none :: none | {error, term()},
    %% Why the lock was lost.
    loss :: term(),
    origin = none :: paxos_kv_entity_report:origin(),
    %% The last failure. Its repeats are not logged.
    logged :: term()
}).

-opaque supervision() :: #supervision{}.

%% How long an instance must serve to be stable, in milliseconds.
-define(STABLE_AFTER, 5000).
%% The start of a singleton counts as failing after SLOW_START, and again after each
%% SLOW_START_INTERVAL, in milliseconds. It keeps the lock meanwhile, so the singleton runs nowhere.
-define(SLOW_START, 60000).
-define(SLOW_START_INTERVAL, 5000).

-spec new(paxos_kv_entity_report:subject(), paxos_kv_entity_child:child() | undefined) ->
    supervision().
new(Subject, Child) ->
    #supervision{subject = Subject, child = Child}.

%% Starting

%% @doc Starts an instance without waiting for it. The rev is that of a singleton's lock.
-spec start(paxos_kv:rev() | undefined, paxos_kv_entity_instance:context(), supervision()) ->
    supervision().
start(Rev, Context, #supervision{subject = Subject, child = Child} = S) ->
    Instance =
        case Subject of
            {singleton, _} ->
                Pid = paxos_kv_entity_child:start_link(Subject, Child, Rev, Context),
                _ = erlang:send_after(?SLOW_START, self(), {slow_start, Pid}),
                Pid;
            {#{module := Module}, _} when Child =:= undefined ->
                paxos_kv_entity_instance:start_link(Module, Context);
            {_, Id} ->
                paxos_kv_entity_child:start_link(Subject, Child, Id, Context)
        end,
    S#supervision{instance = Instance, save_error = none, killed_for = none,
                  spawned_at = erlang:monotonic_time(millisecond)}.

%% @doc Makes the process of the event started the server.
-spec accept(row(), supervision()) -> supervision().
accept(Row, S) ->
    S#supervision{row = Row}.

%% @doc Reports the start of the server, and publishes the pid of an entity.
-spec announce(paxos_kv:rev() | undefined, supervision()) -> supervision().
announce(Rev, #supervision{subject = Subject} = S) ->
    paxos_kv_entity_report:started(Subject, Rev),
    publish(server(S), S#supervision.progress =/= undefined, Subject),
    S#supervision{started_at = erlang:monotonic_time(millisecond), logged = undefined}.

publish(Server, IsSampled, {#{table := Table}, Id}) ->
    paxos_kv_entity_table:set_instance(Table, Id, Server, IsSampled);
publish(_, _, _) ->
    ok.

%% Messages

%% @doc Returns unknown unless the message is from the current instance or its reaper.
-spec handle(term(), supervision()) -> {event(), supervision()} | unknown.
handle({started, Instance, Row, Traits, Tree},
       #supervision{instance = Instance, reaper = Reaper} = S) ->
    _ = is_pid(Reaper) andalso paxos_kv_reaper:add(Reaper, Tree),
    Progress = maps:get(progress, Traits, undefined),
    {{started, Row, Traits}, S#supervision{tree = Tree, progress = Progress}};
handle({raised, Instance, Stack}, #supervision{instance = Instance} = S) ->
    {none, S#supervision{origin = {Instance, Stack}}};
handle({built, Instance, Child}, #supervision{instance = Instance} = S) ->
    {none, S#supervision{child = Child}};
%% A singleton's record is not kept: its next child claims it again.
handle({saved, Instance, Record}, #supervision{subject = {#{}, _}, instance = Instance} = S) ->
    {{saved, Record}, S};
handle({save_failed, Reason} = Event, S) ->
    {Event, report(save_failed, Reason, S#supervision{save_error = {error, Reason}})};
handle({slow_start, Instance} = Message,
       #supervision{subject = {singleton, Name}, instance = Instance, row = undefined} = S) ->
    ok = paxos_kv_singleton_failure:record(Name, start, {paxos_kv, slow_start}, 0),
    _ = erlang:send_after(?SLOW_START_INTERVAL, self(), Message),
    {none, S};
handle({overdue, Ms}, S) ->
    {none, report(overdue, Ms, S)};
handle({'EXIT', Instance, Exit}, #supervision{instance = Instance} = S) ->
    on_exit(exit_reason(Exit, S), S);
handle({'DOWN', _, process, Reaper, _}, #supervision{reaper = Reaper} = S) ->
    {reaped, on_reaped(S)};
handle(_, _) ->
    unknown.

exit_reason(_, #supervision{subject = {#{}, _}, row = undefined, save_error = {error, full}}) ->
    {store, full};
%% The restart type of a child spec has no effect on an entity.
exit_reason({shutdown, {Restart, Reason}}, #supervision{subject = {#{}, _}, child = Child})
  when Child =/= undefined, Restart =/= init ->
    Reason;
exit_reason(Reason, _) ->
    Reason.

on_exit(Reason, S) ->
    Reaping = reap_after(Reason, note_origin(S)),
    announce_exit(Reason, S),
    {{exited, outcome(S), Reason},
     Reaping#supervision{instance = undefined, row = undefined, exited = {exited, Reason}}}.

note_origin(#supervision{row = {_, Pid, _, _}} = S) ->
    S#supervision{origin = {Pid, []}};
note_origin(#supervision{origin = none, instance = Instance} = S) ->
    S#supervision{origin = {Instance, []}};
note_origin(S) ->
    S.

%% The search for orphans reads all processes, which is too slow for each regular exit of an entity.
reap_after(Reason, #supervision{tree = []} = S)
  when Reason =:= normal; Reason =:= shutdown; Reason =:= {shutdown, ignore} ->
    S;
reap_after(_, S) ->
    stop(none, S).

announce_exit(_, #supervision{row = undefined}) ->
    ok;
announce_exit(Reason, #supervision{subject = Subject} = S) ->
    paxos_kv_entity_report:stopped(Subject, stop_reason(Reason, S)),
    publish(undefined, false, Subject).

stop_reason(_, #supervision{loss = Loss}) when Loss =/= undefined ->
    Loss;
stop_reason({shutdown, {_Restart, Reason}}, #supervision{subject = {singleton, _}}) ->
    Reason;
stop_reason(Reason, _) ->
    Reason.

outcome(#supervision{row = undefined, loss = undefined}) ->
    failed;
outcome(#supervision{row = undefined}) ->
    aborted;
outcome(#supervision{started_at = StartedAt}) ->
    case erlang:monotonic_time(millisecond) - StartedAt >= ?STABLE_AFTER of
        true ->
            stable;
        false ->
            served
    end.

%% The exit signal of the instance can arrive after that of its reaper.
on_reaped(#supervision{instance = undefined} = S) ->
    S#supervision{reaper = undefined};
on_reaped(#supervision{instance = Instance} = S) ->
    true = exit(Instance, kill), % in case the reaper has failed
    S#supervision{reaper = undefined, tree = []}.

%% Stopping

%% @doc Begins to stop the tree. For a module, this runs terminate/2 whether or not the instance
%% traps exits. A child is stopped as by a supervisor.
-spec stop(supervision()) -> supervision().
stop(#supervision{child = undefined} = S) ->
    stop(terminate, S);
stop(S) ->
    stop({exit, {shutdown, paxos_kv_entity_slot}}, S).

%% @doc Like stop/1, with the given signal. Both have no effect on a tree that is stopping.
-spec stop(paxos_kv_reaper:signal(), supervision()) -> supervision().
stop(Signal, #supervision{reaper = undefined, instance = Instance, tree = Tree} = S) ->
    %% Another process may have spawned the child of a singleton.
    Roots = [Instance | [Pid || Signal =/= none, {_, Pid, _, _} <- children(S)]],
    S#supervision{reaper = paxos_kv_reaper:start_monitor(Roots, Tree, Signal)};
stop(_, S) ->
    S.

%% @doc Like stop/1, and limits the time of the tree, because its key may be lost.
-spec abort(supervision()) -> supervision().
abort(S) ->
    Stopping = stop(S),
    ok = paxos_kv_reaper:abort(Stopping#supervision.reaper),
    Stopping.

%% @doc Kills the instance in its callback, and limits the time of the rest of its tree.
-spec kill(delete | deadline | stale, supervision()) -> supervision().
kill(Why, S) ->
    %% The reaper lists the tree before its signal, and another callback could begin meanwhile.
    _ = [exit(Server, kill) || {_, Server, _, _} <- children(S)],
    abort(stop({exit, kill}, S#supervision{killed_for = Why})).

%% @doc Notes why the lock was lost, or with undefined that it is held again.
-spec set_loss(Reason :: term(), supervision()) -> supervision().
set_loss(Reason, S) ->
    S#supervision{loss = Reason}.

%% @doc Returns the exit of the instance once, and only after its reaper has finished, so that
%% neither a release nor a successor precedes the end of the tree.
-spec take_exit(supervision()) -> {{exited, Reason :: term()}, supervision()} | none.
take_exit(#supervision{exited = {exited, _} = Exit, reaper = undefined} = S) ->
    {Exit, S#supervision{exited = undefined, tree = []}};
take_exit(_) ->
    none.

%% Failures

%% @doc Emits a telemetry event, and logs it unless it repeats the last one.
-spec report(What :: atom(), Reason :: term(), supervision()) -> supervision().
report(What, Reason, #supervision{subject = Subject, logged = Logged, origin = Origin} = S) ->
    paxos_kv_entity_report:event(Subject, What, Reason),
    _ = Logged =:= {What, Reason} orelse paxos_kv_entity_report:log(Subject, What, Reason, Origin),
    record_failure(What, Reason, S),
    S#supervision{logged = {What, Reason}}.

record_failure(failed, Reason, S) ->
    record_singleton_failure(start, Reason, S);
record_failure(crashed, Reason, S) when Reason =/= normal ->
    record_singleton_failure(crash, Reason, S);
record_failure(_, _, _) ->
    ok.

record_singleton_failure(Phase, Reason, #supervision{subject = {singleton, Name}} = S) ->
    Ran = erlang:monotonic_time(millisecond) - S#supervision.spawned_at,
    paxos_kv_singleton_failure:record(Name, Phase, cause_of_exit(Reason, S), Ran);
record_singleton_failure(_, _, _) ->
    ok.

%% @doc Omits the process and the stack of the last exit from later reports.
-spec forget_origin(supervision()) -> supervision().
forget_origin(S) ->
    S#supervision{origin = none}.

%% Queries

%% @doc Whether a full cluster has refused a save of the current or the last instance.
-spec lacks_room(supervision()) -> boolean().
lacks_room(#supervision{save_error = Error}) ->
    Error =:= {error, full}.

%% @doc Returns why the instance has exited, for paxos_kv_entity_report:describe/1. The reason of
%% one that this host has killed does not show that.
-spec cause_of_exit(Reason :: term(), supervision()) -> term().
cause_of_exit(_, #supervision{save_error = {error, Error}}) ->
    {paxos_kv, save_failed, Error};
cause_of_exit(_, #supervision{killed_for = Why}) when Why =:= deadline; Why =:= stale ->
    {paxos_kv, killed, Why};
cause_of_exit(Reason, _) ->
    Reason.

-spec instance(supervision()) -> pid() | undefined.
instance(#supervision{instance = Instance}) ->
    Instance.

%% @doc Returns the process that gets the requests.
-spec server(supervision()) -> pid() | undefined.
server(#supervision{row = {_, Pid, _, _}}) ->
    Pid;
server(_) ->
    undefined.

-spec reaper(supervision()) -> pid() | undefined.
reaper(#supervision{reaper = Reaper}) ->
    Reaper.

-spec children(supervision()) -> [row()].
children(#supervision{row = Row}) ->
    [Row || Row =/= undefined].

%% @doc Returns the callbacks that the instance may be in, the likeliest first. A child can get the
%% signal to stop while it is still handling a message.
-spec stages(supervision()) -> [stage()].
stages(#supervision{instance = undefined}) ->
    [];
stages(#supervision{instance = Instance, row = undefined}) ->
    [{init, Instance}];
stages(#supervision{instance = Instance, reaper = Reaper, progress = Progress} = S) ->
    Samples = [paxos_kv_entity_progress:sample(server(S), Progress) || Progress =/= undefined],
    [{terminate, Instance} || is_pid(Reaper)] ++ [{message, N} || N <- Samples, N =/= none].

%% @doc Returns the argument of kill/2 for the current or the last instance.
-spec killed_for(supervision()) -> delete | deadline | stale | none.
killed_for(#supervision{killed_for = Why}) ->
    Why.

-spec has_child_spec(supervision()) -> boolean().
has_child_spec(#supervision{child = Child}) ->
    Child =/= undefined.

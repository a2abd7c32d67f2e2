%% @private One entity on its host, or one singleton on a node: the parent of its instances. It
%% passes requests to them, and performs the actions of paxos_kv_entity_lifecycle.
%%
%% It never blocks, so that it can stop the instance in time when the lock is lost. Requests to the
%% store and the user's code run in other processes.
-module(paxos_kv_entity_slot).

-behaviour(gen_server).

-export([start_link/4,
         start_singleton/2,
         forward/3,
         move/2,
         lose/2,
         dismiss/1]).

-export([enter/4,
         claim/3,
         release/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

%% The delay before a failed job is repeated, in milliseconds.
-define(RETRY_DELAY, 500).
%% How long an instance must serve until earlier failures are forgotten, in milliseconds.
-define(STABLE_AFTER, 5000).
%% How long a claim waits at the gate, in milliseconds. It bounds the slots of an overloaded host.
-define(GATE_TIMEOUT, 5000).
%% How long the lookup of a starting singleton waits, in milliseconds. Its caller gives up earlier.
-define(LOOKUP_TIMEOUT, 10000).

-record(state, {
    subject :: paxos_kv_entity_report:subject(),
    life :: paxos_kv_entity_lifecycle:life(),
    requests :: paxos_kv_entity_requests:requests(),
    %% undefined while a singleton does not hold its lock.
    tenure :: paxos_kv_entity_record:tenure() | undefined,
    record = unclaimed :: paxos_kv_entity_record:claim() | unclaimed,
    %% The claim or release in progress.
    job :: {pid(), paxos_kv_entity_lifecycle:action()} | undefined,
    %% The linked process, and its row for which_children once it serves. The pid in that row gets
    %% the requests: the instance of a singleton is the parent of the user's process.
    instance :: pid() | undefined,
    server :: {Id :: term(), pid(), worker | supervisor, Modules :: term()} | undefined,
    %% The descendants of the instance at the end of its start.
    tree = [] :: [pid()],
    %% The process that stops the tree. The exit of the instance reaches the lifecycle only after
    %% it, so that neither a release nor a successor precedes the end of the tree.
    reaper :: pid() | undefined,
    exited :: {exited, Reason :: term()} | undefined,
    %% The instance is stopping, and gets the signal when it has finished its requests.
    finishing = false :: boolean(),
    %% A drain has no more time for those.
    hurried = false :: boolean(),
    %% In monotonic milliseconds.
    started_at = 0 :: integer(),
    requested_at = 0 :: integer(),
    %% The timer of the current phase.
    timer :: reference() | undefined,
    %% Only for a singleton: its child, the holder of its lock, and the rev of that lock.
    child :: paxos_kv_singleton_child:child() | undefined,
    lock :: pid() | undefined,
    rev :: paxos_kv:rev() | undefined,
    %% Why the lock was lost.
    loss :: term(),
    origin = none :: paxos_kv_entity_report:origin(),
    %% The last failure of an instance and of the lock. Their repeats are not logged.
    logged :: term(),
    logged_loss :: term()
}).

%% @doc Starts the slot of an entity without waiting for it, which would scan the host's mailbox.
-spec start_link(paxos_kv_entity_sup:kind(), paxos_kv_entity_record:tenure(), binary(),
                 here | elsewhere) -> pid().
start_link(Kind, Tenure, Id, Placement) ->
    proc_lib:spawn_link(?MODULE, enter, [Kind, Tenure, Id, Placement]).

%% @doc Starts the slot of a singleton, which is the keeper in the value of its key.
-spec start_singleton(term(), paxos_kv_singleton:child()) ->
    {ok, pid()} | {error, term()} | ignore.
start_singleton(Name, Child) ->
    gen_server:start_link(?MODULE, {Name, Child}, []).

%% @doc Passes on a request `{deliver, ...}' that the host has received.
-spec forward(pid(), gen_server:from(), tuple()) -> ok.
forward(Slot, From, Deliver) ->
    gen_server:cast(Slot, {forward, From, Deliver}).

%% @doc Makes the entity leave this host. The slot exits when it has. misplaced and move are events
%% of the lifecycle. With hurry, the instance stops without finishing its requests.
-spec move(pid(), misplaced | move | hurry) -> ok.
move(Slot, Urgency) ->
    gen_server:cast(Slot, Urgency).

%% @doc Reports the loss of the host key.
-spec lose(pid(), Reason :: term()) -> ok.
lose(Slot, Reason) ->
    gen_server:cast(Slot, {lost, Reason}).

%% @doc Stops a retired slot, after the last request that the host has forwarded.
-spec dismiss(pid()) -> ok.
dismiss(Slot) ->
    gen_server:cast(Slot, dismiss).

-spec enter(paxos_kv_entity_sup:kind(), paxos_kv_entity_record:tenure(), binary(),
            here | elsewhere) -> no_return().
enter(#{budget := Budget} = Kind, Tenure, Id, Placement) ->
    process_flag(trap_exit, true),
    {Actions, Life} = paxos_kv_entity_lifecycle:new(mode(Kind), Placement),
    S = #state{subject = {Kind, Id},
               life = Life,
               requests = paxos_kv_entity_requests:new(Budget),
               tenure = Tenure},
    gen_server:enter_loop(?MODULE, [], perform_all(Actions, S)).

mode(#{remember := true}) ->
    remembered;
mode(#{remember := false}) ->
    on_demand.

-spec init({term(), paxos_kv_singleton:child()}) -> {ok, #state{}}.
init({Name, Child}) ->
    process_flag(trap_exit, true),
    {Actions, Life} = paxos_kv_entity_lifecycle:new(singleton, here),
    S = #state{subject = {singleton, Name},
               life = Life,
               requests = paxos_kv_entity_requests:new(none),
               child = paxos_kv_singleton_child:new(Child)},
    {ok, perform_all(Actions, S)}.

%% Release upgrades and observer treat a keeper as a supervisor, and send it supervisor calls.
-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({deliver, Op, _, Payload, Timeout}, From, #state{subject = {#{}, _}} = S) ->
    {noreply, on_request(From, Op, Payload, Timeout, S)};
handle_call(child, From, S) ->
    {noreply, on_request(From, lookup, <<>>, ?LOOKUP_TIMEOUT, S)};
handle_call(which_children, _, S) ->
    {reply, children(S), S};
handle_call(count_children, _, S) ->
    Types = [Type || {_, _, Type, _} <- children(S)],
    {reply,
     [{specs, length(Types)},
      {active, length(Types)},
      {supervisors, length(Types -- [worker])},
      {workers, length(Types -- [supervisor])}],
     S};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

children(#state{server = Server}) ->
    [Server || Server =/= undefined].

-spec handle_cast(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_cast({forward, From, Deliver}, S) ->
    {noreply, _} = handle_call(Deliver, From, S);
handle_cast(Event, S) when Event =:= misplaced; Event =:= move ->
    {noreply, on_event(Event, S)};
handle_cast(hurry, S) ->
    {noreply, on_event(move, drop_casts(S#state{hurried = true}))};
handle_cast({lost, Reason}, S) ->
    {noreply, on_event({lost, Reason}, S#state{loss = Reason})};
handle_cast(dismiss, S) ->
    {stop, {shutdown, retired}, S};
handle_cast(escalate, S) ->
    {stop, shutdown, S};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({Ref, Reply}, #state{requests = Requests} = S) when is_reference(Ref) ->
    {noreply, advance(paxos_kv_entity_requests:complete(Ref, Reply, Requests), S)};
handle_info({handled, Ref}, #state{requests = Requests} = S) ->
    {noreply, advance(paxos_kv_entity_requests:handled(Ref, Requests), S)};
handle_info({timeout, Ref, {request, Sequence}}, #state{requests = Requests} = S) ->
    {noreply, advance(paxos_kv_entity_requests:expire(Ref, Sequence, Requests), S)};
handle_info({timeout, Timer, Purpose}, #state{timer = Timer} = S) ->
    {noreply, on_timeout(Purpose, S#state{timer = undefined})};
handle_info({started, Instance, Server, Tree}, #state{instance = Instance} = S) ->
    {noreply, on_started(Server, note_tree(Tree, S))};
handle_info({raised, Instance, Stack}, #state{instance = Instance} = S) ->
    {noreply, S#state{origin = {Instance, Stack}}};
handle_info({built, Instance, Child}, #state{instance = Instance} = S) ->
    {noreply, S#state{child = Child}};
%% A singleton's record is not kept, because its child sends this: the next child claims it again.
handle_info({saved, Instance, Record}, #state{instance = Instance} = S) ->
    {noreply, S#state{record = Record}};
handle_info({save_failed, Reason}, S) ->
    {noreply, report(save_failed, Reason, S)};
handle_info({'EXIT', Instance, Reason}, #state{instance = Instance} = S) ->
    {noreply, finish_exit(on_exit(Reason, reap_after(Reason, note_origin(S))))};
handle_info({'DOWN', _, process, Reaper, _}, #state{reaper = Reaper} = S) ->
    {noreply, finish_exit(on_reaped(S))};
handle_info({overdue, After}, S) ->
    {noreply, report(overdue, After, S)};
handle_info({'EXIT', Job, {done, Result}}, #state{job = {Job, _}} = S) ->
    {noreply, on_result(Result, S#state{job = undefined})};
handle_info({'EXIT', Job, _}, #state{job = {Job, Action}} = S) ->
    {noreply, set_timer(paxos_kv_jitter:apply_to(?RETRY_DELAY), {repeat, Action},
                        S#state{job = undefined})};
handle_info({Lock, Message}, #state{lock = Lock} = S) when is_pid(Lock) ->
    {noreply, on_lock(Message, S)};
handle_info({'EXIT', Lock, Reason}, #state{lock = Lock} = S) ->
    {noreply, on_lock({lost, Reason}, S)};
handle_info(_, S) ->
    {noreply, S}.

%% A singleton keeps its lock until its tree has stopped. An entity has an instance here only if
%% its host has crashed, and then the host key is gone.
-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{instance = undefined, reaper = undefined, lock = Lock}) ->
    paxos_kv_entity_lock:stop(Lock);
terminate(Reason, #state{lock = Lock} = S) ->
    case Lock of
        undefined ->
            await_tree(abort(reap({exit, shutdown}, S)));
        _ ->
            Announcer = paxos_kv_entity_drainer:announce_singleton(),
            await_tree(signal_stop(S)),
            paxos_kv_job:stop(Announcer)
    end,
    _ = [paxos_kv_entity_report:stopped(S#state.subject, Reason) || _ <- children(S)],
    paxos_kv_entity_lock:stop(Lock).

%% The child spec bounds the shutdown of a singleton, unless its lock is lost.
await_tree(#state{instance = Instance, reaper = Reaper, lock = Lock} = S) ->
    receive
        {'DOWN', _, process, Reaper, _} ->
            ok;
        {started, Instance, _, Tree} ->
            await_tree(note_tree(Tree, S));
        {overdue, After} ->
            await_tree(report(overdue, After, S));
        {Lock, {lost, _}} ->
            await_tree(abort(S));
        {'EXIT', Lock, _} ->
            await_tree(abort(S))
    end.

%% Inputs

on_request(From, Op, Payload, Timeout, #state{life = Life} = S) ->
    Now = erlang:monotonic_time(millisecond),
    {[], Requested} = paxos_kv_entity_lifecycle:next(request, Life),
    Requests = paxos_kv_entity_requests:add({From, Op, Payload, Now + Timeout},
                                            policy(S),
                                            server_pid(S),
                                            S#state.requests),
    advance(Requests, S#state{life = Requested, requested_at = Now}).

policy(#state{life = Life, server = Server}) ->
    case paxos_kv_entity_lifecycle:requests(Life) of
        deliver when Server =:= undefined ->
            wait; % for the rest of the tree
        Policy ->
            Policy
    end.

server_pid(#state{server = {_, Pid, _, _}}) ->
    Pid;
server_pid(_) ->
    undefined.

on_result({ok, Record}, S) ->
    on_event(claimed, S#state{record = Record});
on_result({error, Reason}, S) ->
    on_event({refused, {store, Reason}}, S);
on_result(Event, S) ->
    on_event(Event, S#state{record = unclaimed}).

on_lock(standby, S) ->
    S#state{logged_loss = undefined};
on_lock({held, {Token, _, _} = Rev}, #state{subject = {singleton, Name}} = S) ->
    Tenure = #{kind => paxos_kv_singleton:key(Name), owner => {self(), Token}},
    on_event(claimed, S#state{tenure = Tenure, rev = Rev, loss = undefined,
                              logged_loss = undefined});
on_lock({lost, Reason}, #state{subject = Subject, instance = Instance, logged_loss = Before} = S) ->
    %% The stop comes first, because a log handler can block.
    Lost = on_event({lost, Reason}, S#state{loss = Reason}),
    Logged = paxos_kv_entity_report:lock_lost(Subject, is_pid(Instance), Reason, Before),
    Lost#state{logged_loss = Logged}.

on_started(Server, #state{life = Life} = S) ->
    case paxos_kv_entity_lifecycle:phase(Life) of
        starting ->
            on_event(started, S#state{server = Server});
        _ ->
            S
    end.

note_origin(#state{server = {_, Pid, _, _}} = S) ->
    S#state{origin = {Pid, []}};
note_origin(#state{origin = none, instance = Instance} = S) ->
    S#state{origin = {Instance, []}};
note_origin(S) ->
    S.

on_exit(Reason, #state{server = undefined} = S) ->
    forget_instance(S#state{exited = {exited, Reason}});
on_exit(Reason, #state{subject = Subject, started_at = StartedAt} = S) ->
    paxos_kv_entity_report:stopped(Subject, stop_reason(Reason, S)),
    publish(undefined, S),
    Ended = forget_instance(S#state{exited = {exited, Reason}}),
    case erlang:monotonic_time(millisecond) - StartedAt >= ?STABLE_AFTER of
        true ->
            on_event(stable, Ended);
        false ->
            Ended
    end.

%% The exit signal of the instance can arrive after that of its reaper.
on_reaped(#state{instance = undefined} = S) ->
    S#state{reaper = undefined};
on_reaped(#state{instance = Instance} = S) ->
    true = exit(Instance, kill), % in case the reaper has failed
    S#state{reaper = undefined, tree = []}.

finish_exit(#state{exited = {exited, _} = Event, reaper = undefined} = S) ->
    Ended = cancel_timer(S#state{exited = undefined, tree = [], finishing = false}),
    (on_event(Event, Ended))#state{origin = none};
finish_exit(S) ->
    S.

stop_reason(_, #state{loss = Loss}) when Loss =/= undefined ->
    Loss;
stop_reason({shutdown, {_Restart, Reason}}, #state{subject = {singleton, _}}) ->
    Reason;
stop_reason(Reason, _) ->
    Reason.

forget_instance(#state{requests = Requests} = S) ->
    Ended = cancel_timer(S#state{instance = undefined,
                                 server = undefined,
                                 finishing = false,
                                 requests = paxos_kv_entity_requests:after_exit(Requests)}),
    case S#state.hurried of
        true ->
            drop_casts(Ended);
        false ->
            Ended
    end.

%% A request does not restart the idle timer, which keeps requests cheap.
on_timeout(idle, #state{subject = {#{idle := Idle}, _}, requested_at = RequestedAt} = S) ->
    case {paxos_kv_retry:left(RequestedAt + Idle),
          paxos_kv_entity_requests:is_quiet(S#state.requests)} of
        {0, true} ->
            on_event(idle, S);
        {0, false} ->
            set_timer(Idle, idle, S);
        {Left, _} ->
            set_timer(Left, idle, S)
    end;
on_timeout({slow_stop, After}, S) ->
    report(slow_stop, After, S);
on_timeout({repeat, Action}, S) ->
    perform(Action, S);
on_timeout(backoff, S) ->
    on_event(backoff_over, S).

on_event(Event, #state{life = Life, requests = Requests} = S) ->
    Backlog = paxos_kv_entity_requests:backlog(Requests),
    {[], Informed} = paxos_kv_entity_lifecycle:next({backlog, Backlog}, Life),
    {Actions, Next} = paxos_kv_entity_lifecycle:next(Event, Informed),
    perform_all(Actions, S#state{life = Next}).

%% Actions

perform_all(Actions, S) ->
    #state{requests = Requests} = Next = lists:foldl(fun perform/2, S, Actions),
    advance(paxos_kv_entity_requests:settle(policy(Next), server_pid(Next), Requests), Next).

%% Continues after a change of the requests: with a move, a stop, or the next request.
advance(Requests, #state{server = undefined} = S) ->
    S#state{requests = Requests};
advance(Requests, #state{life = Life, finishing = Finishing, hurried = Hurried} = S) ->
    IsQuiet = paxos_kv_entity_requests:is_quiet(Requests),
    case paxos_kv_entity_lifecycle:awaits_quiet(Life) of
        true when IsQuiet ->
            on_event(quiet, S#state{requests = Requests});
        _ when Finishing, IsQuiet orelse Hurried ->
            signal_stop(S#state{requests = Requests, finishing = false});
        _ ->
            S#state{requests = paxos_kv_entity_requests:advance(server_pid(S), Requests)}
    end.

perform(claim, #state{subject = {singleton, Name}} = S) ->
    S#state{lock = paxos_kv_entity_lock:start_link(paxos_kv_singleton:key(Name), keeper)};
perform({release, _}, #state{subject = {singleton, _}, lock = Lock} = S) ->
    ok = paxos_kv_entity_lock:stop(Lock),
    on_event(released, S#state{lock = undefined, tenure = undefined});
perform(start, #state{subject = {singleton, _}, child = Child, rev = {Token, _, _} = Rev} = S) ->
    S#state{instance = paxos_kv_singleton_child:start_link(Child, Rev, context(<<>>, Token, S))};
perform(serve, #state{subject = {singleton, _} = Subject, rev = Rev} = S) ->
    paxos_kv_entity_report:started(Subject, Rev),
    S#state{started_at = erlang:monotonic_time(millisecond), logged = undefined};
perform(Action, #state{subject = {_, Id}, tenure = Tenure} = S)
  when Action =:= claim; Action =:= inspect ->
    S#state{job = {paxos_kv_job:start_link(?MODULE, claim, [Action, Tenure, Id]), Action}};
perform({release, To} = Action, #state{record = Record} = S) ->
    S#state{job = {paxos_kv_job:start_link(?MODULE, release, [To, Record]), Action}};
perform(start, #state{subject = {#{module := Module}, Id}, record = Record} = S) ->
    Token = paxos_kv_entity_record:token(Record),
    S#state{instance = paxos_kv_entity_instance:start_link(Module, context(Id, Token, S))};
perform(serve, #state{subject = {#{idle := Idle}, _} = Subject} = S) ->
    Now = erlang:monotonic_time(millisecond),
    paxos_kv_entity_report:started(Subject, undefined),
    publish(S#state.instance, S),
    set_timer(Idle, idle, S#state{started_at = Now, requested_at = Now, logged = undefined});
%% Only a drain has a deadline. A move after a join and an idle stop are optional.
perform(stop, #state{subject = {#{shutdown := Shutdown}, _}, requests = Requests} = S) ->
    Returned = paxos_kv_entity_requests:return_calls(Requests),
    set_timer(Shutdown, {slow_stop, Shutdown}, S#state{finishing = true, requests = Returned});
perform(abort, #state{requests = Requests} = S) ->
    Aborted = cancel_timer(abort(signal_stop(S))),
    Failed = paxos_kv_entity_requests:fail_calls(Requests),
    drop_casts(Aborted#state{finishing = false, requests = Failed});
perform({back_off, Ms}, S) ->
    set_timer(paxos_kv_jitter:apply_to(Ms), backoff, S);
perform({report, What, Reason}, S) ->
    report(What, Reason, S);
perform({retire, Wanted}, #state{subject = {_, Id}, tenure = #{owner := {Host, _}}} = S) ->
    _ = [paxos_kv_job:stop(Job) || {Job, _} <- [S#state.job]],
    Dropped = drop_casts(S),
    ok = paxos_kv_entity_host:retire(Host, Id, Wanted),
    cancel_timer(Dropped#state{job = undefined});
perform(escalate, S) ->
    ok = gen_server:cast(self(), escalate),
    S.

context(Id, Token, #state{tenure = Tenure, record = Record}) ->
    #{slot => self(), tenure => Tenure, id => Id, token => Token, record => Record}.

%% A drain logs the total of its slots.
drop_casts(#state{subject = Subject, requests = Requests} = S) ->
    {Casts, Dropped} = paxos_kv_entity_requests:drop_casts(Requests),
    case Subject of
        _ when Casts =:= 0 ->
            ok;
        {#{table := Table}, _} when S#state.hurried ->
            paxos_kv_entity_table:add_lost_casts(Table, Casts);
        _ ->
            paxos_kv_entity_report:log(Subject, lost_casts, Casts)
    end,
    S#state{requests = Dropped}.

%% For an entity, the request runs terminate/2 whether or not the instance traps exits. The child of
%% a singleton is stopped as by a supervisor.
signal_stop(#state{subject = {singleton, _}} = S) ->
    reap({exit, {shutdown, ?MODULE}}, S);
signal_stop(S) ->
    reap(terminate, S).

%% The search for orphans reads all processes, which is too slow for each regular exit of an entity.
reap_after(Reason, #state{tree = []} = S)
  when Reason =:= normal; Reason =:= shutdown; Reason =:= {shutdown, ignore} ->
    S;
reap_after(_, S) ->
    reap(none, S).

reap(Signal, #state{reaper = undefined, instance = Instance, tree = Tree} = S) ->
    %% Another process may have spawned the child of a singleton.
    Roots = [Instance | [Pid || Signal =/= none, {_, Pid, _, _} <- children(S)]],
    S#state{reaper = paxos_kv_reaper:start_monitor(Roots, Tree, Signal)};
reap(_, S) ->
    S.

abort(#state{reaper = Reaper} = S) ->
    ok = paxos_kv_reaper:abort(Reaper),
    S.

note_tree(Tree, #state{reaper = Reaper} = S) ->
    _ = is_pid(Reaper) andalso paxos_kv_reaper:add(Reaper, Tree),
    S#state{tree = Tree}.

publish(Instance, #state{subject = {#{table := Table}, Id}}) ->
    paxos_kv_entity_table:set_instance(Table, Id, Instance);
publish(_, _) ->
    ok.

report(What, Reason, #state{subject = Subject, logged = Logged, origin = Origin} = S) ->
    paxos_kv_entity_report:event(Subject, What, Reason),
    _ = Logged =:= {What, Reason} orelse paxos_kv_entity_report:log(Subject, What, Reason, Origin),
    S#state{logged = {What, Reason}}.

set_timer(infinity, _, S) ->
    cancel_timer(S);
set_timer(Ms, Purpose, S) ->
    (cancel_timer(S))#state{timer = erlang:start_timer(Ms, self(), Purpose)}.

cancel_timer(#state{timer = Timer} = S) ->
    _ = is_reference(Timer) andalso erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
    S#state{timer = undefined}.

%% Jobs

-spec claim(claim | inspect, paxos_kv_entity_record:tenure(), binary()) ->
    {ok, paxos_kv_entity_record:claim()} | {owned, pid()} | unclaimed | {error, term()}.
claim(How, Tenure, Id) ->
    case paxos_kv_gate:run(fun() -> paxos_kv_entity_record:How(Tenure, Id) end, ?GATE_TIMEOUT) of
        {ok, Result} ->
            Result;
        timeout ->
            unclaimed
    end.

-spec release(idle | wanted, paxos_kv_entity_record:claim()) -> released.
release(To, Record) ->
    {ok, ok} = paxos_kv_gate:run(fun() -> paxos_kv_entity_record:release(To, Record) end, infinity),
    released.

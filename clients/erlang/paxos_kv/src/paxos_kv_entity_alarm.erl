%% @private The alarm of one slot: it waits for the alarm's time and then for its place among the
%% requests, and follows the attempt until the record has the outcome.
%%
%% While an instance runs, only that instance writes the record: see paxos_kv_entity_firing. If it
%% exits during an attempt, the slot's next claim or release writes the outcome first.
%%
%% The slot passes each message `{{alarm, _}, _}' to handle/2.
-module(paxos_kv_entity_alarm).

-export([new/1,
         update/2,
         begin_init/1,
         end_init/1,
         serve/2,
         close/1,
         advance/2,
         handle/2]).

-export([after_exit/3,
         after_failed_start/3,
         unwritten/1,
         write/2,
         written/1,
         abandon/1]).

-export([callback/1,
         is_due/1,
         is_near/1,
         is_postponed_by_init/1,
         is_quiet/1]).

-export_type([alarm/0,
              tag/0,
              unwritten/0]).

%% Identifies the messages of one attempt or timer.
-type tag() :: {alarm, reference()}.
%% The outcome that an exited instance has not written.
-type unwritten() :: none | succeeded | {failed, paxos_kv_entity_record:alarm(), Error :: binary()}.

-record(attempt, {
    tag :: tag(),
    %% offered: the instance checks its record. deferred: the callback has returned without a reply.
    %% writing: the instance writes the outcome.
    phase = offered :: offered | running | deferred | writing | exited,
    %% The pending alarm at the start of the attempt.
    offered = none :: paxos_kv_entity_record:alarm() | none,
    %% The alarm whose callback has begun.
    fired = none :: paxos_kv_entity_record:alarm() | none,
    span :: paxos_kv_entity_meter:span() | undefined,
    %% The caller of the request fire or retry, and its reply.
    from :: gen_server:from() | none,
    result = no_alarm :: ok | no_alarm | {failed, binary()} | indeterminate,
    %% Why the instance has exited during the callback, if the result is indeterminate.
    crash = <<>> :: binary()
}).

-record(alarm, {
    subject :: paxos_kv_entity_report:subject(),
    %% The alarm in the record. It is always none on a host without the option alarms.
    pending = none :: paxos_kv_entity_record:alarm() | none,
    %% The attempts that have left it unchanged, and the time in Unix milliseconds before which no
    %% further one begins. They replace the backoff that a full cluster has refused to store.
    repeats = 0 :: non_neg_integer(),
    not_before = 0 :: integer(),
    server :: pid() | undefined,
    %% An attempt may begin, because the instance is serving.
    open = false :: boolean(),
    timer :: {reference(), tag()} | undefined,
    %% The position of a due alarm in the queue.
    position = infinity :: paxos_kv_entity_inbox:position(),
    attempt :: #attempt{} | undefined,
    %% running: the instance has neither changed its alarm nor begun a request or an alarm.
    %% postponed: its first change, in that time, has postponed the alarm that is still pending.
    init = over :: running | postponed | over
}).

-opaque alarm() :: #alarm{}.

%% An alarm within this time keeps its instance, in milliseconds. A poll would start it again.
-define(NEAR, 2000).
%% A first attempt is late after this time, in milliseconds.
-define(LATE, 1000).
%% How long the reply may follow the return of the callback, in milliseconds.
-define(REPLY_TIMEOUT, 60000).
%% The interval at which a step of an attempt is checked, in milliseconds.
-define(STEP_CHECK, 1000).

-spec new(paxos_kv_entity_report:subject()) -> alarm().
new(Subject) ->
    #alarm{subject = Subject}.

%% @doc Notes the record after a claim or a save.
-spec update(paxos_kv_entity_record:claim(), alarm()) -> alarm().
update(Record, #alarm{subject = {#{alarms := true}, _}, pending = Pending, init = Init} = A) ->
    case paxos_kv_entity_record:alarm(Record) of
        Pending ->
            A;
        Changed ->
            schedule(A#alarm{pending = Changed, repeats = 0, not_before = 0,
                             init = after_change(Pending, Changed, Init)})
    end;
update(_, A) ->
    A.

after_change(#{at := At}, #{at := At}, Init) ->
    Init;
after_change(#{at := Before}, #{at := After}, running) when After > Before ->
    postponed;
after_change(_, _, _) ->
    over.

%% @doc Notes the start of an instance.
-spec begin_init(alarm()) -> alarm().
begin_init(A) ->
    A#alarm{init = running}.

%% @doc Notes that the instance has begun a request or an alarm.
-spec end_init(alarm()) -> alarm().
end_init(#alarm{init = running} = A) ->
    A#alarm{init = over};
end_init(A) ->
    A.

%% @doc Allows attempts in the process Server.
-spec serve(Server :: pid(), alarm()) -> alarm().
serve(Server, A) ->
    schedule(A#alarm{server = Server, open = true}).

%% @doc Prevents further attempts, because the instance is stopping.
-spec close(alarm()) -> alarm().
close(A) ->
    schedule(A#alarm{open = false}).

%% An alarm that stays due keeps its position, so that frequent changes cannot starve it.
schedule(#alarm{attempt = #attempt{}} = A) ->
    A;
schedule(#alarm{open = true, pending = #{wake := Wake}, position = Position} = A) ->
    case paxos_kv_clock:time_until(max(Wake, A#alarm.not_before)) of
        0 ->
            cancel_timer(A#alarm{position = min(Position, paxos_kv_entity_request:position())});
        Ms ->
            set_timer(Ms, A#alarm{position = infinity})
    end;
schedule(A) ->
    cancel_timer(A#alarm{position = infinity}).

%% @doc Sends the instance whatever is next: requests, the due alarm, or that for a request fire
%% or retry.
-spec advance(paxos_kv_entity_inbox:inbox(), alarm()) -> {paxos_kv_entity_inbox:inbox(), alarm()}.
advance(Inbox, #alarm{attempt = undefined, position = Position} = A) ->
    Advanced = paxos_kv_entity_inbox:advance(Position, Inbox),
    case paxos_kv_entity_inbox:take_turn(Position, Advanced) of
        none ->
            {Advanced, A};
        alarm ->
            {Advanced, offer(A#alarm.pending, none, A)};
        {Op, From, Rest} ->
            advance(Rest, fire(Op, From, A))
    end;
advance(Inbox, #alarm{attempt = #attempt{phase = deferred}} = A) ->
    {paxos_kv_entity_inbox:advance(infinity, Inbox), A};
advance(Inbox, A) ->
    {Inbox, A}.

fire(fire, From, #alarm{subject = {#{alarms := true}, _}} = A) ->
    offer(any, From, A);
%% A retry skips only the backoff, and never the time that the entity has set.
fire(retry, From, #alarm{subject = {#{alarms := true}, _}, pending = Pending} = A) ->
    case is_map(Pending) andalso paxos_kv_clock:time_until(maps:get(at, Pending)) =:= 0 of
        true ->
            offer(Pending, From, A);
        false ->
            reply(From, no_alarm),
            A
    end;
fire(_, From, A) ->
    reply(From, {failed, <<"the entity's host does not fire alarms; set its option alarms">>}),
    A.

offer(Expected, From, #alarm{server = Server} = A) ->
    Tag = {alarm, make_ref()},
    ok = paxos_kv_entity_firing:offer(Server, Tag, Expected),
    Attempt = #attempt{tag = Tag, offered = A#alarm.pending, from = From},
    set_timer(?STEP_CHECK, A#alarm{position = infinity, attempt = Attempt}).

%% @doc Handles a timer, a notification of paxos_kv_entity_firing, or the reply of the callback.
-spec handle({tag(), term()}, alarm()) -> alarm().
handle({Tag, timeout}, #alarm{timer = {_, Tag}, attempt = undefined} = A) ->
    schedule(A);
handle({Tag, timeout}, #alarm{timer = {_, Tag}, attempt = #attempt{phase = deferred}} = A) ->
    conclude(count(failure({alarm, no_reply}, A), A), A);
%% The message rested follows all that the instance has sent before it came to rest.
handle({Tag, timeout}, #alarm{timer = {_, Tag}, server = Server, attempt = T} = A) ->
    _ = [self() ! {T#attempt.tag, {?MODULE, rested, T#attempt.phase}}
         || paxos_kv_entity_process:is_at_rest(Server)],
    set_timer(?STEP_CHECK, A);
handle({Tag, {?MODULE, rested, Phase}}, #alarm{attempt = #attempt{tag = Tag} = T} = A) ->
    repeat_step(Phase, T, A);
handle({Tag, {paxos_kv_entity_firing, Step}}, #alarm{attempt = #attempt{tag = Tag} = T} = A) ->
    on_step(Step, T, A);
handle({Tag, Reply}, #alarm{attempt = #attempt{tag = Tag, phase = Phase}} = A)
  when Phase =:= running; Phase =:= deferred ->
    case Reply of
        ok ->
            conclude(count(ok, A), A);
        _ ->
            conclude(count(failure({alarm, {reply, Reply}}, A), A), A)
    end;
handle(_, A) ->
    A.

%% A receive in a callback has taken the messages of a step, or sys:no_debug/1 its debug function.
repeat_step(offered, #attempt{phase = offered}, A) ->
    end_attempt(indeterminate, A);
repeat_step(writing, #attempt{phase = writing, result = Result}, A) ->
    conclude(Result, A);
repeat_step(_, _, A) ->
    A.

on_step({began, Fired}, #attempt{phase = offered} = T, #alarm{subject = Subject} = A) ->
    report_attempt(Subject, Fired),
    Span = paxos_kv_entity_meter:start(alarm),
    end_init(A#alarm{attempt = T#attempt{phase = running, fired = Fired, span = Span}});
on_step(returned, #attempt{phase = running} = T, A) ->
    set_timer(?REPLY_TIMEOUT, A#alarm{attempt = T#attempt{phase = deferred}});
on_step(done, #attempt{result = Result}, A) ->
    end_attempt(Result, delay_if_unchanged(A));
on_step(_, _, A) ->
    A.

report_attempt(Subject, #{at := At, failures := Failures}) ->
    Delay =
        case paxos_kv_clock:estimate() of
            unknown ->
                0;
            Now ->
                max(0, Now - At)
        end,
    Measurements = #{delay => Delay, failures => Failures},
    paxos_kv_entity_report:event(Subject, alarm, Measurements),
    _ = Failures =:= 0 andalso Delay > ?LATE andalso
            paxos_kv_entity_report:event(Subject, alarm_late, Measurements),
    ok.

failure(Reason, #alarm{subject = Subject}) ->
    paxos_kv_entity_report:event(Subject, alarm_failed, Reason),
    paxos_kv_entity_report:log(Subject, alarm_failed, Reason),
    {failed, paxos_kv_entity_report:describe(Reason)}.

%% Counts an attempt whose callback has begun, and returns its result.
count(ok, #alarm{subject = Subject, attempt = #attempt{span = Span}}) ->
    paxos_kv_entity_meter:stop(Span, ok, Subject);
count(Failure, #alarm{subject = Subject, attempt = #attempt{span = Span}}) ->
    ok = paxos_kv_entity_meter:stop(Span, failed, Subject),
    Failure.

conclude(Result, #alarm{server = Server, attempt = T} = A) ->
    ok = paxos_kv_entity_firing:conclude(Server, Result),
    set_timer(?STEP_CHECK, A#alarm{attempt = T#attempt{phase = writing, result = Result}}).

%% A postponed alarm still fires on time. If the outcome was written, update/2 ends the delay.
delay_if_unchanged(#alarm{pending = #{at := At, failures := Failures} = Pending, repeats = Repeats,
                          attempt = #attempt{offered = Pending, fired = Fired}} = A) ->
    Delay = paxos_kv_entity_record:alarm_backoff(Failures + Repeats),
    case paxos_kv_clock:estimate() of
        unknown ->
            A;
        Now when Fired =:= none ->
            A#alarm{repeats = Repeats + 1, not_before = min(Now + Delay, At)};
        Now ->
            A#alarm{repeats = Repeats + 1, not_before = Now + Delay}
    end;
delay_if_unchanged(A) ->
    A.

end_attempt(Result, #alarm{attempt = #attempt{from = From}} = A) ->
    reply(From, Result),
    schedule(A#alarm{attempt = undefined}).

reply(none, _) ->
    ok;
reply(From, Reason) when Reason =:= indeterminate; Reason =:= unavailable ->
    paxos_kv_entity_reply:send(From, {error, Reason});
reply(From, Result) ->
    paxos_kv_entity_reply:send(From, fire, {ok, Result}).

%% @doc Notes the exit of an instance that has served. An attempt without a reply has failed, and
%% its stored error describes Cause.
-spec after_exit(Reason :: term(), Cause :: term(), alarm()) -> alarm().
after_exit(Reason, Cause, #alarm{attempt = T} = A) ->
    Closed = cancel_timer(close(A#alarm{server = undefined})),
    case T of
        undefined ->
            Closed;
        #attempt{phase = offered} ->
            end_attempt(unavailable, Closed);
        #attempt{phase = writing} ->
            Closed#alarm{attempt = T#attempt{phase = exited}};
        #attempt{} ->
            _ = count(failure(Reason, A), A),
            Crash = paxos_kv_entity_report:describe(Cause),
            Closed#alarm{attempt = T#attempt{phase = exited, result = indeterminate, crash = Crash}}
    end.

%% @doc Counts a failed start as an attempt if the alarm is near, so that the starts back off.
-spec after_failed_start(Reason :: term(), Cause :: term(), alarm()) -> alarm().
after_failed_start(Reason, Cause, #alarm{pending = Pending} = A) ->
    case is_near(A) of
        true ->
            _ = failure(Reason, A),
            Text = paxos_kv_entity_report:describe(Cause),
            Result = {failed, paxos_kv_entity_report:describe({message, {start_failed, Text}})},
            A#alarm{attempt = #attempt{tag = {alarm, make_ref()}, phase = exited, fired = Pending,
                                       from = none, result = Result}};
        false ->
            A
    end.

%% @doc Returns the argument of write/2.
-spec unwritten(alarm()) -> unwritten().
unwritten(#alarm{attempt = #attempt{phase = exited, result = ok, fired = Fired},
                 pending = Fired}) ->
    succeeded;
unwritten(#alarm{attempt = #attempt{phase = exited, result = {failed, Error}, fired = Fired}}) ->
    {failed, Fired, Error};
unwritten(#alarm{attempt = #attempt{phase = exited, result = indeterminate} = T}) ->
    {failed, T#attempt.fired, T#attempt.crash};
unwritten(_) ->
    none.

%% @doc Writes the outcome of an attempt, in a job. If that fails, the alarm fires again.
-spec write(unwritten(), Record) -> Record
    when Record :: paxos_kv_entity_record:claim() | unclaimed.
write(none, Record) ->
    Record;
write(succeeded, Record) ->
    latest(paxos_kv_entity_record:end_alarm(Record), Record);
write({failed, Fired, Error}, Record) ->
    latest(paxos_kv_entity_record:fail_alarm(Fired, Error, Record), Record).

latest({ok, Record}, _) ->
    Record;
latest({error, _}, Record) ->
    Record.

%% @doc Ends the attempt of an exited instance, after write/2.
-spec written(alarm()) -> alarm().
written(#alarm{attempt = #attempt{result = Result}} = A) ->
    end_attempt(Result, delay_if_unchanged(A));
written(A) ->
    A.

%% @doc Ends an attempt without its outcome, because the host key may be lost.
-spec abandon(alarm()) -> alarm().
abandon(#alarm{attempt = #attempt{}} = A) ->
    end_attempt(indeterminate, close(A));
abandon(A) ->
    close(A).

%% @doc Returns the callback of the alarm while it runs.
-spec callback(alarm()) -> paxos_kv_entity_callback:callback() | none.
callback(#alarm{attempt = #attempt{phase = running, span = Span}}) ->
    {alarm, Span};
callback(_) ->
    none.

%% @doc Whether the alarm is queued among the requests.
-spec is_due(alarm()) -> boolean().
is_due(#alarm{position = Position}) ->
    Position =/= infinity.

-spec is_near(alarm()) -> boolean().
is_near(#alarm{pending = none}) ->
    false;
is_near(#alarm{pending = #{wake := Wake}}) ->
    Now = paxos_kv_clock:estimate(),
    is_integer(Now) andalso Wake - Now < ?NEAR.

%% @doc Whether an idle stop would prevent the alarm, because the next init would postpone it again.
-spec is_postponed_by_init(alarm()) -> boolean().
is_postponed_by_init(#alarm{init = Init}) ->
    Init =:= postponed.

%% @doc Whether no attempt is in progress.
-spec is_quiet(alarm()) -> boolean().
is_quiet(#alarm{attempt = Attempt}) ->
    Attempt =:= undefined.

set_timer(Ms, A) ->
    Tag = {alarm, make_ref()},
    (cancel_timer(A))#alarm{timer = {erlang:send_after(Ms, self(), {Tag, timeout}), Tag}}.

cancel_timer(#alarm{timer = {Timer, _}} = A) ->
    ok = erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
    A#alarm{timer = undefined};
cancel_timer(A) ->
    A.

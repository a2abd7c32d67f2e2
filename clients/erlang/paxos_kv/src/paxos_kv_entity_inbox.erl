%% @private The requests that a slot has accepted: acknowledged casts until they begin, and calls
%% until their reply is confirmed. It sends them to the instance, and takes back those that have not
%% begun when the instance stops or exits. A request counts against the budget of the host until it
%% begins.
%%
%% It also observes overload, and then refuses late calls: see "Overload" in
%% docs/reference/entities.md.
-module(paxos_kv_entity_inbox).

-export([new/2,
         serve/3,
         push/2,
         set_flow/2,
         advance/2,
         take_turn/2,
         reply/3,
         set_confirmation/2,
         handle/2]).

-export([fail_calls/1,
         end_callback/2,
         after_exit/1,
         take_calls/1,
         take_casts/1]).

-export([count/1,
         unanswered/1,
         last_cast/1,
         has_unfinished_casts/1,
         callback/1,
         pacing/1,
         confirmation/1,
         has_progressed/1,
         is_idle/1]).

-export_type([flow/0,
              inbox/0,
              position/0]).

%% Which requests the instance gets. With sparing, a call that no cast follows waits until the
%% mailbox is idle, so that an instance can become quiet between two calls.
-type flow() :: all | sparing | casts | none.
%% A position in the order of arrival. infinity follows all requests.
-type position() :: pos_integer() | infinity.
-type request() :: paxos_kv_entity_request:request().

-record(inbox, {
    subject :: paxos_kv_entity_report:subject(),
    budget :: paxos_kv_entity_budget:budget() | none,
    %% The requests that are not in the mailbox. fire and retry are queued like calls.
    calls = paxos_kv_entity_queue:new() :: paxos_kv_entity_queue:queue(),
    casts = paxos_kv_entity_queue:new() :: paxos_kv_entity_queue:queue(),
    mailbox = paxos_kv_entity_mailbox:closed() :: paxos_kv_entity_mailbox:mailbox(),
    %% A keyed call or a message. The instance has no other request meanwhile.
    attempt = none :: paxos_kv_entity_attempt:attempt() | none,
    %% The calls that have begun.
    unanswered = #{} :: #{paxos_kv_entity_request:key() => request()},
    %% Those of them that have begun after the last save.
    unsaved = #{} :: #{paxos_kv_entity_request:key() => true},
    %% The replies that have not left. They do not keep the instance from stopping.
    confirmation = paxos_kv_entity_confirmation:new() ::
        paxos_kv_entity_confirmation:confirmation(),
    %% The callback for a request that the instance has begun, until it returns.
    callback = none :: paxos_kv_entity_callback:callback() | none,
    flow = none :: flow(),
    %% The maximum number of requests in the mailbox.
    window :: pos_integer(),
    %% The replies of the instance no longer count.
    failed = false :: boolean(),
    %% The current or the last instance has begun a request.
    progressed = false :: boolean(),
    pacing = paxos_kv_entity_pacing:new() :: paxos_kv_entity_pacing:pacing(),
    %% In monotonic milliseconds.
    overloaded_until = none :: integer() | none
}).

-opaque inbox() :: #inbox{}.

%% After an exit, the window grows from its minimum by one for each request that begins. That keeps
%% the copying of a backlog linear if each instance exits early.
-define(MIN_WINDOW, 32).
-define(MAX_WINDOW, 4096).

-spec new(paxos_kv_entity_report:subject(), paxos_kv_entity_budget:budget() | none) -> inbox().
new(Subject, Budget) ->
    #inbox{subject = Subject, budget = Budget, window = ?MAX_WINDOW}.

-spec serve(Server :: pid(), paxos_kv_entity_mailbox:mode(), inbox()) -> inbox().
serve(Server, Mode, #inbox{subject = Subject} = I) ->
    I#inbox{mailbox = paxos_kv_entity_mailbox:open(Server, Mode, Subject), failed = false,
            progressed = false, pacing = paxos_kv_entity_pacing:resume(I#inbox.pacing)}.

%% @doc Adds a decoded request, which the caller has charged to the budget.
-spec push(request(), inbox()) -> inbox().
push(Request, #inbox{pacing = Pacing} = I) ->
    case is_idle(I) andalso count(I) =:= 0 of
        true ->
            enqueue(Request, I#inbox{pacing = paxos_kv_entity_pacing:resume(Pacing)});
        false ->
            enqueue(Request, I)
    end.

enqueue(Request, #inbox{calls = Calls, casts = Casts} = I) ->
    case paxos_kv_entity_request:type(Request) of
        cast ->
            I#inbox{casts = paxos_kv_entity_queue:put(Request, Casts)};
        _ ->
            I#inbox{calls = paxos_kv_entity_queue:put(Request, Calls)}
    end.

remove(Request, #inbox{calls = Calls, casts = Casts} = I) ->
    I#inbox{calls = paxos_kv_entity_queue:remove(Request, Calls),
            casts = paxos_kv_entity_queue:remove(Request, Casts)}.

%% @doc Applies a flow, also to the requests that are in the mailbox already.
-spec set_flow(flow(), inbox()) -> inbox().
set_flow(Flow, #inbox{flow = Flow} = I) ->
    I;
set_flow(all, I) ->
    I#inbox{flow = all};
set_flow(sparing, #inbox{mailbox = Mailbox} = I) ->
    ok = paxos_kv_entity_mailbox:request_check(Mailbox),
    I#inbox{flow = sparing};
set_flow(Flow, #inbox{mailbox = Mailbox} = I) ->
    I#inbox{flow = Flow, mailbox = paxos_kv_entity_mailbox:recall(Mailbox)}.

%% @doc Sends requests to the instance. It stops at the position of a due alarm and at a request
%% fire or retry: see take_turn/2.
-spec advance(Alarm :: position(), inbox()) -> inbox().
advance(Alarm, I) ->
    case [Request || Request <- next(Alarm, I), may_send(Request, I)] of
        [] ->
            end_overload_if_empty(end_sample_if_idle(I));
        [Next] ->
            advance(Alarm, unless_refused(fun send/2, Next, remove(Next, I)))
    end.

end_sample_if_idle(#inbox{pacing = Pacing} = I) ->
    case is_idle(I) of
        true ->
            I#inbox{pacing = paxos_kv_entity_pacing:ended(Pacing)};
        false ->
            I
    end.

%% An alarm that cannot begin must not delay the casts.
next(Alarm, #inbox{flow = Flow} = I) ->
    [Request || {{Position, _}, Request} <- [first(I)], Position < Alarm orelse Flow =:= casts].

first(#inbox{flow = none}) ->
    none;
first(#inbox{flow = casts, casts = Casts}) ->
    paxos_kv_entity_queue:first(Casts);
first(#inbox{calls = Calls, casts = Casts}) ->
    paxos_kv_entity_queue:next(Calls, Casts).

may_send(Request, #inbox{mailbox = Mailbox, flow = Flow} = I) ->
    Type = paxos_kv_entity_request:type(Request),
    Type =/= fire andalso I#inbox.attempt =:= none andalso
        (Type =/= attempt orelse is_idle(I)) andalso
        paxos_kv_entity_mailbox:is_open(Mailbox) andalso
        paxos_kv_entity_mailbox:count(Mailbox) < I#inbox.window andalso
        (Flow =/= sparing orelse last_cast(I) =/= none orelse is_idle(I)).

send(Request, #inbox{mailbox = Mailbox, subject = Subject} = I) ->
    case paxos_kv_entity_request:type(Request) of
        attempt ->
            Server = paxos_kv_entity_mailbox:server(Mailbox),
            I#inbox{attempt = paxos_kv_entity_attempt:start(Request, Server, Subject)};
        _ ->
            _ = is_overloaded(I) andalso paxos_kv_entity_mailbox:request_check(Mailbox),
            I#inbox{mailbox = paxos_kv_entity_mailbox:send(Request, Mailbox)}
    end.

%% @doc Returns what advance/2 has stopped at, once the instance has handled all earlier requests.
-spec take_turn(Alarm :: position(), inbox()) ->
    none | alarm | {fire | retry, gen_server:from(), inbox()}.
take_turn(Alarm, #inbox{flow = Flow, mailbox = Mailbox} = I) when Flow =:= all; Flow =:= sparing ->
    case is_idle(I) andalso paxos_kv_entity_mailbox:is_open(Mailbox) andalso next(Alarm, I) of
        [Fire] ->
            Rest = finish(none, Fire, remove(Fire, I)),
            {paxos_kv_entity_request:op(Fire), paxos_kv_entity_request:from(Fire), Rest};
        [] when Alarm =/= infinity ->
            alarm;
        _ ->
            none
    end;
take_turn(_, _) ->
    none.

%% @doc Answers a request. A result of the instance waits until it is confirmed.
-spec reply({ok | moved | error, term()}, request(), inbox()) -> inbox().
reply(Reply, Request, #inbox{confirmation = Confirmation} = I) ->
    set_confirmation(paxos_kv_entity_confirmation:reply(Reply, Request, Confirmation), I).

-spec set_confirmation(paxos_kv_entity_confirmation:confirmation(), inbox()) -> inbox().
set_confirmation(Confirmation, I) ->
    I#inbox{confirmation = Confirmation}.

%% @doc Handles a message of the instance or of a timer.
-spec handle(term(), inbox()) -> inbox().
handle({mailbox, Event}, #inbox{mailbox = Mailbox, unanswered = Earlier} = I) ->
    Begun = paxos_kv_entity_mailbox:handle(Event, Mailbox),
    note_unsaved(Event, Earlier, note_begun(Begun, note_callback(Event, Begun, I)));
handle({{request, Key}, Reply}, #inbox{mailbox = Mailbox} = I) ->
    end_call(Key, {ok, Reply}, note_begun(paxos_kv_entity_mailbox:replied(Key, Mailbox), I));
handle({Tag, _} = Event, I) when element(1, Tag) =:= attempt; Tag =:= save_failed; Tag =:= exited ->
    to_attempt(Event, I);
handle({check, From, Status}, I) ->
    Mailbox = recall_if_quiet(I),
    {Taken, Withdrawn, Checked} = paxos_kv_entity_mailbox:check(From, Status, filter(I), Mailbox),
    count_casts(Taken, ok, I),
    take_back(Withdrawn, note_begun({Taken, Checked}, I));
handle({expired, Key}, #inbox{unanswered = Unanswered} = I) when is_map_key(Key, Unanswered) ->
    end_call(Key, {error, indeterminate}, note_miss(maps:get(Key, Unanswered), I));
handle({expired, Key}, #inbox{calls = Calls, mailbox = Mailbox} = I) ->
    case paxos_kv_entity_queue:take(Key, Calls) of
        {Call, Others} ->
            finish({error, unavailable}, Call, I#inbox{calls = Others});
        error ->
            {Withdrawn, Rest} = paxos_kv_entity_mailbox:expire(Key, Mailbox),
            _ = [finish({error, unavailable}, Call, I) || Call <- Withdrawn],
            Confirmation = paxos_kv_entity_confirmation:expire(Key, I#inbox.confirmation),
            expire_attempt(Key, I#inbox{mailbox = Rest, confirmation = Confirmation})
    end;
handle(saved, I) ->
    I#inbox{unsaved = #{}};
%% A full cluster has refused a save, so the instance exits, and these calls have left no state.
handle(full, #inbox{unsaved = Unsaved} = I) ->
    lists:foldl(fun(Key, Acc) -> end_call(Key, {error, full}, Acc) end, I, maps:keys(Unsaved));
handle(tick, #inbox{mailbox = Mailbox} = I) ->
    to_attempt(tick, I#inbox{mailbox = paxos_kv_entity_mailbox:tick(Mailbox)}).

%% An earlier recall would change the order of requests and other messages, and divide a batch.
recall_if_quiet(#inbox{flow = Flow, mailbox = Mailbox} = I) ->
    IsQuiet = Flow =:= sparing andalso unanswered(I) =:= 0 andalso last_cast(I) =:= none,
    case IsQuiet andalso paxos_kv_entity_mailbox:only_calls_follow_request(Mailbox) of
        true ->
            paxos_kv_entity_mailbox:recall(Mailbox);
        false ->
            Mailbox
    end.

%% Only its own receipt shows when a call has begun. A receive in a callback is noticed later.
note_unsaved({began, {call, {request, Key}}}, Earlier, #inbox{unsaved = Unsaved} = I)
  when is_map_key(Key, I#inbox.unanswered), not is_map_key(Key, Earlier) ->
    I#inbox{unsaved = Unsaved#{Key => true}};
note_unsaved(_, _, I) ->
    I.

note_callback({began, _}, {[Request], _}, I) ->
    Callback = {paxos_kv_entity_request:type(Request), paxos_kv_entity_request:span(Request)},
    (end_callback(ok, I))#inbox{callback = Callback};
note_callback({began, _}, _, I) ->
    end_callback(ok, I);
note_callback({expired, _}, _, I) ->
    I;
note_callback(_, {Taken, Mailbox}, I) ->
    count_casts(Taken, ok, I),
    case paxos_kv_entity_mailbox:is_in_callback(Mailbox) of
        true ->
            I;
        false ->
            end_callback(ok, I)
    end.

%% @doc Notes the end of the current callback. A call is counted with its reply instead.
-spec end_callback(paxos_kv_entity_meter:result(), inbox()) -> inbox().
end_callback(_, #inbox{callback = none} = I) ->
    I;
end_callback(Result, #inbox{callback = {Type, Span}, subject = Subject} = I) ->
    _ = Type =:= cast andalso paxos_kv_entity_meter:stop(Span, Result, Subject),
    I#inbox{callback = none}.

%% Counts the casts that have had no callback of their own, because a receive has taken them.
count_casts(Taken, Result, I) ->
    _ = [count_request(Cast, Result, I)
         || Cast <- Taken, paxos_kv_entity_request:type(Cast) =:= cast],
    ok.

count_request(Request, Result, #inbox{subject = Subject}) ->
    paxos_kv_entity_meter:stop(paxos_kv_entity_request:span(Request), Result, Subject).

note_begun({[], Mailbox}, I) ->
    I#inbox{mailbox = Mailbox};
note_begun({Requests, Mailbox}, #inbox{window = Window} = I) ->
    Begun = I#inbox{mailbox = Mailbox, progressed = true,
                    pacing = paxos_kv_entity_pacing:began(I#inbox.pacing),
                    window = min(Window + length(Requests), ?MAX_WINDOW)},
    lists:foldl(fun await_reply/2, Begun, Requests).

%% The timer of a call may have fired just before the slot has read its receipt.
await_reply(Request, #inbox{unanswered = Unanswered, failed = Failed} = I) ->
    IsOver = Failed orelse paxos_kv_entity_request:from(Request) =:= answered orelse
        paxos_kv_entity_request:lateness(Request) =:= expired,
    case IsOver of
        true ->
            IsCall = paxos_kv_entity_request:type(Request) =:= call,
            _ = IsCall andalso count_request(Request, failed, I),
            finish({error, indeterminate}, Request, I);
        false ->
            refund(Request, I),
            Key = paxos_kv_entity_request:key(Request),
            I#inbox{unanswered = Unanswered#{Key => paxos_kv_entity_request:begun(Request)}}
    end.

end_call(Key, Reply, #inbox{unanswered = Unanswered} = I) ->
    case maps:take(Key, Unanswered) of
        {Call, Others} ->
            count_request(Call, paxos_kv_entity_meter:reply_result(Reply), I),
            Unsaved = maps:remove(Key, I#inbox.unsaved),
            reply(Reply, Call, I#inbox{unanswered = Others, unsaved = Unsaved});
        error ->
            I
    end.

take_back(Requests, I) ->
    lists:foldl(fun(Request, Acc) -> unless_refused(fun enqueue/2, Request, Acc) end, I, Requests).

finish(Reply, Request, I) ->
    refund(Request, I),
    _ = paxos_kv_entity_request:answer(Reply, Request),
    I.

refund(Request, #inbox{budget = Budget}) ->
    paxos_kv_entity_budget:refund(paxos_kv_entity_request:bytes(Request), Budget).

%% Keyed calls and messages

to_attempt(_, #inbox{attempt = none} = I) ->
    I;
to_attempt(Event, #inbox{attempt = Attempt, pacing = Pacing} = I) ->
    case paxos_kv_entity_attempt:handle(Event, Attempt) of
        {continues, Next} ->
            I#inbox{attempt = Next};
        {began, Next} ->
            I#inbox{attempt = Next, progressed = true,
                    pacing = paxos_kv_entity_pacing:began(Pacing)};
        {ended, Request} ->
            finish(none, Request, I#inbox{attempt = none});
        {returned, Request} ->
            take_back([Request], I#inbox{attempt = none})
    end.

expire_attempt(_, #inbox{attempt = none} = I) ->
    I;
expire_attempt(Key, #inbox{attempt = Attempt} = I) ->
    Request = paxos_kv_entity_attempt:request(Attempt),
    case paxos_kv_entity_request:key(Request) of
        Key ->
            to_attempt(abandoned, note_miss(Request, I));
        _ ->
            I
    end.

%% Overload

note_miss(Call, #inbox{mailbox = Mailbox} = I) ->
    case paxos_kv_entity_request:lateness(Call) of
        late ->
            ok = paxos_kv_entity_mailbox:request_check(Mailbox),
            Now = erlang:monotonic_time(millisecond),
            I#inbox{overloaded_until = Now + 2 * paxos_kv_entity_request:timeout(Call)};
        _ ->
            I
    end.

end_overload_if_empty(#inbox{overloaded_until = Until} = I) ->
    case Until =/= none andalso count(I) of
        0 ->
            I#inbox{overloaded_until = none};
        _ ->
            I
    end.

is_overloaded(#inbox{overloaded_until = Until}) ->
    Until =/= none andalso erlang:monotonic_time(millisecond) < Until.

filter(I) ->
    case is_overloaded(I) of
        true ->
            fun(Request) -> lateness(Request) =/= in_time end;
        %% The checks continue for recall_if_quiet/1.
        false when I#inbox.flow =:= sparing ->
            fun(_) -> false end;
        false ->
            none
    end.

unless_refused(Continue, Request, #inbox{subject = Subject} = I) ->
    case {lateness(Request), is_overloaded(I)} of
        {expired, _} ->
            finish({error, unavailable}, Request, I);
        {late, true} ->
            paxos_kv_entity_report:event(Subject, refused, deadline),
            finish({error, busy}, Request, I);
        _ ->
            Continue(Request, I)
    end.

lateness(Request) ->
    case paxos_kv_entity_request:type(Request) of
        cast ->
            in_time;
        _ ->
            paxos_kv_entity_request:lateness(Request)
    end.

%% The end of an instance

%% @doc Ends the calls that the instance has begun or still begins, and recalls its other requests.
-spec fail_calls(inbox()) -> inbox().
fail_calls(#inbox{unanswered = Unanswered} = I) ->
    Fail = fun(Key, Acc) -> end_call(Key, {error, indeterminate}, Acc) end,
    Failed = to_attempt(abandoned, I#inbox{failed = true}),
    lists:foldl(Fail, set_flow(none, Failed), maps:keys(Unanswered)).

%% @doc Keeps the requests that an instance has not begun before its exit, and ends its other calls.
-spec after_exit(inbox()) -> inbox().
after_exit(#inbox{subject = Subject, mailbox = Mailbox} = I) ->
    {Uncertain, Left} = paxos_kv_entity_mailbox:after_exit(Mailbox),
    Casts = length([Cast || Cast <- Uncertain, paxos_kv_entity_request:type(Cast) =:= cast]),
    _ = Casts > 0 andalso paxos_kv_entity_report:log(Subject, uncertain_casts, Casts),
    count_casts(Uncertain, failed, I),
    Closed = note_begun({Uncertain, paxos_kv_entity_mailbox:closed()}, fail_calls(I)),
    take_back(Left, Closed#inbox{window = ?MIN_WINDOW}).

%% @doc Removes the calls that are not in the mailbox. They still count against the budget.
-spec take_calls(inbox()) -> {[request()], inbox()}.
take_calls(#inbox{calls = Calls} = I) ->
    {paxos_kv_entity_queue:to_list(Calls), I#inbox{calls = paxos_kv_entity_queue:new()}}.

%% @doc Removes the casts that are not in the mailbox.
-spec take_casts(inbox()) -> {[request()], inbox()}.
take_casts(#inbox{casts = Casts} = I) ->
    Taken = paxos_kv_entity_queue:to_list(Casts),
    _ = [refund(Cast, I) || Cast <- Taken],
    {Taken, I#inbox{casts = paxos_kv_entity_queue:new()}}.

%% Queries

%% @doc Returns the number of requests that have not begun.
-spec count(inbox()) -> non_neg_integer().
count(#inbox{calls = Calls, casts = Casts, mailbox = Mailbox}) ->
    paxos_kv_entity_queue:count(Calls) + paxos_kv_entity_queue:count(Casts) +
        paxos_kv_entity_mailbox:count(Mailbox).

-spec unanswered(inbox()) -> non_neg_integer().
unanswered(#inbox{unanswered = Unanswered}) ->
    map_size(Unanswered).

%% @doc Returns the position of the last cast that is not in the mailbox.
-spec last_cast(inbox()) -> integer() | none.
last_cast(#inbox{casts = Casts}) ->
    case paxos_kv_entity_queue:last(Casts) of
        {{Position, _}, _} ->
            Position;
        none ->
            none
    end.

%% @doc Whether an acknowledged cast is running or queued.
-spec has_unfinished_casts(inbox()) -> boolean().
has_unfinished_casts(#inbox{callback = {cast, _}}) ->
    true;
has_unfinished_casts(#inbox{mailbox = Mailbox} = I) ->
    last_cast(I) =/= none orelse paxos_kv_entity_mailbox:has_cast(Mailbox).

%% @doc Returns the running callback, if it is known to be that of a request.
-spec callback(inbox()) -> paxos_kv_entity_callback:callback() | none.
callback(#inbox{attempt = Attempt}) when Attempt =/= none ->
    paxos_kv_entity_attempt:callback(Attempt);
callback(#inbox{callback = Callback, mailbox = Mailbox}) ->
    case paxos_kv_entity_mailbox:has_unread_receipts(Mailbox) of
        true ->
            none;
        false ->
            Callback
    end.

-spec pacing(inbox()) -> paxos_kv_entity_pacing:pacing().
pacing(#inbox{pacing = Pacing}) ->
    Pacing.

-spec confirmation(inbox()) -> paxos_kv_entity_confirmation:confirmation().
confirmation(#inbox{confirmation = Confirmation}) ->
    Confirmation.

-spec has_progressed(inbox()) -> boolean().
has_progressed(#inbox{progressed = Progressed}) ->
    Progressed.

%% @doc Whether the instance has handled all requests that it was sent.
-spec is_idle(inbox()) -> boolean().
is_idle(#inbox{mailbox = Mailbox, attempt = Attempt}) ->
    Attempt =:= none andalso paxos_kv_entity_mailbox:is_idle(Mailbox).

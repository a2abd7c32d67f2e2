%% @private The requests of one slot, from their arrival until they are handled.
%%
%% A request waits until an instance serves. It then enters the inbox, where a cast is acknowledged.
%% The instance gets one call or one batch of casts at a time. If it exits, the requests that it has
%% not begun return to the inbox.
%%
%% A cast also waits while the inbox has more work than a drain could finish, and later requests
%% wait behind it. A request that cannot finish in time is refused: see paxos_kv_entity_admission.
%%
%% A request counts against the budget of the host until it is sent to the instance. The further
%% casts of a batch count until the batch is handled.
%%
%% The slot passes `{timeout, Ref, {request, Sequence}}' to expire/3, `{Ref, Reply}' to complete/3,
%% and `{handled, Ref}' to handled/2. The timer of a call also is its tag.
-module(paxos_kv_entity_requests).

-export([new/1,
         add/4,
         settle/3,
         promote/1,
         position/0,
         advance/3,
         take_turn/2,
         complete/3,
         handled/2,
         expire/3]).

-export([return_calls/1,
         fail_calls/1,
         after_exit/1,
         drop_casts/1,
         has_casts/1,
         has_progressed/1,
         has_waiting/1,
         is_quiet/1]).

-export_type([position/0,
              request/0,
              requests/0]).

%% lookup is a start with the reply that paxos_kv_singleton:child/1 expects.
-type request() ::
    {gen_server:from(), call | cast | start | fire | lookup, Payload :: binary(),
     Deadline :: integer()}.

-type sequence() :: pos_integer().
%% A position in the order of arrival. infinity follows all requests.
-type position() :: sequence() | infinity.
%% locate: a child runs, but may not be able to handle requests. Only its pid is returned.
-type policy() :: paxos_kv_entity_lifecycle:policy() | locate.
%% The request fire is queued like a call.
-type accepted() ::
    {cast, Message :: term(), Bytes :: non_neg_integer()} | {call, Timer :: reference(), request()}.

-record(requests, {
    subject :: paxos_kv_entity_report:subject(),
    budget = none :: paxos_kv_entity_budget:budget() | none,
    samples :: paxos_kv_entity_admission:samples(),
    %% The most work that may precede an acknowledged cast, in milliseconds.
    allowance = 0 :: non_neg_integer(),
    %% The last request that had none ahead of it. It is begun whatever the estimate is, which
    %% could otherwise never recover.
    immediate :: sequence() | undefined,
    waiting = gb_trees:empty() :: gb_trees:tree(sequence(), {Timer :: reference(), request()}),
    inbox = gb_trees:empty() :: gb_trees:tree(sequence(), accepted()),
    %% The number of casts in the inbox.
    casts = 0 :: non_neg_integer(),
    %% The requests that were sent to the instance, until the last callback has returned.
    current :: {Tag :: reference(), [{sequence(), accepted()}, ...]} | undefined,
    %% The number of all requests that were sent to the instance, and of those that it has begun.
    sent = 0 :: non_neg_integer(),
    progress :: paxos_kv_entity_delivery:progress(),
    %% The last instance has begun a request.
    progressed = false :: boolean(),
    %% The calls that were sent to the instance, and have no reply.
    calls = #{} :: #{reference() => gen_server:from()}
}).

-opaque requests() :: #requests{}.

%% The maximum number of requests that wait for one entity, and separately for its replies.
-define(MAX_PER_ENTITY, 4096).

-spec new(paxos_kv_entity_report:subject()) -> requests().
new(Subject) ->
    Samples = paxos_kv_entity_admission:new(),
    Progress = paxos_kv_entity_delivery:new(Samples),
    R = #requests{subject = Subject, samples = Samples, progress = Progress},
    case Subject of
        {#{budget := Budget, shutdown := Shutdown}, _} ->
            R#requests{budget = Budget, allowance = Shutdown div 2};
        {singleton, _} ->
            R
    end.

%% @doc Returns a position after all requests so far.
-spec position() -> sequence().
position() ->
    erlang:unique_integer([monotonic, positive]).

%% @doc Accepts a request for Server, queues it or replies to it, as the policy demands.
-spec add(request(), policy(), Server :: pid() | undefined, requests()) -> requests().
add(Request, {reply, Reply}, _, R) ->
    answer(Request, Reply, R);
add({_, Op, _, _} = Request, Policy, Server, R)
  when Policy =/= wait, Op =:= start orelse Op =:= lookup ->
    answer(Request, {ok, Server}, R);
add(Request, Policy, _, #requests{waiting = Waiting, calls = Calls} = R) ->
    Queued = gb_trees:size(Waiting) + count_accepted(R),
    case is_in_time(Request, Queued, R) of
        _ when Queued >= ?MAX_PER_ENTITY; map_size(Calls) >= ?MAX_PER_ENTITY ->
            refuse(Request, limit, R);
        false ->
            refuse(Request, deadline, R);
        true ->
            enqueue(Request, Policy, Queued =:= 0 andalso is_ready(R), R)
    end.

count_accepted(#requests{inbox = Inbox} = R) ->
    gb_trees:size(Inbox) + not_begun(R).

is_in_time({_, call, _, Deadline}, Queued, #requests{samples = Samples}) ->
    paxos_kv_entity_admission:admits(Queued, Deadline, 0, Samples);
is_in_time({_, cast, _, Deadline}, Queued, #requests{samples = Samples, allowance = Allowance}) ->
    paxos_kv_entity_admission:admits(Queued, Deadline, Allowance, Samples);
is_in_time(_, _, _) ->
    true.

%% A request for an idle instance does not wait, so the backlogs of others do not affect it.
enqueue({_, _, Payload, _} = Request, deliver, true, R) ->
    paxos_kv_entity_budget:charge(byte_size(Payload), R#requests.budget),
    Sequence = position(),
    accept(Sequence, Request, R#requests{immediate = Sequence});
enqueue(Request, _, true, R) ->
    Sequence = position(),
    wait(Sequence, Request, R#requests{immediate = Sequence});
enqueue(Request, Policy, false, R) ->
    case Policy =:= deliver andalso not has_waiting(R) andalso may_accept(Request, R) of
        true ->
            reserve_and_accept(Request, R);
        false ->
            wait(position(), Request, R)
    end.

reserve_and_accept({_, _, Payload, _} = Request, R) ->
    case paxos_kv_entity_budget:reserve(byte_size(Payload), R#requests.budget) of
        ok ->
            accept(position(), Request, R);
        busy ->
            refuse(Request, limit, R)
    end.

may_accept({_, cast, _, _}, #requests{budget = Budget, allowance = Allowance} = R) ->
    Ahead = count_accepted(R),
    Ahead =:= 0 orelse
        not paxos_kv_entity_budget:is_draining(Budget) andalso
        paxos_kv_entity_admission:fits(Ahead, Allowance, R#requests.samples);
may_accept(_, _) ->
    true.

%% @doc Moves the first waiting request to the inbox of a serving instance, unless it is a cast that
%% has to wait longer.
-spec promote(requests()) -> {ok, requests()} | none.
promote(#requests{waiting = Waiting} = R) ->
    promote(take_before(infinity, Waiting), R).

promote(none, _) ->
    none;
promote({Sequence, {Timer, Request}, Rest}, R) ->
    case may_accept(Request, R) of
        true ->
            cancel_timer(Timer),
            {ok, accept(Sequence, Request, R#requests{waiting = Rest})};
        false ->
            none
    end.

refuse(Request, Reason, #requests{subject = Subject} = R) ->
    paxos_kv_entity_report:event(Subject, refused, Reason),
    answer(Request, {error, busy}, R).

%% The message handled can be behind thousands of casts in the mailbox of the slot.
is_ready(#requests{current = Current, sent = Sent, progress = Progress}) ->
    Current =:= undefined orelse paxos_kv_entity_delivery:handled(Progress) =:= Sent.

wait(Sequence, {_, _, Payload, _} = Request, #requests{waiting = Waiting} = R) ->
    case paxos_kv_entity_budget:reserve(byte_size(Payload), R#requests.budget) of
        ok ->
            Timer = start_timer(Sequence, Request),
            R#requests{waiting = gb_trees:insert(Sequence, {Timer, Request}, Waiting)};
        busy ->
            refuse(Request, limit, R)
    end.

accept(Sequence, {_, Op, _, _} = Request, R) when Op =:= call; Op =:= fire ->
    push(Sequence, {call, start_timer(Sequence, Request), Request}, R);
accept(Sequence, {_, cast, Payload, _} = Request, R) ->
    case decode(Request) of
        {ok, Message} ->
            answer(Request, {ok, ok}, push(Sequence, {cast, Message, byte_size(Payload)}, R));
        Error ->
            paxos_kv_entity_budget:refund(byte_size(Payload), R#requests.budget),
            answer(Request, Error, R)
    end.

push(Sequence, Accepted, #requests{inbox = Inbox, casts = Casts} = R) ->
    R#requests{inbox = gb_trees:insert(Sequence, Accepted, Inbox),
               casts = Casts + count_cast(Accepted)}.

count_cast({cast, _, _}) ->
    1;
count_cast({call, _, _}) ->
    0.

decode({_, _, Payload, Deadline}) ->
    case erlang:monotonic_time(millisecond) > Deadline of
        true ->
            {error, unavailable};
        false ->
            decode_payload(Payload)
    end.

decode_payload(Payload) ->
    try
        {ok, binary_to_term(Payload)}
    catch
        error:badarg ->
            {error, bad_request}
    end.

%% @doc Sends the next requests of the inbox to Server, unless it is handling earlier ones. It stops
%% at the position of a due alarm and at a request fire: see take_turn/2.
-spec advance(Server :: pid(), Alarm :: position(), requests()) -> requests().
advance(Server, Alarm, #requests{current = undefined, inbox = Inbox} = R) ->
    case take_before(Alarm, Inbox) of
        {_, {cast, _, _}, _} ->
            send_casts(Server, Alarm, R);
        {Sequence, {call, _, {_, call, _, _}} = Call, Rest} ->
            paxos_kv_entity_budget:refund(bytes(Call), R#requests.budget),
            advance(Server, Alarm, send_call(Sequence, Call, Server, R#requests{inbox = Rest}));
        _ ->
            R
    end;
advance(Server, Alarm, R) ->
    case is_ready(R) of
        true ->
            advance(Server, Alarm, end_current(R));
        false ->
            R
    end.

%% @doc Returns what advance/3 has stopped at, once the instance has handled all earlier requests.
-spec take_turn(Alarm :: position(), requests()) ->
    none | alarm | {fire, gen_server:from(), requests()}.
take_turn(Alarm, #requests{current = undefined, inbox = Inbox} = R) ->
    case take_before(Alarm, Inbox) of
        {_, {call, Timer, {From, fire, _, _}} = Fire, Rest} ->
            cancel_timer(Timer),
            paxos_kv_entity_budget:refund(bytes(Fire), R#requests.budget),
            {fire, From, R#requests{inbox = Rest}};
        none when Alarm =/= infinity ->
            alarm;
        _ ->
            none
    end;
take_turn(_, _) ->
    none.

take_before(Position, Queue) ->
    case gb_trees:is_empty(Queue) orelse gb_trees:take_smallest(Queue) of
        {Sequence, _, _} = First when Sequence < Position ->
            First;
        _ ->
            none
    end.

end_current(#requests{current = {_, [_ | Further]}} = R) ->
    refund_all(Further, R),
    R#requests{current = undefined};
end_current(R) ->
    R.

%% The slot can accept a cast from each sender before it learns that one is handled, so single casts
%% would overflow the inbox of the fastest instance. Batches at most double, which keeps the copying
%% linear if each instance exits early.
send_casts(Server, Alarm, #requests{inbox = Inbox, casts = Casts, sent = Sent} = R) ->
    {Batch, Rest} = take_casts(Sent + 1, Alarm, Inbox, []),
    refund_all([hd(Batch)], R),
    Tag = make_ref(),
    Messages = [Message || {_, {cast, Message, _}} <- Batch],
    ok = paxos_kv_entity_delivery:casts(Server, Messages, Tag, R#requests.progress),
    R#requests{inbox = Rest, casts = Casts - length(Batch), current = {Tag, Batch},
               sent = Sent + length(Batch)}.

take_casts(Max, Alarm, Inbox, Taken) ->
    case Max =:= 0 orelse take_before(Alarm, Inbox) of
        {Sequence, {cast, _, _} = Cast, Rest} ->
            take_casts(Max - 1, Alarm, Rest, [{Sequence, Cast} | Taken]);
        _ ->
            {lists:reverse(Taken), Inbox}
    end.

send_call(Sequence, {call, Tag, {From, _, _, Deadline} = Request} = Call, Server, R) ->
    IsInTime = Sequence =:= R#requests.immediate orelse
        paxos_kv_entity_admission:fits(1, paxos_kv_retry:left(Deadline), R#requests.samples),
    case decode(Request) of
        {ok, _} when not IsInTime ->
            cancel_timer(Tag),
            refuse(Request, deadline, R);
        {ok, Message} ->
            ok = paxos_kv_entity_delivery:call(Server, Message, Tag, R#requests.progress),
            R#requests{current = {Tag, [{Sequence, Call}]},
                       sent = R#requests.sent + 1,
                       calls = maps:put(Tag, From, R#requests.calls)};
        Error ->
            cancel_timer(Tag),
            answer(Request, Error, R)
    end.

not_begun(#requests{sent = Sent, progress = Progress}) ->
    Sent - paxos_kv_entity_delivery:begun(Progress).

answer({From, Op, _, _}, Reply, R) ->
    ok = paxos_kv_entity_reply:send(From, Op, Reply),
    R.

%% @doc Applies a new policy to the waiting requests, in the order of their arrival.
-spec settle(policy(), pid() | undefined, requests()) -> requests().
settle(wait, _, R) ->
    R;
settle({reply, Reply}, _, R) ->
    answer_waiting(fun(_) -> true end, Reply, R);
settle(locate, Server, R) ->
    answer_waiting(fun(Op) -> Op =:= start orelse Op =:= lookup end, {ok, Server}, R);
settle(deliver, Server, R) ->
    promote_all(settle(locate, Server, R)).

promote_all(R) ->
    case promote(R) of
        {ok, Promoted} ->
            promote_all(Promoted);
        none ->
            R
    end.

answer_waiting(IsAnswered, Reply, #requests{waiting = Waiting} = R) ->
    {Answered, Rest} = lists:partition(fun({_, {_, {_, Op, _, _}}}) -> IsAnswered(Op) end,
                                       gb_trees:to_list(Waiting)),
    Answer = fun({_, Waiter}, Acc) -> answer(end_wait(Waiter, Acc), Reply, Acc) end,
    lists:foldl(Answer, R#requests{waiting = gb_trees:from_orddict(Rest)}, Answered).

end_wait({Timer, {_, _, Payload, _} = Request}, #requests{budget = Budget}) ->
    cancel_timer(Timer),
    paxos_kv_entity_budget:refund(byte_size(Payload), Budget),
    Request.

%% @doc Passes on the reply of an instance, unless the call has expired.
-spec complete(reference(), term(), requests()) -> requests().
complete(Tag, Reply, R) ->
    handled(Tag, end_call(Tag, {ok, Reply}, R)).

end_call(Tag, Reply, #requests{calls = Calls} = R) ->
    case maps:take(Tag, Calls) of
        {From, Others} ->
            ok = paxos_kv_entity_reply:send(From, call, Reply),
            cancel_timer(Tag),
            R#requests{calls = Others};
        error ->
            R
    end.

%% @doc Notes that the instance can take the next requests.
-spec handled(reference(), requests()) -> requests().
handled(Tag, #requests{current = {Tag, _}} = R) ->
    end_current(R);
handled(_, R) ->
    R.

%% @doc Ends a request whose time has run out. A timer may expire while it is canceled.
-spec expire(reference(), sequence(), requests()) -> requests().
expire(Timer, Sequence, #requests{waiting = Waiting, inbox = Inbox} = R) ->
    case {gb_trees:lookup(Sequence, Waiting), gb_trees:lookup(Sequence, Inbox)} of
        {{value, {Timer, _} = Waiter}, _} ->
            answer(end_wait(Waiter, R), {error, unavailable},
                   R#requests{waiting = gb_trees:delete(Sequence, Waiting)});
        {_, {value, {call, Timer, Request} = Call}} ->
            paxos_kv_entity_budget:refund(bytes(Call), R#requests.budget),
            answer(Request, {error, unavailable},
                   R#requests{inbox = gb_trees:delete(Sequence, Inbox)});
        _ ->
            end_call(Timer, {error, indeterminate}, R)
    end.

%% @doc Makes the calls of the inbox wait for the next instance. The casts stay.
-spec return_calls(requests()) -> requests().
return_calls(#requests{inbox = Inbox} = R) ->
    {Casts, Calls} = lists:partition(fun({_, Accepted}) -> count_cast(Accepted) =:= 1 end,
                                     gb_trees:to_list(Inbox)),
    refund_all(Calls, R),
    Return = fun({Sequence, {call, Timer, Request}}, Acc) ->
                 cancel_timer(Timer),
                 wait(Sequence, Request, Acc)
             end,
    lists:foldl(Return, R#requests{inbox = gb_trees:from_orddict(Casts)}, Calls).

%% @doc Ends the calls of an instance whose replies no longer count.
-spec fail_calls(requests()) -> requests().
fail_calls(#requests{calls = Calls} = R) ->
    Fail = fun(Tag, Acc) -> end_call(Tag, {error, indeterminate}, Acc) end,
    lists:foldl(Fail, return_calls(R), maps:keys(Calls)).

%% @doc Keeps the requests that an instance has not begun before its exit, and ends its other calls.
-spec after_exit(requests()) -> requests().
after_exit(#requests{current = Current, progress = Progress} = R) ->
    Ended = (end_current(R))#requests{sent = 0,
                                      progress = paxos_kv_entity_delivery:new(R#requests.samples),
                                      progressed = paxos_kv_entity_delivery:begun(Progress) > 0},
    fail_calls(take_back(Current, not_begun(R), Ended)).

take_back(undefined, _, R) ->
    R;
take_back({_, Sent}, Count, R) ->
    lists:foldl(fun take_back/2, R, lists:sublist(lists:reverse(Sent), Count)).

take_back({Sequence, {cast, _, Bytes} = Cast}, R) ->
    paxos_kv_entity_budget:charge(Bytes, R#requests.budget),
    push(Sequence, Cast, R);
take_back({Sequence, {call, Tag, _} = Call}, #requests{calls = Calls} = R)
  when is_map_key(Tag, Calls) ->
    paxos_kv_entity_budget:charge(bytes(Call), R#requests.budget),
    push(Sequence, Call, R#requests{calls = maps:remove(Tag, Calls)});
take_back(_, R) ->
    R.

%% @doc Discards the acknowledged casts that were not sent to an instance, and returns their number.
-spec drop_casts(requests()) -> {non_neg_integer(), requests()}.
drop_casts(#requests{casts = Casts} = R) ->
    #requests{inbox = Inbox} = Returned = return_calls(R),
    refund_all(gb_trees:to_list(Inbox), R),
    {Casts, Returned#requests{inbox = gb_trees:empty(), casts = 0}}.

-spec has_casts(requests()) -> boolean().
has_casts(#requests{casts = Casts}) ->
    Casts > 0.

%% @doc Whether the instance that exited last had begun a request.
-spec has_progressed(requests()) -> boolean().
has_progressed(#requests{progressed = Progressed}) ->
    Progressed.

-spec has_waiting(requests()) -> boolean().
has_waiting(#requests{waiting = Waiting}) ->
    not gb_trees:is_empty(Waiting).

%% @doc Whether the instance could stop at once. The calls of the inbox would go to its successor.
-spec is_quiet(requests()) -> boolean().
is_quiet(#requests{current = Current, casts = Casts, calls = Calls}) ->
    Current =:= undefined andalso Casts =:= 0 andalso map_size(Calls) =:= 0.

refund_all(Entries, #requests{budget = Budget}) ->
    Refund = fun({_, Accepted}) -> paxos_kv_entity_budget:refund(bytes(Accepted), Budget) end,
    lists:foreach(Refund, Entries).

bytes({cast, _, Bytes}) ->
    Bytes;
bytes({call, _, {_, _, Payload, _}}) ->
    byte_size(Payload).

start_timer(Sequence, {_, _, _, Deadline}) ->
    erlang:start_timer(paxos_kv_retry:left(Deadline), self(), {request, Sequence}).

cancel_timer(Ref) ->
    ok = erlang:cancel_timer(Ref, [{async, true}, {info, false}]).

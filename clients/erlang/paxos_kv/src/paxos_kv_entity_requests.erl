%% @private Admits the requests of one slot to its paxos_kv_entity_inbox.
%%
%% Only the limits refuse a request on arrival. It waits until an instance serves, and then enters
%% the inbox, where a cast is acknowledged. Near a limit, a cast also waits for room, which slows a
%% fast sender down. Later requests wait behind it.
%%
%% The slot passes the messages `{expired, _}', `{mailbox, _}', `{{request, _}, _}',
%% `{{attempt, _}, _}' and tick to handle/2.
-module(paxos_kv_entity_requests).

-export([new/1,
         serve/3,
         add/3,
         adopt/2,
         settle/2,
         handle/2,
         schedule_tick/1,
         open_confirmation/2,
         to_confirmation/2,
         fail_unconfirmed/1,
         after_exit/1,
         drop_notifications/1]).

-export([inbox/1,
         set_inbox/2,
         has_waiting/1,
         has_unconfirmed/1,
         located_at/1]).

-export_type([policy/0,
              requests/0]).

-type request() :: paxos_kv_entity_request:request().
%% locate: a child runs, but may not be able to handle requests. Only its pid is returned.
%% hide: the opposite, because the instance is about to stop.
-type policy() :: paxos_kv_entity_lifecycle:policy() | locate | hide.

-record(requests, {
    subject :: paxos_kv_entity_report:subject(),
    budget :: paxos_kv_entity_budget:budget() | none,
    waiting = paxos_kv_entity_queue:new() :: paxos_kv_entity_queue:queue(),
    lookups = paxos_kv_entity_queue:new() :: paxos_kv_entity_queue:queue(),
    inbox :: paxos_kv_entity_inbox:inbox(),
    server :: pid() | undefined,
    module :: module() | undefined,
    %% When a lookup has last returned the server, in monotonic milliseconds.
    located_at = never :: integer() | never,
    ticking = false :: boolean()
}).

-opaque requests() :: #requests{}.

%% The maximum number of requests that wait for one entity, and separately for its replies.
-define(MAX_PER_ENTITY, 4096).
%% The size of an inbox from which casts wait for room.
-define(NEARLY_FULL, (?MAX_PER_ENTITY * 15 div 16)).
%% The interval at which an instance with requests is checked, in milliseconds.
-define(TICK, 100).

-spec new(paxos_kv_entity_report:subject()) -> requests().
new({#{budget := Budget}, _} = Subject) ->
    new(Subject, Budget);
new({singleton, _} = Subject) ->
    new(Subject, none).

new(Subject, Budget) ->
    Inbox = paxos_kv_entity_inbox:new(Subject, Budget),
    #requests{subject = Subject, budget = Budget, inbox = Inbox}.

-spec serve(Server :: pid(), paxos_kv_entity_process:traits(), requests()) -> requests().
serve(Server, #{module := Module, mailbox := Mode}, #requests{inbox = Inbox} = R) ->
    R#requests{server = Server, module = Module, located_at = never,
               inbox = paxos_kv_entity_inbox:serve(Server, Mode, Inbox)}.

%% @doc Accepts a request, queues it or replies to it, as the policy demands.
-spec add(request(), policy(), requests()) -> requests().
add(Request, {reply, Reply}, R) ->
    answer(Reply, Request, R);
add(Request, Policy, #requests{server = Server} = R) ->
    case paxos_kv_entity_request:type(Request) of
        lookup when Policy =:= deliver; Policy =:= locate ->
            answer({ok, Server}, Request, note_located(R));
        Type ->
            IsServing = Policy =:= deliver orelse Policy =:= hide,
            enqueue(reserve(Request, IsServing, R), Type, IsServing, Request, R)
    end.

reserve(Request, IsServing, #requests{inbox = Inbox, budget = Budget} = R) ->
    Queued = count_waiting(R) + paxos_kv_entity_inbox:count(Inbox),
    Bytes = paxos_kv_entity_request:bytes(Request),
    Unconfirmed = paxos_kv_entity_confirmation:count(confirmation(R)),
    Begun = paxos_kv_entity_inbox:unanswered(Inbox) + Unconfirmed,
    case max(Queued, Begun) >= ?MAX_PER_ENTITY of
        true ->
            busy;
        %% The backlogs of other entities do not affect an instance without one.
        false when IsServing, Queued =:= 0 ->
            paxos_kv_entity_budget:charge(Bytes, Budget);
        false ->
            paxos_kv_entity_budget:reserve(Bytes, Budget)
    end.

enqueue(busy, _, _, Request, #requests{subject = Subject} = R) ->
    paxos_kv_entity_report:event(Subject, refused, limit),
    answer({error, busy}, Request, R);
enqueue(ok, lookup, _, Request, #requests{lookups = Lookups} = R) ->
    R#requests{lookups = wait(Request, Lookups)};
enqueue(ok, _, IsServing, Request, #requests{waiting = Waiting} = R) ->
    IsNext = IsServing andalso paxos_kv_entity_queue:count(Waiting) =:= 0,
    case IsNext andalso has_room(Request, R) of
        true ->
            accept(Request, R);
        false ->
            R#requests{waiting = wait(Request, Waiting)}
    end.

wait(Request, Queue) ->
    paxos_kv_entity_queue:put(paxos_kv_entity_request:start_timer(Request), Queue).

has_room(Request, #requests{inbox = Inbox, budget = Budget}) ->
    Count = paxos_kv_entity_inbox:count(Inbox),
    paxos_kv_entity_request:type(Request) =/= cast orelse Count =:= 0 orelse
        (Count < ?NEARLY_FULL andalso not paxos_kv_entity_budget:is_nearly_spent(Budget)) orelse
        paxos_kv_entity_pacing:is_stalled(paxos_kv_entity_inbox:pacing(Inbox)).

accept(Request, #requests{module = Module} = R) ->
    refund(Request, R),
    HasHandler = paxos_kv_entity_request:type(Request) =/= cast orelse
        paxos_kv_entity_process:handles_casts(Module),
    case paxos_kv_entity_request:lateness(Request) of
        expired ->
            answer({error, unavailable}, Request, R);
        _ when not HasHandler ->
            answer({error, unknown_request}, Request, R);
        _ ->
            decode_and_push(Request, R)
    end.

decode_and_push(Request, R) ->
    case {paxos_kv_entity_request:decode(Request), paxos_kv_entity_request:type(Request)} of
        {{ok, Casts}, cast} ->
            answer({ok, acknowledgement(R)}, Request, lists:foldl(fun push/2, R, Casts));
        {{ok, [Call]}, _} ->
            push(paxos_kv_entity_request:start_timer(Call), R);
        {Error, _} ->
            answer(Error, Request, R)
    end.

acknowledgement(#requests{subject = {#{shutdown := Shutdown}, _}, inbox = Inbox}) ->
    paxos_kv_entity_pacing:acknowledgement(paxos_kv_entity_inbox:count(Inbox), Shutdown,
                                           paxos_kv_entity_inbox:pacing(Inbox)).

push(Request, #requests{inbox = Inbox, budget = Budget} = R) ->
    ok = paxos_kv_entity_budget:charge(paxos_kv_entity_request:bytes(Request), Budget),
    R#requests{inbox = paxos_kv_entity_inbox:push(Request, Inbox)}.

%% @doc Appends the casts of another host to the acknowledged casts, whatever the limits are. They
%% are older than the requests that wait for the first instance.
-spec adopt(request(), requests()) -> requests().
adopt(Request, #requests{server = Server, inbox = Inbox} = R) ->
    case paxos_kv_entity_inbox:last_cast(Inbox) of
        Last when Server =:= undefined, Last =:= none orelse Last < 0 ->
            decode_and_push(paxos_kv_entity_request:to_front(Request), R);
        _ ->
            decode_and_push(Request, R)
    end.

%% @doc Applies a policy to the waiting requests, in the order of their arrival.
-spec settle(policy(), requests()) -> requests().
settle(wait, R) ->
    R;
settle({reply, Reply}, R) ->
    #requests{waiting = Waiting, lookups = Lookups} = Returned = return_calls(R),
    Emptied = Returned#requests{waiting = paxos_kv_entity_queue:new(),
                                lookups = paxos_kv_entity_queue:new()},
    finish_all(Reply, Lookups, finish_all(Reply, Waiting, Emptied));
settle(locate, #requests{lookups = Lookups, server = Server} = R) ->
    case paxos_kv_entity_queue:count(Lookups) of
        0 ->
            R;
        _ ->
            Emptied = R#requests{lookups = paxos_kv_entity_queue:new()},
            note_located(finish_all({ok, Server}, Lookups, Emptied))
    end;
settle(hide, R) ->
    keep_ticking(promote(R));
settle(deliver, R) ->
    settle(hide, settle(locate, R)).

promote(#requests{waiting = Waiting} = R) ->
    case [First || {_, First} <- [paxos_kv_entity_queue:first(Waiting)], has_room(First, R)] of
        [] ->
            R;
        [Next] ->
            promote(accept(Next, R#requests{waiting = paxos_kv_entity_queue:remove(Next, Waiting)}))
    end.

note_located(R) ->
    R#requests{located_at = erlang:monotonic_time(millisecond)}.

-spec handle(term(), requests()) -> requests().
handle({expired, Key} = Message, #requests{waiting = Waiting, lookups = Lookups} = R) ->
    Expired = R#requests{waiting = expire(Key, Waiting, R), lookups = expire(Key, Lookups, R)},
    pass_on(Message, Expired);
handle(tick, R) ->
    pass_on(tick, R#requests{ticking = false});
handle(Message, R) ->
    pass_on(Message, R).

pass_on(Message, #requests{inbox = Inbox} = R) ->
    set_inbox(paxos_kv_entity_inbox:handle(Message, Inbox), R).

%% A timer may expire while it is canceled.
expire(Key, Queue, R) ->
    case paxos_kv_entity_queue:take(Key, Queue) of
        {Request, Others} ->
            _ = finish({error, unavailable}, Request, R),
            Others;
        error ->
            Queue
    end.

%% The timer is not canceled, which keeps requests cheap.
keep_ticking(#requests{ticking = false, server = Server, inbox = Inbox} = R) when is_pid(Server) ->
    case has_waiting(R) orelse not paxos_kv_entity_inbox:is_idle(Inbox) of
        true ->
            schedule_tick(R);
        false ->
            R
    end;
keep_ticking(R) ->
    R.

%% @doc Ensures that the slot gets a further tick, even without requests.
-spec schedule_tick(requests()) -> requests().
schedule_tick(#requests{ticking = true} = R) ->
    R;
schedule_tick(R) ->
    _ = erlang:send_after(?TICK, self(), tick),
    R#requests{ticking = true}.

%% @doc Makes the replies of the next instance wait for a confirmation of its claim.
-spec open_confirmation(paxos_kv_entity_record:claim(), requests()) -> requests().
open_confirmation(Record, #requests{subject = Subject} = R) ->
    set_confirmation(paxos_kv_entity_confirmation:open(Subject, Record), R).

%% @doc Passes an event to paxos_kv_entity_confirmation:handle/2, and returns its verdict.
-spec to_confirmation(paxos_kv_entity_confirmation:event(), requests()) -> {ok | stale, requests()}.
to_confirmation(Event, R) ->
    {Verdict, Confirmation} = paxos_kv_entity_confirmation:handle(Event, confirmation(R)),
    {Verdict, set_confirmation(Confirmation, R#requests{located_at = located_at(R)})}.

%% @doc Discards the replies that wait for a confirmation.
-spec fail_unconfirmed(requests()) -> requests().
fail_unconfirmed(R) ->
    set_confirmation(paxos_kv_entity_confirmation:fail_all(confirmation(R)), R).

confirmation(#requests{inbox = Inbox}) ->
    paxos_kv_entity_inbox:confirmation(Inbox).

set_confirmation(Confirmation, #requests{inbox = Inbox} = R) ->
    R#requests{inbox = paxos_kv_entity_inbox:set_confirmation(Confirmation, Inbox)}.

%% @doc Makes the calls that an instance has not begun wait for the next one. The casts stay.
-spec after_exit(requests()) -> requests().
after_exit(#requests{inbox = Inbox} = R) ->
    return_calls(R#requests{server = undefined, inbox = paxos_kv_entity_inbox:after_exit(Inbox)}).

%% @doc Acknowledges the waiting notifications, whose repetitions would start a deleted entity
%% again. Polls find any message that is still pending.
-spec drop_notifications(requests()) -> requests().
drop_notifications(#requests{lookups = Lookups} = R) ->
    Drop = fun(Request, Others) ->
               refund(Request, R),
               _ = paxos_kv_entity_request:answer({ok, ok}, Request),
               paxos_kv_entity_queue:remove(Request, Others)
           end,
    Notifications = [Request || Request <- paxos_kv_entity_queue:to_list(Lookups),
                                paxos_kv_entity_request:op(Request) =:= mail],
    R#requests{lookups = lists:foldl(Drop, Lookups, Notifications)}.

return_calls(#requests{inbox = Inbox, waiting = Waiting} = R) ->
    {Calls, Rest} = paxos_kv_entity_inbox:take_calls(Inbox),
    R#requests{inbox = Rest, waiting = lists:foldl(fun wait/2, Waiting, Calls)}.

finish_all(Reply, Queue, R) ->
    lists:foldl(fun(Request, Acc) -> finish(Reply, Request, Acc) end, R,
                paxos_kv_entity_queue:to_list(Queue)).

finish(Reply, Request, R) ->
    refund(Request, R),
    answer(Reply, Request, R).

refund(Request, #requests{budget = Budget}) ->
    paxos_kv_entity_budget:refund(paxos_kv_entity_request:bytes(Request), Budget).

answer(Reply, Request, #requests{subject = Subject, inbox = Inbox} = R) ->
    case {Reply, paxos_kv_entity_request:notification(Request)} of
        {{ok, _}, Payload} when is_binary(Payload) ->
            ok = paxos_kv_entity_notification:accept(Payload, Subject);
        _ ->
            ok
    end,
    R#requests{inbox = paxos_kv_entity_inbox:reply(Reply, Request, Inbox)}.

-spec inbox(requests()) -> paxos_kv_entity_inbox:inbox().
inbox(#requests{inbox = Inbox}) ->
    Inbox.

-spec set_inbox(paxos_kv_entity_inbox:inbox(), requests()) -> requests().
set_inbox(Inbox, R) ->
    keep_ticking(R#requests{inbox = Inbox}).

-spec has_waiting(requests()) -> boolean().
has_waiting(R) ->
    count_waiting(R) > 0.

-spec has_unconfirmed(requests()) -> boolean().
has_unconfirmed(R) ->
    paxos_kv_entity_confirmation:count(confirmation(R)) > 0.

count_waiting(#requests{waiting = Waiting, lookups = Lookups}) ->
    paxos_kv_entity_queue:count(Waiting) + paxos_kv_entity_queue:count(Lookups).

%% @doc Returns when a caller has last got the server. One that waits for the confirmation gets it
%% no earlier than now.
-spec located_at(requests()) -> integer() | never.
located_at(#requests{located_at = LocatedAt} = R) ->
    case paxos_kv_entity_confirmation:has_lookups(confirmation(R)) of
        true ->
            erlang:monotonic_time(millisecond);
        false ->
            LocatedAt
    end.

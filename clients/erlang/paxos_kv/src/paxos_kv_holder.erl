%% @private Subscribes the calling process to the notifications of a store node, and fails over to
%% another node.
%%
%% A holder sends the request for its lock or name itself. The store ties the key to it, and sends
%% it the loss notice. After an error the holder must exit, which voids any attempt without a reply.
%%
%% A node that does not reply may only be slow, and send more notifications later. A watch, and a
%% holder after a failover, therefore receive them through a relay process, which is killed on
%% failover. A worker finds the next node, so the subscriber does not block.
-module(paxos_kv_holder).

-export([request/3,
         send_request/2,
         check_response/2,
         subscribe/3,
         extend/2,
         handle/3,
         learner/1]).

-export_type([what/0,
              hold/0,
              pending/0]).

%% A request to a learner, without the subscriber.
-type what() ::
    {watch} | {watch | watch_prefix, paxos_kv:key()} | {watch_absence, [paxos_kv:key()]} |
    {lost, paxos_kv:key(), paxos_kv:rev()}.
-type hold() :: #{
    what := what(),
    call := paxos_kv_options:call(),
    node := node(),
    lease := paxos_kv_lease:lease(),
    relay := pid() | none,
    failover => failover(),
    %% Set by paxos_kv_watcher. A failover ends at the expiry of the entry.
    expiry => paxos_kv_retry:deadline(),
    notified => true
}.
%% The worker of a failover, when the old lease was last renewed, and the messages of relays that
%% have arrived before the worker's result, newest first.
-type failover() :: {paxos_kv_reload:worker(), RenewedAt :: integer(), Early :: [term()]}.

%% An attempt to lock that awaits its reply.
-record(attempt, {
    to :: {atom(), node()},
    request :: tuple(),
    lease :: paxos_kv_lease:lease(),
    timer :: reference() | none
}).

-record(pending, {
    request :: tuple(),
    call :: paxos_kv_options:call(),
    began :: integer() | false,
    attempt :: #attempt{} | undefined,
    retry :: paxos_kv_retry:suspended() | undefined,
    %% Loss notices that have overtaken the reply.
    early = [] :: [term()]
}).

-opaque pending() :: #pending{}.
-type response() :: {pending, pending()} | {ok, hold()} | {error, term()}.

%% How long one worker tries to move a watch, in milliseconds. That bounds how long it outlives its
%% subscriber.
-define(MAX_WORKER_TIME, 20000).
%% The errors that paxos_kv_retry returns only at the deadline.
-define(IS_TRANSIENT(Reason),
        (Reason =:= no_node orelse Reason =:= no_quorum orelse Reason =:= timeout orelse
         Reason =:= busy orelse Reason =:= closed orelse Reason =:= unknown_bucket)).

%% @doc Runs a request for a lock or a name. If the call has an owner, this process exits when that
%% monitor fires. A node without a quorum must reply, because another may have one.
-spec request(paxos_kv_retry:kind(), tuple(), paxos_kv_options:call()) ->
    ok | {ok, hold()} | {error, term()}.
request(Kind, Request, Call) ->
    Send =
        fun(To, Built, Timeout) ->
            with_lease(To, lost, Timeout, Call,
                       fun({Ref, _} = Lease) ->
                           Outcome = paxos_kv_call:call(To, Built, {Ref, owner(Call)}, Timeout),
                           on_outcome(Outcome, To, Built, Lease, Call)
                       end)
        end,
    paxos_kv_retry:call(Kind, Request, with_sender(Send, Call)).

%% @doc Like request/3 for a lock, but does not wait for the reply. While the result is pending,
%% the caller passes its messages to check_response/2.
-spec send_request(tuple(), paxos_kv_options:call()) -> response().
send_request(Request, Call) ->
    Pending = #pending{request = Request, call = Call, began = paxos_kv_telemetry:start()},
    response(paxos_kv_retry:run(lock, Request, with_sender(lock_sender(Call), Call)), Pending).

%% @doc Handles any message of a process whose request is pending.
-spec check_response(term(), pending()) -> response().
check_response({Ref, Reply}, #pending{attempt = #attempt{lease = {Ref, _}}} = Pending) ->
    resume({reply, Reply}, Pending);
check_response({'DOWN', Ref, process, _, _}, #pending{attempt = #attempt{lease = {Ref, _}}} = P) ->
    resume(unknown, P);
check_response({timeout, Timer, _}, #pending{attempt = #attempt{timer = Timer}} = Pending) ->
    resume(unknown, Pending);
check_response({paxos_kv, _, {lost, _, _, _}} = Notice, #pending{early = Early} = Pending) ->
    {pending, Pending#pending{early = [Notice | Early]}};
check_response(_, Pending) ->
    {pending, Pending}.

with_sender(Send, #{wire := Wire} = Call) ->
    Call#{wire := [{no_quorum, return} | Wire], send => Send}.

owner(Call) ->
    maps:get(owner, Call, none).

lock_sender(Call) ->
    fun(To, Built, Timeout) ->
        with_lease(To, lost, Timeout, Call,
                   fun(Lease) -> send_lock(To, Built, Timeout, Lease, Call) end)
    end.

send_lock(To, Request, Timeout, {Ref, _} = Lease, Call) ->
    case paxos_kv_call:send(To, Ref, Request) of
        sent ->
            Timer = start_timer(Timeout),
            {pending, #attempt{to = To, request = Request, lease = Lease, timer = Timer}};
        Outcome ->
            on_outcome(Outcome, To, Request, Lease, Call)
    end.

start_timer(infinity) ->
    none;
start_timer(Timeout) ->
    erlang:start_timer(Timeout, self(), ?MODULE).

resume(Outcome, #pending{call = Call, attempt = Attempt, retry = Retry} = Pending) ->
    #attempt{to = To, request = Request, lease = Lease, timer = Timer} = Attempt,
    _ = is_reference(Timer) andalso erlang:cancel_timer(Timer, [{info, false}]),
    Handled = on_outcome(Outcome, To, Request, Lease, Call),
    response(paxos_kv_retry:resume(Handled, Retry, lock_sender(Call)), Pending).

response({pending, Attempt, Retry}, Pending) ->
    {pending, Pending#pending{attempt = Attempt, retry = Retry}};
response(Result, #pending{request = Request, began = Began, early = Early}) ->
    _ = [self() ! Notice || Notice <- Early],
    paxos_kv_telemetry:stop(Began, Request, Result).

%% Ends an attempt of a request, and keeps its lease if it has succeeded.
on_outcome(Outcome, To, Request, Lease, Call) ->
    case paxos_kv_compat:fall_back(Outcome, To, Request) of
        {reply, {ok, Rev}} ->
            held({lost, element(2, Request), Rev}, To, Lease, none, Call);
        noproc ->
            %% noproc may be about the process of the lease, not the server.
            not_held(unknown, Lease);
        Other ->
            not_held(Other, Lease)
    end.

held(What, {_, Node}, Lease, Relay, Call) ->
    {reply, {ok, #{what => What, call => Call, node => Node, lease => Lease, relay => Relay}}}.

not_held(Outcome, Lease) ->
    _ = paxos_kv_lease:leave(Lease),
    Outcome.

%% @doc Subscribes through a relay. The subscription to a loss fails when the lease of RenewedAt
%% expires.
-spec subscribe(what(), paxos_kv_options:call(), RenewedAt :: integer()) ->
    {ok, hold()} | {error, term()}.
subscribe(What, Call, RenewedAt) ->
    case subscribe(self(), What, Call, RenewedAt) of
        {ok, #{relay := Relay}} = Subscribed ->
            _ = erlang:monitor(process, Relay),
            Subscribed;
        Error ->
            Error
    end.

subscribe(Subscriber, What, #{wire := Wire, deadline := Deadline} = Call, RenewedAt) ->
    Expiry =
        case What of
            {lost, _, _} ->
                RenewedAt + paxos_kv_lease:duration(Call);
            _ ->
                infinity
        end,
    Send = fun({_, Node}, _, Timeout) ->
               To = {learner(Wire), Node},
               Try = fun(Lease) ->
                         send_subscription(Subscriber, To, What, Timeout, Lease, Call)
                     end,
               AttemptDeadline = paxos_kv_retry:deadline(Timeout),
               case with_lease(To, element(1, What), Timeout, Call, Try) of
                   Failure when Failure =:= unsent; Failure =:= noproc ->
                       explain_unsent(To, paxos_kv_retry:left(AttemptDeadline));
                   Outcome ->
                       Outcome
               end
           end,
    paxos_kv_retry:run(read, subscribe,
                       Call#{deadline := min(Deadline, Expiry), no_quorum := retry, send => Send}).

%% @doc Sends a further request for the relay of a subscription, and waits until the node replies or
%% the lease ends. A failover does not repeat it.
-spec extend(what(), hold()) -> paxos_kv_call:outcome().
extend(What, #{node := Node, lease := {Ref, _}, relay := Relay, call := #{wire := Wire}}) ->
    Request = erlang:insert_element(2, What, Relay),
    paxos_kv_call:call({learner(Wire), Node}, Request, {Ref, none}, infinity).

%% A subscription also fails if the connection is full, or if its lease is late or has exited. So
%% the bucket is unknown only if the node reports that its learner is missing. A node without the
%% learner of the default bucket does not run the store.
explain_unsent({Learner, _} = To, Timeout) ->
    case Learner =/= learner([]) andalso paxos_kv_call:probe(To, Timeout) of
        noproc ->
            {unsent, unknown_bucket};
        unknown ->
            {unsent, timeout};
        _ ->
            unsent
    end.

send_subscription(Subscriber, To, What, Timeout, {Ref, _} = Lease, Call) ->
    Relay = paxos_kv_relay:start(Subscriber),
    Request = erlang:insert_element(2, What, Relay),
    case call_learner(To, Request, {Ref, owner(Call)}, paxos_kv_retry:deadline(Timeout)) of
        {reply, ok} ->
            held(What, To, Lease, Relay, Call);
        {reply, {error, invalid_value}} ->
            true = exit(Relay, kill),
            not_held({unsent, no_node}, Lease); % not yet seen as connected
        Outcome ->
            true = exit(Relay, kill),
            not_held(Outcome, Lease)
    end.

%% Sends a subscription. A node of release 0.3 or earlier has no watch of a prefix, so it is asked
%% for all events of the bucket, which paxos_kv_watcher filters.
call_learner({_, Node} = To, Request, Monitors, Deadline) ->
    case {paxos_kv_call:call(To, Request, Monitors, paxos_kv_retry:left(Deadline)), Request} of
        {{reply, {error, {bad_request, _}}} = Rejected, {watch_prefix, Relay, _}} ->
            Capability = paxos_kv_capability:required(Request),
            case paxos_kv_capability:check(Node, Capability, paxos_kv_retry:left(Deadline)) of
                supported ->
                    Rejected;
                unsupported ->
                    call_learner(To, {watch, Relay}, Monitors, Deadline);
                unknown ->
                    unknown
            end;
        {Outcome, _} ->
            Outcome
    end.

%% Makes one attempt under the lease on its server. The subscription to a loss fails over after half
%% of its lease, which leaves time to reach another node.
with_lease(To, Type, Timeout, Call, Send) ->
    FailoverTimeout =
        case Type of
            lost ->
                paxos_kv_lease:duration(Call) div 2;
            _ ->
                paxos_kv_lease:duration(Call)
        end,
    case paxos_kv_lease:join(To, FailoverTimeout, Timeout) of
        {ok, Lease} ->
            Send(Lease);
        {error, no_node} ->
            unsent;
        Error ->
            {reply, Error}
    end.

%% @doc Handles any message of the subscriber, and calls Notify with the events of a watch. It
%% returns lost when the subscription is over; another holder may then acquire the key.
-spec handle(term(), hold(), fun((term()) -> term())) ->
    {ok, hold()} | {lost, erased | no_quorum | no_node | closed}.
handle(Message, #{failover := Failover} = Hold, Notify) ->
    during_failover(Message, Failover, Hold, Notify);
handle({Relay, {paxos_kv, _, Event}}, #{relay := Relay} = Hold, Notify) ->
    on_event(Event, Hold, Notify);
handle({paxos_kv, _, Event}, #{relay := none} = Hold, Notify) ->
    on_event(Event, Hold, Notify);
handle({'DOWN', Ref, process, _, shutdown}, #{lease := {Ref, _}}, _) ->
    {lost, closed};
handle({'DOWN', Ref, process, _, _}, #{lease := {Ref, _}} = Hold, Notify) ->
    fail_over(Hold, Notify);
handle({'DOWN', _, process, Relay, _}, #{relay := Relay} = Hold, Notify) ->
    fail_over(Hold, Notify);
handle(_, Hold, _) ->
    {ok, Hold}.

on_event({lost, _, Other, _}, #{what := {lost, _, Rev}} = Hold, _) when Other =/= Rev ->
    {ok, Hold};
on_event(Event, Hold, Notify)
  when Event =:= closed; element(1, Event) =:= lost, element(4, Event) =:= closed ->
    fail_over(Hold, Notify);
on_event({lost, Key, _, {damaged, Text}}, _, Notify) ->
    _ = Notify({damaged, Key, Text}),
    {lost, closed};
on_event({lost, _, _, Reason}, _, _) ->
    {lost, Reason};
on_event(Event, Hold, Notify) ->
    _ = Notify(Event),
    {ok, Hold}.

fail_over(#{lease := Lease, relay := Relay} = Hold, Notify) ->
    _ = is_pid(Relay) andalso exit(Relay, kill),
    _ = Notify(behind),
    {ok, start_worker(paxos_kv_lease:leave(Lease), Hold)}.

start_worker(RenewedAt, #{what := What, call := Call, node := Node} = Hold) ->
    Subscriber = self(),
    Deadline =
        case What of
            {lost, _, _} ->
                maps:get(expiry, Hold, infinity);
            _ ->
                paxos_kv_retry:deadline(?MAX_WORKER_TIME)
        end,
    Move =
        fun() ->
            Owner = erlang:monitor(process, Subscriber),
            Next = Call#{deadline := Deadline, lost => Node, owner => Owner},
            case subscribe(Subscriber, What, Next, RenewedAt) of
                {error, Reason} when element(1, What) =/= lost, ?IS_TRANSIENT(Reason) ->
                    out_of_time;
                Result ->
                    Result
            end
        end,
    Hold#{failover => {paxos_kv_reload:start_worker(Move), RenewedAt, []}}.

during_failover({Relay, {paxos_kv, _, _}} = Message, {Worker, RenewedAt, Early}, Hold, _)
  when is_pid(Relay) ->
    {ok, Hold#{failover := {Worker, RenewedAt, [Message | Early]}}};
during_failover({'DOWN', Ref, process, _, Exit}, {{_, Ref}, RenewedAt, Early}, Hold, Notify) ->
    case Exit of
        {done, {ok, #{node := Node, lease := Lease, relay := Relay}}} ->
            _ = erlang:monitor(process, Relay),
            _ = Notify(missed),
            Moved = Hold#{node := Node, lease := paxos_kv_lease:share(Lease), relay := Relay},
            replay(lists:reverse(Early), {ok, maps:remove(failover, Moved)}, Notify);
        {done, {error, not_started}} ->
            {lost, closed};
        _ when Exit =:= killed; Exit =:= {done, out_of_time} ->
            {ok, start_worker(RenewedAt, Hold)};
        _ ->
            {lost, no_node}
    end;
during_failover(_, _, Hold, _) ->
    {ok, Hold}.

replay([Message | More], {ok, Hold}, Notify) ->
    replay(More, handle(Message, Hold, Notify), Notify);
replay(_, Result, _) ->
    Result.

%% @doc Returns the name of the learner of the bucket in the options.
-spec learner([term()]) -> atom().
learner(Options) ->
    Bucket = proplists:get_value(bucket, Options, 'PaxosKV'),
    binary_to_atom(<<(if
                          is_atom(Bucket) ->
                              atom_to_binary(Bucket);
                          true ->
                              Bucket
                      end)/binary,
                     ".Learner">>).

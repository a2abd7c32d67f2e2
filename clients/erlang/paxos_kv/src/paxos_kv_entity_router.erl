%% @private The part of a host that routes the requests of callers without this client: see
%% "Requests" in docs/internals/entities.md. A job sends each request, or each batch of gen_server
%% casts.
%%
%% The sender of a gen_server cast cannot get an error. So the casts for an entity wait in its
%% outbox, are repeated after a refusal that may pass, and are logged if they are dropped.
-module(paxos_kv_entity_router).

-export([new/1,
         request/3,
         cast/2,
         handle/2,
         pending/1,
         close/1,
         stop/1]).

-export([run_request/3]).

-export_type([router/0]).

-type request() :: {paxos_kv_entity_caller:op(), Id :: binary(), Message :: term(), timeout()}.
-type job() ::
    {request, gen_server:from(), paxos_kv_entity_caller:op(), Bytes :: non_neg_integer()} |
    {casts, Id :: binary(), Batch :: [binary()]}.

-record(router, {
    name :: atom(),
    %% Its own budget: a routed request may also wait in a local slot, and must not count twice.
    budget :: paxos_kv_entity_budget:budget(),
    jobs = #{} :: #{pid() => job()},
    %% Each has casts, and either a job or the timer of its next attempt.
    outboxes = #{} :: #{Id :: binary() => paxos_kv_entity_outbox:outbox()},
    drops = #{} :: paxos_kv_entity_drops:drops(),
    closed = false :: boolean()
}).

-opaque router() :: #router{}.

%% How long dropped casts are counted before they are logged, in milliseconds.
-define(LOG_DELAY, 1000).
%% The longest timeout of a receive, in milliseconds.
-define(MAX_WAIT, 16#ffffffff).

-spec new(atom()) -> router().
new(Name) ->
    #router{name = Name, budget = paxos_kv_entity_budget:new()}.

%% @doc Routes a gen_server call, after the earlier gen_server casts for its entity.
-spec request(gen_server:from(), request(), router()) -> router().
request(From, {_, Id, _, _}, #router{closed = true} = R) ->
    reply(From, refuse(R#router.name, Id, unavailable), R);
request(From, {_, Id, Message, _} = Request, R) ->
    Bytes = erlang:external_size(Message),
    case admit(Id, Bytes, R) of
        ok ->
            start_request(From, Request, Bytes, R);
        {error, Reason} ->
            reply(From, refuse(R#router.name, Id, Reason), R)
    end.

%% @doc Routes a gen_server cast.
-spec cast(term(), router()) -> router().
cast({cast, Id, Message}, #router{outboxes = Outboxes} = R) when is_binary(Id) ->
    Cast = term_to_binary(Message),
    case {admit(Id, byte_size(Cast), R), Outboxes} of
        {ok, #{Id := Outbox}} ->
            store(Id, paxos_kv_entity_outbox:add_cast(Cast, Outbox), R);
        {ok, _} ->
            Outbox = paxos_kv_entity_outbox:new(erlang:monotonic_time(millisecond)),
            send_next(Id, paxos_kv_entity_outbox:add_cast(Cast, Outbox), R);
        {{error, Reason}, _} ->
            count_drops(Reason, Id, 1, R)
    end;
cast({cast, Id, _}, R) ->
    count_drops(malformed, Id, 1, R);
cast(_, R) ->
    count_drops(malformed, undefined, 1, R).

%% @doc Handles a message of the host, if it is from a job or a timer of the router.
-spec handle(term(), router()) -> {ok, router()} | unknown.
handle({'EXIT', Pid, Reason}, #router{jobs = Jobs} = R) when is_map_key(Pid, Jobs) ->
    {Job, Others} = maps:take(Pid, Jobs),
    {ok, on_result(Job, result(Reason), R#router{jobs = Others})};
handle({?MODULE, {retry, Id}}, #router{outboxes = Outboxes} = R) ->
    {ok, send_next(Id, maps:get(Id, Outboxes), R)};
handle({?MODULE, log}, #router{name = Name, drops = Drops} = R) ->
    ok = paxos_kv_entity_drops:log(Name, Drops),
    {ok, R#router{drops = #{}}};
handle(_, _) ->
    unknown.

%% @doc Returns the number of jobs and outboxes, which is 0 when everything has been routed.
-spec pending(router()) -> non_neg_integer().
pending(#router{jobs = Jobs, outboxes = Outboxes}) ->
    map_size(Jobs) + map_size(Outboxes).

%% @doc Refuses further calls, and repeats casts only for an entity that is busy.
-spec close(router()) -> router().
close(R) ->
    R#router{closed = true}.

%% @doc Logs the casts that the exit of the host drops.
-spec stop(router()) -> ok.
stop(#router{name = Name, outboxes = Outboxes, drops = Drops}) ->
    Add = fun(Id, Outbox, Sum) ->
              Count = length(paxos_kv_entity_outbox:contents(Outbox)),
              paxos_kv_entity_drops:add(stopped, Id, Count, Sum)
          end,
    paxos_kv_entity_drops:log(Name, maps:fold(Add, Drops, Outboxes)).

%% A request that can never fit is not busy, which would make its caller retry.
admit(Id, Bytes, #router{budget = Budget}) ->
    Fits = paxos_kv_entity_route:check_size(Id, Bytes) =:= ok,
    case Fits andalso paxos_kv_entity_budget:reserve(Bytes, Budget) of
        ok ->
            ok;
        busy ->
            {error, busy};
        false ->
            {error, too_large}
    end.

%% Jobs

start_job(Module, Function, Arguments) ->
    case paxos_kv_spawn:has_room(request) of
        true ->
            paxos_kv_job:try_start_link(Module, Function, Arguments);
        false ->
            {error, busy}
    end.

result({done, Result}) ->
    Result;
result(_) ->
    {error, indeterminate}.

on_result({request, From, Op, Bytes}, Result, #router{budget = Budget} = R) ->
    ok = paxos_kv_entity_budget:refund(Bytes, Budget),
    case Result of
        {ok, _} when Op =:= cast; Op =:= delete ->
            reply(From, ok, R);
        _ ->
            reply(From, Result, R)
    end;
on_result({casts, Id, Batch}, Result, #router{outboxes = Outboxes} = R) ->
    on_sent(Result, Id, Batch, maps:get(Id, Outboxes), R).

%% Calls

start_request({Caller, _} = From, {Op, Id, _, _} = Request, Bytes, #router{jobs = Jobs} = R) ->
    Job = {request, From, Op, Bytes},
    case start_job(?MODULE, run_request, [R#router.name, Caller, Request]) of
        {ok, Pid} ->
            queue_behind_casts(Id, Pid, R#router{jobs = Jobs#{Pid => Job}});
        {error, Reason} ->
            on_result(Job, refuse(R#router.name, Id, Reason), R)
    end.

queue_behind_casts(Id, Job, #router{outboxes = Outboxes} = R) when is_map_key(Id, Outboxes) ->
    store(Id, paxos_kv_entity_outbox:add_waiter(Job, maps:get(Id, Outboxes)), R);
queue_behind_casts(_, Job, R) ->
    Job ! proceed,
    R.

%% @doc The job of a call.
-spec run_request(atom(), Caller :: pid(), request()) ->
    {ok, term()} | {error, paxos_kv_entity:reason()}.
run_request(Name, Caller, {Op, Id, Message, Timeout}) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    receive
        proceed ->
            Left = paxos_kv_retry:left(Deadline),
            paxos_kv_entity_caller:request_for(Caller, Name, Op, Id, Message, Left)
    after min(Timeout, ?MAX_WAIT) ->
        refuse(Name, Id, unavailable)
    end.

refuse(Name, Id, Reason) ->
    paxos_kv_entity_report:delivery_error(Name, Id, Reason, none),
    {error, Reason}.

reply(From, Reply, R) ->
    ok = paxos_kv_entity_reply:send(From, Reply),
    R.

%% Casts

send_next(Id, Outbox, R) ->
    send(Id, paxos_kv_entity_outbox:next_batch(Outbox), store(Id, Outbox, R)).

send(Id, [], #router{outboxes = Outboxes} = R) ->
    R#router{outboxes = maps:remove(Id, Outboxes)};
send(Id, Batch, #router{name = Name, jobs = Jobs} = R) ->
    Job = {casts, Id, Batch},
    case start_job(paxos_kv_entity_route, casts, [Name, Id, Batch]) of
        {ok, Pid} ->
            R#router{jobs = Jobs#{Pid => Job}};
        Error ->
            on_result(Job, Error, R)
    end.

store(Id, Outbox, #router{outboxes = Outboxes} = R) ->
    {Jobs, Released} = paxos_kv_entity_outbox:release(Outbox),
    _ = [Job ! proceed || Job <- Jobs],
    R#router{outboxes = Outboxes#{Id => Released}}.

on_sent(ok, Id, Batch, Outbox, R) ->
    remove(Id, Batch, Outbox, R);
%% A host of release 0.5 or earlier accepts no batch, and a later one may refuse only some casts.
on_sent({error, Reason}, Id, [_, _ | _], Outbox, R)
  when Reason =:= bad_request; element(1, Reason) =:= bad_request; Reason =:= unknown_request ->
    send_next(Id, paxos_kv_entity_outbox:unbatch(Outbox), R);
on_sent({error, Reason}, Id, _, Outbox, R)
  when Reason =:= unavailable; Reason =:= busy; Reason =:= full;
       element(1, Reason) =:= start_failed ->
    case paxos_kv_entity_outbox:fail(erlang:monotonic_time(millisecond), Outbox) of
        {retry, Delay, Failed} when Reason =:= busy; not R#router.closed ->
            _ = erlang:send_after(paxos_kv_jitter:apply_to(Delay), self(), {?MODULE, {retry, Id}}),
            store(Id, Failed, R);
        _ ->
            drop(Reason, Id, paxos_kv_entity_outbox:contents(Outbox), Outbox, R)
    end;
on_sent({error, Reason}, Id, Batch, Outbox, R) ->
    drop(Reason, Id, Batch, Outbox, R).

drop(Reason, Id, Casts, Outbox, R) ->
    remove(Id, Casts, Outbox, count_drops(Reason, Id, length(Casts), R)).

remove(Id, Casts, Outbox, #router{budget = Budget} = R) ->
    _ = [paxos_kv_entity_budget:refund(byte_size(Cast), Budget) || Cast <- Casts],
    Now = erlang:monotonic_time(millisecond),
    send_next(Id, paxos_kv_entity_outbox:remove(Casts, Now, Outbox), R).

count_drops(Reason, Id, Count, #router{drops = Drops} = R) ->
    _ = map_size(Drops) =:= 0 andalso erlang:send_after(?LOG_DELAY, self(), {?MODULE, log}),
    R#router{drops = paxos_kv_entity_drops:add(Reason, Id, Count, Drops)}.

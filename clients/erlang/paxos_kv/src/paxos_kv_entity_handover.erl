%% @private Passes the casts that an instance has left to the entity's next host. They precede the
%% release of the record, so no newer request can overtake them.
-module(paxos_kv_entity_handover).

-export([new/0,
         set_urgency/2,
         adopted/2,
         classify/2,
         goal/3,
         start_link/4,
         report_lost/3,
         run/4]).

-export_type([handover/0]).

%% The number of casts that the next host has not confirmed. The slot can read it after a kill.
-type progress() :: atomics:atomics_ref().

-record(handover, {
    %% How far a drain has advanced: see paxos_kv_entity_slot:move/2.
    urgency = none :: none | finish | hurry,
    %% After an adopt, the slot waits until a deadline for the previous host to release the record.
    transfer = none :: none | {adopted, paxos_kv_retry:deadline()} | {sending, progress()}
}).

-opaque handover() :: #handover{}.

-type subject() :: {paxos_kv_entity_sup:kind(), Id :: binary()}.
%% The arguments of paxos_kv_entity_jobs:run/5, or none if the slot has no record.
-type release() :: [term()] | none.

%% The size at which a chunk ends, in bytes.
-define(CHUNK_SIZE, 1024 * 1024).
%% The delay after the reply busy, in milliseconds.
-define(RETRY_DELAY, 20).
%% How much longer than the shutdown time the previous host may take, in milliseconds.
-define(RELEASE_MARGIN, 5000).

-spec new() -> handover().
new() ->
    #handover{}.

-spec set_urgency(finish | hurry, handover()) -> handover().
set_urgency(Urgency, H) ->
    H#handover{urgency = Urgency}.

%% @doc Notes that the slot has just adopted casts.
-spec adopted(subject(), handover()) -> handover().
adopted({#{shutdown := Shutdown}, _}, H) ->
    H#handover{transfer = {adopted, paxos_kv_retry:deadline(Shutdown + ?RELEASE_MARGIN)}}.

%% @doc Returns what happens to the casts that a slot has without an instance.
-spec classify(subject(), handover()) -> paxos_kv_entity_lifecycle:casts().
classify(Subject, #handover{urgency = Urgency, transfer = Transfer}) ->
    IsMovable = Urgency =:= hurry orelse (Urgency =:= finish andalso is_possible(Subject)),
    Now = erlang:monotonic_time(millisecond),
    case Transfer of
        _ when IsMovable ->
            movable;
        {adopted, Deadline} when Now < Deadline ->
            adopted;
        _ ->
            kept
    end.

%% @doc Returns the goal of an instance that has to stop, which is Default outside a drain.
-spec goal(Default :: quiet | finish, subject(), handover()) -> paxos_kv_entity_dispatcher:goal().
goal(Default, _, #handover{urgency = none}) ->
    Default;
goal(_, Subject, #handover{urgency = Urgency}) ->
    case Urgency =:= finish andalso is_possible(Subject) of
        true ->
            hand_over;
        false ->
            Urgency
    end.

%% Whether another serving host may load the entity's state.
is_possible({#{name := Name}, Id} = Subject) ->
    paxos_kv_entity_table:successor(Name, Id, version(Subject)) =/= none.

version({#{table := Table, version := Own}, Id}) ->
    paxos_kv_entity_table:version(Table, Id, Own).

%% @doc Starts a paxos_kv_job that also releases the record.
-spec start_link(subject(), [paxos_kv_entity_request:request()], release(), handover()) ->
    {pid(), handover()}.
start_link(Subject, Casts, Release, Handover) ->
    Progress = atomics:new(1, []),
    ok = atomics:put(Progress, 1, length(Casts) + remaining(Handover)),
    Payloads = lists:map(fun paxos_kv_entity_request:payload/1, Casts),
    Job = paxos_kv_job:start_link(?MODULE, run, [Subject, Payloads, Release, Progress]),
    {Job, Handover#handover{transfer = {sending, Progress}}}.

%% @doc Reports the casts that a retiring slot drops, and those that its job has not delivered. A
%% drain logs the total of its slots.
-spec report_lost(Dropped :: non_neg_integer(), subject(), handover()) -> ok.
report_lost(Dropped, {#{table := Table}, _} = Subject, #handover{urgency = Urgency} = H) ->
    case Dropped + remaining(H) of
        0 ->
            ok;
        Casts when Urgency =/= none ->
            paxos_kv_entity_table:add_lost_casts(Table, Casts);
        Casts ->
            paxos_kv_entity_report:log(Subject, lost_casts, Casts)
    end.

remaining(#handover{transfer = {sending, Progress}}) ->
    atomics:get(Progress, 1);
remaining(_) ->
    0.

-spec run(subject(), [binary()], release(), progress()) -> released.
run({#{shutdown := Shutdown}, _} = Subject, Casts, Release, Progress) ->
    Target = {Subject, version(Subject), paxos_kv_retry:deadline(Shutdown)},
    Unsupported = send_chunks(Casts, Target, Progress),
    _ = Release =:= none orelse apply(paxos_kv_entity_jobs, run, Release),
    _ = Unsupported =:= [] orelse
            paxos_kv_entity_report:log(Subject, unordered_casts, length(Unsupported)),
    send_each(Unsupported, Target, Progress),
    released.

%% Returns the casts for a host of release 0.5 or earlier, which cannot adopt them.
send_chunks([], _, _) ->
    [];
send_chunks(Casts, Target, Progress) ->
    {Chunk, Rest} = split(Casts, ?CHUNK_SIZE, []),
    case send(adopt, term_to_binary(Chunk), Target) of
        ok ->
            ok = atomics:sub(Progress, 1, length(Chunk)),
            send_chunks(Rest, Target, Progress);
        {error, bad_request} ->
            Casts;
        {error, _} ->
            []
    end.

split([Cast | Rest], Room, Chunk) when byte_size(Cast) =< Room; Chunk =:= [] ->
    split(Rest, Room - byte_size(Cast), [Cast | Chunk]);
split(Rest, _, Chunk) ->
    {lists:reverse(Chunk), Rest}.

send_each([], _, _) ->
    ok;
send_each([Cast | Rest], Target, Progress) ->
    case send(cast, Cast, Target) of
        ok ->
            ok = atomics:sub(Progress, 1, 1),
            send_each(Rest, Target, Progress);
        {error, Reason} when Reason =:= bad_request; Reason =:= unknown_request ->
            send_each(Rest, Target, Progress);
        _ ->
            ok
    end.

send(Op, Payload, {{#{name := Name}, Id}, Version, Deadline} = Target) ->
    Timeout = paxos_kv_retry:left(Deadline),
    Result = paxos_kv_entity_route:hand_over(Name, Op, Id, Version, Payload, Timeout),
    case Result =:= {error, busy} andalso paxos_kv_retry:pause(?RETRY_DELAY, Deadline) of
        true ->
            send(Op, Payload, Target);
        false ->
            Result
    end.

%% @private Passes on the casts that a slot leaves. It stores them for the next claim, or sends them
%% to the next host if that would not find them in time, or the store refuses them. Both precede the
%% release of the record, so no newer request can overtake them.
-module(paxos_kv_entity_handover).

-export([new/0,
         set_urgency/2,
         adopted/2,
         refused/1,
         classify/2,
         goal/3,
         start_link/4,
         is_in_progress/1,
         needs_restart/2,
         report_lost/3,
         run/5]).

-export_type([handover/0]).

%% The numbers of casts that are not passed on yet, and that are stored. The slot can read them
%% after a kill.
-type progress() :: atomics:atomics_ref().

-record(handover, {
    %% How far a drain has advanced: see paxos_kv_entity_slot:move/2.
    urgency = none :: none | finish | hurry,
    %% The slot has taken back casts that the store has refused.
    is_refused = false :: boolean(),
    %% After an adopt, the slot waits until a deadline for the previous host to release the record.
    transfer = none :: none | {adopted, paxos_kv_retry:deadline()} | {sending, progress()}
}).

-opaque handover() :: #handover{}.

-type subject() :: {paxos_kv_entity_sup:kind(), Id :: binary()}.
%% The arguments of paxos_kv_entity_jobs:run/5, or none if the slot has no record.
-type release() :: [term()] | none.

%% The indexes of a progress.
-define(REMAINING, 1).
-define(STORED, 2).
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

%% @doc Notes that the slot takes back the casts that its job has returned.
-spec refused(handover()) -> handover().
refused(H) ->
    H#handover{is_refused = true}.

%% @doc Returns what happens to the casts that a slot has without an instance.
-spec classify(subject(), handover()) -> paxos_kv_entity_lifecycle:casts().
classify(Subject, #handover{urgency = Urgency, transfer = Transfer} = H) ->
    IsMovable = Urgency =:= hurry orelse leaves_early(Subject, H),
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
goal(_, Subject, #handover{urgency = Urgency} = H) ->
    case leaves_early(Subject, H) of
        true ->
            hand_over;
        false ->
            Urgency
    end.

%% A cast that began late in a drain could be killed. That is better only than its certain loss.
leaves_early(Subject, #handover{urgency = Urgency, is_refused = IsRefused}) ->
    Urgency =:= finish andalso (not IsRefused orelse has_successor(Subject)).

%% Whether another serving host may load the entity's state.
has_successor({#{name := Name}, Id} = Subject) ->
    paxos_kv_entity_table:successor(Name, Id, version(Subject)) =/= none.

version({#{table := Table, version := Own}, Id}) ->
    paxos_kv_entity_table:version(Table, Id, Own).

%% Returns the serving host of another node on which the entity belongs.
next_host({#{table := Table}, Id} = Subject) ->
    case paxos_kv_entity_table:place(Table, Id, version(Subject)) of
        Host when is_pid(Host), node(Host) =/= node() ->
            Host;
        _ ->
            none
    end.

%% @doc Starts a paxos_kv_job that passes on encoded casts, and releases the record. It instead
%% returns the casts, once, if neither the store nor a host takes them, and a drain still has time.
-spec start_link(subject(), [binary()], release(), handover()) -> {pid(), handover()}.
start_link(Subject, Casts, Release, Handover) ->
    Progress = atomics:new(2, []),
    ok = atomics:put(Progress, ?REMAINING, length(Casts) + count(?REMAINING, Handover)),
    MayReturn = Handover#handover.urgency =:= finish andalso not Handover#handover.is_refused,
    Job = paxos_kv_job:start_link(?MODULE, run, [Subject, Casts, Release, Progress, MayReturn]),
    {Job, Handover#handover{transfer = {sending, Progress}}}.

%% @doc Whether the slot has begun to pass on casts.
-spec is_in_progress(handover()) -> boolean().
is_in_progress(H) ->
    count(?REMAINING, H) + count(?STORED, H) > 0.

%% @doc Whether a retiring slot has stored casts that another host can run now.
-spec needs_restart(subject(), handover()) -> boolean().
needs_restart(Subject, H) ->
    count(?STORED, H) > 0 andalso next_host(Subject) =/= none.

%% @doc Reports the casts that a retiring slot drops, and those that its job has not passed on. A
%% drain logs the totals of its slots, including that of the stored casts.
-spec report_lost(Dropped :: non_neg_integer(), subject(), handover()) -> ok.
report_lost(Dropped, Subject, #handover{urgency = none} = H) ->
    Lost = Dropped + count(?REMAINING, H),
    _ = Lost > 0 andalso paxos_kv_entity_report:log(Subject, lost_casts, Lost),
    ok;
report_lost(Dropped, {#{table := Table}, _}, H) ->
    _ = paxos_kv_entity_table:add_casts(Table, lost, Dropped + count(?REMAINING, H)),
    _ = paxos_kv_entity_table:add_casts(Table, stored, count(?STORED, H)),
    ok.

count(Index, #handover{transfer = {sending, Progress}}) ->
    atomics:get(Progress, Index);
count(_, _) ->
    0.

-spec run(subject(), [binary()], release(), progress(), MayReturn :: boolean()) ->
    released | {unstored, [binary()]}.
run({#{shutdown := Shutdown}, _} = Subject, Casts, Release, Progress, MayReturn) ->
    Target = {Subject, version(Subject), paxos_kv_retry:deadline(Shutdown)},
    Store = fun(Left) -> store(Left, Subject, Release, Progress) end,
    Adopt = fun(Left) -> adopt(Left, Target, Progress) end,
    Ways =
        case Release =/= none andalso takes_stored_casts(next_host(Subject), Subject) of
            true ->
                [Store, Adopt];
            false ->
                [Adopt, Store]
        end,
    case pass_on(Casts, Ways) of
        stored ->
            release(with_casts(Release));
        {unsupported, Left} ->
            released = release(Release),
            paxos_kv_entity_report:log(Subject, unordered_casts, length(Left)),
            send_each(Left, Target, Progress),
            released;
        {left, [_ | _] = Left} when MayReturn ->
            return(Left, Subject, Release, Progress);
        _ ->
            release(Release)
    end.

return(Casts, Subject, Release, Progress) ->
    case has_successor(Subject) of
        true ->
            release(Release);
        false ->
            ok = atomics:sub(Progress, ?REMAINING, length(Casts)),
            {unstored, Casts}
    end.

takes_stored_casts(none, _) ->
    true;
takes_stored_casts(Host, {#{name := Name}, _}) ->
    case paxos_kv:get(paxos_kv_entity_store:info_key(Name, Host)) of
        {ok, #{casts := true}} ->
            true;
        _ ->
            false
    end.

pass_on([_ | _] = Casts, [Way | Others]) ->
    case Way(Casts) of
        {left, Left} ->
            pass_on(Left, Others);
        Result ->
            Result
    end;
pass_on(Left, _) ->
    {left, Left}.

release(none) ->
    released;
release(Arguments) ->
    _ = apply(paxos_kv_entity_jobs, run, Arguments),
    released.

with_casts(none) ->
    none;
with_casts([{release, _} | Arguments]) ->
    [{release, casts} | Arguments].

store(Casts, {#{name := Name}, Id}, Release, Progress) ->
    Store = fun() -> paxos_kv_entity_stored_casts:store(Name, Id, token(Release), Casts) end,
    case paxos_kv_gate:run(Store, infinity) of
        {ok, ok} ->
            ok = atomics:add(Progress, ?STORED, length(Casts)),
            ok = atomics:sub(Progress, ?REMAINING, length(Casts)),
            stored;
        {ok, {error, indeterminate}} ->
            {left, []};
        _ ->
            {left, Casts}
    end.

token(none) ->
    0;
token([_, _, _, Record, _]) ->
    paxos_kv_entity_record:token(Record).

adopt(Casts, {Subject, _, _} = Target, Progress) ->
    case next_host(Subject) of
        none ->
            {left, Casts};
        _ ->
            send_chunks(Casts, Target, Progress)
    end.

%% A host of release 0.5 or earlier cannot adopt casts. Those of an indeterminate request are
%% dropped, because they must not run twice.
send_chunks([], _, _) ->
    {left, []};
send_chunks(Casts, Target, Progress) ->
    {Chunk, Rest} = split(Casts, ?CHUNK_SIZE, []),
    case send(adopt, term_to_binary(Chunk), Target) of
        ok ->
            ok = atomics:sub(Progress, ?REMAINING, length(Chunk)),
            send_chunks(Rest, Target, Progress);
        {error, bad_request} ->
            {unsupported, Casts};
        {error, indeterminate} ->
            {left, Rest};
        {error, _} ->
            {left, Casts}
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
            ok = atomics:sub(Progress, ?REMAINING, 1),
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

%% @private Admission by deadline: estimates the service time of one entity, and decides which
%% requests it can finish in time. docs/entities.md has the rules.
%%
%% The instance writes the samples, and the slot reads them only while requests are queued. They
%% belong to the slot, so they survive a crash of the instance.
-module(paxos_kv_entity_admission).

-export([new/0,
         add_sample/2,
         estimate/1]).

-export([admits/4,
         fits/3]).

-export_type([samples/0]).

%% A ring of service times in microseconds, the number of all samples so far, and the ring's sum.
-opaque samples() :: atomics:atomics_ref().

%% The number of samples in the ring, and the least number that gives an estimate.
-define(MAX_SAMPLES, 32).
-define(MIN_SAMPLES, 4).
%% The indexes of that number and of the sum.
-define(COUNT, (?MAX_SAMPLES + 1)).
-define(SUM, (?MAX_SAMPLES + 2)).

-spec new() -> samples().
new() ->
    atomics:new(?SUM, []).

-spec add_sample(Microseconds :: non_neg_integer(), samples()) -> ok.
add_sample(Microseconds, Samples) ->
    Count = atomics:add_get(Samples, ?COUNT, 1),
    Replaced = atomics:exchange(Samples, (Count - 1) rem ?MAX_SAMPLES + 1, Microseconds),
    atomics:add(Samples, ?SUM, Microseconds - Replaced).

%% @doc Returns the mean service time in microseconds. It omits the longest sample, because one
%% stall must not cause refusals.
-spec estimate(samples()) -> non_neg_integer().
estimate(Samples) ->
    case min(atomics:get(Samples, ?COUNT), ?MAX_SAMPLES) of
        Count when Count < ?MIN_SAMPLES ->
            0;
        Count ->
            sum_without_longest(Count, Samples, 0, 0) div (Count - 1)
    end.

sum_without_longest(0, _, Sum, Longest) ->
    Sum - Longest;
sum_without_longest(Index, Samples, Sum, Longest) ->
    case atomics:get(Samples, Index) of
        Sample when Sample > Longest ->
            sum_without_longest(Index - 1, Samples, Sum + Sample, Sample);
        Sample ->
            sum_without_longest(Index - 1, Samples, Sum + Sample, Longest)
    end.

%% @doc Whether a request may join a queue. It may wait for three quarters of its remaining time.
%% Allowance is the backlog that it need not wait for, in milliseconds: 0 for a call.
-spec admits(Queued :: non_neg_integer(), Deadline :: integer(), Allowance :: non_neg_integer(),
             samples()) -> boolean().
admits(0, _, _, _) ->
    true;
admits(Queued, Deadline, Allowance, Samples) ->
    case paxos_kv_retry:left(Deadline) of
        0 ->
            true; % it expires at once, which is not a refusal
        Left ->
            fits(Queued, Allowance + Left * 3 div 4, Samples)
    end.

%% @doc Whether the entity is expected to handle Count requests within Ms milliseconds.
-spec fits(Count :: non_neg_integer(), Ms :: non_neg_integer(), samples()) -> boolean().
fits(Count, Ms, Samples) ->
    Limit = Ms * 1000,
    Count * upper_bound(Samples) =< Limit orelse Count * estimate(Samples) =< Limit.

%% Usually this decides, which saves reading the ring for each request.
upper_bound(Samples) ->
    atomics:get(Samples, ?SUM) div (?MIN_SAMPLES - 1).

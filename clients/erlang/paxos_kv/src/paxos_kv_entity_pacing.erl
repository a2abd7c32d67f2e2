%% @private Slows down a sender whose casts outpace their entity, and refuses none. Calls wait
%% behind a backlog, and a crash loses it, so it should fit in half of the shutdown time.
%%
%% The slot estimates the excess, and returns it in the acknowledgement. The sender then waits.
-module(paxos_kv_entity_pacing).

-export([new/0,
         resume/1,
         began/1,
         ended/1,
         is_stalled/1,
         acknowledgement/3,
         delay/2]).

-export_type([pacing/0]).

%% All times are in microseconds.
-record(pacing, {
    %% The latest service times, the newest first.
    samples = [] :: [non_neg_integer()],
    %% The monotonic time at which the last request has begun, or of a later resume/1.
    began_at = 0 :: integer(),
    is_measuring = false :: boolean()
}).

-opaque pacing() :: #pacing{}.

-define(MAX_SAMPLES, 32).
-define(MIN_SAMPLES, 4).
%% No sender waits for an instance that has begun no request for this long, in microseconds. The
%% instance may be waiting for that sender.
-define(STALL, 1000000).
%% The longest delay, and the end of a timeout in which there is none, in milliseconds.
-define(MAX_DELAY, 3000).
-define(RESERVE, 1000).

-spec new() -> pacing().
new() ->
    #pacing{}.

%% @doc Notes a new instance or the end of idle time, so that the time before is no stall. The
%% samples stay.
-spec resume(pacing()) -> pacing().
resume(P) ->
    P#pacing{began_at = erlang:monotonic_time(microsecond), is_measuring = false}.

%% @doc Notes the start of a request, which ends the service time of the previous one.
-spec began(pacing()) -> pacing().
began(P) ->
    (ended(P))#pacing{began_at = erlang:monotonic_time(microsecond), is_measuring = true}.

%% @doc Notes that the instance has handled all its requests.
-spec ended(pacing()) -> pacing().
ended(#pacing{is_measuring = true, samples = Samples} = P) ->
    P#pacing{samples = lists:sublist([elapsed(P) | Samples], ?MAX_SAMPLES), is_measuring = false};
ended(P) ->
    P.

-spec is_stalled(pacing()) -> boolean().
is_stalled(P) ->
    elapsed(P) >= ?STALL.

elapsed(#pacing{began_at = BeganAt}) ->
    erlang:monotonic_time(microsecond) - BeganAt.

%% @doc Returns ok, or the delay for the sender of a cast in milliseconds.
-spec acknowledgement(Queued :: non_neg_integer(), Shutdown :: pos_integer(), pacing()) ->
    ok | pos_integer().
acknowledgement(Queued, Shutdown, #pacing{samples = Samples} = P) ->
    Mean = mean(Samples),
    Excess = Queued * Mean div 1000 - Shutdown div 2,
    case Excess > 0 andalso elapsed(P) =< ?STALL + 2 * Mean of
        true ->
            Excess;
        false ->
            ok
    end.

%% The longest sample is omitted, so that one stall delays no sender.
mean(Samples) when length(Samples) < ?MIN_SAMPLES ->
    0;
mean(Samples) ->
    (lists:sum(Samples) - lists:max(Samples)) div (length(Samples) - 1).

%% @doc Returns how long a sender waits after an acknowledgement with this delay.
-spec delay(Ms :: integer(), TimeLeft :: timeout()) -> non_neg_integer().
delay(Ms, TimeLeft) ->
    max(0, min(Ms, min(TimeLeft, ?MAX_DELAY + ?RESERVE) - ?RESERVE)).

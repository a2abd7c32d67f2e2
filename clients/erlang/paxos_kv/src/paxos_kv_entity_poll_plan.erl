%% @private Decides what each poll for alarms or messages lists. A full poll begins at the first
%% key. It is slow while a member is down, because deleted keys then stay in the others' indexes.
-module(paxos_kv_entity_poll_plan).

-export([new/2,
         scope/2,
         first_time/2,
         last_time/1,
         note_poll/2,
         note_full_poll/3]).

-export_type([plan/0]).

%% The interval of full polls: its ratio to the duration of one, and its maximum in milliseconds.
-define(FULL_POLL_RATIO, 20).
-define(MAX_FULL_POLL_INTERVAL, 60000).
%% How far a poll reads ahead, in milliseconds. It exceeds the interval of the polls, so an entity
%% runs before its alarm is due.
-define(LOOKAHEAD, 1500).
%% This time separates the hints of alarms from those of remembered entities.
-define(FIRST_ALARM_TIME, 1).

-type monotonic_ms() :: integer().

-record(plan, {
    %% How long before the previous poll a partial one begins, in milliseconds.
    overlap :: pos_integer(),
    %% The quorum's time at the last poll.
    polled_at = ?FIRST_ALARM_TIME :: integer(),
    next_full :: monotonic_ms(),
    %% The durations of the last full polls. The shortest counts, so that a stall delays no alarm.
    durations = [0, 0, 0] :: [non_neg_integer(), ...]
}).

-opaque plan() :: #plan{}.

-spec new(Overlap :: pos_integer(), Now :: monotonic_ms()) -> plan().
new(Overlap, Now) ->
    #plan{overlap = Overlap, next_full = Now}.

%% @doc Returns the scope of a poll that will begin at a time.
-spec scope(monotonic_ms(), plan()) -> full | partial.
scope(At, #plan{next_full = NextFull}) when At < NextFull ->
    partial;
scope(_, _) ->
    full.

%% @doc Returns the time of the first hint that a poll reads.
-spec first_time(full | partial, plan()) -> pos_integer().
first_time(full, _) ->
    ?FIRST_ALARM_TIME;
first_time(partial, #plan{overlap = Overlap, polled_at = PolledAt}) ->
    max(PolledAt - Overlap, ?FIRST_ALARM_TIME).

%% @doc Returns the time of the last hint that a poll reads.
-spec last_time(QuorumTime :: integer()) -> integer().
last_time(QuorumTime) ->
    QuorumTime + ?LOOKAHEAD.

%% @doc Records a successful poll of either scope.
-spec note_poll(QuorumTime :: integer(), plan()) -> plan().
note_poll(QuorumTime, Plan) ->
    Plan#plan{polled_at = QuorumTime}.

%% @doc Records the duration of a full poll, in milliseconds.
-spec note_full_poll(non_neg_integer(), Now :: monotonic_ms(), plan()) -> plan().
note_full_poll(Duration, Now, #plan{durations = Earlier} = Plan) ->
    Durations = [Duration | lists:droplast(Earlier)],
    Interval = min(?FULL_POLL_RATIO * lists:min(Durations), ?MAX_FULL_POLL_INTERVAL),
    Plan#plan{next_full = Now + Interval, durations = Durations}.

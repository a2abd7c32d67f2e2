%% @private Leaves a key for each failure of a singleton, which the members count for the doctor:
%% see "Singletons" in docs/internals/entities.md. The key expires, and is tied to the keeper, so
%% nothing has to delete it after a recovery or a removal.
-module(paxos_kv_singleton_failure).

-export([record/4,
         put/5]).

-type phase() :: start | crash.

%% The bounds of the time for which a failure counts, in milliseconds. The minimum covers
%% PERSISTENT_FAILURES of the longest backoff.
-define(MIN_TTL, 25000).
-define(MAX_TTL, 900000).
%% The number of failures from which the doctor reports a singleton.
-define(PERSISTENT_FAILURES, 3).

%% @doc Puts the key in a job of the calling keeper. Ran is the duration of the attempt in
%% milliseconds. The key outlasts several such attempts, so that a singleton that always fails late
%% is reported too.
-spec record(Name :: term(), phase(), Reason :: term(), Ran :: non_neg_integer()) -> ok.
record(Name, Phase, Reason, Ran) ->
    Ttl = min(?MIN_TTL + ?PERSISTENT_FAILURES * Ran, ?MAX_TTL),
    _ = paxos_kv_job:try_start_link(?MODULE, put, [self(), Name, Phase, Reason, Ttl]),
    ok.

%% The log has the failure, so an error of the put needs no retry.
-spec put(Keeper :: pid(), Name :: term(), phase(), Reason :: term(), Ttl :: pos_integer()) ->
    paxos_kv:answer(term()).
put(Keeper, Name, Phase, Reason, Ttl) ->
    Key = {?MODULE, Name, paxos_kv_clock:now(), Phase},
    Cause = paxos_kv_entity_failure:shorten(describe(Reason)),
    paxos_kv:put(Key, Cause, [{pid, Keeper}, {ttl_ms, Ttl}]).

describe({paxos_kv, slow_start}) ->
    <<"the start has not returned within 1 min">>;
describe({paxos_kv, lock, Reason}) ->
    <<"cannot lock its key: ", (describe(Reason))/binary>>;
describe(Reason) ->
    paxos_kv_entity_report:describe(Reason).

%% @private The gen_server casts for one entity that a host has not delivered yet, in order, and the
%% jobs of the later requests that wait behind them. One batch is in flight at a time.
-module(paxos_kv_entity_outbox).

-export([new/1,
         add_cast/2,
         add_waiter/2,
         release/1,
         next_batch/1,
         remove/3,
         unbatch/1,
         fail/2,
         contents/1]).

-export_type([outbox/0]).

-record(outbox, {
    casts = queue:new() :: queue:queue(binary()),
    %% The numbers of casts so far.
    added = 0 :: non_neg_integer(),
    removed = 0 :: non_neg_integer(),
    %% Each has the number of casts that were added before it.
    waiters = queue:new() :: queue:queue({non_neg_integer(), pid()}),
    max_batch :: pos_integer(),
    %% The failed attempts since the last removal, and its time in monotonic milliseconds.
    failures = 0 :: non_neg_integer(),
    progressed_at :: integer()
}).

-opaque outbox() :: #outbox{}.

%% The maximum number of casts in a batch, and the maximum bytes of a batch that has several.
-define(MAX_BATCH, 256).
-define(MAX_BATCH_BYTES, 1024 * 1024).
%% The delay after a failed attempt doubles between these, in milliseconds.
-define(MIN_DELAY, 20).
-define(MAX_DELAY, 1000).
%% How long attempts may fail, in milliseconds. Without a limit, the casts for entities that never
%% start would fill the host.
-define(MAX_STALL, 60000).

-spec new(Now :: integer()) -> outbox().
new(Now) ->
    #outbox{max_batch = ?MAX_BATCH, progressed_at = Now}.

-spec add_cast(binary(), outbox()) -> outbox().
add_cast(Cast, #outbox{casts = Casts, added = Added} = O) ->
    O#outbox{casts = queue:in(Cast, Casts), added = Added + 1}.

-spec add_waiter(pid(), outbox()) -> outbox().
add_waiter(Job, #outbox{waiters = Waiters, added = Added} = O) ->
    O#outbox{waiters = queue:in({Added, Job}, Waiters)}.

%% @doc Removes the waiters that have no cast ahead. After a failed attempt it removes all, so that
%% an entity that cannot start can be deleted.
-spec release(outbox()) -> {[pid()], outbox()}.
release(#outbox{waiters = Waiters, removed = Removed, failures = Failures} = O) ->
    case queue:peek(Waiters) of
        {value, {Ahead, Job}} when Ahead =< Removed; Failures > 0 ->
            {Jobs, Released} = release(O#outbox{waiters = queue:drop(Waiters)}),
            {[Job | Jobs], Released};
        _ ->
            {[], O}
    end.

%% @doc Returns the first casts, which stay until remove/3.
-spec next_batch(outbox()) -> [binary()].
next_batch(#outbox{casts = Casts, max_batch = MaxBatch}) ->
    take(queue:out(Casts), MaxBatch, 0).

take({{value, Cast}, Rest}, Count, Bytes)
  when Count > 0, Bytes =:= 0 orelse Bytes + byte_size(Cast) =< ?MAX_BATCH_BYTES ->
    [Cast | take(queue:out(Rest), Count - 1, Bytes + byte_size(Cast))];
take(_, _, _) ->
    [].

-spec remove(Batch :: [binary()], Now :: integer(), outbox()) -> outbox().
remove(Batch, Now, #outbox{casts = Casts, removed = Removed} = O) ->
    O#outbox{casts = lists:foldl(fun(_, Rest) -> queue:drop(Rest) end, Casts, Batch),
             removed = Removed + length(Batch),
             failures = 0,
             progressed_at = Now}.

%% @doc Limits each further batch to one cast.
-spec unbatch(outbox()) -> outbox().
unbatch(O) ->
    O#outbox{max_batch = 1}.

%% @doc Notes a failed attempt, and returns the milliseconds until the next.
-spec fail(Now :: integer(), outbox()) -> {retry, pos_integer(), outbox()} | stalled.
fail(Now, #outbox{progressed_at = ProgressedAt}) when Now - ProgressedAt >= ?MAX_STALL ->
    stalled;
fail(_, #outbox{failures = Failures} = O) ->
    {retry, min(?MIN_DELAY bsl Failures, ?MAX_DELAY), O#outbox{failures = Failures + 1}}.

-spec contents(outbox()) -> [binary()].
contents(#outbox{casts = Casts}) ->
    queue:to_list(Casts).

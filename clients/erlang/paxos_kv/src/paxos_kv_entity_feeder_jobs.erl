%% @private The blocking work for paxos_kv_entity_feeder. Each function runs as a paxos_kv_job.
-module(paxos_kv_entity_feeder_jobs).

-export([poll/3,
         check/2,
         back_off/3,
         forward/2,
         await_end/1]).

-type key() :: paxos_kv_entity_ticket:key().

-record(poll, {
    %% The messages of the feeder that have not been listed so far.
    unlisted :: #{key() => true},
    has_added = false :: boolean(),
    %% The time of the first message for which the feeder had no room.
    skipped_at = infinity :: integer() | infinity
}).

%% The timeout of a notification, and the delay until the message is read again, in milliseconds.
-define(FORWARD_TIMEOUT, 5000).
-define(FORWARD_DELAY, 2000).
%% The interval at which a watched message is read, in milliseconds. A watch gets no events from a
%% node that has lost its quorum.
-define(WATCH_CHECK, 10000).
%% The delay after a failed watch, in milliseconds.
-define(RETRY_DELAY, 1000).

%% @doc Offers the feeder this host's messages since From. It returns the time up to which the
%% feeder has all of them, and whether it is working off a backlog that did not fit.
-spec poll(paxos_kv_entity_sup:kind(), Host :: pid(), From :: pos_integer()) ->
    {ok, CompleteUntil :: integer(), HasMore :: boolean()} | {error, term()}.
poll(Kind, Host, From) ->
    case paxos_kv_clock:await_estimate() of
        unknown ->
            {error, unknown_time};
        Now ->
            ok = paxos_kv_entity_receipt:expire(Now, maps:get(receipts, Kind)),
            poll(Kind, Host, min(From, Now), Now)
    end.

poll(#{name := Name, table := Table}, Host, From, Now) ->
    Feeder = paxos_kv_entity_table:server(Table, feeder),
    To = paxos_kv_entity_poll_plan:last_time(Now),
    Known = [Key || Key <- paxos_kv_entity_feeder:known(Feeder),
                    At <- [paxos_kv_entity_ticket:time(Key)], At >= From, At =< To],
    IsLocal = fun({_, _, _, Id}) -> paxos_kv_entity_table:is_local(Table, Id, Host) end,
    Offer = fun(Keys, Poll) -> offer(Feeder, lists:filter(IsLocal, Keys), Poll) end,
    Initial = #poll{unlisted = maps:from_keys(Known, true)},
    case paxos_kv_entity_message:fold(Name, From, To, Offer, Initial) of
        {ok, #poll{unlisted = Unlisted, has_added = HasAdded, skipped_at = SkippedAt}} ->
            ok = paxos_kv_entity_feeder:recheck(Name, maps:keys(Unlisted)),
            {ok, min(Now, SkippedAt), HasAdded andalso SkippedAt =/= infinity};
        Error ->
            Error
    end.

offer(Feeder, Keys, #poll{unlisted = Unlisted, has_added = HasAdded, skipped_at = SkippedAt}) ->
    New = [Key || Key <- Keys, not is_map_key(Key, Unlisted)],
    Skipped = paxos_kv_entity_feeder:offer(Feeder, New),
    Times = lists:map(fun paxos_kv_entity_ticket:time/1, Skipped),
    #poll{unlisted = maps:without(Keys, Unlisted),
          has_added = HasAdded orelse Skipped =/= New,
          skipped_at = lists:min([SkippedAt | Times])}.

-spec check(Feeder :: pid(), key()) -> ok.
check(Feeder, Key) ->
    case paxos_kv_entity_message:check(Key, none) of
        {ok, _, _} ->
            paxos_kv_entity_feeder:report(Feeder, Key, runnable);
        Obstacle ->
            paxos_kv_entity_feeder:report(Feeder, Key, Obstacle)
    end.

-spec back_off(Feeder :: pid(), key(), Reason :: term()) -> ok.
back_off(Feeder, Key, Reason) ->
    Text = paxos_kv_entity_report:describe({message, Reason}),
    paxos_kv_entity_feeder:report(Feeder, Key, paxos_kv_entity_message:back_off(Key, Text)).

%% @doc Notifies the other host that has the entity, or the version of its state. If that host is
%% not repeatable, the message waits without a failure.
-spec forward(Feeder :: pid(), key()) -> ok.
forward(Feeder, Key) ->
    case paxos_kv_entity_notification:send([Key], ?FORWARD_TIMEOUT) of
        {error, Reason} = Error when Reason =/= bad_request ->
            paxos_kv_entity_feeder:report(Feeder, Key, Error);
        _ ->
            paxos_kv_entity_feeder:report(Feeder, Key, {delayed, ?FORWARD_DELAY})
    end.

%% @doc Returns when a message is absent, or cannot be watched.
-spec await_end(key()) -> absent | unknown.
await_end(Key) ->
    case paxos_kv:watch(Key) of
        {ok, Watch} ->
            await_end(Key, Watch);
        {error, _} ->
            ok = timer:sleep(paxos_kv_jitter:apply_to(?RETRY_DELAY)),
            unknown
    end.

%% An event is not linearizable, so it only prompts a read.
await_end(Key, Watch) ->
    case paxos_kv:get(Key) of
        {error, not_found} ->
            absent;
        _ ->
            ok = await_event(Watch),
            await_end(Key, Watch)
    end.

await_event(Watch) ->
    receive
        {paxos_kv, Watch, {chosen, _, _, _, _}} ->
            await_event(Watch);
        {paxos_kv, Watch, _} ->
            ok
    after ?WATCH_CHECK ->
        ok
    end.

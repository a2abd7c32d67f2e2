%% @private The blocking work for paxos_kv_entity_feeder. Each function runs as a paxos_kv_job.
-module(paxos_kv_entity_feeder_jobs).

-export([poll/3,
         work_off/2,
         check/2,
         back_off/3,
         forward/2,
         await_end/1]).

-type key() :: paxos_kv_entity_ticket:key().

%% The interval at which the feeder is offered the messages that it had no room for, in
%% milliseconds.
-define(OFFER_DELAY, 200).
%% The timeout of a notification, and the delay until the message is read again, in milliseconds.
-define(FORWARD_TIMEOUT, 5000).
-define(FORWARD_DELAY, 2000).
%% The interval at which a watched message is read, in milliseconds. A watch gets no events from a
%% node that has lost its quorum.
-define(WATCH_CHECK, 10000).
%% The delay after a failed watch, in milliseconds.
-define(RETRY_DELAY, 1000).

%% @doc Offers the feeder this host's messages since From. It returns the time of the quorum, and
%% whether the feeder lacked the room for some of them.
-spec poll(paxos_kv_entity_sup:kind(), Host :: pid(), From :: pos_integer()) ->
    {ok, Now :: integer(), HasSkipped :: boolean()} | {error, term()}.
poll(Kind, Host, From) ->
    case paxos_kv_clock:await_estimate() of
        unknown ->
            {error, unknown_time};
        Now ->
            ok = paxos_kv_entity_receipt:expire(Now, maps:get(receipts, Kind)),
            poll(Kind, Host, min(From, Now), Now)
    end.

%% A message of the feeder that the listing lacks may have been canceled or dropped.
poll(#{name := Name, table := Table}, Host, From, Now) ->
    To = paxos_kv_entity_poll_plan:last_time(Now),
    Feeder = paxos_kv_entity_table:server(Table, feeder),
    Known = [Key || Key <- paxos_kv_entity_feeder:known(Feeder),
                    At <- [paxos_kv_entity_ticket:time(Key)], At >= From, At =< To],
    Offer = fun(Keys, {Unlisted, HasSkipped}) ->
                Skipped = offer([Key || Key <- Keys, not is_map_key(Key, Unlisted)], Table, Host),
                {maps:without(Keys, Unlisted), HasSkipped orelse Skipped =/= []}
            end,
    Initial = {maps:from_keys(Known, true), false},
    case paxos_kv_entity_message:fold(Name, From, To, Offer, Initial) of
        {ok, {Missing, HasBacklog}} ->
            ok = paxos_kv_entity_feeder:recheck(Name, maps:keys(Missing)),
            {ok, Now, HasBacklog};
        Error ->
            Error
    end.

%% @doc Lists the due messages once, and passes them to the feeder as it gets room. So the time for
%% a backlog is linear in its size. It returns whether it has skipped any.
-spec work_off(paxos_kv_entity_sup:kind(), Host :: pid()) ->
    {ok, HasSkipped :: boolean()} | {error, term()}.
work_off(#{name := Name, table := Table}, Host) ->
    Offer = fun(Keys, HasSkipped) ->
                offer_until_stalled(offer(Keys, Table, Host), Table, Host) =/= [] orelse HasSkipped
            end,
    paxos_kv_entity_message:fold(Name, 1, paxos_kv_clock:now(), Offer, false).

%% The messages of a stuck entity must not delay the later pages.
offer_until_stalled([], _, _) ->
    [];
offer_until_stalled(Keys, Table, Host) ->
    ok = timer:sleep(?OFFER_DELAY),
    case offer(Keys, Table, Host) of
        Keys ->
            Keys;
        Fewer ->
            offer_until_stalled(Fewer, Table, Host)
    end.

%% Returns the messages of this host for which the feeder has no room.
offer(Keys, Table, Host) ->
    Local = [Key || {_, _, _, Id} = Key <- Keys, paxos_kv_entity_table:is_local(Table, Id, Host)],
    paxos_kv_entity_feeder:offer(paxos_kv_entity_table:server(Table, feeder), Local).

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

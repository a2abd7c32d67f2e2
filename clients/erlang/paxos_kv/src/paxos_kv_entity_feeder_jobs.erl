%% @private The blocking work for paxos_kv_entity_feeder. Each function runs as a paxos_kv_job.
-module(paxos_kv_entity_feeder_jobs).

-export([poll/3,
         work_off/2,
         check/3,
         back_off/3]).

-type key() :: paxos_kv_entity_ticket:key().

-record(listing, {
    name :: atom(),
    table :: paxos_kv_entity_table:table(),
    host :: pid(),
    feeder :: pid(),
    backlog :: paxos_kv_entity_backlog:backlog()
}).

%% The interval at which the feeder is offered the messages that it had no room for, in
%% milliseconds.
-define(OFFER_DELAY, 200).
%% The age below which a message may have been committed after its page was listed, in milliseconds.
-define(COMMIT_TIME, 1000).

%% @doc Offers the feeder this host's messages since a time, or those of the last milliseconds. It
%% returns the time of the quorum, and whether the feeder lacked the room for some of them.
-spec poll(paxos_kv_entity_sup:kind(), Host :: pid(),
           From :: pos_integer() | {last, Ms :: pos_integer()}) ->
    {ok, Now :: integer(), HasSkipped :: boolean()} | {error, term()}.
poll(Kind, Host, From) ->
    case paxos_kv_clock:await_estimate() of
        unknown ->
            {error, unknown_time};
        Now ->
            ok = paxos_kv_entity_receipt:expire(Now, maps:get(receipts, Kind)),
            poll_from(first_time(From, Now), Now, listing(Kind, Host))
    end.

first_time({last, Ms}, Now) ->
    max(Now - Ms, 1);
first_time(From, Now) ->
    min(From, Now).

poll_from(From, Now, #listing{name = Name} = L) ->
    To = paxos_kv_entity_poll_plan:last_time(Now),
    Settled = paxos_kv_entity_ticket:before(Name, Now - ?COMMIT_TIME),
    Visit = fun
                ([], Acc) ->
                    Acc;
                (Page, {Previous, HasSkipped}) ->
                    {Last, Local} = {lists:last(Page), local(Page, L)},
                    ok = recheck_unlisted(Previous, min(Last, Settled), Local, L),
                    {Last, offer(Local, L) =/= [] orelse HasSkipped}
            end,
    First = paxos_kv_entity_ticket:before(Name, From),
    case paxos_kv_entity_message:fold(Name, From, To, Visit, {First, false}) of
        {ok, {LastListed, HasBacklog}} ->
            ok = recheck_unlisted(LastListed, Settled, [], L),
            {ok, Now, HasBacklog};
        Error ->
            Error
    end.

%% A message of the feeder that a page lacks may have been canceled, dropped or moved.
recheck_unlisted(After, Before, Page, #listing{name = Name, backlog = Backlog}) ->
    case paxos_kv_entity_backlog:between(After, Before, Backlog) -- Page of
        [] ->
            ok;
        Unlisted ->
            paxos_kv_entity_feeder:recheck(Name, Unlisted)
    end.

%% @doc Lists the due messages once, and passes them to the feeder as it gets room. So the time for
%% a backlog is linear in its size.
-spec work_off(paxos_kv_entity_sup:kind(), Host :: pid()) -> {ok, ok} | {error, term()}.
work_off(#{name := Name} = Kind, Host) ->
    L = listing(Kind, Host),
    Visit = fun(Page, ok) -> offer_until_stalled(offer(local(Page, L), L), L) end,
    paxos_kv_entity_message:fold(Name, 1, paxos_kv_clock:now(), Visit, ok).

%% The messages of a stuck entity must not delay the later pages.
offer_until_stalled([], _) ->
    ok;
offer_until_stalled(Keys, L) ->
    ok = timer:sleep(?OFFER_DELAY),
    case offer(Keys, L) of
        Skipped when length(Skipped) =:= length(Keys) ->
            ok;
        Fewer ->
            offer_until_stalled(Fewer, L)
    end.

listing(#{name := Name, table := Table}, Host) ->
    Feeder = paxos_kv_entity_table:server(Table, feeder),
    #listing{name = Name, table = Table, host = Host, feeder = Feeder,
             backlog = paxos_kv_entity_feeder:backlog(Feeder)}.

local(Keys, #listing{table = Table, host = Host}) ->
    [Key || {_, _, _, Id} = Key <- Keys, paxos_kv_entity_table:is_local(Table, Id, Host)].

%% Returns the messages for which the feeder has no room. It gets only those that it can add, so a
%% listing of other messages costs it nothing.
offer(Keys, #listing{feeder = Feeder, backlog = Backlog}) ->
    New = [Key || Key <- Keys, paxos_kv_entity_backlog:status(Key, Backlog) =:= unknown],
    case lists:partition(fun(Key) -> paxos_kv_entity_backlog:may_activate(Key, Backlog) end, New) of
        {[], Skipped} ->
            Skipped;
        {Offered, Skipped} ->
            lists:sort(paxos_kv_entity_feeder:offer(Feeder, Offered) ++ Skipped)
    end.

-spec check(Feeder :: pid(), key(), paxos_kv_entity_message:ended()) -> ok.
check(Feeder, Key, Ended) ->
    case paxos_kv_entity_message:check(Key, Ended) of
        {ok, _, _} ->
            paxos_kv_entity_feeder:report(Feeder, Key, runnable);
        Obstacle ->
            paxos_kv_entity_feeder:report(Feeder, Key, Obstacle)
    end.

-spec back_off(Feeder :: pid(), key(), Reason :: term()) -> ok.
back_off(Feeder, Key, Reason) ->
    Text = paxos_kv_entity_report:describe({message, Reason}),
    paxos_kv_entity_feeder:report(Feeder, Key, paxos_kv_entity_message:back_off(Key, Text)).

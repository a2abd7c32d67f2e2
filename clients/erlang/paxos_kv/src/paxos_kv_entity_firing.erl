%% @private The steps of an alarm that run in the instance, between the user's callbacks.
%%
%% The slot's copy of the record can be outdated, because an instance may save in any callback. So
%% the instance checks the alarm against its own record, and sends the call to itself. A save that
%% changes the alarm removes that call from the mailbox, so a canceled alarm never fires.
%%
%% The slot gets `{Tag, {paxos_kv_entity_firing, Step}}', where Step is `{began, Alarm}', returned
%% or done, and `{Tag, Reply}' from the callback.
-module(paxos_kv_entity_firing).

-export([offer/3,
         conclude/2,
         current/0,
         withdraw/0]).

-export([step/1,
         on_event/3]).

%% The attempt in progress, in the process dictionary.
-record(firing, {
    from :: from(),
    alarm :: paxos_kv_entity_record:alarm()
}).

-type from() :: {Slot :: pid(), paxos_kv_entity_alarm:tag()}.
-type outcome() :: ok | {failed, Error :: binary()}.
-type trace() :: {sent | began, from()}.

%% @doc Makes Server fire its alarm if that is Expected. If the alarm was postponed, Server only
%% moves its hint. With any, it fires whichever alarm it has.
-spec offer(pid(), paxos_kv_entity_alarm:tag(), paxos_kv_entity_record:alarm() | any) -> ok.
offer(Server, Tag, Expected) ->
    paxos_kv_entity_step:send(Server, ?MODULE, {offer, {self(), Tag}, Expected}).

%% @doc Makes Server end the alarm that it has fired, or back off.
-spec conclude(pid(), outcome()) -> ok.
conclude(Server, Outcome) ->
    paxos_kv_entity_step:send(Server, ?MODULE, {conclude, Outcome}).

-spec step({offer, from(), paxos_kv_entity_record:alarm() | any} | {conclude, outcome()}) -> ok.
step({offer, From, Expected}) ->
    case paxos_kv_entity_instance:alarm() of
        #{at := At, wake := Wake} = Expected when At > Wake ->
            move_hint(From, Expected);
        #{} = Alarm when Expected =:= Alarm; Expected =:= any ->
            call_self(From, Alarm);
        _ ->
            notify(From, done)
    end;
step({conclude, Outcome}) ->
    #firing{from = From, alarm = Fired} = erase(?MODULE),
    %% After full, the slot finds the alarm unchanged, and delays it.
    _ = case {paxos_kv_entity_instance:alarm(), Outcome} of
            {Fired, {failed, Error}} ->
                Fail = fun(Record) -> paxos_kv_entity_record:fail_alarm(Error, Record) end,
                paxos_kv_entity_instance:with_record(Fail);
            {Fired, ok} ->
                paxos_kv_entity_instance:with_record(fun paxos_kv_entity_record:end_alarm/1);
            _ ->
                ok
        end,
    notify(From, done).

%% Without room for a new hint, the alarm fires with its old one.
move_hint(From, #{at := At} = Alarm) ->
    Result = paxos_kv_entity_instance:with_record(fun paxos_kv_entity_record:move_alarm/1),
    case Result =:= full andalso paxos_kv_clock:time_until(At) =:= 0 of
        true ->
            call_self(From, Alarm);
        false ->
            notify(From, done)
    end.

call_self(From, Alarm) ->
    %% A stale instance must not fire an alarm that its successor has canceled.
    ok = paxos_kv_entity_instance:with_record(fun paxos_kv_entity_record:confirm/1),
    _ = put(?MODULE, #firing{from = From, alarm = Alarm}),
    ok = paxos_kv_entity_delivery:install(self(), From, fun ?MODULE:on_event/3, {sent, From}),
    self() ! {'$gen_call', From, {paxos_kv, alarm}},
    ok.

%% @doc Returns the alarm of the calling instance's attempt in progress.
-spec current() -> paxos_kv_entity_record:alarm() | none.
current() ->
    case get(?MODULE) of
        #firing{alarm = Alarm} ->
            Alarm;
        undefined ->
            none
    end.

%% @doc Drops an attempt that has not begun, because the instance has set or canceled its alarm.
-spec withdraw() -> ok.
withdraw() ->
    withdraw(get(?MODULE)).

withdraw(undefined) ->
    ok;
withdraw(#firing{from = From}) ->
    receive
        {'$gen_call', From, _} ->
            _ = erase(?MODULE),
            notify(From, done)
    after 0 ->
        ok
    end.

%% @doc The debug function that follows the call, as in paxos_kv_entity_delivery.
-spec on_event(trace(), Event :: term(), Name :: term()) -> trace() | done.
on_event({sent, {_, Tag} = From} = Trace, Event, _) ->
    case {get(?MODULE), paxos_kv_entity_delivery:is_call(Event, Tag)} of
        {#firing{from = From, alarm = Alarm}, true} ->
            notify(From, {began, Alarm}),
            {began, From};
        {#firing{from = From}, false} ->
            Trace;
        _ ->
            done
    end;
on_event({began, From}, _, _) ->
    notify(From, returned),
    done.

notify({Slot, Tag}, Step) ->
    Slot ! {Tag, {?MODULE, Step}},
    ok.

%% @private A slot's copy of the acknowledged casts that its gen_statem has postponed. They outlast
%% the instance, however it ends, unless it has begun to retry them.
%%
%% on_event/2 runs in the instance, and mirrors the two queues of gen_statem: the postponed events,
%% and those that it retries after a state change. handle/2 gets the slot's messages
%% `{postponed, _}' and `{mailbox, _}'.
-module(paxos_kv_entity_postponed).

-export([on_event/2,
         new/0,
         handle/2,
         casts/1]).

-export_type([postponed/0]).

%% Numbers the events in the order of their first postponement.
-type position() :: integer().

-record(postponed, {
    casts = #{} :: #{position() => Encoded :: binary()},
    %% The latest callback that the slot knows. It distinguishes the acknowledged casts from those
    %% that the instance sends to its pid, which its successor may send again.
    receipt = other :: paxos_kv_entity_delivery:receipt(),
    retrying = none :: position() | none
}).

-opaque postponed() :: #postponed{}.

%% @doc Reports a debug event of the calling instance to its slot.
-spec on_event(Event :: term(), Slot :: pid()) -> ok.
on_event({Outcome, Event, State, Next}, Slot) when Outcome =:= consume; Outcome =:= postpone ->
    case {get(?MODULE), Outcome} of
        {undefined, consume} ->
            ok;
        {undefined, postpone} ->
            advance(end_event(Outcome, Event, {[], []}, Slot), State =/= Next, Slot);
        {Queues, _} ->
            advance(end_event(Outcome, Event, Queues, Slot), State =/= Next, Slot)
    end;
on_event(_, _) ->
    ok.

%% Postponed has the newest event first, and Retried the oldest.
end_event(postpone, Event, {Postponed, [{_, Event} = Again | Retried]}, _) ->
    {[Again | Postponed], Retried, true};
end_event(consume, Event, {Postponed, [{Position, Event} | Retried]}, Slot) ->
    Slot ! {postponed, {consumed, Position}},
    {Postponed, Retried, true};
end_event(postpone, Event, {Postponed, Retried}, Slot) ->
    Position = erlang:unique_integer([monotonic]),
    _ = [Slot ! {postponed, {added, Position, Cast}} || {cast, Cast} <- [Event]],
    {[{Position, Event} | Postponed], Retried, false};
end_event(consume, _, {Postponed, Retried}, _) ->
    {Postponed, Retried, false}.

advance({[_ | _] = Postponed, Retried, _}, true, Slot) ->
    advance({[], lists:reverse(Postponed, Retried), true}, false, Slot);
advance({Postponed, Retried, HasAdvanced}, _, Slot) ->
    _ = HasAdvanced andalso (Slot ! {postponed, {retrying, first_position(Retried)}}),
    _ = put(?MODULE, {Postponed, Retried}),
    ok.

first_position([{Position, _} | _]) ->
    Position;
first_position([]) ->
    none.

-spec new() -> postponed().
new() ->
    #postponed{}.

-spec handle(term(), postponed()) -> postponed().
handle({mailbox, {began, Receipt}}, P) ->
    P#postponed{receipt = Receipt};
handle({postponed, {added, Position, Cast}}, #postponed{casts = Casts, receipt = Receipt} = P) ->
    case paxos_kv_entity_delivery:receipt({'$gen_cast', Cast}) of
        Receipt ->
            P#postponed{casts = Casts#{Position => term_to_binary(Cast)}, receipt = other};
        _ ->
            P
    end;
handle({postponed, {consumed, Position}}, #postponed{casts = Casts} = P) ->
    P#postponed{casts = maps:remove(Position, Casts)};
handle({postponed, {retrying, Position}}, P) ->
    P#postponed{retrying = Position};
handle(_, P) ->
    P.

%% @doc Returns the encoded casts that an instance has left postponed, the oldest first.
-spec casts(postponed()) -> [binary()].
casts(#postponed{casts = Casts, retrying = Retrying}) ->
    [Cast || {_, Cast} <- lists:keysort(1, maps:to_list(maps:remove(Retrying, Casts)))].

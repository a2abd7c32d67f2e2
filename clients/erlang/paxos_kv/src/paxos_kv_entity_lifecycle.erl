%% @private The lifecycle table of docs/internals/entities.md, as a pure state machine.
%% paxos_kv_entity_slot performs its actions, and reports their results as events.
%%
%% A singleton is an entity whose claim is a lock, and whose release is the unlock. It is never
%% absent, and its child spec decides what follows an exit.
-module(paxos_kv_entity_lifecycle).

-export([new/2,
         next/2,
         phase/1,
         awaits_quiet/1,
         takes_orders/1,
         adopts/1,
         requests/1]).

-export_type([life/0,
              mode/0,
              casts/0,
              event/0,
              action/0,
              policy/0]).

-type mode() :: on_demand | remembered | singleton.

%% finished: the child of a singleton has exited normally, and its spec forbids a restart.
-type phase() ::
    claiming | starting | serving | stopping | releasing | backoff | lost | finished | absent.

%% Why the last instance has ended, or why there was none.
-type cause() ::
    none | idle | ordered | moved | exited | crashed | ignored | {failed, Reason :: term()} |
    {owned, pid()} | {lost, Reason :: term()}.

%% The requests that end an entity's run. Each slot replies to all of its orders together.
-type order() :: stop | delete.

%% The acknowledged casts that no instance has begun. kept: the host keeps the record and starts a
%% successor. adopted: likewise, but their previous host may not have released the record yet.
%% movable: a drain has no more time for them, so they are handed over.
-type casts() :: none | kept | adopted | movable.

-type event() ::
    %% The results of a claim. unclaimed: it was not attempted.
    claimed | unclaimed | {owned, pid()} | {refused, Reason :: term()} |
    %% From the instance. stable: it has run long enough to forget earlier failures.
    started | stable | {exited, Reason :: term()} |
    %% These precede exited. progressed: the instance has begun a request or was in an alarm, so a
    %% restart without a delay cannot loop. awaited: requests wait for its successor.
    progressed | awaited | alarm_near |
    {order, order()} |
    %% The slot has killed the instance in a callback.
    killed |
    %% move: the entity has to leave now, as after a restore. misplaced: it belongs on another host,
    %% and leaves once its instance is quiet: see paxos_kv_entity_dispatcher.
    move | misplaced | quiet |
    %% This precedes each other event.
    {casts, casts()} |
    %% Replaces released if a hand_over has returned the casts, and has kept the record.
    unstored |
    released | backoff_over | request | idle | {lost, Reason :: term()}.

-type action() ::
    %% inspect succeeds like a claim, but only if the record already names this host.
    claim | inspect | start | serve |
    %% stop lets the instance finish its requests, and abort does not.
    stop | abort |
    {release, idle | wanted} | delete | {back_off, Ms :: pos_integer()} |
    %% Stores the casts or sends them to the next host, and then releases any claimed record.
    {hand_over, {release, idle | wanted} | none} |
    {answer_orders, {ok, ok} | {moved, pid()} | {error, term()}} |
    {report, failed | crashed | stopped | ignored | moved | delete_failed, Reason :: term()} |
    %% Wanted: another host has to start the entity.
    {retire, Wanted :: boolean()}.

%% What happens to a request.
-type policy() :: deliver | wait | {reply, {moved, pid()} | {error, term()}}.

-record(life, {
    mode :: mode(),
    phase = claiming :: phase(),
    cause = none :: cause(),
    %% The entity belongs on another host.
    leaving = false :: boolean(),
    %% A move waits for the event quiet.
    misplaced = false :: boolean(),
    casts = none :: casts(),
    %% After the last release, the entity has to start without a request.
    wanted = false :: boolean(),
    %% A request has arrived since the last instance ended.
    requested = false :: boolean(),
    %% The events of these names have occurred for the last instance.
    progressed = false :: boolean(),
    alarm_near = false :: boolean(),
    order = none :: order() | none,
    delay :: pos_integer()
}).

-opaque life() :: #life{}.

%% The bounds of the delay after a crash or a failed start, in milliseconds.
-define(MIN_BACKOFF, 100).
-define(MAX_BACKOFF, 5000).

-define(HAS_INSTANCE(Phase),
        (Phase =:= starting orelse Phase =:= serving orelse Phase =:= stopping)).

%% @doc Returns the first actions for an absent entity that belongs here or elsewhere.
-spec new(mode(), here | elsewhere) -> {[action()], life()}.
new(Mode, here) ->
    {[claim], #life{mode = Mode, delay = ?MIN_BACKOFF}};
new(Mode, elsewhere) ->
    {[inspect], #life{mode = Mode, delay = ?MIN_BACKOFF, leaving = true}}.

-spec phase(life()) -> phase().
phase(#life{phase = Phase}) ->
    Phase.

-spec awaits_quiet(life()) -> boolean().
awaits_quiet(#life{phase = Phase, misplaced = Misplaced}) ->
    Misplaced andalso Phase =:= serving.

%% @doc Whether the event order is valid. Otherwise its caller retries, and reaches the next slot.
-spec takes_orders(life()) -> boolean().
takes_orders(#life{phase = Phase}) ->
    ?HAS_INSTANCE(Phase) orelse Phase =:= claiming orelse Phase =:= backoff.

%% @doc Whether the slot can take the casts of another host.
-spec adopts(life()) -> boolean().
adopts(#life{phase = Phase, leaving = Leaving}) ->
    not Leaving andalso lists:member(Phase, [claiming, starting, serving, backoff]).

-spec requests(life()) -> policy().
requests(#life{phase = serving}) ->
    deliver;
requests(#life{phase = Phase}) when Phase =:= starting; Phase =:= stopping ->
    wait;
requests(#life{mode = singleton}) ->
    {reply, {error, unavailable}};
requests(#life{phase = lost}) ->
    {reply, {error, unavailable}};
requests(#life{cause = {failed, Reason}, leaving = false}) ->
    {reply, {error, {start_failed, Reason}}};
requests(#life{phase = absent, cause = ignored}) ->
    {reply, {error, ignore}};
requests(#life{phase = absent, cause = {owned, Host}}) ->
    {reply, {moved, Host}};
requests(#life{phase = absent}) ->
    {reply, {error, unavailable}};
requests(_) ->
    wait.

-spec next(event(), life()) -> {[action()], life()}.
next(_, #life{phase = absent} = L) ->
    {[], L};
next({lost, Reason}, #life{phase = Phase} = L) when ?HAS_INSTANCE(Phase) ->
    {[abort], L#life{phase = lost, cause = {lost, Reason}}};
next({lost, Reason}, #life{phase = Phase} = L) when Phase =/= lost ->
    after_loss(L#life{cause = {lost, Reason}});
next({casts, Casts}, L) ->
    {[], L#life{casts = Casts}};
next(progressed, L) ->
    {[], L#life{progressed = true}};
next(awaited, L) ->
    {[], L#life{requested = true}};
next(alarm_near, L) ->
    {[], L#life{alarm_near = true}};
next({order, _}, #life{order = delete} = L) ->
    {[], L};
next({order, Order}, L) ->
    begin_order(L#life{order = Order});
next(misplaced, #life{phase = serving} = L) ->
    {[], L#life{misplaced = true}};
next(quiet, #life{phase = serving, misplaced = true} = L) ->
    next(move, L);
next(Event, L) when Event =:= move; Event =:= misplaced ->
    leave(L#life{leaving = true});
next(stable, L) ->
    {[], L#life{delay = ?MIN_BACKOFF}};
next(request, #life{phase = Phase} = L) when Phase =:= releasing; Phase =:= backoff ->
    {[], L#life{requested = true}};
next(Event, #life{phase = Phase} = L) ->
    in_phase(Phase, Event, L).

in_phase(claiming, claimed, #life{order = Order, casts = none} = L) when Order =/= none ->
    release(ordered, L);
in_phase(claiming, claimed, #life{leaving = true, casts = none} = L) ->
    release(moved, L);
in_phase(claiming, claimed, #life{casts = movable} = L) ->
    hand_over(release(moved, L));
in_phase(claiming, claimed, L) ->
    {[start], L#life{phase = starting}};
in_phase(claiming, unclaimed, #life{casts = none} = L) ->
    retire(L);
in_phase(claiming, unclaimed, L) ->
    back_off(L);
in_phase(claiming, {owned, _}, #life{leaving = true, casts = Casts} = L) when Casts =/= none ->
    hand_over_unclaimed(L);
in_phase(claiming, {owned, _}, #life{casts = adopted} = L) ->
    {[{back_off, ?MIN_BACKOFF}], L#life{phase = backoff}};
in_phase(claiming, {owned, _} = Cause, L) ->
    retire(L#life{cause = Cause, wanted = false});
in_phase(claiming, {refused, {store, {damaged, _}}}, #life{order = delete, casts = none} = L) ->
    release(ordered, L);
in_phase(claiming, {refused, Reason}, L) ->
    Failed = back_off(L#life{cause = {failed, Reason}}),
    report(failed, Reason, answer_orders({error, {start_failed, Reason}}, Failed));
in_phase(starting, started, #life{order = Order} = L) when Order =/= none ->
    {[serve, stop], L#life{phase = stopping, cause = ordered}};
in_phase(starting, started, #life{leaving = true} = L) ->
    {[serve], L#life{phase = serving, misplaced = true}};
in_phase(starting, started, L) ->
    {[serve], L#life{phase = serving}};
%% Only a delete kills an instance in init, and that is no failed start.
in_phase(starting, killed, L) ->
    {[], L#life{phase = stopping, cause = ordered}};
in_phase(starting, {exited, {shutdown, ignore}}, L) ->
    report(ignored, ignore, release(ignored, L));
in_phase(starting, {exited, Reason}, L) ->
    report(failed, Reason, after_instance({failed, Reason}, L));
in_phase(serving, idle, L) ->
    {[stop], L#life{phase = stopping, cause = idle}};
in_phase(serving, {exited, Reason}, #life{mode = singleton} = L) ->
    after_child(Reason, L);
in_phase(Phase, {exited, normal}, L) when Phase =:= serving; Phase =:= stopping ->
    after_instance(exited, L);
in_phase(serving, {exited, Reason}, L) ->
    report(crashed, Reason, after_instance(crashed, L));
in_phase(stopping, {exited, Reason}, #life{cause = Cause} = L) ->
    report(stopped, Reason, after_instance(Cause, L));
in_phase(lost, {exited, Reason}, L) ->
    report(stopped, Reason, after_loss(L));
in_phase(releasing, unstored, L) ->
    claim(L);
in_phase(releasing, released, #life{cause = {lost, Reason}} = L) ->
    {[{back_off, paxos_kv_entity_lock:retry_delay(Reason)}], L#life{phase = backoff}};
in_phase(releasing, released, #life{cause = ordered} = L) ->
    {Actions, Absent} = retire(L#life{order = none}),
    {Actions ++ [{answer_orders, {ok, ok}}], Absent};
in_phase(releasing, {refused, Reason}, L) ->
    report(delete_failed, Reason, retire(L));
in_phase(releasing, released, #life{cause = crashed, progressed = true} = L) ->
    case L of
        #life{requested = true, leaving = false} ->
            claim(L);
        _ ->
            retire(L)
    end;
in_phase(releasing, released, #life{mode = Mode, cause = Cause} = L)
  when Mode =:= singleton; Cause =:= crashed; element(1, Cause) =:= failed ->
    back_off(L);
in_phase(releasing, released, L) ->
    retire(L);
in_phase(backoff, backoff_over,
         #life{mode = on_demand, requested = false, casts = none} = L) ->
    retire(L#life{cause = none});
%% An entity that could not be created is not remembered.
in_phase(backoff, backoff_over,
         #life{cause = {failed, {store, no_room_for_record}}, requested = false,
               casts = none} = L) ->
    retire(L#life{cause = none});
in_phase(backoff, backoff_over, L) ->
    claim(L);
in_phase(_, _, L) ->
    {[], L}.

claim(L) ->
    {[claim], L#life{phase = claiming, cause = none, requested = false, progressed = false,
                     alarm_near = false}}.

begin_order(#life{phase = serving} = L) ->
    {[stop], L#life{phase = stopping, cause = ordered}};
begin_order(#life{phase = backoff} = L) ->
    claim(L);
begin_order(L) ->
    {[], L}.

answer_orders(_, {_, #life{order = none}} = Next) ->
    Next;
answer_orders(Reply, {Actions, L}) ->
    {Actions ++ [{answer_orders, Reply}], L#life{order = none}}.

%% A claim, a start or a release in progress is completed first.
leave(#life{phase = serving} = L) ->
    report(moved, moved, {[stop], L#life{phase = stopping, cause = moved}});
leave(#life{phase = backoff, casts = none} = L) ->
    retire(L);
leave(#life{phase = backoff, casts = movable} = L) ->
    claim(L);
leave(L) ->
    {[], L}.

after_instance(Cause, #life{misplaced = true, leaving = false} = L) ->
    after_instance(Cause, L#life{leaving = true});
after_instance(crashed, #life{progressed = true, leaving = false} = L)
  when L#life.requested; L#life.mode =:= remembered ->
    claim(L);
after_instance(Cause, #life{casts = none} = L) ->
    release(Cause, L);
after_instance(Cause, #life{casts = movable} = L) ->
    hand_over(release(Cause, L));
after_instance(_, #life{progressed = true} = L) ->
    claim(L);
%% Casts that no instance begins must not prevent a delete or a stop.
after_instance(_, #life{order = Order} = L) when Order =/= none ->
    release(ordered, L);
after_instance(Cause, #life{mode = Mode} = L) ->
    back_off(L#life{cause = Cause, wanted = Mode =:= remembered}).

%% Applies the restart type of a singleton's child. No exit reaches the user's supervisor, which may
%% also run the store.
after_child({shutdown, {Restart, Reason}}, L)
  when Restart =:= temporary orelse Restart =:= transient,
       Reason =:= normal orelse Reason =:= shutdown orelse element(1, Reason) =:= shutdown ->
    {[], L#life{phase = finished}};
after_child({shutdown, {_Restart, Reason}}, L) ->
    report(crashed, Reason, release(crashed, L));
after_child(Reason, L) ->
    report(crashed, Reason, release(crashed, L)).

%% The erasure of the host key frees the records, and a scan then finds the remembered entities.
after_loss(#life{mode = singleton, cause = Cause} = L) ->
    release(Cause, L);
after_loss(L) ->
    retire(L#life{wanted = false}).

release(_, #life{order = delete} = L) ->
    {[delete], L#life{phase = releasing, cause = ordered, wanted = false}};
release(_, #life{order = stop} = L) ->
    {[{release, idle}], L#life{phase = releasing, cause = ordered, wanted = false}};
release(Cause, #life{mode = remembered} = L)
  when Cause =:= moved; Cause =:= crashed; element(1, Cause) =:= failed ->
    {[{release, wanted}], L#life{phase = releasing, cause = Cause, wanted = true}};
%% The polls of the new host may have passed the alarm already.
release(moved, #life{alarm_near = true} = L) ->
    {[{release, idle}], L#life{phase = releasing, cause = moved, wanted = true}};
release(Cause, L) ->
    {[{release, idle}], L#life{phase = releasing, cause = Cause, wanted = false}}.

hand_over({[{release, _} = Release], L}) ->
    {[{hand_over, Release}], L};
hand_over({[delete], _} = Delete) ->
    Delete.

hand_over_unclaimed(L) ->
    answer_orders({error, unavailable},
                  {[{hand_over, none}], L#life{phase = releasing, cause = moved}}).

back_off(#life{casts = movable} = L) ->
    hand_over_unclaimed(L);
back_off(#life{leaving = true, casts = none} = L) ->
    retire(L);
back_off(#life{delay = Delay} = L) ->
    {[{back_off, Delay}], L#life{phase = backoff, delay = min(2 * Delay, ?MAX_BACKOFF)}}.

retire(#life{wanted = Wanted} = L) ->
    answer_orders(unfinished_order(L), {[{retire, Wanted}], L#life{phase = absent}}).

unfinished_order(#life{phase = releasing}) ->
    {error, indeterminate};
unfinished_order(#life{cause = {owned, Host}}) ->
    {moved, Host};
unfinished_order(_) ->
    {error, unavailable}.

report(What, Reason, {Actions, L}) ->
    {[{report, What, Reason} | Actions], L}.

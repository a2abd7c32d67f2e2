%% The lifecycle table, including the orders of events that a real cluster rarely produces.
-module(paxos_kv_entity_lifecycle_tests).

-include_lib("eunit/include/eunit.hrl").

%% Returns the actions for the events, without reports, and what then happens to a request.
run(Mode, Events) ->
    {[claim], Life} = paxos_kv_entity_lifecycle:new(Mode, here),
    {Actions, Last} = lists:mapfoldl(fun paxos_kv_entity_lifecycle:next/2, Life, Events),
    {[A || A <- lists:append(Actions), not is_tuple(A) orelse element(1, A) =/= report], paxos_kv_entity_lifecycle:requests(Last)}.

-define(UNAVAILABLE, {reply, {error, unavailable}}).

table_test_() ->
    Crash = {exited, oops},
    Done = {answer_orders, {ok, ok}},
    Child = fun(Restart, Reason) -> {exited, {shutdown, {Restart, Reason}}} end,
    [{Name, ?_assertEqual({Actions, Requests}, run(Mode, Events))} || {Name, Mode, Events, Actions, Requests} <- [
        {"a live owner gets the requests", on_demand, [{owned, self()}], [{retire, false}], {reply, {moved, self()}}},
        {"a move waits for the claim", remembered, [move, claimed, released], [{release, wanted}, {retire, true}], ?UNAVAILABLE},
        {"a move during init stops the instance", on_demand, [claimed, move, started], [start, serve, stop], wait},
        {"a misplaced instance serves", on_demand, [claimed, started, quiet, misplaced], [start, serve], deliver},
        {"a misplaced instance stops when it is quiet", on_demand, [claimed, started, misplaced, quiet], [start, serve, stop], wait},
        {"a misplaced entity that crashes restarts elsewhere", remembered, [claimed, started, misplaced, Crash, released],
         [start, serve, {release, wanted}, {retire, true}], ?UNAVAILABLE},
        {"casts keep the record, and get a successor", on_demand, [claimed, started, {has_casts, true}, progressed, {exited, normal}, claimed, started],
         [start, serve, claim, start, serve], deliver},
        {"a move waits for the casts of an exited instance", on_demand,
         [claimed, started, move, {has_casts, true}, progressed, Crash, claimed, started, {has_casts, false}, {exited, shutdown}],
         [start, serve, stop, claim, start, serve, stop, {release, idle}], wait},
        {"casts that make no progress back off, also in a move", on_demand,
         [claimed, started, {has_casts, true}, Crash, move, backoff_over, unclaimed, backoff_over],
         [start, serve, {back_off, 100}, claim, {back_off, 200}, claim], wait},
        {"a move does not restart an idle entity", remembered, [claimed, started, idle, move, {exited, shutdown}, released],
         [start, serve, stop, {release, idle}, {retire, false}], ?UNAVAILABLE},
        {"a move does not restart an entity that exits normally", remembered, [claimed, started, move, {exited, normal}, released],
         [start, serve, stop, {release, idle}, {retire, false}], ?UNAVAILABLE},
        {"a move ends the backoff", remembered, [claimed, Crash, released, move],
         [start, {release, wanted}, {back_off, 100}, {retire, true}], ?UNAVAILABLE},
        {"a crashed entity stays absent without a request", on_demand, [claimed, started, Crash, released, backoff_over],
         [start, serve, {release, idle}, {back_off, 100}, {retire, false}], ?UNAVAILABLE},
        {"a request restarts a crashed entity", on_demand, [claimed, started, Crash, request, released, backoff_over],
         [start, serve, {release, idle}, {back_off, 100}, claim], wait},
        {"a crash in a request does not delay the others", on_demand, [claimed, started, progressed, awaited, Crash], [start, serve, claim], wait},
        {"a crash in a request does not delay a later one", on_demand, [claimed, started, progressed, Crash, request, released],
         [start, serve, {release, idle}, claim], wait},
        {"a successor that begins no request backs off", remembered, [claimed, started, progressed, Crash, claimed, started, Crash, released],
         [start, serve, claim, start, serve, {release, wanted}, {back_off, 100}], wait},
        {"a move restarts an entity whose alarm is near", on_demand, [claimed, started, move, alarm_near, {exited, shutdown}, released],
         [start, serve, stop, {release, idle}, {retire, true}], ?UNAVAILABLE},
        {"a delete runs no init, and overrides a stop", remembered, [{order, delete}, {order, stop}, claimed, released],
         [delete, {retire, false}, Done], ?UNAVAILABLE},
        {"a delete ends the backoff", remembered, [claimed, Crash, released, {order, delete}, claimed],
         [start, {release, wanted}, {back_off, 100}, claim, delete], wait},
        {"a delete follows the casts of an exited instance", on_demand,
         [claimed, started, {order, delete}, {has_casts, true}, progressed, Crash, claimed, started, {has_casts, false}, {exited, shutdown}],
         [start, serve, stop, claim, start, serve, stop, delete], wait},
        {"casts that make no progress do not prevent a delete", on_demand, [claimed, {has_casts, true}, {order, delete}, Crash], [start, delete], wait},
        {"casts that make no progress do not prevent a stop", on_demand, [claimed, {has_casts, true}, {order, stop}, Crash], [start, {release, idle}], wait},
        {"a delete goes to a live owner", on_demand, [{order, delete}, {owned, self()}],
         [{retire, false}, {answer_orders, {moved, self()}}], {reply, {moved, self()}}},
        {"a loss during a delete is indeterminate", on_demand, [{order, delete}, claimed, {lost, erased}],
         [delete, {retire, false}, {answer_orders, {error, indeterminate}}], ?UNAVAILABLE},
        {"a stop during a move does not restart the entity", remembered, [claimed, started, move, {order, stop}, {exited, shutdown}, released],
         [start, serve, stop, {release, idle}, {retire, false}, Done], ?UNAVAILABLE},
        {"a failed start refuses requests", on_demand, [claimed, Crash], [start, {release, idle}], {reply, {error, {start_failed, oops}}}},
        {"a restart that gets no turn is handed over", remembered, [claimed, Crash, released, backoff_over, unclaimed],
         [start, {release, wanted}, {back_off, 100}, claim, {retire, true}], ?UNAVAILABLE},
        {"a loss awaits the instance, and releases nothing", remembered, [claimed, started, move, {lost, erased}, {lost, erased}, Crash],
         [start, serve, stop, abort, {retire, false}], ?UNAVAILABLE},
        {"a loss ends a claim", remembered, [{lost, no_node}, claimed], [{retire, false}], ?UNAVAILABLE},
        {"a singleton unlocks after its instance has exited", singleton, [claimed, started, {lost, no_node}, Crash, released, backoff_over],
         [start, serve, abort, {release, idle}, {back_off, 500}, claim], ?UNAVAILABLE},
        {"the second crash of a singleton reaches its supervisor", singleton, [claimed, started, Child(permanent, normal), started, Child(permanent, oops)],
         [start, serve, start, serve, escalate], ?UNAVAILABLE},
        {"a stable singleton restarts again", singleton, [claimed, started, Child(transient, oops), started, stable, Child(transient, oops)],
         [start, serve, start, serve, start], wait},
        {"a transient singleton finishes", singleton, [claimed, started, Child(transient, {shutdown, done})], [start, serve], ?UNAVAILABLE}
    ]].

backoff_doubles_until_an_instance_is_stable_test() ->
    Failure = [claimed, {exited, oops}, released, backoff_over],
    {Actions, _} = run(remembered, lists:append(lists:duplicate(8, Failure)) ++ [claimed, started, stable, {exited, oops}, released]),
    ?assertEqual([100, 200, 400, 800, 1600, 3200, 5000, 5000, 100], [Ms || {back_off, Ms} <- Actions]).

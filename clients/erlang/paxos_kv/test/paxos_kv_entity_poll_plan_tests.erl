-module(paxos_kv_entity_poll_plan_tests).

-include_lib("eunit/include/eunit.hrl").

-import(paxos_kv_entity_poll_plan, [new/2, scope/2, first_time/2, note_poll/2, note_full_poll/3]).

only_repeatedly_slow_polls_become_partial_test() ->
    ?assertEqual(full, scope(0, after_full_polls([1000, 0, 1000, 1000]))),
    Slow = after_full_polls([0, 1000, 2000, 2000]),
    ?assertEqual([partial, full], [scope(At, Slow) || At <- [19999, 20000]]).

full_poll_runs_each_minute_test() ->
    Slow = after_full_polls([9000, 9000, 9000]),
    ?assertEqual([partial, full], [scope(At, Slow) || At <- [59999, 60000]]).

partial_poll_overlaps_the_previous_one_test() ->
    Polled = note_poll(100000, new(60000, 0)),
    ?assertEqual(40000, first_time(partial, Polled)),
    ?assertEqual(1, first_time(full, Polled)),
    ?assertEqual(1, first_time(partial, new(60000, 0))).

after_full_polls(Durations) ->
    lists:foldl(fun(Duration, Plan) -> note_full_poll(Duration, 0, Plan) end, new(60000, 0), Durations).

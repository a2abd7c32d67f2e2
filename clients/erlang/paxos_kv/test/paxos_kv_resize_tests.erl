%% @private
-module(paxos_kv_resize_tests).

-include_lib("eunit/include/eunit.hrl").

%% Returns how often a resize with this result is called while a node reports these slots behind.
calls(Result, Options, Behind) ->
    Reports = [{reply, #{to_merge => 0, behind => Slots}} || Slots <- Behind],
    Server = paxos_kv_fake:start('PaxosKV.Cluster', Reports),
    Calls = counters:new(1, []),
    Resize =
        fun(_) ->
            counters:add(Calls, 1, 1),
            Result
        end,
    Result = paxos_kv_resize:while_advancing(Resize, Options),
    paxos_kv_fake:stop(Server),
    counters:get(Calls, 1).

default_timeout_is_extended_until_the_merge_stalls_test() ->
    ?assertEqual(4, calls({error, timeout}, [], [9, 8, 7, 7])),
    ?assertEqual(3, calls({error, {no_quorum, <<"why">>}}, #{why => true}, [9, 0])).

other_results_are_final_test() ->
    ?assertEqual(1, calls({error, timeout}, [], [0])),
    ?assertEqual(1, calls({error, timeout}, [{timeout, 5000}], [9, 8])),
    ?assertEqual(1, calls({error, no_quorum}, [{no_quorum, return}], [9, 8])),
    ?assertEqual(1, calls({error, indeterminate}, [], [9, 8])).

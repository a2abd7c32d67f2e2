-module(paxos_kv_entity_orders_tests).

-include_lib("eunit/include/eunit.hrl").

expired_deletes_do_not_keep_out_forced_one_test() ->
    Full = fill(delete(<<>>, 0), paxos_kv_entity_orders:new()),
    ?assertEqual(none, paxos_kv_entity_orders:urgent_delete(Full)),
    ?assertMatch({ok, _}, paxos_kv_entity_orders:add(delete(<<"force">>, 0), Full)).

delete(Payload, Timeout) ->
    paxos_kv_entity_request:new({self(), make_ref()}, delete, Payload, Timeout).

fill(Request, Orders) ->
    case paxos_kv_entity_orders:add(Request, Orders) of
        {ok, More} ->
            fill(Request, More);
        full ->
            Orders
    end.

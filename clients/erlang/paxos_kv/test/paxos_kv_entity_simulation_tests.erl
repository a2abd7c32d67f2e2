-module(paxos_kv_entity_simulation_tests).

-include_lib("eunit/include/eunit.hrl").

message(Id, Request, Options) ->
    element(2, paxos_kv_entity:message(kind, Id, Request, Options)).

erase_drops_only_own_timers_test() ->
    Callback =
        fun() ->
            Later = #{at => 2000},
            Posts = [message(<<"a">>, timer, Later), message(<<"a">>, own, #{}), message(<<"b">>, other, Later)],
            ok = paxos_kv_entity:save(1, #{post => Posts}),
            paxos_kv_entity:erase(#{post => [message(<<"a">>, late, Later), message(<<"b">>, bye, Later)]})
        end,
    {ok, #{messages := Left}} = paxos_kv_entity_testing:run(#{kind => kind, id => <<"a">>, now => 1000}, Callback),
    ?assertEqual([own, other, bye], [Request || #{request := Request} <- Left]).

rejection_is_an_error_reply_test() ->
    ?assertEqual({{error, closed}, #{}}, paxos_kv_entity_testing:run(#{}, fun() -> paxos_kv_entity:reject(closed) end)).

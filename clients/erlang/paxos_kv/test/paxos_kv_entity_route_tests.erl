%% Requests to a slot that replies by a script.
-module(paxos_kv_entity_route_tests).

-include_lib("eunit/include/eunit.hrl").

%% The instance may have handled the request.
unknown_reply_is_indeterminate_test_() ->
    [{spawn, ?_assertEqual({error, indeterminate}, call(Reply))}
     || Reply <- [{ok, <<"no term">>}, {error, new_reason}, {moved, nowhere}, other]].

call(Reply) ->
    Slot = paxos_kv_fake:start(?MODULE, [{reply, Reply}]),
    try
        ok = paxos_kv_entity_table:add_slot(paxos_kv_entity_table:new(?MODULE), <<"id">>, Slot),
        paxos_kv_entity:call(?MODULE, <<"id">>, request, 3000)
    after
        paxos_kv_fake:stop(Slot)
    end.

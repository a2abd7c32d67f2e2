%% Requests to a slot that replies by a script.
-module(paxos_kv_entity_route_tests).

-include_lib("eunit/include/eunit.hrl").

%% The instance may have handled the request.
unknown_reply_is_indeterminate_test_() ->
    [{spawn, ?_assertEqual({error, indeterminate}, call(Reply))}
     || Reply <- [{ok, <<"no term">>}, {error, new_reason}, {moved, nowhere}, other]].

cause_is_returned_on_request_test_() ->
    Cause = {long_callback, <<"fetch">>, 1500},
    Explained = {error, unavailable, Cause},
    [{Name, {spawn, ?_assertEqual({error, Expected}, call(Replies, Options))}}
     || {Name, Replies, Options, Expected} <- [
        {"not by default", [{error, busy, Cause}], #{}, busy},
        {"with the option", [{error, busy, Cause}], #{cause => true}, {busy, Cause}},
        {"across retries", [Explained, {error, indeterminate}], [{cause, true}], {indeterminate, Cause}},
        {"not for an unrelated error", [Explained, {error, full}], #{cause => true}, full},
        {"not an unknown one", [{error, busy, {long_callback, 1, 2}}], #{cause => true}, busy}]].

invalid_option_raises_test_() ->
    [?_assertError({bad_option, Option}, paxos_kv_entity:call(?MODULE, <<"id">>, request, [Option]))
     || Option <- [{timeout, -1}, {cause, yes}, {casue, true}]].

call(Reply) ->
    call([Reply], 3000).

call(Replies, Options) ->
    Slot = paxos_kv_fake:start(?MODULE, [{reply, Reply} || Reply <- Replies]),
    try
        ok = paxos_kv_entity_table:add_slot(paxos_kv_entity_table:new(?MODULE), <<"id">>, Slot),
        paxos_kv_entity:call(?MODULE, <<"id">>, request, Options)
    after
        paxos_kv_fake:stop(Slot)
    end.

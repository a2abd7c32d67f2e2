-module(paxos_kv_entity_posts_tests).

-include_lib("eunit/include/eunit.hrl").

%% Runs one callback, and returns the requests that it has posted.
run(Callback) ->
    {_, Entity} = paxos_kv_entity_testing:run(#{now => 1000}, Callback),
    [Request || #{request := Request} <- maps:get(messages, Entity, [])].

message(Request, Options) ->
    paxos_kv_entity:message(kind, <<"a">>, Request, Options).

post(Id, Options) ->
    {Ticket, Message} = paxos_kv_entity:message(kind, Id, request, Options),
    ok = paxos_kv_entity:save(0, #{post => [Message]}),
    paxos_kv_entity_ticket:decode(Ticket).

sequence_has_one_callback_receiver_and_time_test() ->
    run(fun() ->
            First = post(<<"a">>, #{}),
            ?assertEqual([], paxos_kv_entity_ticket:earlier(post(<<"b">>, #{}))),
            ?assertEqual([], paxos_kv_entity_ticket:earlier(post(<<"a">>, #{at => 1001}))),
            Past = post(<<"a">>, #{at => 1}),
            ?assertEqual([Past, First], paxos_kv_entity_ticket:earlier(post(<<"a">>, #{}))),
            ok = paxos_kv_entity_posts:begin_callback(),
            ?assertEqual([], paxos_kv_entity_ticket:earlier(post(<<"a">>, #{})))
        end).

message_is_saved_once_test() ->
    Callback =
        fun() ->
            {Ticket, M} = message(one, #{}),
            ?assertError({stale_message, Ticket}, paxos_kv_entity:save(0, #{post => [M, M]})),
            ok = paxos_kv_entity:save(0, #{post => [M]}),
            ?assertError({stale_message, Ticket}, paxos_kv_entity:save(0, #{post => [M]}))
        end,
    ?assertEqual([one], run(Callback)).

message_canceled_before_its_commit_is_omitted_test() ->
    Callback =
        fun() ->
            {[A, B, _], Messages} = lists:unzip([message(R, #{}) || R <- [a, b, c]]),
            ok = paxos_kv_entity:save(0, #{cancel => A}),
            ok = paxos_kv_entity:save(0, #{post => Messages, cancel => [B, nil, undefined, <<>>]})
        end,
    ?assertEqual([c], run(Callback)).

each_limit_is_named_test_() ->
    Tickets = fun(Count) -> [element(1, message(N, #{})) || N <- lists:seq(1, Count)] end,
    Save = fun(State, Reply) -> paxos_kv_entity:save(State, #{reply => Reply}) end,
    PostMany = fun(Count) -> Save(0, ok), [post(<<N>>, #{}) || N <- lists:seq(1, Count)] end,
    Encoding = fun(Bytes) -> binary:copy(<<0>>, Bytes - byte_size(term_to_binary(<<>>))) end,
    [{atom_to_list(Limit), fun() -> check_limit(Limit, Maximum, Use) end}
     || {Limit, Maximum, Use} <-
            [{id_bytes, 1024, fun(N) -> paxos_kv_entity:message(kind, <<0:N/unit:8>>, a) end},
             {message_bytes, 65536, fun(N) -> message(Encoding(N), #{}) end},
             {reply_bytes, 65536, fun(N) -> Save(0, Encoding(N)) end},
             {state_bytes, 921600, fun(N) -> Save(Encoding(N), ok) end},
             {predecessors, 16, fun(N) -> message(a, #{follows => Tickets(N)}) end},
             {posts_and_cancellations, 120, Tickets},
             {posts_and_cancellations, 120, PostMany}]].

check_limit(Limit, Maximum, Use) ->
    Run = fun(Amount) -> paxos_kv_entity_testing:run(#{once => true}, fun() -> Use(Amount) end) end,
    Run(Maximum),
    ?assertError({too_large, {Limit, _, Maximum}}, Run(Maximum + 1)).

value_limit_can_be_raised_test() ->
    Save = fun() -> paxos_kv_entity:save(<<0:(17 bsl 20)/unit:8>>) end,
    ?assertError({too_large, {value, _, 16 bsl 20}}, paxos_kv_entity_testing:run(#{}, Save)),
    ?assertMatch({ok, _}, paxos_kv_entity_testing:run(#{value_limit => 18 bsl 20}, Save)).

save_keeps_a_message_without_a_ticket_test() ->
    Entity = #{messages => [#{request => a}]},
    ?assertEqual({ok, Entity#{state => 1}},
                 paxos_kv_entity_testing:run(Entity, fun() -> paxos_kv_entity:save(1) end)).

invalid_options_raise_test() ->
    [?assertError({bad_option, Option}, run(fun() -> message(a, [Option]) end))
     || Option <- [{at, 253402300800000}, {at, soon}, {follows, <<"00.61.61">>}, {folows, nil}]],
    [?assertError({bad_option, Option}, run(fun() -> paxos_kv_entity:erase([Option]) end))
     || Option <- [{alarm, 1}, {post, nil}, {cancel, [1]}]],
    [?assertError({bad_option, _}, paxos_kv_entity:call(kind, <<"a">>, a, #{once => Key}))
     || Key <- [<<"k">>, {<<>>, 1}, {<<0:257/unit:8>>, 1}, {<<"k">>, 253402300800000},
                {<<"k">>, {retention, 0}}, {<<"k">>, {retention, 367 * 86400000}}]],
    ?assertError({bad_option, _}, paxos_kv_entity:cast(kind, <<"a">>, a, #{once => true})).

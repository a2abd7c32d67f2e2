%% A host without an actor routes to a slot, whose part the test plays.
-module(paxos_kv_entity_router_tests).

-include_lib("eunit/include/eunit.hrl").

-export([log/2]).

-define(ID, <<"id">>).
%% In milliseconds.
-define(TIMEOUT, 30000).

router_test_() ->
    Tests = [fun casts_are_repeated_in_order/0,
             fun call_waits_behind_casts/0,
             fun call_proceeds_after_failed_attempt/0,
             fun refused_batch_is_sent_singly/0,
             fun drops_are_logged/0,
             fun only_instances_reach_last_host/0],
    [{spawn, {timeout, 60, fun() -> with_host(Test) end}} || Test <- Tests].

casts_are_repeated_in_order() ->
    cast([1, 2, 3]),
    answer(cast, 1, {error, busy}),
    answer(casts, [1, 2, 3], {error, {start_failed, <<"oops">>}}),
    answer(casts, [1, 2, 3], {error, unavailable}),
    answer(casts, [1, 2, 3], ok),
    cast([4]),
    answer(cast, 4, ok).

call_waits_behind_casts() ->
    cast([1, 2]),
    Call = gen_server:send_request(?MODULE, {call, ?ID, patient, ?TIMEOUT}),
    ?assertEqual({error, unavailable}, gen_server:call(?MODULE, {call, ?ID, hasty, 10}, ?TIMEOUT)),
    answer(cast, 1, ok),
    answer(cast, 2, ok),
    answer(call, patient, ok),
    ?assertEqual({reply, {ok, ok}}, gen_server:receive_response(Call, ?TIMEOUT)).

call_proceeds_after_failed_attempt() ->
    cast([1]),
    _ = gen_server:send_request(?MODULE, {call, ?ID, later, ?TIMEOUT}),
    answer(cast, 1, {error, {start_failed, <<"oops">>}}),
    receive
        {'$gen_call', _, {deliver, call, _, _, _, _}} ->
            ok
    end.

refused_batch_is_sent_singly() ->
    cast([1, 2, 3]),
    answer(cast, 1, ok),
    answer(casts, [2, 3], {error, bad_request}),
    answer(cast, 2, {error, unknown_request}),
    answer(cast, 3, ok),
    await_log("1 gen_server .* unknown_request").

drops_are_logged() ->
    cast([1, 2, 3]),
    answer(cast, 1, ok),
    answer(casts, [2, 3], {error, indeterminate}),
    await_log("2 gen_server .* not reply"),
    cast([4, 5, 6]),
    ok = gen_server:cast(?MODULE, {cast, "id", 7}),
    ok = gen_server:stop(?MODULE),
    Lines = lists:sort([next_log(), next_log()]),
    ?assertMatch({match, _}, re:run(Lines, "1 gen_server .* malformed.* 3 gen_server .* stopped")).

%% This process poses as the slot of the caller.
only_instances_reach_last_host() ->
    ok = paxos_kv_entity_table:set_last_hosts(gen_server:call(?MODULE, table), [{self(), 1}]),
    ?assertEqual({error, unavailable}, paxos_kv_entity:cast(?MODULE, ?ID, outside, 10)),
    put('$initial_call', {paxos_kv_entity_slot, enter, 4}),
    spawn_link(fun() -> paxos_kv_entity:cast(?MODULE, ?ID, local, ?TIMEOUT) end),
    answer(cast, local, ok),
    spawn_link(fun() -> paxos_kv_entity:cast(?MODULE, <<"other">>, placed, ?TIMEOUT) end),
    answer(cast, placed, ok).

batch_is_limited_test() ->
    Length = fun(Count, Bytes) ->
                 Casts = lists:duplicate(Count, <<0:Bytes/unit:8>>),
                 Empty = paxos_kv_entity_outbox:new(0),
                 Outbox = lists:foldl(fun paxos_kv_entity_outbox:add_cast/2, Empty, Casts),
                 length(paxos_kv_entity_outbox:next_batch(Outbox))
             end,
    ?assertEqual([256, 2, 1], [Length(300, 1), Length(3, 400000), Length(2, 2000000)]).

outbox_stalls_after_a_minute_without_progress_test() ->
    Outbox = paxos_kv_entity_outbox:add_cast(<<1>>, paxos_kv_entity_outbox:new(0)),
    {retry, _, Failed} = paxos_kv_entity_outbox:fail(59999, Outbox),
    ?assertEqual(stalled, paxos_kv_entity_outbox:fail(60000, Failed)),
    Progressed = paxos_kv_entity_outbox:remove([<<1>>], 59999, Failed),
    ?assertMatch({retry, _, _}, paxos_kv_entity_outbox:fail(60000, Progressed)).

with_host(Test) ->
    Table = paxos_kv_entity_table:new(?MODULE),
    ok = paxos_kv_entity_table:add_slot(Table, ?ID, self()),
    Kind = #{name => ?MODULE, module => undefined, table => Table},
    {ok, Host} = paxos_kv_entity_host:start_link(Kind),
    ok = logger:set_module_level(paxos_kv_entity_drops, warning),
    ok = logger:add_handler(?MODULE, ?MODULE, #{config => self()}),
    %% On the console, the expected warnings would separate a failure from the summary.
    {ok, #{level := ConsoleLevel}} = logger:get_handler_config(default),
    ok = logger:set_handler_config(default, level, error),
    try
        Test()
    after
        logger:remove_handler(?MODULE),
        logger:unset_module_level(paxos_kv_entity_drops),
        logger:set_handler_config(default, level, ConsoleLevel),
        unlink(Host),
        paxos_kv_fake:stop(Host)
    end.

%% Returns when the host has queued the casts.
cast(Messages) ->
    [gen_server:cast(?MODULE, {cast, ?ID, Message}) || Message <- Messages],
    sys:get_state(?MODULE, ?TIMEOUT).

%% Checks the next request, and replies to it.
answer(Op, Message, ok) ->
    answer(Op, Message, {ok, term_to_binary(ok)});
answer(Op, Message, Reply) ->
    receive
        {'$gen_call', From, {deliver, Sent, _, Payload, _, _}} ->
            ?assertEqual({Op, Message}, {Sent, decode(Sent, Payload)}),
            gen_server:reply(From, Reply)
    end.

decode(casts, Payload) ->
    lists:map(fun binary_to_term/1, binary_to_term(Payload));
decode(_, Payload) ->
    binary_to_term(Payload).

await_log(Pattern) ->
    ?assertMatch({match, _}, re:run(next_log(), Pattern)).

next_log() ->
    receive
        {log, Line} ->
            lists:flatten(Line)
    end.

-spec log(logger:log_event(), logger:handler_config()) -> term().
log(#{msg := {Format, Arguments}, meta := #{mfa := {paxos_kv_entity_drops, _, _}}}, Handler) ->
    maps:get(config, Handler) ! {log, io_lib:format(Format, Arguments)};
log(_, _) ->
    ok.

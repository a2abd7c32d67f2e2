%% Requests to one server of this node, which answers by a script.
-module(paxos_kv_retry_tests).

-include_lib("eunit/include/eunit.hrl").

-define(PUT(Value, Options), fun() -> paxos_kv:put(k, Value, [{at, node()} | Options]) end).
-define(GET(Options), fun() -> paxos_kv:get(k, [{at, node()} | Options]) end).
-define(SWAP(Options), fun() -> paxos_kv:swap(k, rev, v, [{at, node()} | Options]) end).
-define(COMMIT(Options), fun() -> paxos_kv:commit([{set, k, v}], [{at, node()} | Options]) end).
-define(DELETE_KEY(Options), fun() -> paxos_kv:delete_key(k, [{at, node()} | Options]) end).
-define(RENEW, fun() -> paxos_kv:renew(k, rev, 1, [{at, node()}]) end).
-define(EMPTY, fun() -> paxos_kv:empty(jobs, [{at, node()}]) end).
-define(RESIZE, fun() -> paxos_kv:resize_cluster(3, [{at, node()}]) end).

%% {Name, Call, Steps of the server, Result, how often it was asked at the most}
replies_determine_result_and_retries_test_() ->
    Indeterminate = {error, indeterminate},
    Changed = {error, {changed, w, next}},
    Unknown = {error, {bad_request, <<"expected {put, Key, Value, Opts}">>}},
    [{Name, {timeout, 30, fun() -> outcome(Call, Steps, Want, Asked) end}} || {Name, Call, Steps, Want, Asked} <- [
        {"a put", ?PUT(v, []), [{reply, {ok, v}}], {ok, v}, 1},
        {"a put returns the existing value", ?PUT(v, []), [{reply, {ok, w}}], {ok, w}, 1},
        {"a get", ?GET([]), [{reply, {ok, v}}], {ok, v}, 1},
        {"a get of an absent key", ?GET([]), [{reply, {error, not_found}}], {error, not_found}, 1},
        {"invalid_value is not retried", ?PUT(v, []), [{reply, {error, invalid_value}}], {error, invalid_value}, 1},
        {"bad_request is not retried", ?PUT(v, []), [{reply, {error, {bad_request, <<"why">>}}}], {error, {bad_request, <<"why">>}}, 1},
        {"without a quorum for a while", ?PUT(v, []),
            [{reply, {error, no_quorum}}, {reply, {error, timeout}}, {reply, {error, busy}}, {reply, {error, closed}}, {reply, {ok, w}}], {ok, w}, 5},
        {"without a quorum, return", ?PUT(v, [{no_quorum, return}]), [{reply, {error, no_quorum}}], {error, no_quorum}, 1},
        {"indeterminate, and chosen", ?PUT(v, []), [{reply, Indeterminate}, {reply, {ok, v}}], {ok, v}, 2},
        {"indeterminate", ?PUT(v, []), [{reply, Indeterminate}, {reply, {ok, w}}], Indeterminate, 2},
        {"indeterminate, and chosen, with its rev", ?PUT(v, [rev]), [{reply, Indeterminate}, {reply, {ok, v, rev}}], {ok, v, rev}, 2},
        {"indeterminate, with a rev", ?PUT(v, [rev]), [{reply, Indeterminate}, {reply, {ok, w, rev}}], Indeterminate, 2},
        {"indeterminate, and created", ?PUT(v, [created]), [{reply, Indeterminate}, {reply, {ok, v, rev, true}}], {ok, v, rev, true}, 2},
        {"an equal value that was not created stays indeterminate", ?PUT(v, [created]), [{reply, Indeterminate}, {reply, {ok, v, rev, false}}], Indeterminate, 2},
        {"1 is not 1.0", ?PUT(1, []), [{reply, Indeterminate}, {reply, {ok, 1.0}}], Indeterminate, 2},
        %% Without windows, a late attempt could put an erasable key again.
        {"a put into another bucket is not repeated without windows", ?PUT(v, [{bucket, jobs}]), [{reply, Indeterminate}, {reply, {ok, v}}], Indeterminate, 1},
        {"a fenced put returns another value", ?PUT(v, [{pid, self()}]), [windows, {reply, Indeterminate}, {reply, {ok, w}}], {ok, w}, 2},
        {"an error fences nothing", ?PUT(v, []), [windows, {reply, Indeterminate}, {reply, {error, invalid_value}}], Indeterminate, 2},
        {"an undecidable put is not repeated", ?PUT(v, []), [windows, {reply, Indeterminate}, {reply, {error, undecidable}}], Indeterminate, 2},
        {"an expired window is renewed", ?PUT(v, []), [windows, {reply, {error, expired}}, {reply, {ok, w}}], {ok, w}, 2},
        {"a mutable put is not repeated without windows", ?PUT(v, [mutable]), [{reply, Indeterminate}, {reply, {ok, v}}], Indeterminate, 1},
        {"a swap is not repeated without windows", ?SWAP([]), [{reply, Indeterminate}, {reply, Changed}], Indeterminate, 1},
        {"a fenced swap reports a conflict", ?SWAP([]), [windows, {reply, Indeterminate}, {reply, Changed}], Changed, 2},
        {"an undecidable swap is no conflict", ?SWAP([why]),
            [windows, {reply, Indeterminate}, {reply, {error, {undecidable, <<"why">>}}}], Indeterminate, 2},
        {"a refusal does not settle a swap", ?SWAP([]), [windows, {reply, Indeterminate}, {reply, {error, refused}}], Indeterminate, 2},
        {"a node without swaps refuses a renewal", ?RENEW, [{reply, Unknown}], {error, refused}, 1},
        {"the end of the tenure settles a renewal", ?RENEW, [{reply, Indeterminate}, {reply, {error, erased}}], {error, erased}, 2},
        {"an error does not settle a release", fun() -> paxos_kv:release(k, {1, <<>>, 1}, [{at, node()}]) end,
            [{reply, Indeterminate}, {reply, {error, unknown_bucket}}], Indeterminate, 2},
        {"an empty of an unused bucket", ?EMPTY, [{reply, {ok, none}}], ok, 1},
        {"a commit", ?COMMIT([]), [{reply, ok}], ok, 1},
        {"a commit is retried after definite failures", ?COMMIT([why]),
            [{reply, {error, busy}}, {reply, {error, {no_quorum, <<"none">>}}}, {reply, {error, timeout}}, {reply, ok}], ok, 4},
        {"a false condition has its key", ?COMMIT([why]), [{reply, {error, {changed, <<"k">>}}}], {error, {changed, <<"k">>}}, 1},
        {"an indeterminate commit is not repeated", ?COMMIT([]), [{reply, Indeterminate}, {reply, ok}], Indeterminate, 1},
        {"an indeterminate commit is not repeated, and why", ?COMMIT([why]),
            [{reply, {error, {indeterminate, <<"why">>}}}, {reply, ok}], {error, {indeterminate, <<"why">>}}, 1},
        {"a commit is repeated after closed", ?COMMIT([why]), [{reply, {error, {closed, <<"why">>}}}, {reply, ok}], ok, 2},
        {"a commit on an older node", ?COMMIT([]), [{reply, Unknown}], {error, refused}, 1},
        {"a delete_key needs no capabilities", ?DELETE_KEY([]), [{reply, ok}], ok, 1},
        {"a delete_key is retried after a definite failure", ?DELETE_KEY([]),
            [{reply, {error, busy}}, {reply, ok}], ok, 2},
        {"an indeterminate delete_key is not repeated", ?DELETE_KEY([]),
            [{reply, Indeterminate}, {reply, ok}], Indeterminate, 1},
        {"a resize", ?RESIZE, [{reply, ok}], ok, 1},
        {"a resize refused", ?RESIZE, [{reply, {error, refused}}], {error, refused}, 1},
        {"a resize refused, and why", fun() -> paxos_kv:resize_cluster(3, [why, {at, node()}]) end,
            [{reply, {error, {refused, <<"start one">>}}}], {error, {refused, <<"start one">>}}, 1},
        {"a resize without a quorum for a while, and why", fun() -> paxos_kv:resize_cluster(3, [why, {at, node()}]) end,
            [{reply, {error, {no_quorum, <<"none">>}}}, {reply, ok}], ok, 2},
        {"a resize by a store that takes no options", ?RESIZE, [{reply, {error, {bad_request, <<"what?">>}}}, {reply, ok}], ok, 2},
        {"a resize is retried after a reported timeout", ?RESIZE, [{reply, {error, timeout}}, {reply, ok}], ok, 2}
    ]].

outcome(Call, Steps, Want, Most) ->
    {Result, Asked} = with_script(Call, Steps),
    ?assertEqual(Want, Result),
    ?assert(Asked >= 1),
    ?assert(Asked =< Most).

%% The last request gets no reply. {Name, Call, Earlier replies, Result}
unanswered_request_test_() ->
    Indeterminate = {error, indeterminate},
    Cases = [
        {"a get", fun(Options) -> paxos_kv:get(k, Options) end, [], {error, timeout}},
        {"a put", fun(Options) -> paxos_kv:put(k, v, Options) end, [], Indeterminate},
        {"an empty", fun(Options) -> paxos_kv:empty(jobs, Options) end, [{ok, rev}], Indeterminate},
        {"a connect", fun(Options) -> paxos_kv:connect(a@b, Options) end, [], Indeterminate},
        {"a bucket start", fun(Options) -> paxos_kv:start_bucket(jobs, Options) end,
         [#{foreign => []}, [nobody@nowhere, node()]], Indeterminate}
    ],
    [{Name, {timeout, 60, fun() -> unanswered(Call, 300, Replies, Want) end}}
     || {Name, Call, Replies, Want} <- Cases].

%% This timeout leaves time for a second attempt.
unanswered_change_without_rev_is_not_repeated_test_() ->
    [{timeout, 60, fun() -> unanswered(Change, 1200, [], {error, indeterminate}) end}
     || Change <- [fun(Options) -> paxos_kv:commit([{set, k, v}], Options) end,
                   fun(Options) -> paxos_kv:delete_key(k, Options) end]].

unanswered(Call, Timeout, Replies, Want) ->
    Steps = [{reply, Reply} || Reply <- Replies] ++ [silent],
    ?assertEqual({Want, length(Steps)}, until_deadline(Call, Timeout, Steps)).

plain_empty_without_quorum_may_have_been_sent_test_() ->
    Empty = fun(Options) -> paxos_kv:empty(jobs, Options) end,
    Steps = [{reply, {error, {bad_request, <<"expected">>}}}, {reply, {error, no_quorum}}],
    {timeout, 60, ?_assertMatch({{error, indeterminate}, Asked} when Asked =< 100,
                                until_deadline(Empty, 1000, Steps))}.

%% A put is indeterminate if one of its replies is late.
put_without_quorum_fails_at_its_deadline_test_() ->
    Put = fun(Options) -> paxos_kv:put(k, v, Options) end,
    IsDefinite = fun() ->
                     {Result, Asked} = until_deadline(Put, 2000, [{reply, {error, no_quorum}}]),
                     ?assert(Asked =< 100),
                     case Result of
                         {error, no_quorum} -> true;
                         {error, indeterminate} -> false
                     end
                 end,
    {timeout, 60, fun() -> paxos_kv_fake:await(IsDefinite) end}.

%% Like with_script/2, for a call that ends at its deadline. On a busy machine that may precede the
%% last step, so it waits for a call that reaches it.
until_deadline(Call, Timeout, Steps) ->
    case with_script(fun() -> Call([{at, node()}, {timeout, Timeout}]) end, Steps) of
        {{error, _}, Asked} when Asked < length(Steps) -> until_deadline(Call, Timeout, Steps);
        Outcome -> Outcome
    end.

%% Returns the result of a call, and the number of its requests.
with_script(Call, Steps) ->
    Names = ['PaxosKV.Proposer', 'PaxosKV.Learner', 'PaxosKV.Cluster'],
    Servers = [paxos_kv_fake:start(Name, Steps) || Name <- Names],
    try
        Result = Call(),
        {Result, length(lists:flatmap(fun paxos_kv_fake:asked/1, Servers))}
    after
        lists:foreach(fun paxos_kv_fake:stop/1, Servers)
    end.

node_without_swaps_is_named_test() ->
    Swap = fun() ->
               {error, {refused, Text}} = (?SWAP([why]))(),
               [Part || Part <- [atom_to_binary(node()), <<"changed values">>],
                        string:find(Text, Part) =:= nomatch]
           end,
    outcome(Swap, [{reply, {error, {bad_request, <<"expected {put, ">>}}}], [], 1).

%% The first attempt gets no reply and uses half of the timeout, so these cases run in parallel.
%% {Name, Call, Reply to the second attempt, Result, Attempts}
unanswered_attempt_test_() ->
    Options = [{at, node()}, {timeout, 4000}],
    Get = fun(Key) -> paxos_kv:get(Key, Options) end,
    Put = fun(More) -> fun(Key) -> paxos_kv:put(Key, v, More ++ Options) end end,
    Indeterminate = {error, indeterminate},
    Cases = [
        {"a get is retried", Get, {ok, v}, {ok, v}, 2},
        {"an error settles a get", Get, {error, not_found}, {error, not_found}, 2},
        %% This put has been chosen, or another with the same value.
        {"the own value settles a put", Put([]), {ok, v}, {ok, v}, 2},
        %% It may have been chosen and erased before w was, or be chosen after w is erased.
        {"another value does not settle a put", Put([]), {ok, w}, Indeterminate, 2},
        {"an error does not settle a put", Put([]), {error, invalid_value}, Indeterminate, 2},
        {"no_quorum does not settle a put", Put([{no_quorum, return}]), {error, no_quorum},
         Indeterminate, 2},
        {"a tied put is not repeated without windows", Put([{pid, self()}]), {ok, v},
         Indeterminate, 1}
    ],
    {setup,
     fun() -> [start_router(Name) || Name <- ['PaxosKV.Proposer', 'PaxosKV.Learner']] end,
     fun(Routers) -> lists:foreach(fun paxos_kv_fake:stop/1, Routers) end,
     {inparallel,
      [{Name, {timeout, 30, ?_assertEqual({Want, Attempts}, after_timeout(Name, Call, Reply))}}
       || {Name, Call, Reply, Want, Attempts} <- Cases]}}.

after_timeout(Name, Call, Reply) ->
    Server = paxos_kv_fake:start(list_to_atom(Name), [silent, {reply, Reply}]),
    try
        Result = Call(Server),
        {Result, length(paxos_kv_fake:asked(Server))}
    after
        paxos_kv_fake:stop(Server)
    end.

%% Starts a server without ballot windows, which forwards each request to the pid that is its key.
start_router(Name) ->
    Router = spawn(fun route/0),
    true = register(Name, Router),
    Router.

route() ->
    {'$gen_call', _, Request} = Call = await_request(),
    element(2, Request) ! Call,
    route().

%% The text of the bad_request decides nothing.
capabilities_identify_an_older_node_test_() ->
    Rejections = [{error, {bad_request, Text}} || Text <- [<<"expected {put, ">>, <<"other">>]],
    [?_assertEqual(Want, after_rejection(Rejected, Replies))
     || Rejected <- Rejections,
        {Replies, Want} <- [{[{ok, [swap]}], {error, refused}},
                            {[{error, {bad_request, <<"release 0.2">>}}], {error, refused}},
                            {[{ok, [swap, delete_key]}], Rejected},
                            {[{error, closed}], ok}]].

after_rejection(Rejected, Replies) ->
    Servers = [paxos_kv_fake:start('PaxosKV.Proposer', [{reply, Rejected}, {reply, ok}]),
               paxos_kv_fake:start('PaxosKV.Cluster', [{reply, Reply} || Reply <- Replies])],
    Result = (?DELETE_KEY([]))(),
    lists:foreach(fun paxos_kv_fake:stop/1, Servers),
    Result.

%% The store works on a resize for as long as the caller waits.
resize_gets_the_whole_timeout_test() ->
    Server = paxos_kv_fake:start('PaxosKV.Cluster', [{reply, ok}]),
    ok = paxos_kv:resize_cluster(3, [{at, node()}, {timeout, 9000}, why]),
    [{resize_cluster, 3, Options}] = paxos_kv_fake:asked(Server),
    ?assertMatch([{timeout, Ms}, {no_quorum, retry}, why] when Ms > 5000, Options),
    paxos_kv_fake:stop(Server).

later_attempt_fences_earlier_windows_test() ->
    Server = paxos_kv_fake:start('PaxosKV.Proposer', [windows, {reply, {error, indeterminate}}, {reply, {error, indeterminate}}, {reply, {ok, v}}]),
    {ok, v} = (?PUT(v, []))(),
    [First, Second, Third] = [maps:from_list(Options) || {put, k, v, Options} <- paxos_kv_fake:asked(Server)],
    paxos_kv_fake:stop(Server),
    #{window := {From, To}} = First,
    ?assertNot(is_map_key(earlier, First)),
    ?assertMatch(#{earlier := {From, To}, window := {Above, _}} when Above >= To, Second),
    #{window := {_, Last}} = Second,
    ?assertMatch(#{earlier := {From, Last}, window := {Above, _}} when Above >= Last, Third).

every_attempt_of_empty_names_one_generation_test() ->
    Server = paxos_kv_fake:start('PaxosKV.Proposer', [{reply, {ok, rev}}, {reply, {error, indeterminate}}, {reply, ok}]),
    ok = (?EMPTY)(),
    ?assertEqual([{generation, undefined}, {empty, rev}, {empty, rev}],
                 [{Name, proplists:get_value(generation, Options)} || {Name, Options} <- paxos_kv_fake:asked(Server)]),
    paxos_kv_fake:stop(Server).

resize_without_a_reply_is_not_repeated_test() ->
    First = paxos_kv_fake:start('PaxosKV.Cluster', [die]),
    Test = self(),
    spawn_link(fun() ->
        paxos_kv_fake:await(fun() -> not is_process_alive(First) end),
        Test ! {second, paxos_kv_fake:start('PaxosKV.Cluster', [{reply, ok}])}
    end),
    ?assertEqual({error, indeterminate}, (?RESIZE)()),
    receive {second, Second} -> paxos_kv_fake:stop(Second) end.

%% The monitor reports noproc, and a new server has the change. A repeat would find its effect.
change_is_not_repeated_after_server_start_test_() ->
    [?_assertEqual({error, indeterminate}, during_server_start(Change))
     || Change <- [?COMMIT([]), ?DELETE_KEY([]), ?SWAP([]), ?PUT(v, [mutable])]].

during_server_start(Change) ->
    Test = self(),
    true = register('PaxosKV.Proposer', spawn(fun() ->
        await_request(),
        true = unregister('PaxosKV.Proposer'),
        Test ! {second, paxos_kv_fake:start('PaxosKV.Proposer', [{reply, {error, {changed, v, next}}}])},
        exit(noproc)
    end)),
    Result = Change(),
    receive {second, Second} -> paxos_kv_fake:stop(Second) end,
    Result.

await_request() ->
    receive
        {'$gen_call', From, {ballot_clock, _}} ->
            gen_server:reply(From, {error, {bad_request, <<"expected">>}}),
            await_request();
        {'$gen_call', _, _} = Call -> Call
    end.

oversized_request_is_not_sent_test() ->
    Servers = [paxos_kv_fake:start(Name, [{reply, {ok, v}}]) || Name <- ['PaxosKV.Proposer', 'PaxosKV.Learner']],
    Huge = lists:duplicate(129, binary:copy(<<0>>, 1 bsl 20)),
    ?assertEqual({error, too_large}, (?PUT(Huge, []))()),
    ?assertEqual({error, too_large}, paxos_kv:get(Huge, [{at, node()}])),
    ?assertEqual([[], []], [paxos_kv_fake:asked(S) || S <- Servers]),
    lists:foreach(fun paxos_kv_fake:stop/1, Servers).

no_quorum_fail_exits_test() ->
    Server = paxos_kv_fake:start('PaxosKV.Proposer', [{reply, {error, no_quorum}}]),
    ?assertExit(no_quorum, (?PUT(v, [{no_quorum, fail}]))()),
    paxos_kv_fake:stop(Server).

%% The server is told what it has to know, and to end before the caller does.
request_has_options_and_shorter_timeout_test() ->
    Server = paxos_kv_fake:start('PaxosKV.Proposer', [{reply, {ok, v}}]),
    Began = erlang:monotonic_time(millisecond),
    {ok, v} = paxos_kv:put(k, v, #{pid => self(), rev => true, no_quorum => return, at => node()}, 18000),
    Took = erlang:monotonic_time(millisecond) - Began,
    [{put, k, v, Options}] = paxos_kv_fake:asked(Server),
    Self = self(),
    [rev, {no_quorum, return}, {pid, Self}, {timeout, Ms}] = lists:sort(Options),
    ?assert(Ms =< 8100 andalso Ms >= 8100 - Took), % of what was left when it was sent
    {ok, v} = paxos_kv:put(k, v, [{at, node()}], infinity),
    [_, {put, k, v, Long}] = paxos_kv_fake:asked(Server),
    ?assertEqual(9000, proplists:get_value(timeout, Long)),
    paxos_kv_fake:stop(Server).

%% A server that ends while it is asked, and is started again.
put_is_retried_after_server_restart_test() ->
    First = paxos_kv_fake:start('PaxosKV.Proposer', [die]),
    spawn_link(fun() ->
        paxos_kv_fake:await(fun() -> not is_process_alive(First) end),
        paxos_kv_fake:start('PaxosKV.Proposer', [{reply, {ok, w}}])
    end),
    ?assertEqual({error, indeterminate}, (?PUT(v, []))()),
    paxos_kv_fake:stop(whereis('PaxosKV.Proposer')).

%% The pid and the node that a key is tied to, and the calls of the cluster.
tie_and_cluster_calls_return_replies_test() ->
    Learner = paxos_kv_fake:start('PaxosKV.Learner', [{reply, {ok, self()}}, {reply, {ok, node()}}]),
    Cluster = paxos_kv_fake:start('PaxosKV.Cluster',
        [{reply, R} || R <- [3, [node()], {[node()], 3}, true, pong, {error, {bad_request, <<"why">>}}]]),
    At = [{at, node()}],
    ?assertEqual({ok, self()}, paxos_kv:pid(k, At)),
    ?assertEqual({ok, node()}, paxos_kv:node(k, At, 1000)),
    ?assertMatch([{pid, k, [_, _]}, {node, k, [_, _]}], paxos_kv_fake:asked(Learner)),
    ?assertEqual({ok, 3}, paxos_kv:cluster_size(At)),
    ?assertEqual({ok, [node()]}, paxos_kv:nodes(At)),
    ?assertEqual({ok, {[node()], 3}}, paxos_kv:nodes_and_cluster_size(At)),
    ?assertEqual({ok, true}, paxos_kv:quorum(At)),
    ?assertEqual(pong, paxos_kv:ping(At)),
    ?assertEqual(pang, paxos_kv:ping(At)),
    ?assertEqual([cluster_size, nodes, nodes_and_cluster_size, quorum, ping, ping], paxos_kv_fake:asked(Cluster)),
    lists:foreach(fun paxos_kv_fake:stop/1, [Learner, Cluster]).

%% The application is not started: a call without at says so.
calls_fail_without_the_application_test() ->
    ?assertEqual({error, not_started}, paxos_kv:get(k)),
    ?assertEqual({error, not_started}, paxos_kv:subscribe()),
    ?assertEqual({error, not_started}, paxos_kv_names:register(name, self())),
    ?assertEqual({error, not_started}, paxos_kv:wait_for_quorum()).

%% What the log says when no node of the store answers.
-module(paxos_kv_search_tests).

-include_lib("eunit/include/eunit.hrl").

-export([log/2]).

%% Most of the time is spent waiting. Only the first two tests use the application on this node.
search_test_() ->
    {inparallel,
     [{inorder, [{timeout, 60, fun search_reports_a_reason_per_node/0},
                 {timeout, 60, fun failed_searches_back_off/0}]},
      {timeout, 60, fun tls_server_is_detected/0},
      {timeout, 60, fun missing_distribution_is_logged/0},
      {timeout, 60, fun each_reason_is_logged_once/0}]}.

%% One reason for each node, in its own words.
search_reports_a_reason_per_node() ->
    Stranger = peer(["-setcookie", "another"]),
    Other = peer(["-setcookie", atom_to_list(erlang:get_cookie())]),
    Nobody = list_to_atom("nobody@" ++ host()),
    assert_reason("same cookie", node_of(Stranger)),
    assert_reason("is connected", node_of(Other)),
    true = erlang:disconnect_node(node_of(Other)),
    assert_reason("not running", Nobody),
    assert_reason("name@host", nobody),
    case lists:member($., host()) of
        true -> assert_reason("short name", short@name);
        false -> assert_reason("long name", 'long@na.me')
    end,
    ?assertMatch([_, _], why([node_of(Stranger), Nobody])),
    ?assertEqual([], why([])),
    lists:foreach(fun({Peer, _}) -> peer:stop(Peer) end, [Stranger, Other]).

%% A node with TLS refuses one without it, and neither can read what the other says.
tls_server_is_detected() ->
    {ok, Listener} = gen_tcp:listen(0, [binary, {active, false}, {ip, {127, 0, 0, 1}}]),
    {ok, Port} = inet:port(Listener),
    Answers = fun(Answer) ->
        spawn_link(fun() ->
            {ok, Socket} = gen_tcp:accept(Listener),
            {ok, <<22, 3, 1, Length:16, Hello:Length/binary>>} = gen_tcp:recv(Socket, 0),
            <<1, Rest:24, _:Rest/binary>> = Hello,
            ok = gen_tcp:send(Socket, Answer),
            gen_tcp:recv(Socket, 0)
        end),
        paxos_kv_search:speaks_tls("127.0.0.1", Port)
    end,
    ?assert(Answers(<<21, 3, 3, 0, 2, 2, 40>>)),
    ?assertNot(Answers(<<>>)),
    ?assertNot(Answers(<<0, 3, "sok">>)),
    gen_tcp:close(Listener).

%% A single configured node needs no list.
assert_reason(Term, Node) ->
    [{Node, Text}] = why(Node),
    assert_contains(Term, Text).

assert_contains(Term, Text) ->
    ?assertNotEqual(nomatch, string:find(Text, Term), {Text, Term}).

node_of({_, Node}) -> Node.

host() -> lists:last(string:split(atom_to_list(node()), "@")).

peer(Args) ->
    {ok, Peer, Node} = peer:start(#{name => peer:random_name(), host => host(), connection => standard_io, wait_boot => 60000,
        args => ["-hidden" | Args]}),
    {Peer, Node}.

why(Nodes) ->
    _ = application:load(paxos_kv),
    ok = application:set_env(paxos_kv, nodes, Nodes),
    {none, Why} = erpc:call(node(), paxos_kv_search, search, [undefined], 30000),
    ok = application:set_env(paxos_kv, nodes, []),
    case lists:keymember("does not reply", 2, Why) of
        true -> why(Nodes); % it had no time on a busy machine
        false -> Why
    end.

%% A node that is not alive says so in its log, once, when somebody calls.
missing_distribution_is_logged() ->
    {Peer, nonode@nohost} = client(#{}),
    ?assertEqual({error, no_node}, call(Peer, paxos_kv, get, [k, [{timeout, 1500}]])),
    ?assertEqual({error, no_node}, call(Peer, paxos_kv, wait_for_quorum, [100])),
    [Line] = logged(Peer),
    assert_contains("net_kernel:start", Line),
    peer:stop(Peer).

%% Each reason is in the log once, however many calls fail, and in whatever order.
each_reason_is_logged_once() ->
    {Peer, _} = client(#{name => peer:random_name(), host => host()}),
    [begin
        ok = call(Peer, application, set_env, [paxos_kv, nodes, [Node]]),
        ?assertEqual({error, no_node}, call(Peer, paxos_kv, get, [k, [{no_quorum, return}]]))
    end || Node <- [alpha, alpha, beta, alpha, beta]],
    [First, Second] = logged(Peer),
    assert_contains("alpha", First),
    assert_contains("beta", Second),
    peer:stop(Peer).

%% Searches that find nothing become rarer: a node that refuses this one has work with each.
failed_searches_back_off() ->
    _ = application:load(paxos_kv),
    ok = application:set_env(paxos_kv, nodes, [nobody]),
    {ok, _} = application:ensure_all_started(paxos_kv),
    1 = erlang:trace(whereis(paxos_kv_finder), true, [call, monotonic_timestamp]),
    1 = erlang:trace_pattern({paxos_kv_search, start, 2}, true, []),
    [A, B, C] = [receive {trace_ts, _, call, _, Time} -> erlang:convert_time_unit(Time, native, millisecond) end || _ <- "abc"],
    ok = application:stop(paxos_kv),
    ok = application:set_env(paxos_kv, nodes, []),
    ?assert(B - A >= 999),
    ?assert(C - B >= 1999).

%% A node with the application, which keeps what is logged.
client(Options) ->
    Paths = [filename:dirname(code:which(M)) || M <- [paxos_kv, ?MODULE]],
    {ok, Peer, Node} = peer:start(Options#{connection => standard_io, wait_boot => 60000, args => ["-pa" | Paths]}),
    ok = call(Peer, logger, remove_handler, [default]),
    ok = call(Peer, logger, add_handler, [?MODULE, ?MODULE, #{}]),
    {ok, _} = call(Peer, application, ensure_all_started, [paxos_kv]),
    {Peer, Node}.

%% The default timeout of 5 s is too short for a loaded machine.
call(Peer, Module, Function, Arguments) -> peer:call(Peer, Module, Function, Arguments, 60000).

logged(Peer) -> call(Peer, application, get_env, [paxos_kv, ?MODULE, []]).

%% A handler of the logger: keeps the warnings.
log(#{level := warning, msg := {Format, Arguments}}, _) ->
    Before = application:get_env(paxos_kv, ?MODULE, []),
    application:set_env(paxos_kv, ?MODULE, Before ++ [lists:flatten(io_lib:format(Format, Arguments))]);
log(_, _) -> ok.

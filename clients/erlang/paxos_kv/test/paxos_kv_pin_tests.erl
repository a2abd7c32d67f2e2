%% The nodes that the client may use after the replies of successive searches.
-module(paxos_kv_pin_tests).

-include_lib("eunit/include/eunit.hrl").

-define(OURS, [a, b, c]).

%% Each case has the configured nodes, and for each search its replies and the admitted nodes.
admit_test_() ->
    Pinned = {[ours(a, true)], [a]},
    Cases =
        [{"a connected node cannot set the pin while nodes are configured", [a],
          [{[theirs(x)], []}, {[theirs(x), ours(a, false), ours(b, true)], [a, b]}]},
         {"without configured nodes, the first cluster is pinned", [],
          [Pinned, {[theirs(x)], []}, {[theirs(x), ours(b, false)], [b]}]},
         {"the name of this node does not count as a configured node", [node()], [Pinned]},
         {"a node without a cluster is used only until one is pinned", [a],
          [{[uninitialized(a), uninitialized(x)], [a]}, Pinned, {[uninitialized(a)], []}]},
         {"a new cluster is followed only on a configured node", [a],
          [Pinned, {[new(b, ?OURS)], []}, {[new(a, ?OURS), new(b, ?OURS)], [a, b]},
           {[ours(c, true)], []}]},
         {"a new cluster on most members is followed on one configured node", ?OURS,
          [Pinned, {[new(b, [b, c])], [b]}]},
         {"a new cluster on most configured nodes is followed", [a],
          [Pinned, {[new(a, [a, x, y])], [a]}]},
         {"without configured nodes, a new cluster on most members is followed", [],
          [Pinned, {[new(b, [b, c])], [b]}]},
         {"former members that return as spares count", [],
          [Pinned, {[new(a, [a, x, y]), new(b, [a, x, y])], [a, b]}]},
         {"one configured node of three has moved to another cluster", ?OURS,
          [Pinned, {[new(a, [a, x, y])], []}]},
         {"one member has moved to another cluster", [], [Pinned, {[new(a, [a, x, y])], []}]},
         {"the pinned cluster is kept while a node reports it", [a],
          [Pinned, {[new(a, ?OURS), ours(c, false)], [c]}]},
         {"a re-bootstrap is followed although a node has missed it", ?OURS,
          [Pinned, {[successor(a), ours(c, false)], [a]}]},
         {"a re-bootstrap is not followed while the pinned cluster has a quorum", ?OURS,
          [Pinned, {[successor(a), ours(c, true)], [c]}]},
         {"a re-bootstrap is not followed on other nodes than the configured ones", [a],
          [Pinned, {[successor(b)], []}]}],
    [{Name, with_pin(fun() -> configure(Nodes), lists:foreach(fun search/1, Searches) end)}
     || {Name, Nodes, Searches} <- Cases].

pin_follows_the_configuration_test_() ->
    with_pin(
      fun() ->
          search({[theirs(x)], [x]}),
          configure([a]),
          ?assert(paxos_kv_pin:is_outdated()),
          search({[theirs(x)], []}),
          search({[theirs(x), ours(a, true)], [a]}),
          [begin configure(Nodes), search({[theirs(x)], []}) end || Nodes <- [[a, b], []]],
          ?assertEqual(?OURS, paxos_kv_pin:seeds())
      end).

refused_node_is_logged_once_test_() ->
    with_pin(
      fun() ->
          Test = self(),
          Forward = fun(#{msg := Message, meta := #{pid := Pid}}, _) ->
                        _ = Pid =:= Test andalso (Test ! {logged, Message}),
                        stop
                    end,
          ok = logger:set_module_level(paxos_kv_pin, warning),
          ok = logger:add_primary_filter(?MODULE, {Forward, none}),
          search({[ours(a, true)], [a]}),
          search({[ours(a, true), theirs(x)], [a]}),
          search({[theirs(x)], []}),
          ok = logger:remove_primary_filter(?MODULE),
          ok = logger:unset_module_level(paxos_kv_pin),
          ?assertMatch({messages, [{logged, {_, [x, <<"theirs">>, <<"ours">>]}}]},
                       process_info(Test, messages))
      end).

with_pin(Test) ->
    {spawn,
     fun() ->
         paxos_kv_pin = ets:new(paxos_kv_pin, [named_table]),
         configure([]),
         try
             Test()
         after
             configure([]),
             ets:delete(paxos_kv_pin)
         end
     end}.

configure(Nodes) -> ok = application:set_env(paxos_kv, nodes, Nodes).

search({Replies, Want}) ->
    {Admitted, Refused} = paxos_kv_pin:admit(Replies),
    ?assertEqual(Want, [Node || {Node, _} <- Admitted]),
    ?assertEqual([Node || {Node, _, _} <- Replies] -- Want, [Node || {Node, _} <- Refused]).

ours(Node, Quorum) -> {Node, Quorum, identity(<<"ours">>, none, ?OURS)}.
theirs(Node) -> {Node, true, identity(<<"theirs">>, none, [Node])}.
new(Node, Members) -> {Node, true, identity(<<"new">>, none, Members)}.
successor(Node) -> {Node, true, identity(<<"new">>, <<"ours">>, [Node, x])}.
uninitialized(Node) -> {Node, false, identity(none, none, [])}.

identity(Cluster, Former, Members) -> #{cluster => Cluster, former => Former, members => Members}.

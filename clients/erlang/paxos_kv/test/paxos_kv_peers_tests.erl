%% The application on this node, beside nodes with servers that stand for those of
%% the store. Each test gets two of them, connected and known to each other.
-module(paxos_kv_peers_tests).

-include_lib("eunit/include/eunit.hrl").

-compile([export_all, nowarn_export_all]).

peers_test_() ->
    {setup, fun start_vms/0, fun stop_vms/1, fun tests/1}.

%% On a busy machine, t_watches_survive_code_reload can take more than a minute.
tests(VMs) ->
    {foreach, fun() -> start(VMs) end, fun stop/1, [
        fun(Peers) -> {atom_to_list(Name), {timeout, 300, fun() -> ?MODULE:Name(Peers) end}} end
        || {Name, 1} <- ?MODULE:module_info(exports), lists:prefix("t_", atom_to_list(Name))
    ]}.

%% Tests of failure detection pass a short silence timeout as an option.
start_vms() ->
    ok = application:set_env(paxos_kv, silence, 60000),
    [paxos_kv_fake:start_vm(), paxos_kv_fake:start_vm()].

stop_vms(VMs) ->
    ok = application:unset_env(paxos_kv, silence),
    lists:foreach(fun peer:stop/1, VMs).

start(VMs) ->
    Store = paxos_kv_fake:start_store(),
    true = register(?MODULE, Store),
    Peers = [paxos_kv_fake:join(VM, Store) || VM <- VMs],
    {ok, _} = application:ensure_all_started(paxos_kv),
    Peers.

stop(Peers) ->
    ok = application:stop(paxos_kv),
    [paxos_kv_fake:leave(Peer) || {Peer, _} <- Peers],
    paxos_kv_fake:stop(whereis(?MODULE)),
    flush().

flush() -> receive _ -> flush() after 0 -> ok end.

%% The node that is asked, and the other.
used([{_, A}, {_, B}]) ->
    {ok, Node} = paxos_kv_finder:find(undefined, retry, 5000),
    {Node, hd([A, B] -- [Node])}.

peer(Node, Peers) -> element(1, lists:keyfind(Node, 2, Peers)).

kill(Node, Name) ->
    true = exit(erpc:call(Node, erlang, whereis, [Name]), kill),
    paxos_kv_fake:await(fun() -> erpc:call(Node, erlang, whereis, [Name]) =:= undefined end).

next() -> receive Any -> Any after 10000 -> nothing end.

%% Calls find a node by themselves.
t_calls_find_a_node(_) ->
    ?assertEqual(ok, paxos_kv:wait_for_quorum()),
    ?assertEqual({ok, v}, paxos_kv:put(k, v)),
    ?assertEqual({ok, v}, paxos_kv:put(k, w, #{})),
    ?assertEqual({ok, v}, paxos_kv:get(k)),
    ?assertEqual({error, not_found}, paxos_kv:get(none, [], infinity)),
    ?assertEqual(pong, paxos_kv:ping()),
    ?assert(paxos_kv:has_quorum()).

%% The node of a process fails in the middle of its registration, so it may have the name.
t_failed_remote_registration_is_indeterminate([{_, Node} | _]) ->
    Pid = spawn(Node, timer, sleep, [infinity]),
    Kill = fun() -> receive {'$gen_call', {Caller, _}, _} -> exit(Caller, kill), timer:sleep(infinity) end end,
    Test = self(),
    spawn(Node, fun() ->
        true = register(paxos_kv_registrations, self()),
        paxos_kv_pin = ets:new(paxos_kv_pin, [named_table]),
        {ok, Identity} = paxos_kv_pin:identify(node(), 30000),
        Test ! paxos_kv_pin:admit([{node(), true, Identity}]),
        Kill()
    end),
    ?assertEqual({[{Node, true}], []}, next()),
    ?assertEqual({error, indeterminate}, paxos_kv_names:register(name, Pid, 30000)).

%% The client moves before its node exits, which would leave a request without a reply.
t_client_leaves_a_stopping_node(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:await(fun() -> paxos_kv_fake:play({'PaxosKV.Cluster', Used}, stopping) > 0 end),
    paxos_kv_fake:await(fun() -> used(Peers) =:= {Other, Used} end).

%% A node that starts registers many names at once. The store is asked for some at a time, so that
%% each answer comes soon.
t_concurrent_registrations_are_limited(Peers) ->
    {Used, _} = used(Peers),
    Store = whereis(?MODULE),
    Self = self(),
    true = erlang:suspend_process(Store),
    Named = [spawn(fun() ->
        Self ! paxos_kv_names:register({many, N}, self(), 50000),
        receive stop -> ok end
    end) || N <- lists:seq(1, 1000)],
    Asked = fun() -> erpc:call(Used, fun() -> element(2, process_info(whereis('PaxosKV.Proposer'), message_queue_len)) end) end,
    paxos_kv_fake:await(fun() ->
        Asked() > 100 andalso lists:all(fun waits/1, Named) andalso
            lists:all(fun waits/1, [Pid || {_, Pid, _, _} <- supervisor:which_children(paxos_kv_registrations)])
    end),
    ?assert(Asked() < 250),
    true = erlang:resume_process(Store),
    ?assertEqual([ok], lists:usort([next() || _ <- Named])),
    [Pid ! stop || Pid <- Named].

waits(Pid) -> process_info(Pid, status) =:= {status, waiting}.

%% The node that was used ends: the next call goes to the other.
t_calls_fail_over_when_node_stops(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:leave(peer(Used, Peers)),
    ?assertEqual({ok, [Other]}, paxos_kv:nodes()),
    ?assertEqual({Other, Used}, used(Peers)).

%% So it does when only the store on it ends, or a part of it.
t_calls_fail_over_when_store_stops(Peers) ->
    {Used, Other} = used(Peers),
    kill(Used, 'PaxosKV.Proposer'),
    ?assertEqual({ok, v}, paxos_kv:put(k, v)),
    ?assertEqual({Other, Used}, used(Peers)),
    %% Where the last attempt has no answer in time, that is indeterminate.
    paxos_kv_fake:await(fun() -> paxos_kv:put(k, v, [{at, Used}], 100) =:= {error, no_node} end).

%% A commit moves to another node only while no server can have received it.
t_commit_fails_over_only_if_unsent(Peers) ->
    {Used, Other} = used(Peers),
    [kill(Node, 'PaxosKV.Proposer') || Node <- [Used, Other]],
    Second = erpc:call(Other, paxos_kv_fake, start, ['PaxosKV.Proposer', [{reply, ok}, silent]]),
    ?assertEqual(ok, paxos_kv:commit([{set, k, 1}], [{timeout, 30000}])),

    First = erpc:call(Used, paxos_kv_fake, start, ['PaxosKV.Proposer', [{reply, ok}]]),
    Test = self(),
    spawn_link(fun() -> Test ! paxos_kv:commit([{set, k, 2}], [{timeout, 30000}]) end),
    paxos_kv_fake:await(fun() -> length(paxos_kv_fake:asked(Second)) =:= 2 end),
    paxos_kv_fake:leave(peer(Other, Peers)),
    ?assertEqual({error, indeterminate}, next()),
    ?assertEqual([], paxos_kv_fake:asked(First)).

%% The node has reached its quorum in another cluster, without a restart.
t_node_is_identified_again_at_its_quorum(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:leave(peer(Other, Peers)),
    ok = paxos_kv:subscribe(),
    ?assertEqual(quorum_reached, next()),
    paxos_kv_fake:play({'PaxosKV.Cluster', Used}, {quorum, false}),
    ?assertEqual(quorum_lost, next()),
    paxos_kv_fake:play({'PaxosKV.Cluster', Used}, {id, "another"}),
    paxos_kv_fake:play({'PaxosKV.Cluster', Used}, {quorum, true}),
    paxos_kv_fake:await(fun() -> paxos_kv:ping([{no_quorum, return}]) =:= pang end),
    ?assertEqual(nothing, receive Any -> Any after 0 -> nothing end).

%% The program configures its nodes after the client has found another cluster.
t_later_configuration_replaces_the_cluster(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:play({'PaxosKV.Cluster', Other}, {id, "another"}),
    ok = application:set_env(paxos_kv, nodes, [Other]),
    try
        paxos_kv_fake:await(fun() -> used(Peers) =:= {Other, Used} end)
    after
        application:set_env(paxos_kv, nodes, [])
    end.

%% A node that has no quorum is left for one that has.
t_quorum_is_preferred(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:play({'PaxosKV.Cluster', Used}, {quorum, false}),
    paxos_kv_fake:await(fun() -> used(Peers) =:= {Other, Used} end),
    ?assertEqual({ok, true}, paxos_kv:quorum()).

%% A search avoids the lost node, unless only that node has a quorum.
t_search_prefers_quorum_then_another_node([{_, Lost}, {_, Other}]) ->
    Search = fun() -> erpc:call(node(), paxos_kv_search, search, [Lost], 30000) end,
    paxos_kv_fake:await(fun() -> Search() =:= {found, Other, true} end),
    paxos_kv_fake:play({'PaxosKV.Cluster', Other}, {quorum, false}),
    paxos_kv_fake:await(fun() -> Search() =:= {found, Lost, true} end),
    paxos_kv_fake:play({'PaxosKV.Cluster', Lost}, {quorum, false}),
    paxos_kv_fake:await(fun() -> Search() =:= {found, Other, false} end).

%% The client connects again to a store node that it does not use.
t_disconnected_store_node_is_connected_again(Peers) ->
    {Used, Other} = used(Peers),
    paxos_kv_fake:play({'PaxosKV.Cluster', Used}, {nodes, [Used, Other]}),
    true = erlang:disconnect_node(Other),
    paxos_kv_fake:await(fun() -> lists:member(Other, nodes(connected)) end).

%% Where no node has a quorum, one is queried anyway.
t_node_without_quorum_is_last_resort(Peers) ->
    [paxos_kv_fake:play({'PaxosKV.Cluster', Node}, {quorum, false}) || {_, Node} <- Peers],
    paxos_kv_fake:await(fun() -> paxos_kv:quorum() =:= {ok, false} end),
    ?assertEqual({error, no_quorum}, paxos_kv:wait_for_quorum(200)),
    ?assertNot(paxos_kv:has_quorum()),
    [paxos_kv_fake:play({'PaxosKV.Cluster', Node}, {quorum, true}) || {_, Node} <- Peers],
    ?assertEqual(ok, paxos_kv:wait_for_quorum()).

%% Nobody is left: errors, in time, for each way to ask.
t_calls_fail_in_time_without_nodes(Peers) ->
    {_, _} = used(Peers),
    [paxos_kv_fake:leave(Peer) || {Peer, _} <- Peers],
    paxos_kv_fake:await(fun() -> paxos_kv:ping([{no_quorum, return}]) =:= pang end),
    Began = erlang:monotonic_time(millisecond),
    ?assertEqual({error, no_node}, paxos_kv:put(k, v, [], 300)),
    ?assert(erlang:monotonic_time(millisecond) - Began >= 300),
    ?assertEqual({error, no_node}, paxos_kv:get(k, [{no_quorum, return}], infinity)),
    ?assertEqual({error, no_node}, paxos_kv:get(k, [{no_quorum, fail}], infinity)),
    ?assertEqual(pang, paxos_kv:ping([{no_quorum, return}])),
    ?assertEqual({error, no_node}, paxos_kv:wait_for_quorum(100)),
    ?assertNot(paxos_kv:has_quorum()),
    ?assertEqual({error, no_node}, paxos_kv_names:register(name, self(), 100)),
    ?assertExit({paxos_kv, no_node}, paxos_kv_names:send(name, hello)).

%% There are telemetry events for calls, for the quorum, and for singletons.
t_telemetry_events_are_emitted(Peers) ->
    Self = self(),
    [ok = telemetry:attach(?MODULE, [paxos_kv | Event], fun(E, M, D, To) -> To ! {E, M, D} end, Self)
        || Event <- [[call, stop], [quorum], [singleton, start], [singleton, stop]]],
    Told = fun(Event) -> receive {[paxos_kv | Event], M, D} -> {M, D} after 10000 -> nothing end end,
    {ok, v} = paxos_kv:put(k, v),
    ?assertMatch({#{duration := D}, #{request := put, result := ok}} when D > 0, Told([call, stop])),
    {error, not_found} = paxos_kv:get(none),
    ?assertMatch({_, #{request := get, result := not_found}}, Told([call, stop])),
    {ok, _} = paxos_kv:nodes(),
    ?assertMatch({_, #{request := nodes}}, Told([call, stop])),
    {ok, Single} = paxos_kv_singleton:start_link(single, #{id => it, start => {gen_event, start_link, []}}),
    ?assertMatch({_, #{name := single, rev := _}}, Told([singleton, start])),
    ok = gen_server:stop(Single),
    ?assertMatch({_, #{name := single, reason := normal}}, Told([singleton, stop])),
    [paxos_kv_fake:play({'PaxosKV.Cluster', Node}, {quorum, false}) || {_, Node} <- Peers],
    receive {[paxos_kv, quorum], _, #{reached := false}} -> ok end.

%% A singleton that is lost ends before its next turn, even if it does not want to.
t_lost_singleton_stops_before_restart(_) ->
    Self = self(),
    Deaf = fun(Rev) -> #{id => it, start => {?MODULE, start_deaf, [Self, Rev]}} end,
    {ok, Keeper} = paxos_kv_singleton:start_link(single, Deaf),
    {First, Rev} = next(),
    Ref = monitor(process, First),
    ?assertEqual(First, paxos_kv_singleton:whereis_name(single)),
    ok = paxos_kv_fake:play(whereis(?MODULE), {lose, {paxos_kv_singleton, single}, []}),
    ?assertEqual({'DOWN', Ref, process, First, killed}, next()),
    {Second, Higher} = next(),
    ?assert(Higher > Rev),
    paxos_kv_fake:await(fun() -> paxos_kv_singleton:whereis_name(single) =:= Second end),
    true = unlink(Keeper),
    exit(Second, kill), % a crash frees the key, and the keeper backs off
    {Third, Highest} = receive {Pid, _} = Started when is_pid(Pid) -> Started end,
    ?assert(Highest > Higher),
    exit(Third, kill), % it ignores the signal of a stop
    ok = gen_server:stop(Keeper).

%% A singleton that does not start leaves its turn to others, and says why.
t_failed_singleton_start_frees_the_key(_) ->
    Self = self(),
    ok = telemetry:attach(?MODULE, [paxos_kv, singleton, start_failed], fun(_, _, D, To) -> To ! D end, Self),
    [begin
        {ok, Keeper} = paxos_kv_singleton:start_link(Name, Child),
        receive #{name := Name, reason := Why} -> ?assertEqual(Name, if is_tuple(Why) -> element(1, Why); true -> Why end) end,
        paxos_kv_fake:await(fun() -> paxos_kv:get({paxos_kv_singleton, Name}) =:= {error, not_found} end),
        ok = gen_server:stop(Keeper)
    end || {Child, Name} <- [
        {#{id => it, start => {?MODULE, refuse, []}}, refused},
        {fun(_) -> error(no_child) end, no_child},
        {#{id => it}, missing_start}
    ]],
    ok = telemetry:attach(?MODULE, [paxos_kv, singleton, start_failed], fun(_, _, _, _) -> ok end, none).

%% While the process starts, a call by its name fails because of the time that it takes, and not
%% because there were no such process.
t_lookup_of_starting_singleton_times_out(_) ->
    {ok, Keeper} = paxos_kv_singleton:start_link(single, #{id => it, start => {?MODULE, hang, [self()]}}),
    true = unlink(Keeper),
    {hangs, Starting} = next(),
    ?assertExit({{paxos_kv, timeout}, _}, gen_server:call({via, paxos_kv_singleton, single}, x)),
    Stopped = erpc:send_request(node(), gen_server, stop, [Keeper]),
    paxos_kv_fake:await(fun() -> process_info(Starting, message_queue_len) =:= {message_queue_len, 1} end),
    Starting ! refuse,
    ok = erpc:receive_response(Stopped).

refuse() -> {error, refused}.

hang(To) ->
    To ! {hangs, self()},
    receive refuse -> refuse() end.

%% A process that takes no notice of exits.
start_deaf(To, Rev) ->
    {ok, spawn_link(fun() ->
        process_flag(trap_exit, true),
        To ! {self(), Rev},
        (fun Loop() -> receive _ -> Loop() end end)()
    end)}.

%% A call waits for a node that comes later.
t_call_waits_for_a_late_node(Peers) ->
    {Used, _} = used(Peers),
    [paxos_kv_fake:leave(Peer) || {Peer, _} <- Peers],
    paxos_kv_fake:await(fun() -> paxos_kv:ping([{no_quorum, return}]) =:= pang end),
    Self = self(),
    spawn_link(fun() -> Self ! paxos_kv:put(k, v, [], infinity) end),
    spawn_link(fun() -> Self ! paxos_kv:put(k, v, [], 30000) end),
    paxos_kv_fake:await(fun() -> length(element(7, sys:get_state(paxos_kv_finder))) =:= 2 end),
    {Peer, _} = paxos_kv_fake:join(peer(Used, Peers), whereis(?MODULE)),
    ?assertEqual({ok, v}, next()),
    ?assertEqual({ok, v}, next()),
    paxos_kv_fake:leave(Peer).

%% The nodes of the configuration are connected to, and all that those know.
t_configured_nodes_and_their_peers_are_connected(Peers) ->
    [{_, A}, {_, B}] = Peers,
    paxos_kv_fake:play({'PaxosKV.Cluster', A}, {nodes, [A, B, 'nobody@127.0.0.1']}),
    ok = application:stop(paxos_kv),
    [erlang:disconnect_node(N) || N <- [A, B]],
    paxos_kv_fake:await(fun() -> nodes(connected) =:= [] end),
    application:set_env(paxos_kv, nodes, [node(), A]),
    try
        {ok, _} = application:ensure_all_started(paxos_kv),
        ?assertEqual({ok, A}, paxos_kv_finder:find(undefined, retry, 5000)),
        %% The finder waits for the others, but not for long.
        paxos_kv_fake:await(fun() -> lists:sort(nodes(connected)) =:= lists:sort([A, B]) end)
    after
        application:set_env(paxos_kv, nodes, [])
    end.

%% Subscribers are told the present state, and each change, whatever node it is
%% that tells.
t_subscribers_get_quorum_state_and_changes(Peers) ->
    ok = paxos_kv:subscribe(),
    ?assertEqual(quorum_reached, next()),
    ok = paxos_kv:subscribe(self()),
    ?assertEqual(quorum_reached, next()),
    {Used, Left} = used(Peers),
    paxos_kv_fake:leave(peer(Used, Peers)),
    paxos_kv_fake:await(fun() -> used(Peers) =:= {Left, Used} end),
    paxos_kv_fake:play({'PaxosKV.Cluster', Left}, {quorum, false}),
    ?assertEqual(quorum_lost, next()),
    paxos_kv_fake:leave(peer(Left, Peers)),
    {Peer, _} = paxos_kv_fake:join(peer(Used, Peers), whereis(?MODULE)),
    ?assertEqual(quorum_reached, next()),
    ok = paxos_kv:unsubscribe(),
    ok = paxos_kv:unsubscribe(),
    paxos_kv_fake:leave(Peer),
    paxos_kv_fake:await(fun() -> paxos_kv:ping([{no_quorum, return}]) =:= pang end),
    ?assertEqual(nothing, receive Any -> Any after 0 -> nothing end).

%% A subscriber that ends is forgotten.
t_exited_subscriber_is_removed(_) ->
    Pid = spawn(fun() -> paxos_kv:subscribe(), receive quorum_reached -> ok end end),
    paxos_kv_fake:await(fun() -> not is_process_alive(Pid) end),
    paxos_kv_fake:await(fun() -> element(8, sys:get_state(paxos_kv_finder)) =:= #{} end).

%% The finder is started again, and finds again.
t_restarted_finder_finds_a_node(Peers) ->
    {_, _} = used(Peers),
    Finder = whereis(paxos_kv_finder),
    exit(Finder, kill),
    ?assertEqual({ok, v}, paxos_kv:put(k, v)),
    paxos_kv_fake:await(fun() -> not lists:member(whereis(paxos_kv_finder), [undefined, Finder]) end),
    ok = gen_server:stop(paxos_kv_finder),
    ?assertEqual({ok, v}, paxos_kv:get(k)).

%% What it does not know does it no harm.
t_unknown_messages_are_ignored(Peers) ->
    {Used, _} = used(Peers),
    Finder = whereis(paxos_kv_finder),
    ?assertEqual({error, bad_request}, gen_server:call(paxos_kv_finder, noise)),
    ok = gen_server:cast(paxos_kv_finder, noise),
    Finder ! noise,
    Finder ! {self(), {found, node(), false}},
    ok = paxos_kv_names:register(name, self()),
    {ok, {_, Registration}} = paxos_kv:get(paxos_kv_names:key(name)),
    ?assertEqual({error, bad_request}, gen_server:call(Registration, noise)),
    ok = gen_server:cast(Registration, noise),
    Registration ! noise,
    ?assert(is_process_alive(Registration)),
    ok = paxos_kv_sup:stop(Registration, shutdown, 1000),
    ok = paxos_kv_sup:stop(Registration, shutdown, 1000),
    ?assertMatch({Used, _}, used(Peers)),
    ?assertEqual(Finder, whereis(paxos_kv_finder)).

%% Names, as gen_server and others use them.
holder() -> spawn(fun Loop() -> receive stop -> ok; {From, Text} -> From ! {heard, self(), Text}, Loop() end end).

t_names_are_registered_and_resolved(_) ->
    {A, B} = {holder(), holder()},
    ?assertEqual(undefined, paxos_kv_names:whereis_name(name)),
    ?assertEqual(yes, paxos_kv_names:register_name(name, A)),
    ?assertEqual(no, paxos_kv_names:register_name(name, B)),
    ?assertEqual(no, paxos_kv_names:register_name(name, A)),
    ?assertEqual({error, {taken, A}}, paxos_kv_names:register(name, B)),
    ?assertEqual(A, paxos_kv_names:whereis_name(name)),
    ?assertEqual(A, paxos_kv_names:send(name, {self(), hello})),
    ?assertEqual({heard, A, hello}, next()),
    ?assertEqual(ok, paxos_kv_names:unregister_name(name)),
    ?assertEqual(undefined, paxos_kv_names:whereis_name(name)),
    ?assertEqual(ok, paxos_kv_names:unregister_name(name)),
    ?assert(is_process_alive(A)),
    ?assertEqual(yes, paxos_kv_names:register_name(name, B)),
    %% B ends, and A may have the name at once.
    B ! stop,
    paxos_kv_fake:await(fun() -> not is_process_alive(B) end),
    ?assertEqual(undefined, paxos_kv_names:whereis_name(name)),
    ?assertEqual(yes, paxos_kv_names:register_name(name, A)),
    A ! stop,
    paxos_kv_fake:await(fun() -> supervisor:count_children(paxos_kv_registrations) =:=
        [{specs, 1}, {active, 0}, {supervisors, 0}, {workers, 0}] end).

%% The registration decides whether the name is free, and returns its holder. Starts look their
%% names up first only while they find them taken.
t_start_under_a_name_is_one_request(_) ->
    Name = {via, paxos_kv_names, name},
    Store = whereis(?MODULE),
    Self = self(),
    Report = fun(State, {in, {'$gen_call', _, {from, _, Request}}}, _) ->
                     Self ! {request, element(1, Request)},
                     State;
                (State, _, _) ->
                     State
             end,
    ok = sys:install(Store, {Report, none}),
    {ok, Pid} = gen_event:start(Name),
    ?assertEqual({error, {already_started, Pid}}, gen_event:start_link(Name)),
    ?assertEqual([register, register], [Kind || Kind <- requests(Store), Kind =/= ballot_clock]),
    ?assertEqual({error, {already_started, Pid}}, gen_event:start(Name)),
    ?assertEqual([get], requests(Store)),
    {ok, Second} = gen_event:start({via, paxos_kv_names, second}),
    {ok, Third} = gen_event:start({via, paxos_kv_names, third}),
    ?assertEqual([get, register, register], [Kind || Kind <- requests(Store), Kind =/= ballot_clock]),
    ?assertEqual(Pid, paxos_kv_names:whereis_name(name)),
    lists:foreach(fun gen_event:stop/1, [Pid, Second, Third]).

%% The process that finds the name taken exits. On OTP 25, gen leaves its exit signal to the caller.
t_start_under_a_taken_name_sends_no_exit(_) ->
    Name = {via, paxos_kv_names, name},
    {ok, Pid} = gen_event:start(Name),
    Trapped = process_flag(trap_exit, true),
    {links, Before} = process_info(self(), links),
    ?assertEqual({error, {already_started, Pid}}, gen_event:start_link(Name)),
    {links, After} = process_info(self(), links),
    ?assertEqual([], After -- Before),
    ?assertEqual(none, receive {'EXIT', _, _} = Exit -> Exit after 0 -> none end),
    process_flag(trap_exit, Trapped),
    gen_event:stop(Pid).

requests(Store) ->
    _ = sys:get_state(Store), % its reports arrive before this reply
    receive {request, Kind} -> [Kind | requests(Store)] after 0 -> [] end.

%% A process that lives gets a lost name back.
t_lost_name_is_registered_again(_) ->
    A = holder(),
    ok = paxos_kv_names:register(name, A),
    [begin
        {ok, _, Rev} = paxos_kv:get(paxos_kv_names:key(name), [rev]),
        lose_name([]),
        paxos_kv_fake:await(fun() ->
            case paxos_kv:get(paxos_kv_names:key(name), [rev]) of
                {ok, {A, _}, Now} -> Now > Rev;
                {error, not_found} -> false
            end
        end)
    end || _ <- [1, 2]],
    ?assert(is_process_alive(A)),
    A ! stop,
    paxos_kv_fake:await(fun() -> paxos_kv_names:whereis_name(name) =:= undefined end).

%% Where another process has got the name the first one is ended, also one that takes no
%% notice of exits.
t_name_conflict_terminates_first_process(_) ->
    B = holder(),
    Deaf = spawn(fun() -> process_flag(trap_exit, true), receive stop -> ok end end),
    [begin
        Ref = monitor(process, A),
        ok = paxos_kv_names:register(name, A),
        lose_name([{B, B}]),
        ?assertEqual({'DOWN', Ref, process, A, Reason}, next()),
        ?assertEqual(B, paxos_kv_names:whereis_name(name)),
        lose_name([])
    end || {A, Reason} <- [{holder(), {name_conflict, name, B}}, {Deaf, killed}]],
    ?assert(is_process_alive(B)).

%% The key of the name is erased, and holds something else now, or nothing.
lose_name(Now) -> ok = paxos_kv_fake:play(whereis(?MODULE), {lose, paxos_kv_names:key(name), Now}).

%% A registration of which the store does not know what became of it is settled.
t_indeterminate_registration_is_resolved(_) ->
    {A, B} = {holder(), holder()},
    Indeterminate = {next, [{error, indeterminate}]},
    ok = paxos_kv_fake:play(whereis(?MODULE), Indeterminate),
    ?assertEqual(yes, paxos_kv_names:register_name(name, A)),
    ok = paxos_kv_fake:play(whereis(?MODULE), Indeterminate),
    ?assertEqual(no, paxos_kv_names:register_name(name, B)).

%% A key of the names that holds something else is no name.
t_foreign_value_is_not_a_name(_) ->
    {ok, _} = paxos_kv:put({paxos_kv_names, name}, strange),
    ?assertEqual(undefined, paxos_kv_names:whereis_name(name)),
    ?assertExit({paxos_kv, invalid_value}, paxos_kv_names:register_name(name, self())),
    ?assertEqual({error, invalid_value}, paxos_kv_names:unregister_name(name)).

told(Watch) -> receive {paxos_kv, Watch, Event} -> Event after 10000 -> nothing end.

%% What the store tells arrives, and nothing after unwatch.
t_watch_delivers_events_until_unwatch(_) ->
    {ok, One} = paxos_kv:watch(k),
    {ok, All} = paxos_kv:watch_all(#{timeout => 10000}),
    ?assertEqual({current, k}, told(One)),
    ?assertEqual(current, told(All)),
    paxos_kv_fake:play(whereis(?MODULE), {tell, {erased, k, none}}),
    ?assertEqual({erased, k, none}, told(One)),
    ?assertEqual({erased, k, none}, told(All)),
    paxos_kv_fake:play(whereis(?MODULE), {tell, {erased, k, none}}),
    ?assertEqual(ok, paxos_kv:unwatch(All)),
    ?assertEqual(ok, paxos_kv:unwatch(One)),
    ?assertEqual(ok, paxos_kv:unwatch(One)),
    ?assertEqual(nothing, receive Any -> Any after 0 -> nothing end).

%% When the node that tells goes, or the store on it, another tells.
t_watch_fails_over(Peers) ->
    {Used, Other} = used(Peers),
    {ok, One} = paxos_kv:watch(k),
    ?assertEqual({current, k}, told(One)),
    {ok, All} = paxos_kv:watch_all(),
    ?assertEqual(current, told(All)),
    kill(Used, 'PaxosKV.Learner'),
    ?assertEqual([{behind, k}, {missed, k}, {current, k}], [told(One), told(One), told(One)]),
    ?assertEqual([behind, missed, current], [told(All), told(All), told(All)]),
    ok = erpc:call(Used, ?MODULE, again, ['PaxosKV.Learner', whereis(?MODULE)]),
    paxos_kv_fake:leave(peer(Other, Peers)),
    ?assertEqual([{behind, k}, {missed, k}, {current, k}], [told(One), told(One), told(One)]),
    ok = application:stop(paxos_kv),
    ?assertEqual(closed, told(One)),
    {ok, _} = application:ensure_all_started(paxos_kv).

again(Name, Store) ->
    {ok, _} = gen_server:start({local, Name}, paxos_kv_fake, {relay, Store}, []),
    ok.

%% The watch of a process that has ended ends.
t_watch_stops_when_its_process_exits(_) ->
    Self = self(),
    {Pid, _} = spawn_monitor(fun() ->
        {ok, Watch} = paxos_kv:watch(k),
        Self ! {watch, Watch}
    end),
    Watch = receive {watch, W} -> W end,
    receive {'DOWN', _, process, Pid, _} -> ok end,
    paxos_kv_fake:await(fun() -> not is_process_alive(Watch) end),
    {ok, Mine} = paxos_kv:watch(k),
    {Other, Ref} = spawn_monitor(fun() -> ok = paxos_kv:unwatch(Mine) end),
    receive {'DOWN', Ref, process, Other, Why} -> ?assertEqual(normal, Why) end,
    ?assertNot(is_process_alive(Mine)).

%% The store monitors the relay, so a relay that outlives its watch would keep the subscription.
t_unwatch_stops_the_relay(_) ->
    {ok, Watch} = paxos_kv:watch(k),
    {_, #{relay := Relay}} = sys:get_state(Watch),
    ?assert(is_process_alive(Relay)),
    ok = paxos_kv:unwatch(Watch),
    paxos_kv_fake:await(fun() -> not is_process_alive(Relay) end).

%% A watch that finds no node can still be canceled.
t_unwatch_stops_a_failover(Peers) ->
    {ok, Watch} = paxos_kv:watch(k),
    ?assertEqual({current, k}, told(Watch)),
    [paxos_kv_fake:leave(Peer) || {Peer, _} <- Peers],
    ?assertEqual({behind, k}, told(Watch)),
    ok = paxos_kv:unwatch(Watch),
    ?assertNot(is_process_alive(Watch)),
    ok = paxos_kv:unwatch(self()). % it stops no other process

%% A killed lease leaves its row in the table, which must not affect later locks.
t_killed_lease_is_replaced(Peers) ->
    At = [{at, element(1, used(Peers))}],
    ok = paxos_kv:unlock(element(2, paxos_kv:lock(first, At))),
    %% The failover of an earlier test's watch may have started the lease on a learner.
    [Lease] = [Pid || {{{'PaxosKV.Proposer', _}, _}, Pid, _} <- ets:tab2list(paxos_kv_lease)],
    ok = paxos_kv_sup:stop(Lease, kill, 10000),
    {ok, Second} = paxos_kv:lock(second, At),
    ok = paxos_kv:unlock(Second).

t_lock_is_lost_when_the_application_stops(_) ->
    {ok, Lock, Rev} = paxos_kv:lock(k, [rev, {on_loss, notify}]),
    ok = application:stop(paxos_kv),
    ?assertEqual({paxos_kv, Lock, {lost, k, Rev, closed}}, next()),
    ?assertEqual({error, not_started}, paxos_kv:lock(k)),
    {ok, _} = application:ensure_all_started(paxos_kv).

%% A process remembers its locks to detect deadlocks, and forgets those that have exited.
t_unlocked_locks_are_forgotten(_) ->
    [ok = paxos_kv:unlock(element(2, paxos_kv:lock(Key))) || Key <- lists:seq(1, 50)],
    ?assert(map_size(element(2, paxos_kv_lock:context())) =< 8).

%% An owner is told what the store says, once; and of silence, in time.
t_holder_is_notified_of_loss_once(Peers) ->
    {ok, v, Rev} = paxos_kv:put(k, v, [rev]),
    {ok, One} = paxos_kv:lost(k, Rev),
    kill(element(1, used(Peers)), 'PaxosKV.Learner'), % another node vouches from now on
    paxos_kv_fake:await(fun() -> paxos_kv_fake:play(whereis(?MODULE), {tell, {missed, k}}) =:= 2 end),
    paxos_kv_fake:play(whereis(?MODULE), {tell, {lost, k, Rev, closed}}),
    paxos_kv_fake:await(fun() -> paxos_kv_fake:play(whereis(?MODULE), {tell, {missed, k}}) >= 3 end),
    paxos_kv_fake:play(whereis(?MODULE), {tell, {lost, k, Rev, erased}}),
    ?assertEqual({missed, k}, told(One)),
    ?assertEqual({lost, k, Rev, erased}, lost(One)),
    {ok, Two} = paxos_kv:lost(k, Rev, [{silence, 2000}]),
    lists:foreach(fun({Peer, _}) -> paxos_kv_fake:leave(Peer) end, Peers),
    ?assertEqual({lost, k, Rev, no_node}, lost(Two)),
    ?assertMatch({error, _}, paxos_kv:lost(k, Rev, [{timeout, 100}])),
    ?assertMatch({error, {bad_request, _}}, paxos_kv:lost(k, Rev, [{silence, soon}])),
    ?assertMatch({error, {bad_request, _}}, paxos_kv:watch(k, #{default => 1})),
    ?assertMatch({error, {bad_request, _}}, paxos_kv:watch_all([{timeout, soon}])),
    paxos_kv_fake:await(fun() ->
        case paxos_kv:watch(k, [{at, node()}, {timeout, 60}, {bucket, <<"none">>}]) of
            {error, unknown_bucket} -> true;
            {error, timeout} -> false % the word of it came too late
        end
    end).

%% A loss that the node sends before its reply is in the mailbox when lost/2 returns.
t_early_loss_arrives_before_lost_returns(_) ->
    {ok, v, Rev} = paxos_kv:put(k, v, [rev]),
    [begin
        {ok, Watch} = paxos_kv:lost(absent, Rev),
        ?assertEqual(erased, receive {paxos_kv, Watch, {lost, absent, Rev, Reason}} -> Reason after 0 -> late end)
     end || _ <- lists:seq(1, 50)].

lost(Watch) ->
    case told(Watch) of
        {missed, _} -> lost(Watch);
        Told -> Told
    end.

%% Calls end in time, whatever they are given instead of a process of the client.
t_calls_time_out_on_unresponsive_process(_) ->
    ?assertEqual({error, timeout}, paxos_kv:unlock(whereis(init), 100)),
    Watch = element(2, paxos_kv:watch(k)),
    true = erlang:suspend_process(Watch),
    ?assertEqual(ok, paxos_kv:unwatch(Watch)),
    [?assertError(function_clause, Call(no_pid)) || Call <- [
        fun paxos_kv:subscribe/1, fun(Pid) -> paxos_kv_names:register_name(name, Pid) end]],
    ?assertEqual(ok, paxos_kv:subscribe()).

%% Oversized input is refused at once, however long the caller would wait.
t_oversized_watch_is_refused(_) ->
    Huge = lists:duplicate(129, binary:copy(<<0>>, 1 bsl 20)),
    ?assertEqual({error, too_large}, paxos_kv:watch(Huge, [{timeout, infinity}])),
    ?assertEqual({error, too_large}, paxos_kv:lost(Huge, {1, <<"n">>, 1}, [{timeout, infinity}])),
    ?assertMatch({error, {bad_request, _}}, paxos_kv:lock(k, [{silence, 1 bsl 60}])).

t_once_error_after_unknown_put_is_indeterminate(_) ->
    Do = fun() -> paxos_kv_fake:play(?MODULE, {next, [{error, undecidable}, {error, unknown_bucket}]}) end,
    ?assertEqual({error, indeterminate}, paxos_kv:once(k, Do)).

t_once_error_after_loss_during_put_is_indeterminate(_) ->
    Self = self(),
    Busy = lists:duplicate(1000, {error, busy}),
    Do = fun() ->
        ok = paxos_kv_fake:play(?MODULE, {next, Busy}),
        Self ! computed
    end,
    spawn_link(fun() -> Self ! paxos_kv:once(k, Do, [{timeout, 2000}]) end),
    computed = next(),
    paxos_kv_fake:await(fun() -> paxos_kv_fake:play(?MODULE, replies_left) < length(Busy) end),
    ok = paxos_kv_fake:play(?MODULE, {lose, {once, k}, []}),
    ?assertEqual({error, indeterminate}, next()).

%% The paused node of the process has the request, and runs it when it resumes.
t_registration_on_paused_node_is_indeterminate([{_, Node} | _]) ->
    Pid = erpc:call(Node, erlang, whereis, [init]),
    OsPid = paxos_kv_fake:pause(Node),
    try
        Self = self(),
        spawn(fun() -> Self ! paxos_kv_names:register(name, Pid, 100) end),
        ?assertEqual({error, indeterminate}, next())
    after
        paxos_kv_fake:resume(OsPid)
    end.

%% A receive takes no longer timeout than 32 bits have, and a call does.
t_timeouts_above_32_bits_are_accepted(_) ->
    Long = 1 bsl 40,
    ?assertEqual({ok, v}, paxos_kv:put(k, v, [], Long)),
    ?assertEqual(ok, paxos_kv:wait_for_quorum(Long)),
    ?assertEqual(ok, paxos_kv_names:register(name, self(), Long)).

%% The nodes take nothing any more, not even what is sent to them: calls end in time, and an owner
%% learns that its key may be lost.
t_hung_nodes_cause_timeouts_and_loss_notice(Peers) ->
    ?assertEqual(ok, paxos_kv:wait_for_quorum()),
    {ok, v, Rev} = paxos_kv:put(k, v, [rev, {pid, self()}]),
    {ok, Watch} = paxos_kv:lost(k, Rev, [{silence, 2000}]),
    {ok, Lock} = paxos_kv:lock(l, [{silence, 2000}]),
    true = unlink(Lock),
    Ref = monitor(process, Lock),
    OsPids = [paxos_kv_fake:pause(Node) || {_, Node} <- Peers],
    try
        Big = binary:copy(<<0>>, 5000000),
        Self = self(),
        Puts = [spawn(fun() -> Self ! {self(), paxos_kv:put(I, Big, [{at, Node}], 300)} end) || I <- lists:seq(1, 5), {_, Node} <- Peers],
        [?assertMatch({Put, {error, _}}, receive {Put, _} = Answer -> Answer after 10000 -> {Put, hangs} end) || Put <- Puts],
        ?assertMatch({error, _}, paxos_kv:get(k, [], 300)),
        ?assertMatch({lost, k, Rev, no_node}, receive {paxos_kv, Watch, Lost} -> Lost after 10000 -> hangs end),
        ?assertMatch({lost, l, _, no_node}, receive {'DOWN', Ref, _, _, Reason} -> Reason after 10000 -> hangs end)
    after
        lists:foreach(fun paxos_kv_fake:resume/1, OsPids)
    end.

%% The client's code is reloaded and purged, which kills each process that runs the old version.
t_watches_survive_code_reload(_) ->
    {ok, Watch} = paxos_kv:watch_all(),
    Modules = [list_to_atom(filename:basename(File, ".beam"))
               || File <- filelib:wildcard(filename:join(filename:dirname(code:which(paxos_kv)), "paxos_kv*.beam"))],
    %% Each load and purge waits for all schedulers, which is slow on a busy machine. No process of
    %% this test runs the modules of entities, which are the majority.
    Loaded = [M || M <- Modules, erlang:module_loaded(M), not lists:prefix("paxos_kv_entity", atom_to_list(M))],
    ok = code:atomic_load(Loaded),
    lists:foreach(fun code:purge/1, Loaded),
    ?assertEqual({paxos_kv, Watch, current}, next()),
    paxos_kv_fake:await(fun() ->
        paxos_kv_fake:play(whereis(?MODULE), {tell, {erased, k, none}}),
        receive {paxos_kv, Watch, {erased, k, none}} -> true after 100 -> false end
    end),
    ?assertEqual({ok, v}, paxos_kv:put(k, v)).

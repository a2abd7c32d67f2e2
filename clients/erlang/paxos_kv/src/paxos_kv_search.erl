%% @private Searches for a store node, and listens to the selected one. Both run in a process of
%% their own, so that paxos_kv_finder never waits for another node. It selects only among the nodes
%% that paxos_kv_pin admits.
%%
%% A key that is tied to a local process stays live only while a quorum of members is connected to
%% this node, and store nodes do not dial clients. The search therefore also connects to every node
%% that the selected node is connected to.
-module(paxos_kv_search).

-behaviour(gen_server).

-export([start/2,
         search/1,
         connect/2,
         why_not_connected/1,
         speaks_tls/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-export_type([found/0]).

%% The selected node, or the reason why each known node is unavailable.
-type found() :: {found, node(), Quorum :: boolean()} | {none, [{node(), Why :: string()}]}.

-define(SERVICE, 'PaxosKV.Cluster').
%% The timeout of each step of a search, in milliseconds.
-define(STEP_TIMEOUT, 1000).
%% The interval between checks for unconnected store nodes, in milliseconds.
-define(CONNECT_INTERVAL, 2000).

-record(state, {
    finder :: pid(),
    node :: node(),
    quorum :: boolean(),
    %% How long the process waits for the next message, in milliseconds.
    timeout :: pos_integer()
}).

%% @doc Starts a linked process that sends {Pid, found()} after its search, and on each change of
%% that node's quorum. It exits normally when the next search is due, and abnormally when the node's
%% cluster service is down, the node refuses requests because it is stopping, or the client may not
%% use the node any longer.
-spec start(node() | undefined, Backoff :: pos_integer()) -> pid().
start(Lost, Backoff) ->
    Arguments = [{self(), Lost, Backoff}],
    paxos_kv_spawn:await(fun() -> proc_lib:spawn_link(?MODULE, init, Arguments) end).

%% Waits for a quorum for Backoff milliseconds, and then listens as long as it lasts. The node
%% monitors this process.
-spec init({pid(), node() | undefined, pos_integer()}) -> no_return().
init({Finder, Lost, Backoff}) ->
    ok = net_kernel:monitor_nodes(true, [{node_type, all}]),
    Found = search(Lost),
    ok = net_kernel:monitor_nodes(false, [{node_type, all}]),
    case Found of
        {found, Node, Quorum} ->
            exit_if_disconnected(Node),
            Finder ! {self(), Found},
            _ = erlang:monitor(process, {?SERVICE, Node}),
            _ = [erlang:send({?SERVICE, Node}, {'$gen_cast', {Request, self()}},
                             [noconnect, nosuspend])
                 || Request <- [notify_stop, subscribe]],
            S = #state{finder = Finder, node = Node, quorum = Quorum, timeout = Backoff},
            gen_server:enter_loop(?MODULE, [], S, Backoff);
        {none, _} ->
            Finder ! {self(), Found},
            timer:sleep(Backoff),
            exit(normal)
    end.

%% A node that has disconnected since its reply may have returned in another cluster.
exit_if_disconnected(Node) ->
    receive
        {nodedown, Node, _} ->
            exit({shutdown, noconnection})
    after 0 ->
        ok
    end.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}, timeout()}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S, S#state.timeout}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}, timeout()}.
handle_cast(_, S) ->
    listen(S).

-spec handle_info(term(), #state{}) -> {noreply, #state{}, timeout()} | {stop, term(), #state{}}.
handle_info(quorum_reached, #state{quorum = true} = S) ->
    listen(S#state{timeout = ?CONNECT_INTERVAL});
%% The node may have reached its quorum in its first cluster, or in a new one.
handle_info(quorum_reached, #state{finder = Finder, node = Node} = S) ->
    Identified = [paxos_kv_pin:identify(Node, ?STEP_TIMEOUT)],
    case paxos_kv_pin:admit([{Node, true, Identity} || {ok, Identity} <- Identified]) of
        {[_], _} ->
            Finder ! {self(), {found, Node, true}},
            listen(S#state{quorum = true, timeout = ?CONNECT_INTERVAL});
        {[], _} ->
            {stop, {shutdown, not_admitted}, S}
    end;
handle_info(quorum_lost, #state{finder = Finder, node = Node, quorum = true} = S) ->
    Finder ! {self(), {found, Node, false}},
    {stop, normal, S};
%% A node that was selected without a quorum is the best one, even if it is stopping.
handle_info(stopping, #state{quorum = true} = S) ->
    {stop, {shutdown, stopping}, S};
handle_info({'DOWN', _, process, {?SERVICE, Node}, Reason}, #state{node = Node} = S) ->
    {stop, {shutdown, Reason}, S};
handle_info(timeout, #state{node = Node} = S) ->
    %% A separate process, so that notifications are not delayed.
    _ = paxos_kv_spawn:attempt(fun() -> spawn(fun() -> connect_to_peers(Node) end) end),
    case {paxos_kv_pin:is_outdated(), S#state.quorum} of
        {true, _} ->
            {stop, {shutdown, not_admitted}, S};
        {false, true} ->
            listen(S#state{timeout = ?CONNECT_INTERVAL});
        {false, false} ->
            {stop, normal, S}
    end;
handle_info(_, S) ->
    listen(S).

listen(S) ->
    {noreply, S, S#state.timeout}.

%% @doc Selects a node of the client's cluster that has a quorum, or else any that replies. Lost,
%% the node to replace, is selected only if no other node is as good.
-spec search(node() | undefined) -> found().
search(Lost) ->
    Outcomes = request_each(fun inspect/1, paxos_kv_pin:seeds() ++ nodes(connected), Lost),
    {Admitted, Refused} =
        paxos_kv_pin:admit([{Node, Quorum, Identity}
                            || {Node, {store, Quorum, Identity}} <- Outcomes]),
    case [{Quorum, Node =/= Lost, Node} || {Node, Quorum} <- Admitted] of
        [] ->
            Failed = [{Node, reason(Outcome)}
                      || {Node, Outcome} <- Outcomes, not lists:keymember(Node, 1, Refused)],
            {none, lists:sort(Refused ++ Failed)};
        Ranked ->
            {Quorum, _, Best} = lists:max(Ranked),
            _ = connect_to_peers(Best),
            {found, Best, Quorum}
    end.

reason({failed, Why}) ->
    Why;
reason(_) ->
    "does not reply".

%% Requests the quorum before the identity, so that a node with a quorum has a cluster. The quorum
%% in its report would not show that it is stopping.
inspect(Node) ->
    case request(Node, quorum) of
        {reply, Quorum} when is_boolean(Quorum) ->
            case paxos_kv_pin:identify(Node, ?STEP_TIMEOUT) of
                {ok, Identity} ->
                    {store, Quorum, Identity};
                unknown ->
                    unknown
            end;
        Outcome ->
            Outcome
    end.

%% Connects to every node that Node is connected to, and waits briefly for each to reply to a ping.
-spec connect_to_peers(node()) -> [{node(), Outcome :: term()}].
connect_to_peers(Node) ->
    case paxos_kv_call:request({?SERVICE, Node}, nodes, ?STEP_TIMEOUT) of
        {reply, Nodes} when is_list(Nodes) ->
            request_each(fun(Peer) -> request(Peer, ping) end, Nodes -- nodes(connected),
                         undefined);
        _ ->
            []
    end.

%% @doc Connects to Node, and returns whether that succeeded within Timeout.
-spec connect(node(), timeout()) -> boolean().
connect(Node, Timeout) ->
    try
        paxos_kv_call:is_connected(Node) orelse
            erpc:call(node(), net_kernel, connect_node, [Node], Timeout) =:= true
    catch
        _:_ ->
            false
    end.

%% Calls Request for all nodes at once, and returns their outcomes. It stops waiting as soon as a
%% node of the client's cluster, other than Lost, reports a quorum.
request_each(Request, Nodes, Lost) ->
    Pending =
        maps:from_list(
          [{Ref, Node}
           || Node <- lists:usort(Nodes),
              Node =/= node(),
              {_, Ref} <- [start_request(Node, Request)]]),
    collect(Pending, Lost, paxos_kv_retry:deadline(?STEP_TIMEOUT)).

start_request(Node, Request) ->
    paxos_kv_spawn:await(fun() -> spawn_monitor(fun() -> exit(Request(Node)) end) end).

request(Node, Request) ->
    Connected = connect(Node, infinity),
    case paxos_kv_call:request({?SERVICE, Node}, Request, ?STEP_TIMEOUT) of
        noproc ->
            {failed, "is connected but does not run the store"};
        unsent when Connected ->
            {failed, "has a connection that is overloaded or has just closed"};
        unsent ->
            {failed, why_not_connected(Node)};
        Outcome ->
            Outcome
    end.

collect(Pending, _, _) when map_size(Pending) =:= 0 ->
    [];
collect(Pending, Lost, Deadline) ->
    receive
        {'DOWN', Ref, process, _, Outcome} when is_map_key(Ref, Pending) ->
            {Node, Others} = maps:take(Ref, Pending),
            case Node =/= Lost andalso has_own_quorum(Node, Outcome) of
                true ->
                    [{Node, Outcome}];
                false ->
                    [{Node, Outcome} | collect(Others, Lost, Deadline)]
            end
    after paxos_kv_retry:left(Deadline) ->
        [{Node, unknown} || Node <- maps:values(Pending)]
    end.

has_own_quorum(Node, {store, true, Identity}) ->
    paxos_kv_pin:is_own(Node, Identity);
has_own_quorum(_, _) ->
    false.

%% @doc Returns the likely reason why this node cannot connect to Node, as a predicate of Node.
-spec why_not_connected(node()) -> string().
why_not_connected(Node) ->
    Domain = maps:get(name_domain, net_kernel:get_state(), none),
    case string:split(atom_to_list(Node), "@") of
        [_] ->
            "is not a valid node name: use name@host";
        [Name, Host] ->
            case {Domain, lists:member($., Host), lists:member($:, Host), address_family()} of
                {_, _, true, inet} ->
                    "has an IPv6 address: start this node with -proto_dist inet6_tcp";
                {shortnames, true, _, _} ->
                    "has a long name: start this node with -name, not -sname";
                {longnames, false, false, _} ->
                    "has a short name: start this node with -sname, not -name";
                {_, _, _, Family} ->
                    why_refused(Name, Host, Family)
            end
    end.

%% Returns the address family that the distribution of this node uses.
address_family() ->
    case init:get_argument(proto_dist) of
        {ok, [["inet6" ++ _ | _] | _]} ->
            inet6;
        _ ->
            inet
    end.

why_refused(Name, Host, Family) ->
    case inet:getaddr(Host, Family, ?STEP_TIMEOUT) of
        {ok, Address} ->
            why_refused_at(Name, Address);
        {error, _} when Family =:= inet6 ->
            "has a host without an IPv6 address, but this node uses only IPv6 (-proto_dist)";
        {error, _} ->
            "has a host that does not resolve to an IPv4 address"
    end.

why_refused_at(Name, Address) ->
    case {net_kernel:epmd_module(), init:get_argument(erl_epmd_port)} of
        {erl_epmd, {ok, [[Port]]}} when Port =/= "0" ->
            "does not accept this node on port " ++ Port ++ ", the only port that -erl_epmd_port "
            "lets it dial: run the store node on that port at an address of its own, with "
            "the same cookie, or remove the flag";
        {erl_epmd, _} ->
            why_refused_by_epmd(Name, Address);
        {Module, _} ->
            "is not reachable through " ++ atom_to_list(Module) ++ " (-epmd_module): check the "
            "port that the module returns for it, and the cookie"
    end.

why_refused_by_epmd(Name, Address) ->
    case erl_epmd:port_please(Name, Address, ?STEP_TIMEOUT) of
        {port, Port, _} ->
            refusal(speaks_tls(Address, Port), init:get_argument(proto_dist));
        _ ->
            "is not running, or EPMD on its host is unreachable"
    end.

refusal(true, error) ->
    "uses TLS, and this node does not: start it with -proto_dist inet_tls and certificates";
refusal(true, {ok, [["inet" ++ Kind] | _]}) when Kind =:= "_tcp"; Kind =:= "6_tcp" ->
    "uses TLS, and this node does not: start it with -proto_dist inet_tls or inet6_tls, "
    "and certificates";
refusal(true, _) ->
    "rejects the connection: check that this node enables TLS 1.3 ({versions, ['tlsv1.3']}), "
    "that each node trusts the certificate of the other, and that both have the same cookie";
refusal(false, {ok, [["inet" ++ Kind] | _]}) when Kind =:= "_tls"; Kind =:= "6_tls" ->
    "does not use TLS, but this node does: enable TLS on both nodes or on neither";
refusal(_, _) ->
    "rejects the connection: check that both nodes have the same cookie".

%% A minimal TLS ClientHello (RFC 5246, 7.4.1.2). A node without TLS reads it as the start of a long
%% name message, and waits for the rest.
-define(CLIENT_HELLO, <<22,3,1,45:16, 1,41:24, 3,3, 0:256, 0, 2:16,16#C0,16#2F, 1,0>>).

%% @private Returns whether the server at a port replies with TLS.
-spec speaks_tls(inet:hostname() | inet:ip_address(), inet:port_number()) -> boolean().
speaks_tls(Host, Port) ->
    case gen_tcp:connect(Host, Port, [binary, {active, false}], ?STEP_TIMEOUT) of
        {ok, Socket} ->
            ok = gen_tcp:send(Socket, ?CLIENT_HELLO),
            Answer = gen_tcp:recv(Socket, 2, ?STEP_TIMEOUT div 4),
            ok = gen_tcp:close(Socket),
            lists:member(Answer, [{ok, <<21, 3>>}, {ok, <<22, 3>>}]); % an alert, or a handshake
        {error, _} ->
            false
    end.

%% @private Searches for a store node. A search is a process whose exit reason is the result.
%%
%% A key that is tied to a local process stays live only while a quorum of members is connected to
%% this node, and store nodes do not dial clients. The search therefore also connects to every node
%% that the selected node is connected to.
-module(paxos_kv_search).

-export([start/1, configured/0, connect_to_peers/1, connect/2, speaks_tls/2]).

-export_type([found/0]).

%% The selected node, or the reason why each known node is unavailable.
-type found() :: {found, node(), Quorum :: boolean()} | {none, [{node(), Why :: string()}]}.

-define(SERVICE, 'PaxosKV.Cluster').
%% The timeout of each step of a search, in milliseconds.
-define(STEP_TIMEOUT, 1000).

%% @doc Starts a search. Lost is the node to replace, if any.
-spec start(node() | undefined) -> {pid(), reference()}.
start(Lost) -> spawn_monitor(fun() -> exit(search(Lost)) end).

search(Lost) ->
    case select_node(request_each(quorum, configured() ++ nodes(connected)), Lost, {none, []}, step_deadline()) of
        {found, Node, _} = Found ->
            connect_to_peers(Node),
            Found;
        {none, Reasons} -> {none, lists:sort(Reasons)}
    end.

%% @doc Returns the nodes in the application environment, which may be a list or a single node.
-spec configured() -> [node()].
configured() ->
    {ok, Nodes} = application:get_env(paxos_kv, nodes),
    lists:flatten([Nodes]).

%% @doc Connects to every node that Node is connected to, and waits briefly for each to reply to a
%% ping.
-spec connect_to_peers(node()) -> ok.
connect_to_peers(Node) ->
    case paxos_kv_call:request({?SERVICE, Node}, nodes, ?STEP_TIMEOUT) of
        {reply, Nodes} when is_list(Nodes) -> await_all(request_each(ping, Nodes -- nodes(connected)), step_deadline());
        _ -> ok
    end.

%% @doc Connects to Node, and returns whether that succeeded within Timeout.
-spec connect(node(), timeout()) -> boolean().
connect(Node, Timeout) ->
    connected(Node) orelse connect_within(Node, Timeout).

connect_within(Node, Timeout) ->
    {Pid, Ref} = spawn_monitor(fun() -> exit({connected, connect(Node)}) end),
    receive
        {'DOWN', Ref, process, Pid, Result} -> Result =:= {connected, true}
    after Timeout ->
        true = erlang:demonitor(Ref, [flush]),
        false
    end.

connect(Node) -> connected(Node) orelse net_kernel:connect_node(Node) =:= true.

connected(Node) -> Node =:= node() orelse lists:member(Node, nodes(connected)).

step_deadline() -> paxos_kv_retry:deadline(?STEP_TIMEOUT).

%% Spawns one process per node, which connects, sends Request and exits with the outcome.
request_each(Request, Nodes) ->
    maps:from_list([{Ref, Node} || Node <- lists:usort(Nodes), Node =/= node(),
        {_, Ref} <- [spawn_monitor(fun() -> exit(request(Node, Request)) end)]]).

request(Node, Request) ->
    Connected = connect(Node),
    case paxos_kv_call:request({?SERVICE, Node}, Request, ?STEP_TIMEOUT) of
        unsent when Connected -> {failed, "is connected but does not run the store"};
        unsent -> {failed, why_not_connected(Node)};
        Answer -> Answer
    end.

%% Selects the first node that has a quorum, or else any node that replies. Lost is selected only if
%% no other node is as good. If no node replies, it returns the reasons.
select_node(Pending, _, Best, _) when map_size(Pending) =:= 0 -> Best;
select_node(Pending, Lost, Best, Deadline) ->
    receive
        {'DOWN', Ref, process, _, Answer} when is_map_key(Ref, Pending) ->
            {Node, Rest} = maps:take(Ref, Pending),
            case Answer of
                {reply, true} when Node =/= Lost -> {found, Node, true};
                {reply, Quorum} when is_boolean(Quorum) ->
                    select_node(Rest, Lost, better(Best, {found, Node, Quorum}, Lost), Deadline);
                {failed, Reason} -> select_node(Rest, Lost, add_failure(Best, Node, Reason), Deadline);
                _ -> select_node(Rest, Lost, add_failure(Best, Node, "does not reply"), Deadline)
            end
    after paxos_kv_retry:left(Deadline) ->
        maps:fold(fun(_, Node, Sofar) -> add_failure(Sofar, Node, "does not reply") end, Best, Pending)
    end.

better({none, _}, Found, _) -> Found;
better({found, Lost, false}, Found, Lost) -> Found;
better(Best, _, _) -> Best.

add_failure({none, Reasons}, Node, Reason) -> {none, [{Node, Reason} | Reasons]};
add_failure(Best, _, _) -> Best.

await_all(Pending, _) when map_size(Pending) =:= 0 -> ok;
await_all(Pending, Deadline) ->
    receive
        {'DOWN', Ref, process, _, _} when is_map_key(Ref, Pending) -> await_all(maps:remove(Ref, Pending), Deadline)
    after paxos_kv_retry:left(Deadline) -> ok
    end.

why_not_connected(Node) ->
    Domain = maps:get(name_domain, net_kernel:get_state(), none),
    case string:split(atom_to_list(Node), "@") of
        [_] -> "is not a valid node name: use name@host";
        [Name, Host] ->
            case {Domain, lists:member($., Host)} of
                {shortnames, true} -> "has a long name: start this node with -name, not -sname";
                {longnames, false} -> "has a short name: start this node with -sname, not -name";
                _ -> why_refused(Name, Host)
            end
    end.

why_refused(Name, Host) ->
    case erl_epmd:port_please(Name, Host, ?STEP_TIMEOUT) of
        {port, Port, _} -> refusal(speaks_tls(Host, Port), init:get_argument(proto_dist));
        _ -> "is not running, or EPMD on its host is unreachable"
    end.

refusal(true, error) -> "uses TLS, and this node does not: start it with -proto_dist inet_tls and certificates";
refusal(false, {ok, [["inet" ++ Kind] | _]}) when Kind =:= "_tls"; Kind =:= "6_tls" ->
    "does not use TLS, but this node does: enable TLS on both nodes or on neither";
refusal(_, _) -> "rejects the connection: check that both nodes have the same cookie".

%% A minimal TLS ClientHello (RFC 5246, 7.4.1.2). A node without TLS reads it as the start of a long
%% name message, and waits for the rest.
-define(CLIENT_HELLO, <<22,3,1,45:16, 1,41:24, 3,3, 0:256, 0, 2:16,16#C0,16#2F, 1,0>>).

%% @private Returns whether the server at a port replies with TLS.
-spec speaks_tls(inet:hostname(), inet:port_number()) -> boolean().
speaks_tls(Host, Port) ->
    case gen_tcp:connect(Host, Port, [binary, {active, false}], ?STEP_TIMEOUT) of
        {ok, Socket} ->
            ok = gen_tcp:send(Socket, ?CLIENT_HELLO),
            Answer = gen_tcp:recv(Socket, 2, ?STEP_TIMEOUT div 4),
            ok = gen_tcp:close(Socket),
            lists:member(Answer, [{ok, <<21,3>>}, {ok, <<22,3>>}]); % an alert, or a handshake
        {error, _} -> false
    end.

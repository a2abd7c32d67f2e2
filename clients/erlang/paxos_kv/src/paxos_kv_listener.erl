%% @private Forwards the quorum state of the selected node to the finder, and keeps this node
%% connected to the store's other nodes. It exits when the selected node's cluster service is down.
-module(paxos_kv_listener).

-export([start/1, stop/2]).

-define(SERVICE, 'PaxosKV.Cluster').
%% The interval between checks for unconnected store nodes, in milliseconds.
-define(CONNECT_INTERVAL, 2000).

%% @doc Starts a listener. The caller receives {quorum, Listener, boolean()} for the current state and
%% on each change.
-spec start(node()) -> {pid(), reference()}.
start(Node) ->
    Finder = self(),
    spawn_monitor(fun() ->
        _ = [erlang:monitor(process, Process) || Process <- [Finder, {?SERVICE, Node}]],
        _ = erlang:send({?SERVICE, Node}, {'$gen_cast', {subscribe, self()}}, [noconnect, nosuspend]),
        _ = erlang:send_after(?CONNECT_INTERVAL, self(), look),
        listen(Node, Finder)
    end).

%% @doc Stops a listener. The store node monitors it and removes the subscription.
-spec stop(pid(), reference()) -> ok.
stop(Listener, Ref) ->
    true = erlang:demonitor(Ref, [flush]),
    true = exit(Listener, kill),
    ok.

listen(Node, Finder) ->
    _ = receive
        State when State =:= quorum_reached; State =:= quorum_lost -> Finder ! {quorum, self(), State =:= quorum_reached};
        look ->
            %% A separate process connects, so that quorum notifications are not delayed.
            _ = spawn(fun() -> paxos_kv_search:connect_to_peers(Node) end),
            erlang:send_after(?CONNECT_INTERVAL, self(), look);
        {'DOWN', _, process, _, Reason} -> exit(Reason);
        _ -> ok
    end,
    listen(Node, Finder).

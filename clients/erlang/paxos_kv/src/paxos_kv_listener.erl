%% @private Listens to the node that is asked, for the finder, and keeps this node
%% connected with the others of the cluster. It ends when the node goes.
-module(paxos_kv_listener).

-export([start/1, stop/2]).

-define(SERVICE, 'PaxosKV.Cluster').
%% How often it looks for nodes that are not connected.
-define(CONNECT_INTERVAL, 2000).

%% @doc Starts a listener. The caller is told {quorum, Listener, boolean()}, the
%% present state at once, and then each change.
-spec start(node()) -> {pid(), reference()}.
start(Node) ->
    Finder = self(),
    spawn_monitor(fun() ->
        Monitors = [erlang:monitor(process, Finder), erlang:monitor(process, {?SERVICE, Node})],
        _ = erlang:send({?SERVICE, Node}, {'$gen_cast', {subscribe, self()}}, [noconnect, nosuspend]),
        _ = erlang:send_after(?CONNECT_INTERVAL, self(), look),
        listen(Node, Finder, Monitors)
    end).

%% @doc Ends a listener. Its node sees that, and forgets it.
-spec stop(pid(), reference()) -> ok.
stop(Listener, Ref) ->
    true = erlang:demonitor(Ref, [flush]),
    true = exit(Listener, kill),
    ok.

listen(Node, Finder, Monitors) ->
    receive
        quorum_reached ->
            Finder ! {quorum, self(), true},
            listen(Node, Finder, Monitors);
        quorum_lost ->
            Finder ! {quorum, self(), false},
            listen(Node, Finder, Monitors);
        look ->
            %% Not here: what the node says is not to wait.
            _ = spawn(fun() -> paxos_kv_search:connect_to_peers(Node) end),
            _ = erlang:send_after(?CONNECT_INTERVAL, self(), look),
            listen(Node, Finder, Monitors);
        {'DOWN', Ref, process, _, Reason} ->
            case lists:member(Ref, Monitors) of
                true -> exit(Reason);
                false -> listen(Node, Finder, Monitors)
            end;
        _ ->
            listen(Node, Finder, Monitors)
    end.

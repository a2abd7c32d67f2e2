%% @private Recognizes a node that is too old for a request, by its capabilities.
%%
%% A request is sent without a check, so a current node costs no further round trip. An older node
%% replies bad_request and changes nothing. Only then does the client request its capabilities.
-module(paxos_kv_capability).

-export([required/1,
         check/3,
         find/3]).

-define(SERVICE, 'PaxosKV.Cluster').

%% @doc Returns the capability that a node needs for a request. A new request gets a clause here,
%% and paxos_kv_retry then sends it to a node with that capability, or returns refused.
-spec required(term()) -> atom().
required({delete_key, _, _}) ->
    delete_key;
required({watch_prefix, _, _}) ->
    prefix;
required(_) ->
    none.

%% @doc Returns whether Node has a capability, or unknown if it does not reply or is stopping.
-spec check(node(), atom(), timeout()) -> supported | unsupported | unknown.
check(_, none, _) ->
    supported;
check(Node, Capability, Timeout) ->
    case paxos_kv_call:request({?SERVICE, Node}, capabilities, Timeout) of
        {reply, {ok, Capabilities}} ->
            case lists:member(Capability, Capabilities) of
                true ->
                    supported;
                false ->
                    unsupported
            end;
        {reply, {error, {bad_request, _}}} ->
            unsupported; % releases 0.1 and 0.2 have no capabilities
        _ ->
            unknown
    end.

%% @doc Returns a peer of the node Old in the client's cluster that has a capability, preferably one
%% with a quorum. The result is unknown if Old does not list its peers in time.
-spec find(node(), atom(), non_neg_integer()) -> {ok, node()} | none | unknown.
find(Old, Capability, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    case paxos_kv_call:request({?SERVICE, Old}, nodes, Timeout) of
        {reply, Nodes} when is_list(Nodes) ->
            Probes = [{Ref, Node}
                      || Node <- Nodes -- [Old],
                         {_, Ref} <- [spawn_monitor(prober(Node, Capability, Deadline))]],
            collect(maps:from_list(Probes), none);
        _ ->
            unknown
    end.

%% Returns a function that exits by the deadline: with Node's reply to quorum if Node is
%% suitable, and otherwise with false.
-spec prober(node(), atom(), paxos_kv_retry:deadline()) -> fun(() -> no_return()).
prober(Node, Capability, Deadline) ->
    Left = fun() -> paxos_kv_retry:left(Deadline) end,
    fun() ->
        exit(paxos_kv_search:connect(Node, Left()) andalso
                 check(Node, Capability, Left()) =:= supported andalso
                 is_own(Node, Left()) andalso
                 paxos_kv_call:request({?SERVICE, Node}, quorum, Left()))
    end.

is_own(Node, Timeout) ->
    case paxos_kv_pin:identify(Node, Timeout) of
        {ok, Identity} ->
            paxos_kv_pin:is_own(Node, Identity);
        unknown ->
            false
    end.

collect(Probes, Best) when map_size(Probes) =:= 0 ->
    Best;
collect(Probes, Best) ->
    receive
        {'DOWN', Ref, process, _, Result} when is_map_key(Ref, Probes) ->
            {Node, Others} = maps:take(Ref, Probes),
            case Result of
                {reply, true} ->
                    _ = [erlang:demonitor(Other, [flush]) || Other <- maps:keys(Others)],
                    {ok, Node};
                {reply, _} ->
                    collect(Others, {ok, Node});
                _ ->
                    collect(Others, Best)
            end
    end.

%% @private Recognizes a node that is too old for a request, by its capabilities.
%%
%% A request is sent without a check, so a current node costs no further round trip. An older node
%% replies bad_request and changes nothing. Only then does the client request its capabilities.
-module(paxos_kv_capability).

-export([required/1,
         check/3]).

-define(SERVICE, 'PaxosKV.Cluster').

%% @doc Returns the capability that a node needs for a request. A new request gets a clause here.
-spec required(term()) -> atom().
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

%% @private Pins the client to one cluster, and decides which store nodes it may use.
%%
%% The first search pins the cluster of the configured nodes, or without any, the first cluster that
%% it finds. Later searches use the nodes that report that cluster ID. The pin moves only to a
%% cluster that replaces the pinned one, and if nodes are configured, only if one of them reports
%% it. The supervisor owns the table, so the pin outlasts a restart of paxos_kv_finder.
-module(paxos_kv_pin).

-include_lib("kernel/include/logger.hrl").

-export([configured/0,
         seeds/0,
         cluster/0,
         is_outdated/0,
         identify/2,
         is_own/2,
         admit/1]).

-export_type([id/0,
              identity/0,
              reply/0]).

-type id() :: binary().
%% A node's cluster, the cluster whose survivors have bootstrapped it, and the names of its members.
-type identity() :: #{cluster := id() | none, former := id() | none, members := [node()]}.
-type reply() :: {node(), Quorum :: boolean(), identity()}.

-record(pin, {
    cluster :: id(),
    %% The members at the last search.
    members :: [node()],
    %% The nodes that were configured when the cluster was pinned.
    configured :: [node()]
}).

%% @doc Returns the nodes in the application environment, which may be a list or a single node.
-spec configured() -> [node()].
configured() ->
    lists:flatten([application:get_env(paxos_kv, nodes, [])]).

%% A BEAM node runs no store, but a list that several nodes share may have its name.
configured_stores() ->
    lists:usort(configured()) -- [node()].

%% @doc Returns the nodes that a search connects to: the configured ones, or else the last members.
-spec seeds() -> [node()].
seeds() ->
    case {configured_stores(), pin()} of
        {[], #pin{members = Members}} ->
            Members;
        {Configured, _} ->
            Configured
    end.

%% @doc Returns the ID of the pinned cluster.
-spec cluster() -> id() | none.
cluster() ->
    case pin() of
        #pin{cluster = Cluster} ->
            Cluster;
        none ->
            none
    end.

%% @doc Returns whether the program has configured entirely other nodes since the cluster was
%% pinned. The next search then pins their cluster.
-spec is_outdated() -> boolean().
is_outdated() ->
    lists:any(fun is_outdated/1, stored()).

is_outdated(#pin{configured = Before}) ->
    Now = configured_stores(),
    Now =/= [] andalso Now -- Before =:= Now.

pin() ->
    hd([Pin || Pin <- stored(), not is_outdated(Pin)] ++ [none]).

stored() ->
    try
        [Pin || {_, Pin} <- ets:lookup(?MODULE, pin)]
    catch
        error:badarg ->
            [] % the application is not running
    end.

%% @doc Requests the identity of a connected node.
-spec identify(node(), timeout()) -> {ok, identity()} | unknown.
identify(Node, Timeout) ->
    case paxos_kv_call:request({'PaxosKV.Cluster', Node}, report, Timeout) of
        {reply, #{cluster := Cluster, seats := Seats} = Report} ->
            Names = [text(Name) || #{node := Name} <- Seats],
            {ok, #{cluster => text(Cluster),
                   former => text(maps:get(former, Report, "")),
                   members => [binary_to_atom(Name) || Name <- Names, Name =/= none]}};
        _ ->
            unknown
    end.

text(Characters) ->
    case unicode:characters_to_binary(Characters) of
        <<>> ->
            none;
        <<Text/binary>> ->
            Text
    end.

%% @doc Returns whether a node belongs to the pinned cluster, or to one that may be pinned first.
-spec is_own(node(), identity()) -> boolean().
is_own(Node, #{cluster := Cluster}) ->
    case pin() of
        #pin{cluster = Pinned} ->
            Cluster =:= Pinned;
        none ->
            Cluster =/= none andalso may_set_pin(Node)
    end.

may_set_pin(Node) ->
    Configured = configured_stores(),
    Configured =:= [] orelse lists:member(Node, Configured).

%% @doc Updates the pin from the replies of a search. It returns the nodes that the client may use,
%% and for each other node the reason, as a predicate of that node.
-spec admit([reply()]) -> {[{node(), Quorum :: boolean()}], [{node(), Why :: string()}]}.
admit([]) ->
    {[], []};
admit(Replies) ->
    Before = pin(),
    Pin = update(Before, Replies),
    store(Before, Pin),
    Verdicts = [{Node, Quorum, verdict(Node, Cluster, Pin)}
                || {Node, Quorum, #{cluster := Cluster}} <- Replies],
    {[{Node, Quorum} || {Node, Quorum, ok} <- Verdicts],
     [{Node, Why} || {Node, _, {refused, Why}} <- Verdicts]}.

update(Pin, Replies) ->
    Ranked = [{rank(Reply, Pin, Replies), Quorum, Identity}
              || {_, Quorum, #{cluster := Cluster} = Identity} = Reply <- Replies,
                 Cluster =/= none],
    case {lists:max([{0, false, none} | Ranked]), Pin} of
        {{0, _, _}, _} ->
            Pin;
        {{_, _, #{cluster := Cluster, members := Members}}, #pin{cluster = Cluster}} ->
            Pin#pin{members = Members};
        {{_, _, #{cluster := Cluster, members := Members}}, _} ->
            #pin{cluster = Cluster, members = Members, configured = configured_stores()}
    end.

%% Ranks the cluster of a reply; 0 excludes it. The pinned cluster is kept while any node reports
%% it, unless that node has no quorum and has missed a re-bootstrap by the survivors.
rank({_, true, #{cluster := Cluster}}, #pin{cluster = Cluster}, _) ->
    4;
rank({_, false, #{cluster := Cluster}}, #pin{cluster = Cluster}, _) ->
    2;
rank({Node, _, #{former := Former} = Identity}, Pin, Replies) ->
    case may_set_pin(Node) of
        true when Pin =:= none ->
            1;
        true when Former =:= Pin#pin.cluster ->
            3;
        true ->
            rank_replacement(Identity, Pin, Replies);
        false ->
            0
    end.

%% A cluster replaces the pinned one if it has most of its members, or most of the configured nodes.
%% A single node may have been moved to another cluster, while the pinned one is only restarting.
rank_replacement(#{cluster := Cluster, members := Members}, #pin{members = Before}, Replies) ->
    Nodes = Members ++ [Node || {Node, _, #{cluster := Other}} <- Replies, Other =:= Cluster],
    case has_majority(Nodes, Before) orelse has_majority(Nodes, configured_stores()) of
        true ->
            1;
        false ->
            0
    end.

has_majority(Nodes, Of) ->
    2 * length(Of -- Nodes) < length(Of).

store(_, none) ->
    true = ets:delete(?MODULE, pin);
store(#pin{cluster = Old}, #pin{cluster = New} = Pin) when Old =/= New ->
    ?LOG_WARNING("paxos_kv: the cluster ~ts has replaced the cluster ~ts on its nodes, and the "
                 "client uses it; keys may be lost: run paxoskv doctor", [New, Old]),
    store(none, Pin);
store(_, Pin) ->
    true = ets:insert(?MODULE, {pin, Pin}).

verdict(_, Cluster, #pin{cluster = Cluster}) ->
    ok;
%% It could join any cluster, and would serve the waiting requests before the client can check that.
verdict(_, none, #pin{}) ->
    {refused, "has no cluster yet"};
verdict(Node, Cluster, #pin{cluster = Pinned}) ->
    _ = ets:insert_new(?MODULE, {{logged, Node, Cluster}}) andalso
            ?LOG_WARNING("paxos_kv: store node ~ts is not used: it belongs to the cluster ~ts, and "
                         "this client to ~ts; to change the cluster, set the parameter nodes and "
                         "restart the application paxos_kv", [Node, Cluster, Pinned]),
    {refused, "belongs to another cluster"};
verdict(Node, _, none) ->
    case may_set_pin(Node) of
        true ->
            ok;
        false ->
            {refused, "is not used until a configured node has reported its cluster: start one of "
                      "them, or add this node to the parameter nodes"}
    end.

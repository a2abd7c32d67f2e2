%% @private Selects the store node that receives requests, and tracks whether it has a quorum.
%%
%% Callers read the node from a persistent term and send their requests directly, so this process is
%% not a bottleneck. A caller contacts it only if there is no node or the node did not reply, and
%% then waits for the search. At most one search runs at a time. The term is an atom, so updating it
%% triggers no global garbage collection.
%%
%% Searches repeat until one finds a node with a quorum. They back off exponentially, because each
%% attempt costs work on a node that rejects the connection.
-module(paxos_kv_finder).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_link/0,
         find/2,
         find/3,
         selected/0,
         search_again/0,
         subscribe/1,
         unsubscribe/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

-define(NODE, {?MODULE, node}).
%% The initial delay between searches, in milliseconds. It doubles after each search.
-define(MIN_BACKOFF, 500).
%% The maximum delay between searches, in milliseconds. It is below the default timeout of a call.
-define(MAX_BACKOFF, 4000).

-record(state, {
    %% The process of paxos_kv_search, and whether it is still searching.
    searcher :: pid() | undefined,
    searching = false :: boolean(),
    %% undefined until the first search has finished.
    quorum = undefined :: boolean() | undefined,
    node = undefined :: node() | undefined,
    backoff = ?MIN_BACKOFF :: pos_integer(),
    waiting = [] :: [{gen_server:from(), RetryUntil :: paxos_kv_retry:deadline()}],
    subscribers = #{} :: #{pid() => reference()},
    %% The failure reasons that were logged since a node last replied.
    logged = #{} :: #{[{node(), string()}] => true}
}).

-spec start_link() -> {ok, pid()} | {error, term()} | ignore.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Returns the node for an attempt of a call.
-spec find(paxos_kv_options:call(), timeout()) -> {ok, node()} | {error, no_node | not_started}.
find(#{at := undefined, no_quorum := Policy} = Call, Timeout) ->
    find(maps:get(lost, Call, undefined),
         if
             Policy =:= retry ->
                 retry;
             true ->
                 once
         end,
         Timeout);
find(#{at := Node}, Timeout) ->
    case paxos_kv_search:connect(Node, Timeout) of
        true ->
            {ok, Node};
        false ->
            {error, no_node}
    end.

%% @doc Returns a node for requests, and returns Lost only if no other node replies. If no node is
%% available, once waits for one search, and retry waits until Timeout.
-spec find(node() | undefined, once | retry, timeout()) ->
    {ok, node()} | {error, no_node | not_started}.
find(Lost, How, Timeout) ->
    case selected() of
        Node when Node =/= undefined, Node =/= Lost ->
            {ok, Node};
        _ ->
            call({find, Lost,
                  paxos_kv_retry:deadline(if
                                              How =:= retry ->
                                                  Timeout;
                                              true ->
                                                  0
                                          end)},
                 Timeout,
                 no_node)
    end.

%% @doc Returns the node that receives requests now, without a search.
-spec selected() -> node() | undefined.
selected() ->
    persistent_term:get(?NODE, undefined).

%% @doc Discards the selected node after a change of the configured nodes, so that the next request
%% waits for a search among them.
-spec search_again() -> ok | {error, timeout | not_started}.
search_again() ->
    call(search_again, 5000, timeout).

%% @doc Subscribes a process to quorum_reached and quorum_lost.
-spec subscribe(pid()) -> ok | {error, timeout | not_started}.
subscribe(Pid) when is_pid(Pid) ->
    call({subscribe, Pid}, 5000, timeout).

-spec unsubscribe(pid()) -> ok | {error, timeout | not_started}.
unsubscribe(Pid) ->
    call({unsubscribe, Pid}, 5000, timeout).

call(Request, Timeout, TimeoutReason) ->
    try
        gen_server:call(?MODULE, Request, Timeout)
    catch
        exit:{timeout, _} ->
            {error, TimeoutReason};
        %% While the application runs, the supervisor is about to restart the finder.
        exit:_ ->
            {error,
             case whereis(paxos_kv_sup) of
                 undefined ->
                     not_started;
                 _ ->
                     TimeoutReason
             end}
    end.

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    ok = net_kernel:monitor_nodes(true, [{node_type, all}]),
    %% A finder that was killed has left its node, which nothing monitors.
    {ok, search(undefined, select(undefined, #state{}))}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({find, Lost, _}, _, #state{node = Node} = S) when Node =/= undefined, Node =/= Lost ->
    {reply, {ok, Node}, S};
%% The backoff starts again, because a caller is waiting.
handle_call({find, Lost, RetryUntil}, From, #state{waiting = Waiting} = S) ->
    {noreply,
     search(Lost,
            select(undefined,
                   S#state{waiting = [{From, RetryUntil} | Waiting], backoff = ?MIN_BACKOFF}))};
handle_call(search_again, _, S) ->
    {reply, ok, search(undefined, select(undefined, S#state{searching = false}))};
handle_call({subscribe, Pid}, _, S) ->
    #state{subscribers = Others} = remove_subscriber(Pid, S),
    notify([Pid], S#state.quorum),
    {reply, ok, S#state{subscribers = Others#{Pid => erlang:monitor(process, Pid)}}};
handle_call({unsubscribe, Pid}, _, S) ->
    {reply, ok, remove_subscriber(Pid, S)};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({Searcher, Found}, #state{searcher = Searcher} = S) ->
    {noreply, on_found(Found, S#state{searching = false})};
handle_info({'EXIT', Searcher, normal}, #state{searcher = Searcher} = S) ->
    {noreply, search(undefined, S)};
handle_info({'EXIT', Searcher, _}, #state{searcher = Searcher, node = Node} = S) ->
    {noreply, search(Node, select(undefined, S#state{searching = false}))};
handle_info({nodeup, _, _}, #state{quorum = false} = S) ->
    {noreply, search(undefined, S)};
%% No searcher monitors the node during a search, and its name may return in another cluster.
handle_info({nodedown, Node, _}, #state{node = Node} = S) ->
    {noreply, search(Node, select(undefined, S))};
handle_info({'DOWN', _, process, Pid, _}, S) ->
    {noreply, remove_subscriber(Pid, S)};
handle_info(_, S) ->
    {noreply, S}.

-spec terminate(term(), #state{}) -> #state{}.
terminate(_, #state{searcher = Searcher} = S) ->
    true = exit(Searcher, kill),
    select(undefined, S).

%% Replaces the searcher, unless it is still searching.
search(_, #state{searching = true} = S) ->
    S;
search(Lost, #state{searcher = Searcher, backoff = Backoff} = S) ->
    _ = is_pid(Searcher) andalso exit(Searcher, kill),
    S#state{searcher = paxos_kv_search:start(Lost, Backoff),
            searching = true,
            backoff = min(2 * Backoff, ?MAX_BACKOFF)}.

select(Node, S) ->
    ok = persistent_term:put(?NODE, Node),
    S#state{node = Node}.

on_found({found, Node, Quorum}, #state{logged = Logged, backoff = Backoff} = S) ->
    _ = Logged =:= #{} orelse ?LOG_NOTICE("paxos_kv: store node ~ts is reachable now", [Node]),
    Selected = select(Node,
                      S#state{logged = #{},
                              backoff =
                                  if
                                      Quorum ->
                                          ?MIN_BACKOFF;
                                      true ->
                                          Backoff
                                  end}),
    reply_to_waiters({ok, Node}, infinity, set_quorum(Quorum, Selected));
on_found({none, Why}, S) ->
    reply_to_waiters({error, no_node}, paxos_kv_retry:deadline(0),
                     set_quorum(false, select(undefined, log(Why, S)))).

%% Logs each reason once, and only while a caller is waiting: before that, the program may still
%% start distribution or configure other nodes.
log(Why, #state{logged = Logged, waiting = [_ | _]} = S) when not is_map_key(Why, Logged) ->
    ?LOG_WARNING("paxos_kv: no store node is reachable: ~ts", [format_reasons(Why)]),
    S#state{logged = Logged#{Why => true}};
log(_, S) ->
    S.

format_reasons(_) when node() =:= nonode@nohost ->
    "distribution is not started on this node: start it with a name (-name), "
    "or call net_kernel:start/2";
format_reasons([]) ->
    "no node is connected or configured: set the parameter nodes of the application paxos_kv";
format_reasons(Reasons) ->
    lists:join("; ", [io_lib:format("~ts ~ts", [Node, Why]) || {Node, Why} <- Reasons]).

%% Replies to the callers that retry no longer than Until.
reply_to_waiters(Reply, Until, #state{waiting = Waiting} = S) ->
    _ = [gen_server:reply(From, Reply) || {From, RetryUntil} <- Waiting, RetryUntil =< Until],
    S#state{waiting = [Waiter || {_, RetryUntil} = Waiter <- Waiting, RetryUntil > Until]}.

%% Records the quorum state, and notifies the subscribers if it has changed.
set_quorum(Quorum, #state{quorum = Quorum} = S) ->
    S;
set_quorum(Quorum, S) ->
    notify(maps:keys(S#state.subscribers), Quorum),
    paxos_kv_telemetry:event([quorum], #{}, #{reached => Quorum}),
    S#state{quorum = Quorum}.

notify(_, undefined) ->
    ok;
notify(Pids, true) ->
    lists:foreach(fun(Pid) -> Pid ! quorum_reached end, Pids);
notify(Pids, false) ->
    lists:foreach(fun(Pid) -> Pid ! quorum_lost end, Pids).

remove_subscriber(Pid, #state{subscribers = Subscribers} = S) ->
    _ = is_map_key(Pid, Subscribers) andalso erlang:demonitor(map_get(Pid, Subscribers), [flush]),
    S#state{subscribers = maps:remove(Pid, Subscribers)}.

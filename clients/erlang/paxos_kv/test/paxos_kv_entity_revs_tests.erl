%% The revs of many keys from a node that lacks the request revs.
-module(paxos_kv_entity_revs_tests).

-include_lib("eunit/include/eunit.hrl").

-export([init/1, handle_call/3, handle_cast/2]).

%% The store replies to no read before this many are in progress.
-define(CONCURRENT, 100).

fallback_test_() ->
    {timeout, 120, {setup, fun start/0, fun stop/1, {timeout, 60, fun reads_concurrently/0}}}.

%% The learner of paxos_kv_fake passes on one request at a time, so this module replaces it.
start() ->
    Refusing = paxos_kv_fake:start(?MODULE, [{reply, {error, bad_request}}]),
    {Peer, Node} = paxos_kv_fake:start_peer(Refusing),
    ok = gen_server:stop({'PaxosKV.Learner', Node}),
    {ok, _} = erpc:call(Node, gen_server, start, [{local, 'PaxosKV.Learner'}, ?MODULE, #{}, []]),
    {ok, _} = application:ensure_all_started(paxos_kv),
    ok = paxos_kv:wait_for_quorum(60000),
    Peer.

stop(Peer) ->
    ok = application:stop(paxos_kv),
    ok = peer:stop(Peer),
    gen_server:stop(?MODULE).

reads_concurrently() ->
    Keys = lists:seq(1, paxos_kv_entity_revs:max_keys() - 1),
    ?assertEqual([{error, not_found} | [{ok, rev(Key)} || Key <- Keys]],
                 paxos_kv_entity_revs:read([absent | Keys])).

rev(Key) -> {Key, <<"n">>, 1}.

%% The state has the callers that wait by their keys, or is open.
init(Waiting) -> {ok, Waiting}.

handle_call({get, Key, _}, _, open) ->
    {reply, result(Key), open};
handle_call({get, Key, _}, From, Waiting) when map_size(Waiting) + 1 < ?CONCURRENT ->
    {noreply, Waiting#{Key => From}};
handle_call({get, Key, _}, _, Waiting) ->
    maps:foreach(fun(Other, From) -> gen_server:reply(From, result(Other)) end, Waiting),
    {reply, result(Key), open};
handle_call(_, _, State) ->
    {reply, {error, bad_request}, State}.

handle_cast(_, State) -> {noreply, State}.

result(absent) -> {error, not_found};
result(Key) -> {ok, 0, rev(Key)}.

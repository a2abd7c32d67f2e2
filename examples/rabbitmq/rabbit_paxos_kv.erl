%% A peer discovery backend for RabbitMQ, which keeps the names of its nodes in the store.
-module(rabbit_paxos_kv).
-behaviour(rabbit_peer_discovery_backend).

-export([init/0, list_nodes/0, supports_registration/0, register/0, unregister/0,
         post_registration/0, lock/1, unlock/1]).

-spec init() -> ok.
init() ->
    {ok, _} = application:ensure_all_started(paxos_kv),
    ok.

-spec list_nodes() -> {ok, {[node()], disc}}.
list_nodes() ->
    {ok, Keys} = paxos_kv:keys([{prefix, {rabbitmq, node}}, {timeout, infinity}]),
    {ok, {[Node || {_, _, Node} <- Keys], disc}}.

-spec supports_registration() -> true.
supports_registration() -> true.

%% The key has no ties, because RabbitMQ would not register again after a partition.
-spec register() -> ok | {error, string()}.
register() -> result(paxos_kv:put({rabbitmq, node, node()}, true, [mutable])).

-spec post_registration() -> ok.
post_registration() -> ok.

-spec unregister() -> ok | {error, string()}.
unregister() -> result(paxos_kv:delete_key({rabbitmq, node, node()})).

-spec lock(term()) -> {ok, pid()}.
lock(_) -> {ok, _} = paxos_kv:lock({rabbitmq, lock}, [{timeout, infinity}]).

-spec unlock(pid()) -> ok.
unlock(Lock) ->
    _ = paxos_kv:unlock(Lock),
    ok.

%% Converts a result of the store. A key that is already deleted is no error.
-spec result(term()) -> ok | {error, string()}.
result({error, Reason}) when Reason =/= not_found ->
    {error, lists:flatten(io_lib:format("~p", [Reason]))};
result(_) ->
    ok.

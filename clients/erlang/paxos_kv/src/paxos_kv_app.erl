%% @private Application callback module: see {@link paxos_kv}.
-module(paxos_kv_app).

-behaviour(application).

-export([start/2, stop/1]).

-spec start(application:start_type(), term()) -> {ok, pid()} | {error, term()}.
start(_Type, _Args) ->
    case lists:all(fun is_atom/1, paxos_kv_search:configured()) of
        true -> supervisor:start_link({local, paxos_kv_sup}, paxos_kv_sup, top);
        false -> {error, {not_nodes, element(2, application:get_env(paxos_kv, nodes))}}
    end.

-spec stop(term()) -> ok.
stop(_State) -> ok.

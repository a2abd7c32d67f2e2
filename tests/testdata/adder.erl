%% The Erlang side of the actor adder that tests/entities/ledger_test.go describes.
-module(adder).
-behaviour(gen_server).
-export([init/1, handle_call/3, handle_cast/2]).

init(_) -> {ok, paxos_kv_entity:load(0)}.

handle_call(_, _, Count) ->
    ok = paxos_kv_entity:save(Count + 1, #{reply => {ok, Count + 1}}),
    {reply, {ok, Count + 1}, Count + 1}.

handle_cast(_, Count) -> {noreply, Count}.

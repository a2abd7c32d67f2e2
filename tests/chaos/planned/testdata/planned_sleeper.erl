%% The actor of ../app/sleeper.go in Erlang.
-module(planned_sleeper).

-export([init/1,
         handle_call/3]).

-define(SLEEP_TIME, 3000).

-spec init(binary()) -> {ok, binary()}.
init(Id) ->
    ok = paxos_kv_entity:save(0, #{alarm => paxos_kv_entity:now() + ?SLEEP_TIME}),
    {ok, Id}.

-spec handle_call({paxos_kv, alarm}, gen_server:from(), binary()) -> {reply, ok, binary()}.
handle_call({paxos_kv, alarm}, _From, Id) ->
    planned_journal:note(fired, Id),
    {reply, paxos_kv_entity:erase(), Id}.

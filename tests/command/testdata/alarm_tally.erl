%% The entity of module tally, with an alarm that adds 100.
-module(alarm_tally).
-behaviour(gen_server).
-export([init/1, handle_call/3, handle_cast/2]).

init(Id) -> tally:init(Id).

handle_call({paxos_kv, alarm}, _, {_, Count}) ->
    ok = paxos_kv_entity:save(Count + 100, #{alarm => cancel}),
    {reply, ok, {saved, Count + 100}};
handle_call(Request, From, State) ->
    tally:handle_call(Request, From, State).

handle_cast(Message, State) -> tally:handle_cast(Message, State).

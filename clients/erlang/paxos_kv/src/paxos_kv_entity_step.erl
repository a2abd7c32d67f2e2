%% @private Runs code of this client in an instance, between the user's callbacks.
-module(paxos_kv_entity_step).

-export([send/3,
         run/1,
         protect/1]).

%% How long an instance waits for the second message of a step, in milliseconds. It is missing only
%% if the slot was killed.
-define(TIMEOUT, 60000).

%% @doc Makes Server call Module:step(Step). The step is sent apart, because a purge invalidates a
%% closure.
-spec send(Server :: pid(), module(), Step :: term()) -> ok.
send(Server, Module, Step) ->
    ok = paxos_kv_entity_process:send_system(Server, {replace_state, fun ?MODULE:run/1}),
    Server ! {?MODULE, Module, Step},
    ok.

-spec run(State) -> State.
run(State) ->
    _ = protect(fun run_next/0),
    State.

run_next() ->
    receive
        {?MODULE, Module, Step} ->
            Module:step(Step)
    after ?TIMEOUT ->
        error(timeout)
    end.

%% @doc Kills the instance after an exception. sys would catch it, and the slot would wait forever.
-spec protect(fun(() -> Result)) -> Result.
protect(Fun) ->
    try
        Fun()
    catch
        _:Reason:Stack ->
            paxos_kv_entity_instance:fail_save({Reason, Stack})
    end.

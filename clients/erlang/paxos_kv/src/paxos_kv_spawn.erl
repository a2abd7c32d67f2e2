%% @private Starts processes near the VM's process limit, at which a spawn raises system_limit.
%%
%% New work is refused while a reserve is still free, because the running entities need processes to
%% save and to stop. The rest of the application may use up that reserve, so a server also passes
%% each of its spawns to attempt/1 or await/1.
-module(paxos_kv_spawn).

-export([has_room/1,
         attempt/1,
         attempt/2,
         await/1]).

%% The reserve is this fraction of the limit, and at least MIN_RESERVE processes.
-define(RESERVE_DIVISOR, 16).
-define(MIN_RESERVE, 512).
%% The delay between two attempts, in milliseconds.
-define(RETRY_DELAY, 20).

%% @doc Returns whether new work may start. A request may use half of the reserve, so that the
%% entities stay callable when no further one can start.
-spec has_room(entity | request) -> boolean().
has_room(entity) ->
    free() > reserve();
has_room(request) ->
    free() > reserve() div 2.

free() ->
    erlang:system_info(process_limit) - erlang:system_info(process_count).

reserve() ->
    max(?MIN_RESERVE, erlang:system_info(process_limit) div ?RESERVE_DIVISOR).

%% @doc Calls a function that spawns one process. It checks the limit first, because the VM logs
%% each spawn that fails.
-spec attempt(fun(() -> Result)) -> {ok, Result} | {error, busy}.
attempt(Spawn) ->
    try free() > 0 andalso {ok, Spawn()} of
        false ->
            {error, busy};
        Spawned ->
            Spawned
    catch
        error:system_limit ->
            {error, busy}
    end.

%% @doc Like attempt/1, but waits for a free process until the deadline.
-spec attempt(fun(() -> Result), paxos_kv_retry:deadline()) -> {ok, Result} | {error, busy}.
attempt(Spawn, Deadline) ->
    case attempt(Spawn) of
        {error, busy} ->
            retry(Spawn, Deadline);
        Spawned ->
            Spawned
    end.

retry(Spawn, Deadline) ->
    case paxos_kv_retry:left(Deadline) of
        0 ->
            {error, busy};
        Left ->
            ok = timer:sleep(min(Left, ?RETRY_DELAY)),
            attempt(Spawn, Deadline)
    end.

%% @doc Like attempt/2 without a deadline. A process that may have to stop a holder must not use it.
-spec await(fun(() -> Result)) -> Result.
await(Spawn) ->
    {ok, Result} = attempt(Spawn, infinity),
    Result.

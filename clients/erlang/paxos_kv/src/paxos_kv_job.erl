%% @private Runs a blocking function for a server that must stay responsive. The server traps exits,
%% and gets `{'EXIT', Job, {done, Result}}'. Any other reason is a failure, such as the kill that
%% follows two reloads of the code that the job runs.
-module(paxos_kv_job).

-export([start_link/3,
         try_start_link/3,
         stop/1,
         run/3]).

%% @doc Starts a job. At the VM's process limit, it waits for a free process.
-spec start_link(module(), atom(), [term()]) -> pid().
start_link(Module, Function, Arguments) ->
    paxos_kv_spawn:await(spawner(Module, Function, Arguments)).

%% @doc Like start_link/3, but does not wait.
-spec try_start_link(module(), atom(), [term()]) -> {ok, pid()} | {error, busy}.
try_start_link(Module, Function, Arguments) ->
    paxos_kv_spawn:attempt(spawner(Module, Function, Arguments)).

spawner(Module, Function, Arguments) ->
    fun() -> spawn_link(?MODULE, run, [Module, Function, Arguments]) end.

-spec stop(pid()) -> ok.
stop(Job) ->
    true = unlink(Job),
    true = exit(Job, kill),
    ok.

-spec run(module(), atom(), [term()]) -> no_return().
run(Module, Function, Arguments) ->
    exit({done, apply(Module, Function, Arguments)}).

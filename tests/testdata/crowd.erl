%% Uses up the processes of the VM.
-module(crowd).

-export([start_entities/1,
         with_full_vm/1]).

%% Starts entities until one fails, and returns that error.
-spec start_entities(atom()) -> {error, term()}.
start_entities(Kind) ->
    Id = integer_to_binary(erlang:unique_integer()),
    case paxos_kv_entity:call(Kind, Id, count, 60000) of
        {ok, _} ->
            start_entities(Kind);
        Error ->
            Error
    end.

%% Calls Fun after idle processes have taken all that the VM has left.
-spec with_full_vm(fun(() -> Result)) -> Result.
with_full_vm(Fun) ->
    Idle = fill([]),
    try
        Fun()
    after
        [exit(Pid, kill) || Pid <- Idle]
    end.

fill(Idle) ->
    try spawn(timer, sleep, [infinity]) of
        Pid ->
            fill([Pid | Idle])
    catch
        error:system_limit ->
            Idle
    end.

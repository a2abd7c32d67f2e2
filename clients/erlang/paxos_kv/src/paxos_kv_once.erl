%% @private Runs a function once in the cluster: see paxos_kv:once/3.
-module(paxos_kv_once).

-export([once/3]).

%% The delay before the put of the result is retried, in milliseconds.
-define(RETRY_DELAY, 20).

%% @doc Returns the value of Key. If there is none, it stores the result of Fun.
-spec once(paxos_kv:key(), fun(() -> Value), paxos_kv:options()) -> {ok, Value} | {error, paxos_kv:reason()}.
once(Key, Fun, Options) ->
    paxos_kv_options:with(once, Options, fun(#{timeout := Timeout} = Call) ->
        Location = paxos_kv_options:location(Call),
        case paxos_kv:get(Key, Location, Timeout) of
            {error, not_found} ->
                case await_lock_or_result(Key, Options, Location, Timeout) of
                    {ok, Lock} -> compute(Lock, Key, Fun, Options, Location);
                    {error, found} -> once(Key, Fun, Options);
                    {error, _} = Error -> Error
                end;
            Reply -> Reply
        end
    end).

%% Waits for the lock, or until the result is stored. With many waiters, the result is stored long
%% before each of them could acquire the lock.
await_lock_or_result(Key, Options, Location, Timeout) ->
    case paxos_kv:watch(Key, [{timeout, Timeout} | Location]) of
        {ok, Watch} ->
            Result = paxos_kv_lock:lock({once, Key}, {unless, Watch}, Options),
            ok = paxos_kv:unwatch(Watch),
            Result;
        {error, _} = Error -> Error
    end.

%% Calls Fun in a process that is linked to the lock, because another caller may start once the lock
%% is lost. Fun does not run in the caller, which may trap exits.
compute(Lock, Key, Fun, Options, Location) ->
    {Caller, Context} = {self(), paxos_kv_lock:context()},
    {Pid, Ref} = spawn_monitor(fun() ->
        _ = paxos_kv_lock:act_for(Context),
        _ = is_process_alive(Lock) andalso link(Lock) orelse exit(lost),
        Result = try {returned, compute_if_absent(Key, Fun, Location, Caller)}
        catch Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
        true = unlink(Lock),
        exit({?MODULE, Result})
    end),
    Exit = receive {'DOWN', Ref, process, Pid, Why} -> Why end,
    WasPutting = receive {?MODULE, Pid, putting} -> true after 0 -> false end,
    _ = paxos_kv:unlock(Lock),
    case Exit of
        {?MODULE, {returned, Reply}} -> Reply;
        {?MODULE, {raised, Class, Reason, Stack}} -> erlang:raise(Class, Reason, Stack);
        _ when WasPutting -> after_unknown_put(once(Key, Fun, Options));
        _ -> once(Key, Fun, Options)
    end.

compute_if_absent(Key, Fun, Location, Caller) ->
    case paxos_kv:get(Key, Location) of
        {error, not_found} ->
            Value = Fun(),
            Caller ! {?MODULE, self(), putting},
            put_until_known(Key, Value, Location, false);
        Reply -> Reply
    end.

%% Retries the put until its outcome is known or the lock is lost. Unknown is true if an earlier put
%% may still take effect.
put_until_known(Key, Value, Location, Unknown) ->
    case paxos_kv:put(Key, Value, Location) of
        {error, Reason} when Reason =:= indeterminate; Reason =:= no_quorum; Reason =:= no_node; Reason =:= timeout;
                             Reason =:= busy; Reason =:= closed ->
            receive after ?RETRY_DELAY -> put_until_known(Key, Value, Location, Unknown orelse Reason =:= indeterminate) end;
        Reply when Unknown -> after_unknown_put(Reply);
        Reply -> Reply
    end.

%% Converts an error to indeterminate, because an earlier put may still take effect.
after_unknown_put({error, _}) -> {error, indeterminate};
after_unknown_put(Reply) -> Reply.

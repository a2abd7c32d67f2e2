%% @private Runs a function once in the cluster: see paxos_kv:once/3.
-module(paxos_kv_once).

-export([once/3]).

%% The delay before the put of the result is retried, in milliseconds.
-define(RETRY_DELAY, 20).

%% @doc Returns the value of Key. If there is none, it stores the result of Fun.
-spec once(paxos_kv:key(), fun(() -> Value), paxos_kv:options()) -> {ok, Value} | {error, paxos_kv:reason()}.
once(Key, Fun, Options) ->
    paxos_kv_options:with(once, Options, fun(#{timeout := Timeout} = Call) ->
        once(Key, Fun, Options, paxos_kv_options:location(Call), Timeout)
    end).

once(Key, Fun, Options, Location, Timeout) ->
    case paxos_kv:get(Key, Location, Timeout) of
        {error, not_found} ->
            case await_lock_or_result(Key, Options, Location, Timeout) of
                {ok, Lock} ->
                    Result = run_under_lock(Lock, fun(OnPut) -> compute_if_absent(Key, Fun, Location, OnPut) end),
                    _ = paxos_kv:unlock(Lock),
                    case Result of
                        {returned, Reply} -> Reply;
                        {raised, Class, Reason, Stack} -> erlang:raise(Class, Reason, Stack);
                        lost -> once(Key, Fun, Options, Location, Timeout);
                        lost_during_put -> after_unknown_put(once(Key, Fun, Options, Location, Timeout))
                    end;
                {error, found} -> once(Key, Fun, Options, Location, Timeout);
                {error, _} = Error -> Error
            end;
        Reply -> Reply
    end.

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
%% is lost. Fun does not run in the caller, which may trap exits. Fun calls its argument before it
%% puts the result.
run_under_lock(Lock, Fun) ->
    {Self, Context} = {self(), paxos_kv_lock:context()},
    {Pid, Ref} = spawn_monitor(fun() ->
        _ = paxos_kv_lock:act_for(Context),
        _ = is_process_alive(Lock) andalso link(Lock) orelse exit(lost),
        Result = try {returned, Fun(fun() -> Self ! {?MODULE, self(), putting} end)}
        catch Class:Reason:Stack -> {raised, Class, Reason, Stack}
        end,
        true = unlink(Lock),
        exit({?MODULE, Result})
    end),
    await_result(Pid, Ref, lost).

await_result(Pid, Ref, IfKilled) ->
    receive
        {?MODULE, Pid, putting} -> await_result(Pid, Ref, lost_during_put);
        {'DOWN', Ref, process, Pid, {?MODULE, Result}} -> Result;
        {'DOWN', Ref, process, Pid, _} -> IfKilled
    end.

compute_if_absent(Key, Fun, Location, OnPut) ->
    case paxos_kv:get(Key, Location) of
        {error, not_found} ->
            Value = Fun(),
            _ = OnPut(),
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

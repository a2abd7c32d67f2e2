%% @private Distributed locks: see paxos_kv:lock/2.
%%
%% A lock is a process, and the lock's key is tied to it. The process exits, which erases the key,
%% when the lock is unlocked, the caller exits, or another holder may have the key.
%%
%% Each attempt to put the key runs in a new process. If the outcome of the put is unknown, the
%% process exits, which erases any entry that the put created.
-module(paxos_kv_lock).

-export([lock/3, unlock/2, caller/0, act_for/1, keep/3]).

%% The delay before the next attempt after an unknown outcome, in milliseconds. It lets other waiters
%% acquire the lock.
-define(RETRY_DELAY, 20).

%% Whether to wait for another holder. {unless, Watch} waits, but stops when Watch reports an entry.
-type how() :: wait | try_once | {unless, paxos_kv:watch()}.

-record(lock, {
    key :: paxos_kv:key(),
    value :: paxos_kv:value(),
    how :: how(),
    deadline :: paxos_kv_retry:deadline(),
    %% The options of every call, and those of paxos_kv:lost/3.
    common :: paxos_kv:options(),
    lost :: paxos_kv:options()
}).

%% @doc Acquires the lock on Key for the caller. With try_once it does not wait for another holder.
-spec lock(paxos_kv:key(), how(), paxos_kv:options()) ->
    {ok, pid()} | {ok, pid(), paxos_kv:rev()} | {error, found | paxos_kv:reason()}.
lock(Key, How, Options) ->
    case paxos_kv_options:read(lock, Options) of
        {ok, #{timeout := Timeout, wire := Wire} = Call} ->
            Common = paxos_kv_options:location(Call),
            Held = acquire(#lock{key = Key, how = How, deadline = paxos_kv_retry:deadline(Timeout),
                                 value = proplists:get_value(value, Wire, node()), common = Common,
                                 lost = [Silence || {silence, _} = Silence <- Wire] ++ Common}),
            case {Held, lists:member(rev, Wire)} of
                {{ok, Lock, _}, false} -> {ok, Lock};
                _ -> Held
            end;
        {error, _} = Error -> Error
    end.

acquire(L) ->
    case attempt(L) of
        taken ->
            case await_free(L) of
                free -> acquire(L);
                {error, _} = Error -> Error
            end;
        {error, indeterminate} = Error ->
            case left(L) > ?RETRY_DELAY of
                true -> receive after ?RETRY_DELAY -> acquire(L) end;
                false -> Error
            end;
        Result -> Result
    end.

left(#lock{deadline = Deadline}) -> paxos_kv_retry:left(Deadline).

attempt(L) ->
    {Caller, Me, Tag} = {self(), caller(), make_ref()},
    {Lock, Ref} = spawn_monitor(fun() ->
        ok = act_for(Me),
        _ = erlang:monitor(process, Caller),
        {Rev, Watch} = put_and_watch(L),
        Caller ! {Tag, Rev},
        hibernate(L, Rev, Watch)
    end),
    receive
        {Tag, Rev} ->
            true = erlang:demonitor(Ref, [flush]),
            {ok, Lock, Rev};
        {'DOWN', Ref, process, _, taken} -> taken;
        {'DOWN', Ref, process, _, {error, _} = Error} -> Error;
        {'DOWN', Ref, process, _, _} -> {error, indeterminate} % another process has killed the attempt
    end.

%% @doc Returns the process that is blocked on this one (see act_for/1), or else self().
-spec caller() -> pid().
caller() ->
    case get(?MODULE) of
        undefined -> self();
        Caller -> Caller
    end.

%% @doc Records that Caller is blocked on this process, so that waiting for a lock that Caller holds
%% is detected as a deadlock.
-spec act_for(pid()) -> ok.
act_for(Caller) ->
    _ = put(?MODULE, Caller),
    ok.

put_and_watch(#lock{key = Key, value = Value, common = Common, lost = Options} = L) ->
    case paxos_kv:put(Key, Value, [created, {pid, self()} | Common], left(L)) of
        {ok, _, Rev, true} ->
            case paxos_kv:lost(Key, Rev, Options) of
                {ok, Watch} ->
                    %% A lock that is lost already is not returned. This exit erases its key.
                    receive {paxos_kv, Watch, {lost, _, _, _}} -> exit({error, indeterminate})
                    after 0 -> {Rev, Watch}
                    end;
                {error, _} = Error -> exit(Error)
            end;
        {ok, _, _, false} -> exit(taken);
        {error, _} = Error -> exit(Error)
    end.

%% Hibernates while the lock is held. A hibernating process runs no code of this module, so it
%% survives code reloads.
-spec hibernate(#lock{}, paxos_kv:rev(), paxos_kv:watch()) -> no_return().
hibernate(L, Rev, Watch) -> erlang:hibernate(?MODULE, keep, [L, Rev, Watch]).

%% @private
-spec keep(#lock{}, paxos_kv:rev(), paxos_kv:watch()) -> term().
keep(#lock{key = Key, lost = Options} = L, Rev, Watch) ->
    receive
        {paxos_kv, Watch, {lost, _, _, Reason}} -> exit({lost, Key, Rev, Reason});
        {'DOWN', _, process, _, _} -> exit({lost, Key, Rev, erased}); % the holder has exited
        {unlock, From, Tag} -> From ! {Tag, Key, Rev, Options};
        _ -> hibernate(L, Rev, Watch)
    end.

%% Waits until the key's current entry is erased.
await_free(#lock{key = Key, common = Common} = L) ->
    case paxos_kv:watch(Key, [{timeout, left(L)} | Common]) of
        {ok, Watch} ->
            Result = await_free(L, Watch, false),
            ok = paxos_kv:unwatch(Watch),
            Result;
        {error, _} = Error -> Error
    end.

await_free(L, Watch, Held) ->
    receive
        {paxos_kv, Watch, {chosen, _, _, _, Ties}} ->
            case outlasts_wait(Ties, L) of
                true -> {error, never_free};
                false when L#lock.how =:= try_once -> {error, locked};
                false -> await_free(L, Watch, true)
            end;
        {paxos_kv, Watch, {erased, _, _}} -> free;
        {paxos_kv, Watch, {missed, _}} -> await_free(L, Watch, false);
        {paxos_kv, Watch, {current, _}} when not Held -> free;
        {paxos_kv, Watch, closed} -> {error, closed};
        {paxos_kv, Other, {chosen, _, _, _, _}} when L#lock.how =:= {unless, Other} -> {error, found};
        {paxos_kv, Watch, _} -> await_free(L, Watch, Held)
    after left(L) -> {error, timeout}
    end.

%% Returns true if an entry with these ties cannot be erased while the caller waits: it is permanent,
%% or tied only to the caller and the caller's locks.
outlasts_wait(Ties, L) -> lists:all(fun(Tie) -> tie_outlasts_wait(Tie, L) end, Ties).

tie_outlasts_wait({pid, Pid}, _) when node(Pid) =:= node() ->
    Pid =:= caller() orelse case process_info(Pid, dictionary) of
        {dictionary, Known} -> lists:member({?MODULE, caller()}, Known);
        undefined -> false
    end;
tie_outlasts_wait({key, Key}, #lock{common = Common} = L) ->
    case paxos_kv:watch(Key, [{timeout, left(L)} | Common]) of
        {ok, Watch} ->
            Lasts = receive
                {paxos_kv, Watch, {chosen, _, _, _, Ties}} -> outlasts_wait(Ties, L);
                {paxos_kv, Watch, _} -> false
            after left(L) -> false
            end,
            ok = paxos_kv:unwatch(Watch),
            Lasts;
        {error, _} -> false
    end;
tie_outlasts_wait({prev, _}, _) -> true; % prev is not a tie
tie_outlasts_wait(_, _) -> false.

%% @doc Releases a lock, and returns when its key is free.
-spec unlock(pid(), timeout()) -> ok | {error, paxos_kv:reason()}.
unlock(Lock, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    Ref = erlang:monitor(process, Lock, [{alias, reply_demonitor}]),
    Lock ! {unlock, Ref, Ref},
    receive
        {Ref, Key, Rev, Options} -> await_erasure(Key, Rev, Options, Deadline);
        {'DOWN', Ref, process, _, _} -> ok % the lock had already exited
    after paxos_kv_retry:left(Deadline) ->
        true = erlang:demonitor(Ref, [flush]),
        receive {Ref, _, _, _} -> ok after 0 -> ok end,
        {error, timeout}
    end.

await_erasure(Key, Rev, Options, Deadline) ->
    case paxos_kv:lost(Key, Rev, [{timeout, paxos_kv_retry:left(Deadline)} | Options]) of
        {ok, Watch} ->
            receive
                {paxos_kv, Watch, {lost, _, _, erased}} -> ok;
                {paxos_kv, Watch, {lost, _, _, Reason}} -> {error, Reason}
            after paxos_kv_retry:left(Deadline) ->
                ok = paxos_kv:unwatch(Watch),
                {error, timeout}
            end;
        {error, _} = Error -> Error
    end.

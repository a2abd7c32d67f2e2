%% @private Distributed locks: see paxos_kv:lock/2. A lock is a process, and the lock's key is tied to
%% it. The process exits when the lock is unlocked, the caller exits, or another holder may have the key.
-module(paxos_kv_lock).

-export([lock/3, unlock/2, set/3, context/0, act_for/1, keep/1]).

-export_type([context/0]).

%% The processes that block while this one waits, and their locks. Locks that have exited are pruned
%% when there are PruneAt of them.
-opaque context() :: {Blocked :: [pid()], #{term() => pid()}, PruneAt :: pos_integer()}.

%% The maximum number of the caller's locks that a request lists. The store accepts 1000 processes.
-define(MAX_LISTED, 200).
%% The delay before the next attempt after an unknown outcome, in milliseconds.
-define(RETRY_DELAY, 20).
%% The idle time before a lock hibernates, in milliseconds, and the heap in words with which a short one needs no collection.
-define(HIBERNATE_AFTER, 20).
-define(HEAP_SIZE, 987).

%% @doc Acquires the lock on Key for the caller. {unless, Watch} waits like lock, but stops when Watch
%% reports an entry.
-spec lock(paxos_kv:key(), lock | try_lock | {unless, paxos_kv:watch()}, paxos_kv:options()) ->
    {ok, pid()} | {ok, pid(), paxos_kv:rev()} | {error, found | paxos_kv:reason()}.
lock(Key, How, Options) ->
    paxos_kv_options:with(lock, Options, fun(#{wire := Wire, timeout := Timeout} = Call) ->
        Id = {proplists:get_value(bucket, Wire), Key},
        Listed = Call#{wire := [resume, {held, held(Id)} | [Option || Option <- Wire, Option =/= rev]]},
        case {attempt(Key, How, Listed, paxos_kv_retry:deadline(Timeout)), lists:member(rev, Wire)} of
            {{ok, Lock, _}, false} -> {ok, remember(Id, Lock)};
            {{ok, Lock, Rev}, true} -> {ok, remember(Id, Lock), Rev};
            {Error, _} -> Error
        end
    end).

%% After an unknown outcome the process exits, which erases any entry that it has, and a new one continues.
attempt(Key, How, Call, Deadline) ->
    Caller = self(),
    Request = {if How =:= try_lock -> try_lock; true -> lock end, Key},
    Acquire = fun() -> acquire(Caller, Request, Call#{timeout := paxos_kv_retry:left(Deadline)}) end,
    {Lock, Ref} = spawn_opt(Acquire, [monitor, {min_heap_size, ?HEAP_SIZE}]),
    case {await(Lock, Ref, How), paxos_kv_retry:left(Deadline)} of
        {retry, Left} when Left > ?RETRY_DELAY -> receive after ?RETRY_DELAY -> attempt(Key, How, Call, Deadline) end;
        {retry, _} -> {error, timeout};
        {Result, _} -> Result
    end.

await(Lock, Ref, How) ->
    receive
        {?MODULE, Lock, Rev} ->
            true = erlang:demonitor(Ref, [flush]),
            {ok, Lock, Rev};
        {'DOWN', Ref, process, _, {error, {locked, _}}} -> {error, locked};
        {'DOWN', Ref, process, _, {error, Reason}} when Reason =/= indeterminate -> {error, Reason};
        {'DOWN', Ref, process, _, _} -> retry;
        {paxos_kv, Watch, {chosen, _, _, _, _}} when How =:= {unless, Watch} ->
            true = exit(Lock, kill),
            _ = await(Lock, Ref, lock),
            {error, found}
    end.

-spec acquire(pid(), tuple(), paxos_kv_options:call()) -> term().
acquire(Caller, Request, Call) ->
    case paxos_kv_holder:request(lock, Request, Call#{owner => erlang:monitor(process, Caller)}) of
        {ok, #{rev := Rev} = Hold} ->
            Caller ! {?MODULE, self(), Rev},
            keep(Hold);
        Error -> exit(Error)
    end.

%% @private Holds a lock. A hibernating process runs no code of this module, so it survives code reloads.
-spec keep(paxos_kv_holder:hold()) -> term().
keep(#{key := Key, rev := Rev, call := #{owner := Owner, wire := Wire} = Call} = Hold) ->
    receive
        {unlock, Alias, Deadline} ->
            Unlock = Call#{timeout := paxos_kv_retry:left(Deadline), wire := [B || {bucket, _} = B <- Wire]},
            Alias ! {Alias, paxos_kv_holder:request(release, {unlock, Key, Rev}, Unlock)};
        {'$gen_call', From, hold} -> gen_server:reply(From, Hold), ?MODULE:keep(Hold);
        {'DOWN', Owner, process, _, _} -> exit({lost, Key, Rev, erased});
        Message ->
            case paxos_kv_holder:handle(Message, Hold) of
                {ok, Next} -> ?MODULE:keep(Next);
                {lost, Reason} -> exit({lost, Key, Rev, Reason})
            end
    after ?HIBERNATE_AFTER -> erlang:hibernate(?MODULE, keep, [Hold])
    end.

%% @doc Releases a lock, and returns when its key is free.
-spec unlock(pid(), timeout()) -> ok | {error, paxos_kv:reason()}.
unlock(Lock, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    Ref = erlang:monitor(process, Lock, [{alias, demonitor}]),
    Lock ! {unlock, Ref, Deadline},
    Result = receive {'DOWN', Ref, process, _, _} -> ok % without a reply, the lock had already exited
    after paxos_kv_retry:left(Deadline) -> {error, timeout}
    end,
    true = erlang:demonitor(Ref, [flush]),
    receive {Ref, Reply} -> Reply after 0 -> Result end.

%% @doc Changes the value of a lock. The caller sends the requests, because the lock must stay ready for a loss notice.
-spec set(pid(), paxos_kv:value(), timeout()) -> paxos_kv:changed().
set(Lock, Value, Timeout) ->
    try gen_server:call(Lock, hold, paxos_kv_retry:left(paxos_kv_retry:deadline(Timeout))) of
        #{key := Key, rev := Rev, call := Call} -> paxos_kv_update:run(Key, fun(_) -> Value end, Rev, Call#{timeout := Timeout})
    catch exit:{timeout, _} -> {error, timeout}; exit:_ -> {error, erased}
    end.

%% @doc Returns what a process needs for act_for/1.
-spec context() -> context().
context() ->
    case get(?MODULE) of
        undefined -> {[self()], #{}, 8};
        Context -> Context
    end.

%% @doc Records that a process is blocked on this one, so that waiting for its locks is never_free.
-spec act_for(context()) -> term().
act_for({Blocked, Locks, PruneAt}) -> put(?MODULE, {[self() | Blocked], Locks, PruneAt}).

%% Returns processes that cannot exit while the caller waits for a lock.
held(Id) ->
    {Blocked, Locks, _} = context(),
    Listed = if map_size(Locks) =< ?MAX_LISTED -> Locks; true -> maps:with([Id], Locks) end,
    Blocked ++ lists:filter(fun is_process_alive/1, maps:values(Listed)).

remember(Id, Lock) ->
    _ = put(?MODULE, case context() of
        {Blocked, Locks, PruneAt} when map_size(Locks) < PruneAt -> {Blocked, Locks#{Id => Lock}, PruneAt};
        {Blocked, Locks, _} ->
            Alive = maps:filter(fun(_, Pid) -> is_process_alive(Pid) end, Locks),
            {Blocked, Alive#{Id => Lock}, 2 * map_size(Alive) + 8}
    end),
    Lock.

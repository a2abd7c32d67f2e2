%% @private Distributed locks: see paxos_kv:lock/2. A lock is a process, and the lock's key is tied
%% to it. The process exits when the lock is unlocked, the caller exits, or another holder may have
%% the key. Only a loss reaches the caller: through their link, or as a message.
-module(paxos_kv_lock).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([lock/3,
         unlock/2,
         token/1,
         set/3,
         context/0,
         act_for/1,
         on_response/4]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-export_type([context/0]).

%% The processes that block while this one waits, and their locks. Locks that have exited are pruned
%% when there are PruneAt of them.
-opaque context() :: {Blocked :: [pid()], #{term() => pid()}, PruneAt :: pos_integer()}.

-type state() ::
    {new, Owner :: reference()} |
    {waiting, gen_server:from(), Owner :: reference(), paxos_kv_holder:pending()} |
    {holding, Caller :: pid(), paxos_kv_holder:hold()}.

%% The maximum number of the caller's locks that a request lists. The store accepts 1000 processes.
-define(MAX_LISTED, 200).
%% The delay before the next attempt after an unknown outcome, in milliseconds.
-define(RETRY_DELAY, 20).
%% The idle time before a lock hibernates, in milliseconds, and the heap in words with which a short
%% one needs no collection.
-define(HIBERNATE_AFTER, 20).
-define(HEAP_SIZE, 987).
%% How long token/1 waits for a lock that is being unlocked, in milliseconds.
-define(TOKEN_TIMEOUT, 5000).

%% @doc Acquires the lock on Key for the caller. As a tail call it survives code reloads.
-spec lock(lock | try_lock, paxos_kv:key(), paxos_kv_options:call()) ->
    {ok, pid()} | {ok, pid(), paxos_kv:rev()} | {error, term()}.
lock(How, Key, #{wire := Wire} = Call) ->
    Held = held(id(Key, Call)),
    Sent = [Option || Option <- proplists:delete(on_loss, Wire), Option =/= rev],
    Listed = Call#{wire := [resume, {held, Held} | Sent],
                   on_loss => proplists:get_value(on_loss, lists:reverse(Wire), link)},
    attempt({How, Key, []}, Listed, lists:member(rev, Wire)).

id(Key, #{wire := Wire}) ->
    {proplists:get_value(bucket, Wire), Key}.

attempt(Request, Call, WithRev) ->
    Lock = proc_lib:spawn_opt(?MODULE, init, [self()], [{min_heap_size, ?HEAP_SIZE}]),
    paxos_kv_reload:call(Lock, {acquire, Request, Call},
                         {?MODULE, on_response, [Request, Call, WithRev]}).

%% @private Continues lock/3 after an attempt. After an unknown outcome its process has exited,
%% which erases any entry that it has, and a new one continues.
-spec on_response(term(), tuple(), paxos_kv_options:call(), boolean()) ->
    {ok, pid()} | {ok, pid(), paxos_kv:rev()} | {error, term()}.
on_response({reply, {Lock, _}}, {_, Key, _}, Call, false) ->
    {ok, remember(id(Key, Call), Lock)};
on_response({reply, {Lock, Rev}}, {_, Key, _}, Call, true) ->
    {ok, remember(id(Key, Call), Lock), Rev};
on_response({error, {{error, {locked, _}}, _}}, _, _, _) ->
    {error, locked};
on_response({error, {{error, Reason}, _}}, _, _, _) when Reason =/= indeterminate ->
    {error, Reason};
on_response({error, _}, Request, #{deadline := Deadline} = Call, WithRev) ->
    case paxos_kv_retry:pause(?RETRY_DELAY, Deadline) of
        true ->
            attempt(Request, Call, WithRev);
        false ->
            {error, timeout}
    end.

-spec init(Caller :: pid()) -> no_return().
init(Caller) ->
    gen_server:enter_loop(?MODULE, [{hibernate_after, ?HIBERNATE_AFTER}],
                          {new, erlang:monitor(process, Caller)}).

-spec handle_call(term(), gen_server:from(), state()) ->
    {noreply, state()} | {reply, term(), state()}.
handle_call({acquire, Request, Call}, From, {new, Owner}) ->
    await(paxos_kv_holder:send_request(Request, Call#{owner => Owner}), From, Owner);
handle_call(hold, _, {holding, _, Hold} = S) ->
    {reply, Hold, S};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), state()) -> {noreply, state()} | {stop, normal, state()}.
handle_info({'DOWN', Owner, process, _, _}, {new, Owner} = S) ->
    {stop, normal, S};
handle_info(_, {new, _} = S) ->
    {noreply, S};
handle_info({'DOWN', Owner, process, _, _}, {waiting, _, Owner, _} = S) ->
    {stop, normal, S};
handle_info(Message, {waiting, From, Owner, Pending}) ->
    await(paxos_kv_holder:check_response(Message, Pending), From, Owner);
handle_info({unlock, Alias, Deadline}, {holding, Caller, Hold} = S) ->
    true = unlink(Caller), % another process may be unlocking
    #{what := {lost, Key, Rev}, call := #{wire := Wire} = Call} = Hold,
    Unlock = Call#{deadline := Deadline, wire := [B || {bucket, _} = B <- Wire]},
    Alias ! {Alias, paxos_kv_holder:request(release, {unlock, Key, Rev, []}, Unlock)},
    {stop, normal, S};
handle_info({'DOWN', Owner, process, _, _}, {holding, _, #{call := #{owner := Owner}} = Hold}) ->
    paxos_kv_reload:exit_quietly(loss(erased, Hold));
handle_info(Message, {holding, Caller, Hold}) ->
    case paxos_kv_holder:handle(Message, Hold, fun(_) -> ok end) of
        {ok, Next} ->
            {noreply, {holding, Caller, Next}};
        {lost, Reason} ->
            Loss = loss(Reason, Hold),
            report(Loss, Caller, Hold),
            paxos_kv_reload:exit_quietly(Loss)
    end.

await({pending, Pending}, From, Owner) ->
    {noreply, {waiting, From, Owner, Pending}};
await({ok, Hold}, {Caller, _} = From, _) ->
    #{what := {lost, _, Rev}, call := #{on_loss := OnLoss}} = Hold,
    _ = OnLoss =:= link andalso link_caller(Caller),
    gen_server:reply(From, {self(), Rev}),
    {noreply, {holding, Caller, Hold}};
await(Error, _, _) ->
    paxos_kv_reload:exit_quietly(Error).

%% The link begins with the tenure, so a failed attempt sends the caller no exit signal.
link_caller(Caller) ->
    try
        link(Caller)
    catch
        error:noproc ->
            false % its DOWN follows
    end.

loss(Reason, #{what := {lost, Key, Rev}}) ->
    {lost, Key, Rev, Reason}.

%% A process that an exit signal stops logs nothing. Another process logs for it, because a logger
%% under load would delay the signal.
report(Loss, Caller, #{call := #{on_loss := notify}}) ->
    Caller ! {paxos_kv, self(), Loss},
    ok;
report({lost, Key, _, Reason}, Caller, _) ->
    {links, Links} = process_info(self(), links),
    Log = fun() ->
              ?LOG_WARNING("paxos_kv: sending an exit signal to ~p, because it may have lost the "
                           "lock on ~0tp: ~p; to receive a message instead, pass the option "
                           "{on_loss, notify} to the lock", [Caller, Key, Reason])
          end,
    _ = lists:member(Caller, Links) andalso paxos_kv_spawn:attempt(fun() -> spawn(Log) end),
    ok.

%% @doc Releases a lock, and returns when its key is free. A simultaneous loss neither stops the
%% caller nor leaves a message.
-spec unlock(pid(), timeout()) -> ok | {error, paxos_kv:reason()}.
unlock(Lock, Timeout) ->
    true = unlink(Lock),
    Deadline = paxos_kv_retry:deadline(Timeout),
    Ref = erlang:monitor(process, Lock, [{alias, demonitor}]),
    Lock ! {unlock, Ref, Deadline},
    Result =
        receive
            {'DOWN', Ref, process, _, _} ->
                ok % without a reply, the lock had already exited
        after paxos_kv_retry:left(Deadline) ->
            {error, timeout}
        end,
    true = erlang:demonitor(Ref, [flush]),
    receive
        {Ref, Reply} ->
            Reply
    after 0 ->
        flush_loss(Lock),
        Result
    end.

%% It scans the whole mailbox, so it is skipped for a lock that has replied.
flush_loss(Lock) ->
    receive
        {'EXIT', Lock, _} ->
            flush_loss(Lock);
        {paxos_kv, Lock, {lost, _, _, _}} ->
            flush_loss(Lock)
    after 0 ->
        ok
    end.

%% @doc Returns the fencing token of a held lock.
-spec token(pid()) -> {ok, pos_integer()} | {error, erased | timeout}.
token(Lock) ->
    case hold(Lock, ?TOKEN_TIMEOUT) of
        #{what := {lost, _, {Token, _, _}}} ->
            {ok, Token};
        Error ->
            Error
    end.

%% @doc Changes the value of a lock. The caller sends the requests, because the lock must stay ready
%% for a loss notice.
-spec set(pid(), paxos_kv:value(), timeout()) -> paxos_kv:changed().
set(Lock, Value, Timeout) ->
    Deadline = paxos_kv_retry:deadline(Timeout),
    case hold(Lock, paxos_kv_retry:left(Deadline)) of
        #{what := {lost, Key, Rev}, call := Call} ->
            paxos_kv_update:run(Key, fun(_) -> Value end, Rev, Call#{deadline := Deadline});
        Error ->
            Error
    end.

hold(Lock, Timeout) ->
    try
        gen_server:call(Lock, hold, Timeout)
    catch
        exit:{timeout, _} ->
            {error, timeout};
        exit:_ ->
            {error, erased}
    end.

%% @doc Returns what a process needs for act_for/1.
-spec context() -> context().
context() ->
    case get(?MODULE) of
        undefined ->
            {[self()], #{}, 1};
        Context ->
            Context
    end.

%% @doc Records that a process is blocked on this one, so that waiting for its locks is never_free.
-spec act_for(context()) -> term().
act_for({Blocked, Locks, PruneAt}) ->
    put(?MODULE, {[self() | Blocked], Locks, PruneAt}).

%% Returns processes that cannot exit while the caller waits for a lock.
held(Id) ->
    {Blocked, Locks, _} = context(),
    Listed =
        if
            map_size(Locks) =< ?MAX_LISTED ->
                Locks;
            true ->
                maps:with([Id], Locks)
        end,
    Blocked ++ lists:filter(fun is_process_alive/1, maps:values(Listed)).

remember(Id, Lock) ->
    _ = put(?MODULE,
            case context() of
                {Blocked, Locks, PruneAt} when map_size(Locks) < PruneAt ->
                    {Blocked, Locks#{Id => Lock}, PruneAt};
                {Blocked, Locks, _} ->
                    Alive = maps:filter(fun(_, Pid) -> is_process_alive(Pid) end, Locks),
                    {Blocked, Alive#{Id => Lock}, 2 * map_size(Alive) + 1}
            end),
    Lock.

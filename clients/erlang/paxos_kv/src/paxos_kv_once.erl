%% @private Runs a function once in the cluster: see paxos_kv:once/3.
-module(paxos_kv_once).

-include_lib("kernel/include/logger.hrl").

%% A caller and its function survive code reloads, so each step after a wait is exported.
-export([once/3,
         on_lock/4,
         store/5,
         on_exit/5]).

%% The depth at which a logged exit reason is cut. It leaves room for a stack.
-define(LOG_DEPTH, 50).

%% @doc Returns the value of Key. If there is none, it stores the result of Fun. The store grants
%% the lock only while Key has no value.
-spec once(paxos_kv:key(), fun(() -> Value), paxos_kv_options:call()) ->
    {ok, Value} | {error, paxos_kv:reason()}.
once(Key, Fun, #{wire := Wire} = Call) ->
    Unless = Call#{wire := [{unless, Key}, {on_loss, notify} | Wire]},
    paxos_kv_reload:then({paxos_kv_lock, lock, [lock, {once, Key}, Unless]},
                         {?MODULE, on_lock, [Key, Fun, Call]}).

%% @private Calls Fun in a process that is linked to the lock, because another caller may start once
%% the lock is lost. Fun does not run in the caller, which may trap exits.
-spec on_lock({ok, pid()} | {error, term()}, paxos_kv:key(), fun(), paxos_kv_options:call()) ->
    {ok, term()} | {error, paxos_kv:reason()}.
on_lock({ok, Lock}, Key, Fun, Call) ->
    Context = paxos_kv_lock:context(),
    Pid = spawn(fun() -> compute(Lock, Key, Fun, Call, Context) end),
    ok = paxos_kv_reaper:guard(Pid, Lock),
    paxos_kv_reload:call(Pid, {?MODULE, compute}, {?MODULE, on_exit, [Lock, Key, Fun, Call]});
on_lock({error, {found, Value}}, _, _, _) ->
    {ok, Value};
on_lock(Error, _, _, _) ->
    Error.

%% The process never replies: the caller gets its exit reason.
compute(Lock, Key, Fun, Call, Context) ->
    _ = paxos_kv_lock:act_for(Context),
    Ref = erlang:monitor(process, Lock),
    receive
        {'$gen_call', {Caller, _}, {?MODULE, compute}} ->
            true = erlang:demonitor(Ref, [flush]),
            _ = is_process_alive(Lock) andalso link(Lock) orelse exit(lost),
            paxos_kv_reload:then({paxos_kv_reload, attempt, [Fun]},
                                 {?MODULE, store, [Lock, Key, Caller, Call]});
        {'DOWN', Ref, process, _, _} ->
            exit(lost)
    end.

%% @private Puts the result of the function until the outcome is known or the lock is lost.
-spec store({value, tuple(), term()}, pid(), paxos_kv:key(), pid(), paxos_kv_options:call()) ->
    no_return().
store({value, Outcome, _}, Lock, Key, Caller, Call) ->
    Result =
        case Outcome of
            {returned, Value} ->
                Caller ! {?MODULE, self(), putting},
                Location = paxos_kv_options:location(Call),
                Put = fun() -> paxos_kv:put(Key, Value, Location, infinity) end,
                {returned, paxos_kv_retry:until_decided(Put)};
            Raised ->
                Raised
        end,
    true = unlink(Lock),
    exit({?MODULE, Result}).

%% @private Continues once/3 after the function's process has exited.
-spec on_exit({error, {term(), pid()}}, pid(), paxos_kv:key(), fun(), paxos_kv_options:call()) ->
    {ok, term()} | {error, paxos_kv:reason()}.
on_exit({error, {Exit, Pid}}, Lock, Key, Fun, #{timeout := Timeout} = Call) ->
    WasPutting =
        receive
            {?MODULE, Pid, putting} ->
                true
        after 0 ->
            false
        end,
    _ = paxos_kv:unlock(Lock),
    Again = Call#{deadline := paxos_kv_retry:deadline(Timeout)},
    case Exit of
        {?MODULE, {returned, Reply}} ->
            Reply;
        {?MODULE, {raised, Class, Reason, Stack}} ->
            erlang:raise(Class, Reason, Stack);
        _ when WasPutting ->
            paxos_kv_retry:indeterminate(once(Key, Fun, Again));
        _ ->
            log_exit(Exit, Key),
            once(Key, Fun, Again)
    end.

%% The caller gets the exceptions of the function, but not an exit signal, as from a linked task.
log_exit(Exit, _) when Exit =:= lost; Exit =:= noproc; element(1, Exit) =:= lost ->
    ok;
log_exit(Exit, Key) ->
    ?LOG_ERROR("paxos_kv: repeating once ~0tp, because the process of its function has exited: ~tP",
               [Key, Exit, ?LOG_DEPTH]).

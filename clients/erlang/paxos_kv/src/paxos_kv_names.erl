%% @doc A cluster-wide process registry, shared by all clients of the store:
%% `{via, paxos_kv_names, Name}'.
%%
%% A name is freed when its process exits, or when the process's node or the paxos_kv application on
%% that node stops. Registration and lookup need a quorum. paxos_kv_cached looks the same names up
%% in a local cache.
%%
%% A partitioned node loses its names, but its processes keep running. When it reconnects, each
%% process gets its name back if the store can show that no other process has had it in between, and
%% is terminated otherwise: see clients/erlang/reference.md. A process that must not run beside
%% its successor calls hold/2, which returns a fencing token and reports the loss of the name.
-module(paxos_kv_names).

-compile({no_auto_import, [register/2]}).

-export([register_name/2,
         unregister_name/1,
         whereis_name/1,
         send/2]).

-export([register/2,
         register/3,
         hold/1,
         hold/2]).

-export([key/1,
         lookup/1,
         deliver/3]).

%% The timeout of registering or unregistering a name, in milliseconds.
-define(TIMEOUT, 5000).
%% The timeout of a lookup, in milliseconds. The timeout of the call that needs the lookup is not
%% known here.
-define(LOOKUP_TIMEOUT, 2000).

%% @private Returns the key of a name.
-spec key(term()) -> paxos_kv:key().
key(Name) ->
    {?MODULE, Name}.

%% @equiv register(Name, Pid, 5000)
-spec register(term(), pid()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid) ->
    register(Name, Pid, ?TIMEOUT).

%% @doc Registers Pid under Name, unless the name is taken. After an error the process does not have
%% the name, and will not get it later. The exception is indeterminate for a process on another
%% node: that node did not reply, and may still register the name.
-spec register(term(), pid(), timeout()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid, Timeout) ->
    paxos_kv_registration:register(Name, Pid, Timeout).

%% @equiv hold(Name, [])
-spec hold(term()) -> {ok, paxos_kv:rev()} | {error, {taken, pid()} | paxos_kv:reason()}.
hold(Name) ->
    hold(Name, []).

%% @doc Returns the fencing token of the caller's name, and from then on reports the loss of the
%% name as early as that of a lock. It registers the caller first, unless it has the name already. A
%% process with a via name calls it in `init/1'.
%%
%% The option `on_loss' selects what happens as soon as the name may be lost:
%%
%% <ul>
%% <li>`notify' (default): the caller receives `{paxos_kv_names, Name, {lost, Reason}}'. If it gets
%% the name back, it receives `{paxos_kv_names, Name, {reclaimed, Rev}}'.</li>
%% <li>`stop': the caller receives the exit signal `{name_lost, Name, Reason}'. If it traps exits,
%% it is killed 500 ms later, as is the rest of its supervision tree.</li>
%% </ul>
%%
%% The reasons are those of paxos_kv:lost/3, whose options `timeout' and `silence' also apply. A
%% second call replaces the first. The caller's own unregister_name/1 is not reported. The error is
%% `refused' if another node maintains the caller's name.
-spec hold(term(), [Option] | map()) ->
    {ok, paxos_kv:rev()} | {error, {taken, pid()} | paxos_kv:reason()}
    when Option :: {on_loss, notify | stop} | {timeout, timeout()} | {silence, pos_integer()}.
hold(Name, Options) ->
    paxos_kv_options:with(name, Options, fun(Call) -> paxos_kv_name_monitor:hold(Name, Call) end).

%% @doc Registers Pid for via tuples. Returns `yes', or `no' if another process has the name. If the
%% request fails, for example without a quorum, it exits, and a process that is starting under this
%% name fails with `{error, {paxos_kv, Reason}}'.
-spec register_name(term(), pid()) -> yes | no.
register_name(Name, Pid) ->
    case register(Name, Pid) of
        ok ->
            yes;
        {error, {taken, Holder}} ->
            _ = is_called_by(register_name) andalso note_taken(Name, Holder),
            no;
        {error, Reason} ->
            exit({paxos_kv, Reason})
    end.

%% @doc Unregisters a name from any node, and returns when the name is free. The process keeps
%% running. After an error, the name may be free already or become free later.
-spec unregister_name(term()) -> ok | {error, paxos_kv:reason() | nodedown}.
unregister_name(Name) ->
    paxos_kv_name_monitor:cancel(Name),
    Deadline = paxos_kv_retry:deadline(?TIMEOUT),
    case paxos_kv:get(key(Name), [rev], ?TIMEOUT) of
        %% A Go program has put the key itself. There is no registration to stop.
        {ok, {Pid, Pid}, Rev} when is_pid(Pid) ->
            paxos_kv:release(key(Name), Rev, [{timeout, paxos_kv_retry:left(Deadline)}]);
        {ok, {Pid, Registration}, _} when is_pid(Pid), is_pid(Registration) ->
            paxos_kv_registration:unregister(Name, Registration, Deadline);
        {ok, _, _} ->
            {error, invalid_value};
        {error, not_found} ->
            ok;
        {error, _} = Error ->
            Error
    end.

%% @doc Returns the process registered under Name, or `undefined'. If the request fails, it exits
%% with `{paxos_kv, Reason}', and so does a call through the name.
-spec whereis_name(term()) -> pid() | undefined.
whereis_name(Name) ->
    case {erase({?MODULE, holder, Name}), is_called_by(start)} of
        {undefined, true} ->
            whereis_before_start(Name);
        {undefined, false} ->
            element(1, lookup(Name, false));
        {Holder, _} ->
            Holder
    end.

%% gen:start/6 looks a name up, registers it, and looks it up again if it is taken. The registration
%% alone decides that, so the first lookup is omitted. But a lookup finds a taken name faster, so it
%% is sent while the previous start on this node has found its name taken.
whereis_before_start(Name) ->
    case in_table(fun() -> ets:member(?MODULE, taken) end) andalso lookup(Name, true) of
        false ->
            undefined;
        {undefined, _} ->
            _ = in_table(fun() -> ets:delete(?MODULE, taken) end),
            undefined;
        {Pid, _} ->
            Pid
    end.

%% Records that a start has found its name taken, and keeps the holder for its second lookup. The
%% new process then exits. It unlinks first, because on OTP 25 a starter that traps exits would
%% receive a message that a lookup would have avoided.
note_taken(Name, Holder) ->
    {links, Links} = process_info(self(), links),
    lists:foreach(fun erlang:unlink/1, Links),
    _ = put({?MODULE, holder, Name}, Holder),
    in_table(fun() -> ets:insert(?MODULE, {taken}) end).

%% Without the application there is no table, and the registration reports that.
in_table(Access) ->
    try
        Access()
    catch
        error:badarg ->
            false
    end.

%% @private Like whereis_name/1, and also returns the rev of the name.
-spec lookup(term()) -> {pid(), paxos_kv:rev()} | {undefined, none}.
lookup(Name) ->
    lookup(Name, is_called_by(start)).

%% A start leaves errors to the registration, which has time to wait for a quorum and reports the
%% cause.
lookup(Name, Starting) ->
    case paxos_kv:get(key(Name), [rev | [{no_quorum, return} || Starting]], ?LOOKUP_TIMEOUT) of
        {ok, {Pid, _}, Rev} when is_pid(Pid) ->
            case node(Pid) =/= node() orelse is_process_alive(Pid) of
                true ->
                    {Pid, Rev};
                false ->
                    {undefined, none}
            end;
        {error, Reason} when Reason =/= not_found, not Starting ->
            exit({paxos_kv, Reason});
        _ ->
            {undefined, none}
    end.

%% Returns true if the callers include that function of gen, which starts OTP's behaviours.
is_called_by(Wanted) ->
    {current_stacktrace, Calls} = process_info(self(), current_stacktrace),
    lists:any(fun({Module, Function, _, _}) -> {Module, Function} =:= {gen, Wanted} end, Calls).

%% @doc Sends a message to the process registered under Name, and returns its pid. It exits with
%% `{badarg, {Name, Message}}' if the name is not registered.
-spec send(term(), term()) -> pid().
send(Name, Message) ->
    deliver(whereis_name(Name), Name, Message).

%% @private Implements send/2 for the result of a lookup.
-spec deliver(pid() | undefined, term(), term()) -> pid().
deliver(undefined, Name, Message) ->
    exit({badarg, {Name, Message}});
deliver(Pid, _, Message) ->
    Pid ! Message,
    Pid.

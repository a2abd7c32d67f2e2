%% @doc Names of processes, one for the whole cluster and all that use it:
%% `{via, paxos_kv_names, Name}'.
%%
%% A name is free again when its process or its node ends, or the application paxos_kv stops
%% there; it does not matter on which node the process was registered. Without a quorum names can
%% be neither registered nor found.
%%
%% If paxos_kv does not run on the node of the process, the name does not come back after such a loss
%% as below once the node that registered it has ended. That is so for processes of Go nodes, too.
%%
%% == Two processes with one name ==
%%
%% A node that loses the connection to the store loses its names, and others may take them,
%% while its processes run on. When it reaches the store again, each process gets its name back.
%% If another process has the name by then, the first one is ended, by
%% `exit(Pid, {name_conflict, Name, Other})'; if it traps exits, it is killed five seconds later.
%% For a process that runs once in the whole cluster use paxos_kv_singleton.
%%
%% A name is the key `{paxos_kv_names, Name}' of the default bucket. Its value is
%% `{Pid, Registration}': Registration is a process that the client keeps beside the other, on the
%% same node if that can be.
-module(paxos_kv_names).

-compile({no_auto_import, [register/2]}).

-export([register_name/2, unregister_name/1, whereis_name/1, send/2]).
-export([register/2, register/3]).
-export([key/1]).

-define(TIMEOUT, 5000).
%% A call by a name has a time of its own, of which this function does not know.
-define(LOOKUP_TIMEOUT, 2000).
%% The pause while a name that was given up is still there.
-define(POLL_INTERVAL, 10).

%% @private The key of a name.
-spec key(term()) -> paxos_kv:key().
key(Name) -> {?MODULE, Name}.

%% @equiv register(Name, Pid, 5000)
-spec register(term(), pid()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid) -> register(Name, Pid, ?TIMEOUT).

%% @doc Gives a process a name, unless another has it. After an error it does not have the name,
%% and will not get it later.
-spec register(term(), pid(), timeout()) -> ok | {error, {taken, pid()} | paxos_kv:reason()}.
register(Name, Pid, Timeout) -> paxos_kv_registration:register(Name, Pid, Timeout).

%% @doc `yes', or `no' if another process has the name. If the store gives no answer, as without
%% a quorum, it exits with the reason: a process that is started with this name then fails to
%% start, with `{error, {paxos_kv, Reason}}'.
-spec register_name(term(), pid()) -> yes | no.
register_name(Name, Pid) ->
    case register(Name, Pid) of
        ok -> yes;
        {error, {taken, _}} -> no;
        {error, Reason} -> exit({paxos_kv, Reason})
    end.

%% @doc Frees a name, on any node, and returns when it is free. Its process runs on.
-spec unregister_name(term()) -> ok | {error, paxos_kv:reason() | nodedown}.
unregister_name(Name) ->
    Deadline = paxos_kv_retry:deadline(?TIMEOUT),
    case paxos_kv:get(key(Name), [], ?TIMEOUT) of
        {ok, {Pid, Registration} = Holder} when is_pid(Pid), is_pid(Registration) ->
            case paxos_kv_registration:unregister(Holder, Deadline) of
                ok -> await_change(Name, Holder, Deadline);
                {error, _} = Error -> Error
            end;
        {ok, _} -> {error, invalid_value};
        {error, not_found} -> ok;
        {error, _} = Error -> Error
    end.

await_change(Name, Holder, Deadline) ->
    case paxos_kv:get(key(Name), [], paxos_kv_retry:left(Deadline)) of
        {ok, Holder} ->
            receive after ?POLL_INTERVAL -> await_change(Name, Holder, Deadline) end;
        {ok, _} -> ok;
        {error, not_found} -> ok;
        {error, _} = Error -> Error
    end.

%% @doc The process with the name, or `undefined'. It exits with `{paxos_kv, Reason}'
%% if the store gives no answer, and so does a call by the name.
-spec whereis_name(term()) -> pid() | undefined.
whereis_name(Name) ->
    Starting = is_starting(),
    Options = [{no_quorum, return} || Starting],
    case paxos_kv:get(key(Name), Options, ?LOOKUP_TIMEOUT) of
        {ok, {Pid, _}} when is_pid(Pid), node(Pid) =/= node() -> Pid;
        {ok, {Pid, _}} when is_pid(Pid) ->
            case is_process_alive(Pid) of
                true -> Pid;
                false -> undefined
            end;
        {ok, _} -> undefined;
        {error, not_found} -> undefined;
        {error, _} when Starting -> undefined;
        {error, Reason} -> exit({paxos_kv, Reason})
    end.

%% Whether the caller is about to start a process: gen:start/6 looks the name up, and
%% registers it next. That has time to wait for a quorum, and tells why there is none.
is_starting() ->
    {current_stacktrace, Calls} = process_info(self(), current_stacktrace),
    lists:any(fun({Module, Function, _, _}) -> {Module, Function} =:= {gen, start} end, Calls).

%% @doc Sends a message to the process with the name, and returns the process. It
%% exits with `{badarg, {Name, Message}}' if there is none.
-spec send(term(), term()) -> pid().
send(Name, Message) ->
    case whereis_name(Name) of
        undefined -> exit({badarg, {Name, Message}});
        Pid ->
            Pid ! Message,
            Pid
    end.

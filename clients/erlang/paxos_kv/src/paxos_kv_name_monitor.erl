%% @private Reports the loss of one name to its process: see paxos_kv_names:hold/2.
%%
%% The monitor has the registration claim the name, and watches that entry like paxos_kv:lost/3. It
%% is a process of its own, because the exit of the registration is a loss too: the name was
%% unregistered, or the application has stopped. For the same reason it has no supervisor.
-module(paxos_kv_name_monitor).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([hold/2,
         cancel/1,
         on_watch/3]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The delay between a loss and the next claim, in milliseconds.
-define(RETRY_DELAY, 100).

-record(state, {
    name :: term(),
    pid :: pid(),
    registration :: pid(),
    on_loss :: notify | stop,
    silence :: pos_integer(),
    %% The caller of hold/2, until the first claim is confirmed.
    caller :: gen_server:from() | undefined,
    %% The watch of the current entry, with its monitor; undefined while the name may be lost.
    watch :: {pid(), reference()} | undefined
}).

%% @doc Registers the caller if necessary, and starts a monitor. After an error the caller has the
%% name only if it had it before.
-spec hold(term(), paxos_kv_options:call()) -> {ok, paxos_kv:rev()} | {error, term()}.
hold(Name, Call) ->
    case find_registration(Name, Call) of
        {ok, Registration} ->
            start(Name, Registration, Call);
        {error, not_found} ->
            register_and_start(Name, Call);
        Error ->
            Error
    end.

find_registration(Name, #{deadline := Deadline}) ->
    case paxos_kv:get(paxos_kv_names:key(Name), [], paxos_kv_retry:left(Deadline)) of
        {ok, {Pid, Registration}} when Pid =:= self(), node(Registration) =:= node() ->
            {ok, Registration};
        {ok, {Pid, _}} when Pid =:= self() ->
            {error, refused};
        {ok, _} ->
            {error, not_found}; % the other process may have exited
        Error ->
            Error
    end.

register_and_start(Name, #{deadline := Deadline} = Call) ->
    case paxos_kv_registration:start(Name, self(), Deadline) of
        {ok, Registration} ->
            stop_on_error(start(Name, Registration, Call), Registration);
        Error ->
            Error
    end.

stop_on_error({error, _} = Error, Registration) ->
    _ = paxos_kv_sup:stop(Registration, shutdown, infinity),
    Error;
stop_on_error(Result, _) ->
    Result.

start(Name, Registration, #{deadline := Deadline, silence := Silence, wire := Wire}) ->
    S = #state{name = Name,
               pid = self(),
               registration = Registration,
               on_loss = proplists:get_value(on_loss, lists:reverse(Wire), notify),
               silence = Silence},
    {ok, Monitor} = gen_server:start(?MODULE, S, []),
    try gen_server:call(Monitor, hold, paxos_kv_retry:left(Deadline)) of
        Rev ->
            cancel(Name),
            _ = put({?MODULE, Name}, Monitor),
            {ok, Rev}
    catch
        exit:{timeout, _} ->
            stop_on_error({error, timeout}, Monitor);
        exit:_ ->
            {error, erased}
    end.

%% @doc Stops the caller's monitor of a name, if it has one.
-spec cancel(term()) -> ok.
cancel(Name) ->
    Monitor = erase({?MODULE, Name}),
    _ = is_pid(Monitor) andalso paxos_kv_sup:stop(Monitor, shutdown, infinity),
    ok.

-spec init(#state{}) -> {ok, #state{}}.
init(S) ->
    _ = erlang:monitor(process, S#state.pid),
    {ok, S}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {noreply, #state{}} | {reply, term(), #state{}}.
handle_call(hold, From, #state{registration = Registration} = S) ->
    _ = erlang:monitor(process, Registration),
    paxos_kv_registration:confirm(Registration),
    {noreply, S#state{caller = From}};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info(confirm, S) ->
    paxos_kv_registration:confirm(S#state.registration),
    {noreply, S};
handle_info({paxos_kv_registration, _, Rev}, S) ->
    watch(Rev, S);
handle_info({paxos_kv, Watch, {lost, _, _, Reason}}, #state{watch = {Watch, _}} = S) ->
    on_loss(Reason, S);
handle_info({'DOWN', Ref, process, _, _}, #state{watch = {_, Ref}} = S) ->
    on_loss(closed, S);
handle_info({'DOWN', _, process, Pid, _}, #state{pid = Pid} = S) ->
    {stop, normal, S};
handle_info({'DOWN', _, process, Registration, _}, #state{registration = Registration} = S) ->
    _ = S#state.watch =/= undefined andalso report(erased, S),
    {stop, normal, S};
handle_info(_, S) ->
    {noreply, S}.

%% It must be a tail call of handle_info/2, or a code reload could kill this process.
watch(Rev, #state{name = Name, silence = Silence} = S) ->
    What = {lost, paxos_kv_names:key(Name), Rev},
    paxos_kv_watcher:start(lost, What, [{silence, Silence}], {?MODULE, on_watch, [Rev, S]}).

%% @private The process may rely on an entry once a watch has started without a loss notice.
-spec on_watch({ok, pid()} | {error, term()}, paxos_kv:rev(), #state{}) -> {noreply, #state{}}.
on_watch({ok, Watch}, Rev, S) ->
    receive
        {paxos_kv, Watch, _} ->
            retry(S)
    after 0 ->
        on_confirmed(Rev, S#state{watch = {Watch, erlang:monitor(process, Watch)}})
    end;
on_watch({error, _}, _, S) ->
    retry(S).

on_confirmed(Rev, #state{caller = undefined} = S) ->
    S#state.pid ! {paxos_kv_names, S#state.name, {reclaimed, Rev}},
    {noreply, S};
on_confirmed(Rev, S) ->
    gen_server:reply(S#state.caller, Rev),
    {noreply, S#state{caller = undefined}}.

on_loss(Reason, #state{on_loss = stop} = S) ->
    report(Reason, S),
    {stop, normal, S};
on_loss(Reason, S) ->
    report(Reason, S),
    retry(S#state{watch = undefined}).

retry(S) ->
    _ = erlang:send_after(?RETRY_DELAY, self(), confirm),
    {noreply, S}.

%% The exit of the process also ends its registration and its entry, which is no loss.
report(Reason, S) ->
    _ = is_process_alive(S#state.pid) andalso signal(Reason, S),
    ok.

signal(Reason, #state{name = Name, pid = Pid, on_loss = OnLoss}) ->
    case OnLoss of
        notify ->
            Pid ! {paxos_kv_names, Name, {lost, Reason}};
        stop ->
            paxos_kv_reaper:shut_down(Pid, {name_lost, Name, Reason}),
            ?LOG_WARNING("paxos_kv: terminating ~p, because it may have lost its name ~0tp: ~p",
                         [Pid, Name, Reason])
    end,
    paxos_kv_telemetry:event([name, lost], #{}, #{name => Name, pid => Pid, reason => Reason}).

%% @private Serves one watch for a local process: it forwards the events of a subscription, which paxos_kv_holder
%% moves to another node after a failure.
-module(paxos_kv_watcher).

-behaviour(gen_server).

-export([start/3, stop/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type state() :: {Owner :: pid(), paxos_kv_holder:hold()}.

%% @doc Starts a watch for the caller.
-spec start(watch | lost, paxos_kv_holder:what(), paxos_kv:options()) -> {ok, pid()} | {error, paxos_kv:reason()}.
start(Kind, What, Options) ->
    case paxos_kv_options:with(Kind, Options, fun(Call) -> gen_server:start(?MODULE, {self(), What, Call}, []) end) of
        {error, {shutdown, Reason}} -> {error, Reason};
        Result -> Result
    end.

%% @doc Stops a watch, even during a failover, and flushes its messages from the caller's mailbox.
-spec stop(pid()) -> ok.
stop(Pid) ->
    IsWatch = node(Pid) =/= node() orelse proc_lib:translate_initial_call(Pid) =:= {?MODULE, init, 1},
    _ = IsWatch andalso paxos_kv_sup:stop(Pid, shutdown, 5000),
    flush(Pid).

flush(Pid) -> receive {paxos_kv, Pid, _} -> flush(Pid) after 0 -> ok end.

-spec init({pid(), paxos_kv_holder:what(), paxos_kv_options:call()}) -> {ok, state()} | {stop, {shutdown, term()}}.
init({Owner, What, Call}) ->
    case paxos_kv_holder:subscribe(What, Call#{owner => erlang:monitor(process, Owner)}, paxos_kv_retry:deadline(0)) of
        {ok, Hold} -> _ = element(1, What) =:= lost andalso forward_early_loss(Owner, Hold), {ok, {Owner, Hold}};
        {error, Reason} -> {stop, {shutdown, Reason}}
    end.

%% The node sends a loss notice before its reply if the members did not confirm this node. The notice
%% is forwarded before start/3 returns, so that the caller can check for it.
forward_early_loss(Owner, #{relay := Relay, call := Call}) ->
    Relay ! flushed,
    receive
        {Relay, {paxos_kv, _, {lost, _, _, Why} = Lost}} when Why =/= closed -> notify(Owner, Lost), self() ! stop;
        {Relay, flushed} -> ok
    after paxos_kv_lease:duration(Call) -> ok
    end.

-spec handle_call(term(), gen_server:from(), state()) -> {reply, term(), state()}.
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), state()) -> {noreply, state()} | {stop, normal, state()}.
handle_info({'DOWN', _, process, Owner, _}, {Owner, _} = S) -> {stop, normal, S};
handle_info(stop, S) -> {stop, normal, S};
handle_info(Message, {Owner, #{what := What} = Hold} = S) ->
    case {paxos_kv_holder:handle(Message, Hold, fun(Event) -> forward(Owner, Event, What) end), What} of
        {{ok, Next}, _} -> {noreply, {Owner, Next}};
        {{lost, Reason}, {lost, Key, Rev}} -> notify(Owner, {lost, Key, Rev, Reason}), {stop, normal, S};
        {{lost, _}, _} -> notify(Owner, closed), {stop, normal, S}
    end.

%% The events of a failover name the watched key, and are not sent for a loss.
forward(Owner, Event, {watch, Key}) when is_atom(Event) -> notify(Owner, {Event, Key});
forward(_, Event, {lost, _, _}) when is_atom(Event) -> ok;
forward(Owner, Event, _) -> notify(Owner, Event).

notify(Owner, Event) -> Owner ! {paxos_kv, self(), Event}, ok.

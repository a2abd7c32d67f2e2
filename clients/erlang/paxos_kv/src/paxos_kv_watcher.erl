%% @private Serves one watch for a local process: it forwards the events of a subscription, which
%% paxos_kv_holder moves to another node after a failure. The watch of a loss also times out at the
%% entry's expiry.
-module(paxos_kv_watcher).

-behaviour(gen_server).

-export([start/3,
         start/4,
         stop/1,
         on_response/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-type state() ::
    {new, Owner :: pid(), paxos_kv_holder:what(), paxos_kv_options:call()} |
    {Owner :: pid(), paxos_kv_holder:hold()}.

%% @doc Starts a watch for the caller.
-spec start(watch | lost, paxos_kv_holder:what(), paxos_kv:options()) ->
    {ok, pid()} | {error, paxos_kv:reason()}.
start(Kind, What, Options) ->
    start(Kind, What, Options, none).

%% @doc Like start/3, and passes the result to Next. As a tail call it survives code reloads, so the
%% client's own servers must use it: without a store, the start lasts until its timeout.
-spec start(watch | lost, paxos_kv_holder:what(), paxos_kv:options(),
            Next :: paxos_kv_reload:callback() | none) -> term().
start(Kind, What, Options, Next) ->
    case paxos_kv_options:with(Kind, Options, fun(Call) -> start_server(What, Call) end) of
        {ok, {ok, Watch}} ->
            paxos_kv_reload:call(Watch, subscribe, {?MODULE, on_response, [Next]});
        {ok, Error} ->
            pass_on(Error, Next);
        Error ->
            pass_on(Error, Next)
    end.

start_server(What, Call) ->
    paxos_kv_spawn:attempt(fun() -> gen_server:start(?MODULE, {self(), What, Call}, []) end).

%% @private Continues start/4. A purge kills a watch that still waits for a node.
-spec on_response({reply, term()} | {error, {term(), pid()}}, paxos_kv_reload:callback() | none) ->
    term().
on_response({reply, Result}, Next) ->
    pass_on(Result, Next);
on_response({error, {killed, _}}, Next) ->
    pass_on({error, no_node}, Next);
on_response({error, {Reason, _}}, Next) ->
    pass_on({error, Reason}, Next).

pass_on(Result, none) ->
    Result;
pass_on(Result, {Module, Function, Arguments}) ->
    apply(Module, Function, [Result | Arguments]).

%% @doc Stops a watch, even during a failover, and flushes its messages from the caller's mailbox.
-spec stop(pid()) -> ok.
stop(Pid) ->
    IsWatch = node(Pid) =/= node() orelse
                  lists:member(proc_lib:translate_initial_call(Pid),
                               [{?MODULE, init, 1}, {paxos_kv_presence, init, 1}]),
    _ = IsWatch andalso paxos_kv_sup:stop(Pid, shutdown, 5000),
    flush(Pid).

flush(Pid) ->
    receive
        {paxos_kv, Pid, _} ->
            flush(Pid)
    after 0 ->
        ok
    end.

-spec init({pid(), paxos_kv_holder:what(), paxos_kv_options:call()}) -> {ok, state()}.
init({Owner, What, Call}) ->
    {ok, {new, Owner, What, Call#{owner => erlang:monitor(process, Owner)}}}.

subscribe({new, Owner, What, Call} = New) ->
    case paxos_kv_holder:subscribe(What, Call, paxos_kv_retry:deadline(0)) of
        {ok, Hold} ->
            S = {Owner, confirm(Owner, Hold, maps:remove(owner, Call))},
            {reply, {ok, self()}, S, time_left(S)};
        Error ->
            {stop, normal, Error, New}
    end.

%% Adds the expiry to the subscription to a loss. If the entry cannot be confirmed, the notice is
%% sent before start/3 returns, so that the caller can check for it.
confirm(Owner, #{what := {lost, Key, Rev}} = Hold, Call) ->
    case expiry(Hold, Call) of
        {ok, Expiry} ->
            Hold#{expiry => Expiry};
        {lost, Reason} ->
            notify(Owner, {lost, Key, Rev, Reason}),
            Hold#{notified => true}
    end;
confirm(_, Hold, _) ->
    Hold.

expiry(#{what := {lost, Key, Rev}} = Hold, Call) ->
    case early_loss(Hold) of
        none ->
            loss_reason(paxos_kv_expiry:start(Key, Rev, Call));
        Lost ->
            Lost
    end.

%% The node sends a loss notice before its reply if the members did not confirm this node.
early_loss(#{relay := Relay, call := Call}) ->
    Relay ! flushed,
    receive
        {Relay, {paxos_kv, _, {lost, _, _, Why}}} when Why =/= closed ->
            {lost, Why};
        {Relay, flushed} ->
            none
    after paxos_kv_lease:duration(Call) ->
        none
    end.

loss_reason({ok, _} = Expiry) ->
    Expiry;
loss_reason({error, Reason}) when Reason =:= erased; Reason =:= no_quorum ->
    {lost, Reason};
loss_reason({error, _}) ->
    {lost, no_node}.

time_left({new, _, _, _}) ->
    infinity;
time_left({_, #{notified := true}}) ->
    0;
time_left({_, Hold}) ->
    paxos_kv_retry:left(maps:get(expiry, Hold, infinity)).

-spec handle_call(term(), gen_server:from(), state()) ->
    {reply, term(), state(), timeout()} | {stop, normal, term(), state()}.
handle_call(subscribe, _, {new, _, _, _} = S) ->
    subscribe(S);
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S, time_left(S)}.

-spec handle_cast(term(), state()) -> {noreply, state(), timeout()}.
handle_cast(_, S) ->
    continue(S).

-spec handle_info(term(), state()) -> {noreply, state(), timeout()} | {stop, normal, state()}.
handle_info({'DOWN', _, process, Owner, _}, {new, Owner, _, _} = S) ->
    {stop, normal, S};
handle_info(_, {new, _, _, _} = S) ->
    continue(S);
handle_info(_, {_, #{notified := true}} = S) ->
    {stop, normal, S};
handle_info({'DOWN', _, process, Owner, _}, {Owner, _} = S) ->
    {stop, normal, S};
handle_info({paxos_kv_expiry, Expiry}, {Owner, Hold}) ->
    continue({Owner, Hold#{expiry => Expiry}});
handle_info(timeout, S) ->
    case time_left(S) of
        0 ->
            report_loss(erased, S);
        _ ->
            continue(S)
    end;
handle_info(Message, {Owner, #{what := What} = Hold} = S) ->
    case paxos_kv_holder:handle(Message, Hold, fun(Event) -> forward(Owner, Event, What) end) of
        {ok, Next} ->
            continue({Owner, Next});
        {lost, Reason} ->
            report_loss(Reason, S)
    end.

continue(S) ->
    {noreply, S, time_left(S)}.

report_loss(Reason, {Owner, #{what := {lost, Key, Rev}}} = S) ->
    notify(Owner, {lost, Key, Rev, Reason}),
    {stop, normal, S};
report_loss(_, {Owner, _} = S) ->
    notify(Owner, closed),
    {stop, normal, S}.

%% The events of a failover name the watched key, and are not sent for a loss. An older node sends
%% the watch of a prefix the events of all keys.
forward(Owner, Event, {watch, Key}) when is_atom(Event) ->
    notify(Owner, {Event, Key});
forward(_, Event, {lost, _, _}) when is_atom(Event) ->
    ok;
forward(Owner, Event, {watch_prefix, Prefix}) when is_tuple(Event) ->
    _ = has_prefix(element(2, Event), Prefix) andalso notify(Owner, Event),
    ok;
forward(Owner, Event, _) ->
    notify(Owner, Event).

%% Matches as the store does (term.Prefix): leading bytes of a binary, or leading elements of a
%% tuple or list. Any other prefix, including an improper list, matches only itself.
has_prefix(Key, Prefix) when is_binary(Key), is_binary(Prefix) ->
    binary:longest_common_prefix([Key, Prefix]) =:= byte_size(Prefix);
has_prefix(Key, Prefix) when is_tuple(Key), is_tuple(Prefix) ->
    has_elements(tuple_to_list(Key), tuple_to_list(Prefix));
has_prefix(Key, Prefix) when is_list(Key), is_list(Prefix) ->
    has_elements(Key, Prefix);
has_prefix(Key, Prefix) ->
    Key =:= Prefix.

has_elements(_, []) ->
    true;
has_elements([Element | Key], [Element | Prefix]) ->
    has_elements(Key, Prefix);
has_elements(Key, Prefix) ->
    Key =:= Prefix.

notify(Owner, Event) ->
    Owner ! {paxos_kv, self(), Event},
    ok.

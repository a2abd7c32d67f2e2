%% @private Serves one presence watch for a local process: see paxos_kv:watch_presence/2. It runs
%% the events of an ordinary watch through a tracker, and starts another watch when that one ends.
-module(paxos_kv_presence).

-behaviour(gen_server).

-export([start/2,
         on_watch/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The delay before the next watch, and the timeout of its start, in milliseconds.
-define(RETRY_DELAY, 1000).
-define(RETRY_TIMEOUT, 5000).

-record(state, {
    owner :: pid(),
    prefix :: paxos_kv:key(),
    %% The options of every watch, without the timeout.
    options :: [{at, node()} | {bucket, term()}],
    %% The caller of start/2, until the first watch has started.
    caller :: gen_server:from() | undefined,
    watch :: pid() | undefined,
    tracker :: paxos_kv_presence_tracker:tracker()
}).

%% @doc Starts a presence watch for the caller. As a tail call it survives code reloads.
-spec start(paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, paxos_kv:reason()}.
start(Prefix, Options) ->
    case paxos_kv_options:with(watch, Options, fun(Call) -> start_server(Prefix, Call) end) of
        {ok, {ok, Server}, Timeout} ->
            paxos_kv_reload:call(Server, {watch, Timeout}, {paxos_kv_watcher, on_response, [none]});
        {ok, Error, _} ->
            Error;
        Error ->
            Error
    end.

start_server(Prefix, #{timeout := Timeout} = Call) ->
    S = #state{owner = self(),
               prefix = Prefix,
               options = paxos_kv_options:location(Call),
               tracker = paxos_kv_presence_tracker:new()},
    case paxos_kv_spawn:attempt(fun() -> gen_server:start(?MODULE, S, []) end) of
        {ok, Started} ->
            {ok, Started, Timeout};
        Error ->
            Error
    end.

-spec init(#state{}) -> {ok, #state{}}.
init(S) ->
    _ = erlang:monitor(process, S#state.owner),
    {ok, S}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}} | {stop, normal, #state{}}.
handle_call({watch, Timeout}, From, S) ->
    watch(Timeout, S#state{caller = From});
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info({paxos_kv, Watch, Event}, #state{watch = Watch} = S) ->
    {noreply, report(Event, S)};
handle_info({'DOWN', _, process, Watch, _}, #state{watch = Watch} = S) ->
    retry(report(missed, S#state{watch = undefined}));
handle_info({'DOWN', _, process, Owner, _}, #state{owner = Owner} = S) ->
    {stop, normal, S};
handle_info(retry, #state{watch = undefined} = S) ->
    watch(?RETRY_TIMEOUT, S);
handle_info(_, S) ->
    {noreply, S}.

%% It must be a tail call of a callback, or a code reload could kill this process.
watch(Timeout, #state{prefix = Prefix, options = Options} = S) ->
    paxos_kv_watcher:start(watch, {watch_prefix, Prefix}, [{timeout, Timeout} | Options],
                           {?MODULE, on_watch, [S]}).

%% @private Continues watch/2. Only the first watch may fail, unless the application has stopped.
-spec on_watch({ok, pid()} | {error, term()}, #state{}) ->
    {noreply, #state{}} | {stop, normal, #state{}}.
on_watch({ok, Watch}, #state{caller = Caller} = S) ->
    _ = erlang:monitor(process, Watch),
    _ = Caller =/= undefined andalso gen_server:reply(Caller, {ok, self()}),
    {noreply, S#state{watch = Watch, caller = undefined}};
on_watch({error, not_started}, #state{caller = undefined} = S) ->
    notify(closed, S),
    {stop, normal, S};
on_watch({error, _}, #state{caller = undefined} = S) ->
    retry(S);
on_watch(Error, S) ->
    gen_server:reply(S#state.caller, Error),
    {stop, normal, S}.

retry(S) ->
    _ = erlang:send_after(?RETRY_DELAY, self(), retry),
    {noreply, S}.

report(Event, S) ->
    {Events, Tracker} = paxos_kv_presence_tracker:handle(Event, S#state.tracker),
    _ = [notify(Change, S) || Change <- Events],
    S#state{tracker = Tracker}.

notify(Event, #state{owner = Owner}) ->
    Owner ! {paxos_kv, self(), Event},
    ok.

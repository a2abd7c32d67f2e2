%% @private Reports the long callbacks and the stranded entities of one kind on this node: in the
%% log, as telemetry events, and in the reply to the request activity.
%%
%% It also scans the instances for callbacks that no request has caused, because an idle slot has no
%% timer.
-module(paxos_kv_entity_watchdog).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_link/1,
         send_activity/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

%% The interval of the reports, and the minimum interval of the scans, in milliseconds.
-define(INTERVAL, 1000).
%% The milliseconds that each instance adds to the interval of the scans, which bounds their cost.
-define(MS_PER_INSTANCE, 2).
%% The age at which a callback is logged, in milliseconds.
-define(LONG_CALLBACK, 5000).
%% The maximum number of callbacks that one report logs with their ids.
-define(MAX_LOGGED, 10).
%% The minimum interval of the log lines about stranded entities, in milliseconds.
-define(STRANDED_LOG_INTERVAL, 60000).

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    %% The long callbacks of the last report.
    logged = [] :: [{Id :: binary(), paxos_kv_entity_callback:callback()}],
    next_stranded_log :: paxos_kv_retry:deadline()
}).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Replies to a request activity that the host has received.
-spec send_activity(paxos_kv_entity_table:table(), gen_server:from()) -> ok.
send_activity(Table, From) ->
    gen_server:cast(paxos_kv_entity_table:server(Table, watchdog), {activity, From}).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{table := Table, module := Module} = Kind) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_table:set_server(Table, watchdog, self()),
    _ = [self() ! Task || Module =/= undefined, Task <- [report, scan]],
    {ok, #state{kind = Kind, next_stranded_log = paxos_kv_retry:deadline(0)}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({activity, From}, #state{kind = Kind} = S) ->
    ok = paxos_kv_entity_reply:send(From, {ok, activity(Kind)}),
    {noreply, S};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {noreply, #state{}, hibernate}.
handle_info(report, #state{kind = #{callbacks := Table, stranded := Stranded} = Kind} = S) ->
    _ = erlang:send_after(?INTERVAL, self(), report),
    Callbacks = paxos_kv_entity_callback:all(Table),
    emit_gauges(Callbacks, paxos_kv_entity_stranded:count(Stranded), Kind),
    {noreply, log_stranded(log_long(Callbacks, S))};
%% Hibernation frees the list of the instances.
handle_info(scan, #state{kind = #{table := Table}} = S) ->
    Instances = paxos_kv_entity_table:sampled_instances(Table),
    _ = [paxos_kv_entity_slot:sample(Slot)
         || {Slot, Server} <- Instances, paxos_kv_entity_process:is_in_callback(Server)],
    _ = erlang:send_after(max(?INTERVAL, length(Instances) * ?MS_PER_INSTANCE), self(), scan),
    {noreply, S, hibernate};
handle_info(_, S) ->
    {noreply, S}.

%% A gauge keeps its last value, which would keep an alert firing after the host has stopped.
-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{kind = Kind}) ->
    emit_gauges([], 0, Kind).

activity(#{meter := Meter, running := Running, callbacks := Table, stranded := Stranded}) ->
    {Age, Id, Method} = oldest(paxos_kv_entity_callback:all(Table)),
    Totals = paxos_kv_entity_meter:totals(Meter),
    Totals#{running => atomics:get(Running, 1),
            stranded => paxos_kv_entity_stranded:count(Stranded),
            oldest_ms => Age,
            oldest_id => Id,
            oldest_method => Method}.

oldest([]) ->
    {0, <<>>, <<>>};
oldest([{Id, Callback} | _]) ->
    Method = atom_to_binary(paxos_kv_entity_callback:method(Callback)),
    {paxos_kv_entity_callback:age(Callback), Id, Method}.

emit_gauges(Callbacks, Stranded, #{name := Name}) ->
    {Age, _, _} = oldest(Callbacks),
    paxos_kv_telemetry:event([entity, oldest_callback], #{age => Age}, #{kind => Name}),
    paxos_kv_telemetry:event([entity, stranded], #{count => Stranded}, #{kind => Name}).

log_long(Callbacks, #state{kind = #{name := Name} = Kind, logged = Logged} = S) ->
    Long = [Row || {_, Callback} = Row <- Callbacks,
                   paxos_kv_entity_callback:age(Callback) >= ?LONG_CALLBACK],
    New = Long -- Logged,
    _ = [paxos_kv_entity_report:log({Kind, Id}, long_callback, Callback)
         || {Id, Callback} <- lists:sublist(New, ?MAX_LOGGED)],
    _ = length(New) > ?MAX_LOGGED andalso
            ?LOG_WARNING("paxos_kv: ~b further callbacks of ~0tp are still running after ~b ms",
                         [length(New) - ?MAX_LOGGED, Name, ?LONG_CALLBACK]),
    S#state{logged = Long}.

log_stranded(#state{kind = #{name := Name, stranded := Stranded}, next_stranded_log = Next} = S) ->
    case paxos_kv_retry:left(Next) =:= 0 andalso paxos_kv_entity_stranded:example(Stranded) of
        {Id, Version} ->
            ?LOG_WARNING("paxos_kv: no host can run entities that are due: ~b of ~0tp, such as "
                         "~0tp, whose state has version ~b; ~ts",
                         [paxos_kv_entity_stranded:count(Stranded), Name, Id, Version,
                          remedy(Id, Version, S#state.kind)]),
            S#state{next_stranded_log = paxos_kv_retry:deadline(?STRANDED_LOG_INTERVAL)};
        _ ->
            S
    end.

remedy(Id, Version, #{table := Table}) ->
    case paxos_kv_entity_table:place(Table, Id, Version) of
        none ->
            "start a host with that version or a higher one";
        _ ->
            "deploy the alarm handler on this host"
    end.

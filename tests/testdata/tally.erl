%% An entity that counts, and the means to host and observe it. The persistent term {tally, Id} may
%% hold a function that replaces the result of init/1. An alarm is handled like the request that the
%% instance has under the key alarm of its process dictionary. terminate/2 calls the function under
%% the key terminate.
-module(tally).
-behaviour(gen_server).
-export([host/2, host/3, unhost/1, ids/1, each/3, local/1, observe/0, record/1, seen/1, log/2, load/3, results/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, handle_continue/2, terminate/2]).

host(Kind, Options) -> host(Kind, ?MODULE, Options).

%% Starts a host under a supervisor of its own.
host(Kind, Module, Options) ->
    {ok, Pid} = supervisor:start_link(?MODULE, [paxos_kv_entity:child_spec(Kind, Module, Options)]),
    true = unlink(Pid),
    persistent_term:put({supervisor, Kind}, Pid).

unhost(Kind) -> gen_server:stop(persistent_term:get({supervisor, Kind})).

ids(Count) -> [integer_to_binary(N) || N <- lists:seq(1, Count)].

%% Calls the first Count entities, 50 at a time, and returns the distinct results.
each(Kind, Count, Request) ->
    Call = fun(Share) -> [paxos_kv_entity:call(Kind, Id, Request, 60000) || Id <- ids(Count), erlang:phash2(Id, 50) =:= Share] end,
    Calls = [erpc:send_request(node(), fun() -> Call(Share) end) || Share <- lists:seq(0, 49)],
    lists:usort(lists:flatmap(fun erpc:receive_response/1, Calls)).

%% The number of instances on this node.
local(Kind) -> proplists:get_value(active, supervisor:count_children(Kind)).

%% Calls each of Count entities in a loop, until results/1.
load(Kind, Count, Request) ->
    Loop = fun Loop(Id, Done, Errors) ->
        receive {stop, From} -> From ! {self(), Id, Done, Errors}
        after 1 ->
            case paxos_kv_entity:call(Kind, Id, Request, 60000) of
                {ok, _} -> Loop(Id, Done + 1, Errors);
                Error -> Loop(Id, Done, [Error | Errors])
            end
        end
    end,
    [spawn(fun() -> Loop(Id, 0, []) end) || Id <- ids(Count)].

results(Callers) ->
    [Pid ! {stop, self()} || Pid <- Callers],
    [receive {Pid, Id, Done, Errors} -> {Id, Done, Errors} end || Pid <- Callers].

%% Records the telemetry events of entities and singletons, and the client's log lines.
observe() ->
    Owner = spawn(fun() -> receive after infinity -> ok end end),
    ets:give_away(ets:new(?MODULE, [named_table, public, duplicate_bag]), Owner, []),
    [record([Type, Event])
     || Type <- [entity, singleton], Event <- [start, stop, move, start_failed, save_failed, alarm, alarm_late, alarm_failed, refused]],
    ok = logger:remove_handler(default),
    ok = logger:set_primary_config(level, notice),
    logger:add_handler(?MODULE, ?MODULE, #{}).

record(Event) ->
    Record = fun(_, Measurements, Metadata, _) -> ets:insert(?MODULE, {Event, maps:merge(Measurements, Metadata)}) end,
    telemetry:attach(?MODULE, [paxos_kv | Event], Record, []).

log(#{msg := {"paxos_kv: " ++ Format, Arguments}}, _) -> ets:insert(?MODULE, {log, io_lib:format(Format, Arguments)});
log(_, _) -> ok.

%% Returns the log lines that match a regular expression, or the events of a name that have the
%% given metadata.
seen({Event, Metadata}) ->
    [All || {_, All} <- ets:lookup(?MODULE, Event), maps:with(maps:keys(Metadata), All) =:= Metadata];
seen(Pattern) ->
    [Line || {log, Line} <- ets:lookup(?MODULE, log),
             re:run(Line, Pattern, [unicode]) =/= nomatch].

init([Child]) -> {ok, {#{}, [Child]}};
init(Id) ->
    Count = paxos_kv_entity:load(0),
    (persistent_term:get({?MODULE, Id}, fun(Result) -> Result end))({ok, {saved, Count}}).

handle_call(add, _, {_, Count}) ->
    ok = paxos_kv_entity:save(Count + 1),
    {reply, Count + 1, {saved, Count + 1}};
handle_call(add_in_memory, _, {_, Count}) -> {reply, Count + 1, {unsaved, Count + 1}};
handle_call({paxos_kv, alarm}, From, State) -> handle_call(get(alarm), From, State);
handle_call(count, _, {_, Count} = State) -> {reply, Count, State};
handle_call({run, Fun}, _, State) -> {reply, Fun(), State};
handle_call({noreply, Fun}, From, State) ->
    Fun(From),
    {noreply, State};
handle_call({later, Fun}, From, State) ->
    spawn(fun() -> gen_server:reply(From, Fun()) end),
    {noreply, State};
handle_call({stop, Reason}, _, State) -> {stop, Reason, stopping, State};
handle_call({stop, Reason, Fun}, _, State) -> {stop, Reason, Fun(), State}.

handle_cast({run, _} = Run, State) -> handle_info(Run, State);
handle_cast({stop, Reason}, State) -> {stop, Reason, State};
handle_cast(add_in_memory, {_, Count}) -> {noreply, {unsaved, Count + 1}}.

handle_info({run, Fun}, State) ->
    Fun(),
    {noreply, State};
handle_info(_, State) -> {noreply, State}.

handle_continue(Message, State) -> handle_info(Message, State).

terminate(Reason, {Status, Count}) ->
    ets:whereis(?MODULE) =/= undefined andalso ets:insert(?MODULE, {terminate, #{pid => self()}}),
    [Fun() || Fun <- [get(terminate)], is_function(Fun)],
    {Reason, Status} =:= {shutdown, unsaved} andalso paxos_kv_entity:save(Count).

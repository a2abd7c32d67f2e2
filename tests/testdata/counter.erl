%% The Erlang side of tests/entities: the actor that its driver_test.go describes, and the means to
%% host and call it.
-module(counter).
-behaviour(gen_server).
-export([setup/0, set/2, count/1, supervise/2, stop/1, has_stopped/1, running/1, singleton/1, send/3, await/1]).
-export([capture_log/0, log/2, logged/0, firings/1, note_firing/1, pass/1, is_on/1]).
-export([init/1, handle_call/3, handle_cast/2, terminate/2]).

setup() ->
    Owner = spawn(fun() -> receive after infinity -> ok end end),
    ets:give_away(ets:new(?MODULE, [named_table, public]), Owner, []).

set(Switch, On) -> ets:insert(?MODULE, {{switch, Switch}, On}).

is_on(Switch) -> ets:lookup(?MODULE, {switch, Switch}) =:= [{{switch, Switch}, true}].

count(Event) -> ets:update_counter(?MODULE, {event, Event}, 0, {x, 0}).

%% Counts an event, and waits while its switch is on.
pass(Event) ->
    ets:update_counter(?MODULE, {event, Event}, 1, {x, 0}),
    wait(Event).

wait(Switch) -> is_on(Switch) andalso receive after 1 -> wait(Switch) end.

firings(Id) -> lists:sort(lists:append(ets:match(?MODULE, {{fired, Id, '_'}, '$1'}))).

note_firing(Id) -> ets:insert(?MODULE, {{fired, Id, make_ref()}, true_time()}).

%% Returns the Unix time in milliseconds, without the offset of wrongclock.c.
true_time() -> os:system_time(millisecond) - 1000 * list_to_integer(os:getenv("CLOCK_OFFSET", "0")).

%% The previous supervisor may still be stopping.
supervise(Name, Child) ->
    Previous = monitor(process, persistent_term:get({?MODULE, Name}, none)),
    receive {'DOWN', Previous, _, _, _} -> ok end,
    {ok, Pid} = supervisor:start_link(?MODULE, [Child]),
    true = unlink(Pid),
    persistent_term:put({?MODULE, Name}, Pid).

stop(Name) -> spawn(gen_server, stop, [persistent_term:get({?MODULE, Name})]).

has_stopped(Name) -> not is_process_alive(persistent_term:get({?MODULE, Name})).

%% Keeps the warnings, instead of printing them.
capture_log() ->
    logger:remove_handler(default),
    logger:add_handler(?MODULE, ?MODULE, #{}),
    logger:set_primary_config(level, warning).

log(Event, _) ->
    ets:insert(?MODULE, {{log, make_ref()}, logger_formatter:format(Event, #{template => [msg, "\n"]})}).

logged() -> unicode:characters_to_binary(ets:match(?MODULE, {{log, '_'}, '$1'})).

running(Kind) -> proplists:get_value(active, supervisor:count_children(Kind)).

singleton(Name) ->
    Start = {gen_server, start_link, [?MODULE, {singleton, atom_to_binary(Name)}, []]},
    paxos_kv_singleton:child_spec(Name, #{id => Name, start => Start}).

request(Op, Kind, Id, huge, Ms) -> request(Op, Kind, Id, <<0:(65 bsl 20)/unit:8>>, Ms);
request(call, Kind, Id, Message, Ms) -> paxos_kv_entity:call(Kind, Id, Message, Ms);
request({once, Key}, Kind, Id, Message, Ms) -> paxos_kv_entity:call(Kind, Id, Message, #{timeout => Ms, once => Key});
request(notify, Kind, Id, Positions, Ms) -> paxos_kv_entity_route:request(self(), Kind, mail, Id, Positions, Ms);
request(cause, Kind, Id, Message, Ms) -> paxos_kv_entity:call(Kind, Id, Message, #{timeout => Ms, cause => true});
request(cast, Kind, Id, Message, Ms) -> paxos_kv_entity:cast(Kind, Id, Message, Ms);
request(start, Kind, Id, _, Ms) -> paxos_kv_entity:start(Kind, Id, Ms);
request(delete, Kind, Id, _, Ms) -> paxos_kv_entity:delete(Kind, Id, Ms);
request(force_delete, Kind, Id, _, Ms) -> paxos_kv_entity:delete(Kind, Id, #{timeout => Ms, force => true});
request(stop, Kind, Id, _, Ms) -> paxos_kv_entity_testing:stop(Kind, Id, Ms);
request(fire, Kind, Id, _, Ms) ->
    case paxos_kv_entity_testing:fire_alarm(Kind, Id, Ms) of
        {error, {failed, _}} -> {error, failed};
        Result -> Result
    end;
request(plain_call, Kind, Node, Message, Ms) -> gen_server:call({Kind, binary_to_atom(Node)}, Message, Ms);
request(plain_cast, Kind, Node, Message, _) -> gen_server:cast({Kind, binary_to_atom(Node)}, Message);
request(singleton_cast, Name, _, Message, _) -> gen_server:cast({via, paxos_kv_singleton, Name}, Message);
request(singleton, Name, _, Message, Ms) ->
    try
        {ok, gen_server:call({via, paxos_kv_singleton, Name}, Message, Ms)}
    catch
        exit:_ -> {error, failed}
    end.

%% Repeats a request in another process, and returns a number for await/1.
send(Request, Limit, Pause) ->
    {Caller, Number} = {self(), erlang:unique_integer([positive])},
    spawn(fun() -> Caller ! {Number, catch repeat(Request, Limit, Pause, 1)} end),
    Number.

%% Returns soon, because concurrent scenarios share the calling process.
await(Number) -> receive {Number, Result} -> Result after 3 -> pending end.

repeat({Op, Kind, Id, Message, Ms} = Request, Limit, Pause, Count) ->
    case {request(Op, Kind, Id, Message, Ms), Count =:= Limit orelse is_on({enough, Id})} of
        {{error, _} = Error, _} -> {Count, Error};
        {Result, true} -> {Count, Result};
        {_, false} ->
            timer:sleep(Pause),
            repeat(Request, Limit, Pause, Count + 1)
    end.

init([Child]) -> {ok, {#{intensity => 5, period => 10}, [Child]}};
init({singleton, Id}) ->
    process_flag(trap_exit, true),
    init(Id);
init(Id) ->
    Count = paxos_kv_entity:load(0),
    pass({init, Id}),
    is_on({init_alarm, Id}) andalso paxos_kv_entity:save(Count, #{alarm => paxos_kv_entity:now() + 3000}),
    case {is_on({fail, Id}), is_on({ignore, Id})} of
        {true, _} -> {stop, no_database};
        {_, true} -> ignore;
        _ -> {ok, {Id, saved, Count}}
    end.

handle_call(add, _, {Id, _, Count}) ->
    ok = paxos_kv_entity:save(Count + 1),
    {reply, Count + 1, {Id, saved, Count + 1}};
handle_call(bump, _, {Id, _, Count}) -> {reply, Count + 1, {Id, unsaved, Count + 1}};
handle_call(get, _, {_, _, Count} = S) -> {reply, Count, S};
handle_call(erase, _, {Id, _, _}) -> {reply, paxos_kv_entity:erase(), {Id, saved, 0}};
handle_call(token, _, S) -> {reply, paxos_kv_entity:token(), S};
handle_call(node, _, S) -> {reply, node(), S};
handle_call(stop, _, S) -> {stop, normal, ok, S};
handle_call(crash, _, S) -> {stop, crashed, S};
handle_call(ignore, _, {Id, _, _} = S) ->
    pass({ignored, Id}),
    {noreply, S};
handle_call({held, Request}, From, {Id, _, _} = S) ->
    pass({held, Id}),
    handle_call(Request, From, S);
handle_call({later, Reply}, From, {Id, _, _} = S) ->
    spawn(fun() -> pass({later, Id}), gen_server:reply(From, Reply) end),
    {noreply, S};
handle_call({save, State}, _, S) -> {reply, catch paxos_kv_entity:save(State), S};
handle_call(load, _, S) -> {reply, paxos_kv_entity:load(none), S};
handle_call({sleep, Ms}, _, S) -> {reply, timer:sleep(Ms), S};
handle_call({each, [Last]}, From, S) -> handle_call(Last, From, S);
handle_call({each, [First | Rest]}, From, S) ->
    {reply, _, Next} = handle_call(First, From, S),
    handle_call({each, Rest}, From, Next);
handle_call({Op, {Kind, Id, Request}}, _, S) when Op =:= call; Op =:= cast ->
    case request(Op, Kind, Id, Request, 60000) of
        {error, _} -> {reply, failed, S};
        _ -> {reply, ok, S}
    end;
handle_call({step, Kind} = Step, From, {Id, _, _} = S) ->
    Next = [{cast, {Kind, Id, Step}} || not is_on({enough, Id})],
    handle_call({each, [{sleep, 20}, add | Next]}, From, S);
handle_call(spin, _, S) ->
    timer:sleep(20),
    {reply, gen_server:cast(self(), spin), S};
handle_call({next, N}, From, {_, _, Count} = S) when N =:= Count + 1 -> handle_call(bump, From, S);
handle_call({alarm, At}, _, {_, _, Count} = S) ->
    case paxos_kv_entity:save(Count, #{alarm => At}) of
        ok -> {reply, ok, S};
        {error, old_hosts} -> {reply, old_hosts, S}
    end;
handle_call(alarm, _, S) -> {reply, paxos_kv_entity:alarm(), S};
handle_call(now, _, S) -> {reply, paxos_kv_entity:now(), S};
handle_call({paxos_kv, alarm}, From, {Id, _, Count} = S) ->
    note_firing(Id),
    pass({alarm, Id}),
    Next = {Id, saved, Count + 1},
    case {is_on({alarm_fails, Id}), is_on({alarm_crashes, Id}), is_on({alarm_repeats, Id})} of
        {true, _, _} -> {reply, {error, no_database}, S};
        {_, true, _} -> error(crashed);
        {_, _, true} when Count + 1 < 3 -> handle_call({alarm, paxos_kv_entity:alarm()}, From, Next);
        _ -> {reply, paxos_kv_entity:save(Count + 1), Next}
    end;
handle_call(Other, _, S) -> {reply, Other, S}.

handle_cast(Message, S) ->
    case handle_call(Message, none, S) of
        {reply, _, Next} -> {noreply, Next};
        {stop, Reason, _, Next} -> {stop, Reason, Next};
        Other -> Other
    end.

terminate(shutdown, {Id, Saved, Count}) ->
    pass({terminate, Id}),
    Saved =:= unsaved andalso paxos_kv_entity:save(Count),
    pass({terminated, Id});
terminate(_, _) -> ok.

%% Runs an idiom in each mode. Each run has a kind of its own, so that it decides when its move
%% begins.
%%
%% A table is a module with idioms/0, and with server/0, which returns the second argument of
%% paxos_kv_entity:child_spec/3.
-module(idiom_runner).

-export([list/1, run/4, begin_move/1, await_move/1, start/2, init_of/1]).

-export_type([idiom/0, repeatable/0, subject/0]).

-type idiom() :: #{
    name := string(),
    %% The result of run for a plain process, and for an entity unless it differs.
    want := term(),
    %% The columns When and Topic of docs/reference/entity-differences.md, and the result for an
    %% entity.
    differs => {always | sometimes | moving, string(), term()},
    repeatable => repeatable(),
    %% Further options of the hosts.
    options => map(),
    run := fun((subject()) -> term())
}.

%% A further difference, in the modes that send calls as keyed calls or as messages: the modes, the
%% Topic, and the possible results. The result killed means that the host has killed the instance.
-type repeatable() :: {[keyed | message], string(), [term()]}.

-type mode() :: plain | entity | move | stop | keyed | message.

%% The server of one run. pid is its first process, and driver the process that runs the idiom.
-type subject() :: #{mode := mode(), driver := pid(), atom() => term()}.

%% The time for a drain, in milliseconds. An idiom ends within its first third.
-define(SHUTDOWN, 60000).

%% Returns three lists for each idiom: its name and result, and its two kinds of difference.
-spec list(module()) -> [[[string()]]].
list(Table) ->
    [[[Name, format(Want)], difference(Idiom), repeatable(Idiom)]
     || #{name := Name, want := Want} = Idiom <- Table:idioms()].

difference(#{differs := {When, Topic, Want}}) ->
    [format(When), Topic, format(Want)];
difference(_) ->
    [].

repeatable(#{repeatable := {Modes, Topic, Results}}) ->
    [format(Modes), Topic | lists:map(fun format/1, Results)];
repeatable(_) ->
    [].

format(Term) ->
    lists:flatten(io_lib:format("~0p", [Term], [{chars_limit, 500}])).

%% Returns each mode with its result. Other is the node whose host joins or stops.
-spec run(module(), string(), [mode()], node()) -> [[string()]].
run(Table, Name, Modes, Other) ->
    [#{run := Run} = Idiom] = [Idiom || #{name := N} = Idiom <- Table:idioms(), N =:= Name],
    S = #{server => Table:server(), other => Other, options => maps:get(options, Idiom, #{})},
    Drivers = [{Mode, spawn_monitor(fun() -> exit({result, drive(Run, S#{mode => Mode})}) end)}
               || Mode <- Modes],
    Deadline = erlang:monotonic_time(millisecond) + 2 * idiom:patience(),
    [[format(Mode), format(result(Driver, Deadline))] || {Mode, Driver} <- Drivers].

result({Pid, Monitor}, Deadline) ->
    receive
        {'DOWN', Monitor, _, _, {result, Result}} ->
            Result;
        {'DOWN', Monitor, _, _, killed} ->
            killed;
        {'DOWN', Monitor, _, _, Reason} ->
            {idiom_failed, Reason}
    after max(0, Deadline - erlang:monotonic_time(millisecond)) ->
        demonitor(Monitor, [flush]),
        exit(Pid, kill),
        {idiom_failed, timeout}
    end.

drive(Run, Options) ->
    process_flag(trap_exit, true),
    Kind = list_to_atom(lists:concat([node(), erlang:unique_integer()])),
    Hosted = start_hosts(Options#{kind => Kind, driver => self()}),
    {ok, Witness} = start(Hosted, none),
    {ok, S} = start(Hosted#{witness => Witness}, none),
    run_idiom(Run, S).

run_idiom(Run, #{mode := keyed} = S) ->
    unless_killed(Run, S);
run_idiom(Run, #{mode := message} = S) ->
    Result = unless_killed(Run, S#{tracer => idiom_mail:start_tracer()}),
    idiom_mail:await_all(S),
    Result;
run_idiom(Run, S) ->
    Result = Run(S),
    await_move(S), % fails if the idiom has not begun the move, or has blocked it
    Result.

%% The driver is killed with its server, because the idiom would wait for a reply in vain.
unless_killed(Run, #{driver := Driver, pid := Pid} = S) ->
    {Watcher, Watching} = spawn_monitor(fun() -> watch(Pid, Driver) end),
    receive {watching, Watcher} -> ok end,
    try
        Run(S)
    after
        is_process_alive(Pid) orelse idiom:exit_reason(Watching)
    end.

watch(Server, Driver) ->
    _ = [monitor(process, Pid) || Pid <- [Server, Driver]],
    Driver ! {watching, self()},
    receive
        {'DOWN', _, _, Server, killed} -> exit(Driver, kill);
        {'DOWN', _, _, _, _} -> ok
    end.

start_hosts(#{mode := plain} = S) ->
    S;
start_hosts(#{mode := stop, other := Other} = S) ->
    _ = start_host(node(), S),
    Host = start_host(Other, S),
    await_hosts([node(), Other], S),
    S#{other_host => Host};
start_hosts(S) ->
    _ = start_host(node(), S),
    await_hosts([node()], S),
    S.

%% Returns the parent of the host, which stops it on request or when the driver exits.
start_host(Node, #{kind := Kind, server := Server, options := Given, driver := Driver} = S) ->
    IsRepeatable = lists:member(maps:get(mode, S), [keyed, message]),
    Options = Given#{shutdown => ?SHUTDOWN, repeatable => IsRepeatable},
    spawn(Node, fun() ->
        Monitor = monitor(process, Driver),
        {ok, _} = paxos_kv_entity:start_link(Kind, Server, Options),
        receive
            stop -> exit(shutdown);
            {'DOWN', Monitor, _, _, _} -> exit(shutdown)
        end
    end).

await_hosts(Nodes, #{kind := Kind}) ->
    KnowsAll = fun(Node) ->
        length(erpc:call(Node, paxos_kv_entity, hosts, [Kind])) =:= length(Nodes)
    end,
    idiom:eventually(hosts, fun() -> lists:all(KnowsAll, Nodes) end).

%% Starts a further server in the mode of S. Init is none, or returns the result of its init/1.
-spec start(subject(), none | fun(() -> term())) -> {ok, subject()} | ignore | {error, term()}.
start(S, Init) ->
    Named = S#{id => new_id(Init, S)},
    case start(Named) of
        {ok, Pid} ->
            {ok, Named#{pid => Pid}};
        Failure ->
            Failure
    end.

start(#{mode := plain, server := {Module, Function, []}, id := Id}) ->
    Module:Function(Id);
start(#{mode := plain, server := Module, id := Id}) ->
    Module:start_link(Id);
start(#{kind := Kind, id := Id}) ->
    paxos_kv_entity:start(Kind, Id, idiom:patience()).

%% Returns an id that belongs on the other node while that has a host. It contains Init, because the
%% id is the only argument of an entity.
new_id(Init, #{other := Other} = S) ->
    Id = term_to_binary({erlang:unique_integer(), Init}),
    Score = fun(Node) -> erlang:md5([atom_to_binary(Node), 0, Id]) end,
    case Score(Other) > Score(node()) of
        true -> Id;
        false -> new_id(Init, S)
    end.

%% Returns the argument Init of start/2.
-spec init_of(binary()) -> none | fun(() -> term()).
init_of(Id) ->
    element(2, binary_to_term(Id)).

%% Starts or stops the other host. The witness is an entity without work: once it has moved, its old
%% host has begun all moves.
-spec begin_move(subject()) -> ok.
begin_move(#{mode := move, other := Other, witness := Witness} = S) ->
    _ = start_host(Other, S),
    await_move(Witness);
begin_move(#{mode := stop, other_host := Host, witness := Witness}) ->
    Host ! stop,
    await_move(Witness);
begin_move(_) ->
    ok.

-spec await_move(subject()) -> ok.
await_move(#{mode := Mode, pid := First} = S) when Mode =:= move; Mode =:= stop ->
    Monitor = monitor(process, First),
    receive
        {'DOWN', Monitor, _, _, _} -> ok
    after idiom:patience() ->
        exit(not_moved)
    end,
    idiom:eventually(moved, fun() ->
        {ok, Pid} = start(S),
        node(Pid) =/= node(First)
    end);
await_move(_) ->
    ok.

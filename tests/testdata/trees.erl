%% Process trees whose workers never finish terminate/2, and the checks of their holders.
-module(trees).
-export([check/1, check_remote/1, start_link/2, start_checked/2, start_remote/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-define(TIMEOUT, 30000).

%% Runs all combinations at once, and returns those that fail.
check(Groups) ->
    Runs = [{Holder, Case, spawn_monitor(fun() -> run(Holder, Case) end)}
            || {Holders, Cases} <- Groups, Holder <- Holders, Case <- Cases],
    [{Holder, Case, Reason} || {Holder, Case, {_, Ref}} <- Runs,
                               Reason <- [receive {'DOWN', Ref, _, _, Why} -> Why end],
                               Reason =/= normal].

run(Holder, {Shape, Ending}) ->
    process_flag(trap_exit, true),
    Name = list_to_atom("tree" ++ integer_to_list(erlang:unique_integer([positive]))),
    {Key, Stop} = hold(Holder, Name, Shape),
    Root = next(root),
    _ = Shape =:= late andalso await_start(Holder, Name) andalso gen_server:call(Root, grow),
    Worker = next(worker),
    Detached = next(detached),
    Stranger = stranger([Root, Worker]),
    persistent_term:put({?MODULE, self()}, Worker),
    _ = Shape =:= starting orelse await_start(Holder, Name),
    finish(Ending, Root, Worker, Key, Stop),
    await_exit(Worker),
    await_exit(Root),
    %% Only these holders have a successor, which must not precede the end of the tree.
    _ = lists:member(Holder, [singleton, entity]) andalso
            not lists:member(Ending, [stop, stop_and_lose]) andalso (false = next(overlap)),
    [pong, pong] = [gen_server:call(Pid, ping) || Pid <- [Detached, Stranger]],
    [exit(Pid, kill) || Pid <- [Detached, Stranger]],
    spawn(Stop).

finish(lose, _, _, Key, _) ->
    erase_key(Key);
finish(stop, _, Worker, _, Stop) ->
    Stop(),
    false = is_process_alive(Worker);
finish(stop_and_lose, _, Worker, Key, Stop) ->
    spawn(Stop),
    Worker = next(terminating),
    erase_key(Key);
finish(crash, Root, _, _, _) ->
    exit(Root, kill).

hold(singleton, Name, Shape) ->
    Child = #{id => it, type => supervisor, start => {?MODULE, start_checked, [Shape, self()]}},
    {ok, Keeper} = paxos_kv_singleton:start_link(Name, Child),
    {{paxos_kv_singleton, Name}, fun() -> gen_server:stop(Keeper) end};
hold(entity, Name, Shape) ->
    {ok, Top} = paxos_kv_entity:start_link(Name, ?MODULE, #{shutdown => 100, remember => true}),
    Id = term_to_binary({Shape, self()}),
    put(id, Id),
    spawn(paxos_kv_entity, start, [Name, Id, ?TIMEOUT]),
    {{paxos_kv_entity_host, Name, whereis(Name)}, fun() -> gen_server:stop(Top) end};
hold(name, Name, Shape) ->
    spawn(gen_server, start, [?MODULE, {hold, Name, {Shape, self()}}, []]),
    {{paxos_kv_names, Name}, fun() -> ok end};
hold(once, Name, Shape) ->
    Test = self(),
    Fun = fun() ->
        Test ! {root, self()},
        is_successor(Test) orelse {start_link(Shape, Test), timer:sleep(infinity)}
    end,
    spawn(paxos_kv, once, [Name, Fun, [{timeout, ?TIMEOUT}]]),
    {{once, Name}, fun() -> ok end}.

await_start(singleton, Name) -> is_pid(lookup(Name));
await_start(entity, Name) -> {ok, _} = paxos_kv_entity:start(Name, get(id), ?TIMEOUT), true;
await_start(_, _) -> true.

%% The timeout of a lookup is too short for an overloaded machine.
lookup(Name) ->
    try paxos_kv_singleton:whereis_name(Name) catch exit:{paxos_kv, _} -> lookup(Name) end.

%% Node has this module, but not the client.
check_remote(Node) ->
    Child = #{id => it, start => {?MODULE, start_remote, [Node, trapping, self()]}},
    {ok, _} = paxos_kv_singleton:start_link(remote, Child),
    {Root, Worker} = {next(root), next(worker)},
    {Node, Root} = {node(Root), lookup(remote)},
    Stranger = erpc:call(Node, fun() -> stranger([Root, Worker]) end),
    erase_key({paxos_kv_singleton, remote}),
    await_exit(Root),
    await_exit(Worker),
    {node(next(root)), gen_server:call(Stranger, ping)}.

%% The root ignores exit signals, and its parent is not the caller.
start_remote(Node, Shape, Test) ->
    {ok, Root} = erpc:call(Node, gen_server, start, [?MODULE, {Shape, Test}, []]),
    link(Root),
    {ok, Root}.

erase_key(Key) ->
    {ok, _, Rev} = paxos_kv:get(Key, [rev], ?TIMEOUT),
    ok = paxos_kv:delete(Key, Rev, [{timeout, ?TIMEOUT}]).

stranger(Links) ->
    {ok, Pid} = gen_server:start(?MODULE, {stranger, Links}, []),
    Pid.

next(Tag) ->
    receive {Tag, Value} -> Value after ?TIMEOUT -> exit({missing, Tag}) end.

await_exit(Pid) ->
    Ref = monitor(process, Pid),
    receive {'DOWN', Ref, _, _, _} -> ok after ?TIMEOUT -> exit(still_running) end.

is_successor(Test) ->
    Worker = persistent_term:get({?MODULE, Test}, none),
    _ = [Test ! {overlap, is_process_alive(Worker)} || is_pid(Worker)],
    is_pid(Worker).

start_checked(Shape, Test) ->
    case is_successor(Test) of
        true -> gen_event:start_link();
        false -> start_link(Shape, Test)
    end.

start_link(supervisor, Test) -> supervisor:start_link(?MODULE, {supervisor, Test});
start_link(Shape, Test) -> gen_server:start_link(?MODULE, {Shape, Test}, []).

init(Id) when is_binary(Id) ->
    {_, Test} = Tree = binary_to_term(Id),
    case is_successor(Test) of
        true -> {ok, none};
        false -> init(Tree)
    end;
init({hold, Name, Tree}) ->
    {ok, _} = paxos_kv_names:hold(Name, [{on_loss, stop}, {timeout, ?TIMEOUT}]),
    init(Tree);
init({stranger, Links}) ->
    process_flag(trap_exit, true),
    lists:foreach(fun link/1, Links),
    {ok, none};
init({supervise, Module, Argument}) ->
    Start = {Module, start_link, [?MODULE, Argument | [[] || Module =:= gen_server]]},
    {ok, {#{}, [#{id => it, shutdown => infinity, start => Start}]}};
init({worker, Shape, Test}) ->
    process_flag(trap_exit, true),
    Test ! {worker, self()},
    _ = Shape =:= starting andalso timer:sleep(infinity),
    {ok, {worker, Test}};
init({Shape, Test}) ->
    Test ! {root, self()},
    Test ! {detached, stranger([])},
    grow(Shape, Test).

grow(supervisor, Test) ->
    init(levels(supervisor, Test));
%% The tree appears after the start of the holder.
grow(late, Test) ->
    {ok, Test};
%% The worker is no behaviour, and discards its exit signals.
grow(plain, Test) ->
    spawn_link(fun() -> init({worker, plain, Test}), discard() end),
    {ok, none};
%% The root links a supervisor, and does not wait for it when it exits.
grow(Shape, Test) ->
    process_flag(trap_exit, Shape =:= trapping),
    {ok, _} = supervisor:start_link(?MODULE, levels(Shape, Test)),
    {ok, none}.

levels(Shape, Test) -> {supervise, supervisor, {supervise, gen_server, {worker, Shape, Test}}}.

discard() -> receive _ -> discard() end.

handle_call(ping, _, S) -> {reply, pong, S};
handle_call(grow, _, Test) -> {reply, grow(linked, Test), none}.

handle_cast(_, S) -> {noreply, S}.

handle_info(_, S) -> {noreply, S}.

terminate(_, {worker, Test}) -> Test ! {terminating, self()}, timer:sleep(infinity);
terminate(_, _) -> ok.

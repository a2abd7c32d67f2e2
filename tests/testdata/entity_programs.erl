%% Programs whose results depend on an entity's mailbox, stops and pacing. Each gets further options
%% for its host.
-module(entity_programs).

-export([start/2, result/1]).
-export([casts_after_exit_signal/1, catch_all_receive/1, message_to_self/1, direct_read/1,
         batch_by_timeout/1, queue_length/1, selective_receive/1, exit_signal_after_receive/1]).
-export([idle_worker_in_call/1, idle_hibernating_worker/1, idle_job_of_messages/1,
         delete_behind_long_callback/1, forced_delete_behind_long_callback/1,
         singleton_outpaces_entity/1, entity_outpaces_entity/1,
         awaited_entity_outpaces_entity/1]).
-export([own_receive/1, own_receive_in_child/1]).
-export([idle_with_ticks/1, idle_with_slow_ticks/1, idle_with_late_ticks/1, move_with_ticks/1,
         move_with_slow_ticks/1, move_with_late_ticks/1, move_job_of_messages/1]).
-export([start_worker/2, start_task/1]).

%% How long a program waits for something that must happen, in milliseconds.
-define(PATIENCE, 30000).
%% How long it waits for a stop that may never come, in milliseconds.
-define(STOP_TIME, 5000).
-define(ID, <<"a">>).

%% Starts a program in a process of its own, whose exit stops its host.
-spec start(atom(), map()) -> reference().
start(Program, Options) ->
    element(2, spawn_monitor(fun() -> exit({shutdown, ?MODULE:Program(Options)}) end)).

-spec result(reference()) -> term().
result(Monitor) ->
    receive
        {'DOWN', Monitor, _, _, {shutdown, Result}} -> Result;
        {'DOWN', Monitor, _, _, Reason} -> {failed, Reason}
    end.

%% The mailbox

-spec casts_after_exit_signal(map()) -> [term()].
casts_after_exit_signal(Options) ->
    Kind = host(scripted_entity, Options),
    Server = block(Kind, fun(Notes) -> {noreply, Notes} end),
    cast_all(Kind, [1, 2, 3]),
    exit(Server, failure),
    notes_after_callback(Kind, Server).

%% A callback skips all messages until the one that it waits for.
-spec catch_all_receive(map()) -> [term()].
catch_all_receive(Options) ->
    Kind = host(scripted_entity, Options),
    Skip = fun Skip(Notes) -> receive done -> {noreply, Notes}; _ -> Skip(Notes) end end,
    Server = block(Kind, Skip),
    cast_all(Kind, [1, 2, 3]),
    Server ! proceed,
    Server ! done,
    notes_after_callback(Kind, Server).

-spec message_to_self(map()) -> [term()].
message_to_self(Options) ->
    behind_callback(fun(Notes) -> self() ! own, {noreply, Notes} end, Options).

-spec direct_read(map()) -> [term()].
direct_read(Options) ->
    Kind = host(scripted_entity, Options),
    Server = block(Kind, fun(Notes) -> {noreply, Notes} end),
    cast_all(Kind, [1, 2, 3]),
    Read = gen_server:send_request(Server, notes),
    Server ! proceed,
    {reply, Notes} = gen_server:receive_response(Read, ?PATIENCE),
    Notes.

%% Returns whether the timeout 0 has interrupted a backlog.
-spec batch_by_timeout(map()) -> boolean().
batch_by_timeout(Options) ->
    lists:member(timeout, behind_callback(fun(Notes) -> {noreply, Notes, 0} end, Options)).

-spec queue_length(map()) -> [term()].
queue_length(Options) ->
    Count = fun(_) ->
        {messages, Messages} = process_info(self(), messages),
        {noreply, [{queued, length([Cast || {'$gen_cast', Cast} <- Messages])}]}
    end,
    behind_callback(Count, Options).

-spec selective_receive(map()) -> [term()].
selective_receive(Options) ->
    behind_callback(fun take/1, Options).

%% The callback saves the cast that it has taken, so its successor must not get that again.
-spec exit_signal_after_receive(map()) -> [term()].
exit_signal_after_receive(Options) ->
    behind_callback(fun take_and_fail/1, Options).

%% In these, the receive is in the entity's own module.
-spec own_receive(map()) -> [term()].
own_receive(Options) ->
    behind_callback(receiving_entity, fun take/1, Options).

-spec own_receive_in_child(map()) -> [term()].
own_receive_in_child(Options) ->
    Spec = fun(Id) -> #{id => Id, start => {receiving_entity, start_link, [Id]}} end,
    behind_callback(Spec, fun take/1, Options).

take(_) ->
    {noreply, [receiving_entity:take(2)]}.

take_and_fail(_) ->
    ok = paxos_kv_entity:save([receiving_entity:take(2)]),
    exit(self(), kill).

%% Runs a callback while three casts are queued, and returns the notes after them.
behind_callback(Callback, Options) ->
    behind_callback(scripted_entity, Callback, Options).

behind_callback(Entity, Callback, Options) ->
    Kind = host(Entity, Options),
    Server = block(Kind, Callback),
    cast_all(Kind, [1, 2, 3]),
    Server ! proceed,
    notes_after_callback(Kind, Server).

%% Stops

%% A worker is no gen_server, although it is calling one when its start function returns.
-spec idle_worker_in_call(map()) -> stopped | running.
idle_worker_in_call(Options) ->
    Callee = spawn_link(fun() -> receive {'$gen_call', _, _} -> timer:sleep(infinity) end end),
    idle_worker(fun() -> gen_server:call(Callee, work, infinity) end, Options).

-spec idle_hibernating_worker(map()) -> stopped | running.
idle_hibernating_worker(Options) ->
    idle_worker(fun() -> proc_lib:hibernate(timer, sleep, [infinity]) end, Options).

idle_worker(Work, Options) ->
    Kind = host({?MODULE, start_worker, [Work]}, Options#{idle => 100}),
    {ok, Worker} = paxos_kv_entity:start(Kind, ?ID, ?PATIENCE),
    await_stop(Worker).

%% Returns once the worker waits.
-spec start_worker(fun(() -> term()), binary()) -> {ok, pid()}.
start_worker(Work, _) ->
    Worker = proc_lib:spawn_link(Work),
    await_waiting(Worker),
    {ok, Worker}.

await_waiting(Pid) ->
    case process_info(Pid, status) of
        {status, waiting} -> ok;
        _ -> timer:sleep(1), await_waiting(Pid)
    end.

-spec idle_job_of_messages(map()) -> stopped | running.
idle_job_of_messages(Options) ->
    Kind = host(scripted_entity, Options#{idle => 100}),
    Step = fun Step(Notes) -> self() ! Step, timer:sleep(10), {noreply, Notes} end,
    Server = block(Kind, Step),
    Server ! proceed,
    await_stop(Server).

await_stop(Pid) ->
    await_any_stop([Pid]).

await_any_stop(Pids) ->
    Monitors = maps:from_list([{monitor(process, Pid), Pid} || Pid <- Pids]),
    receive
        {'DOWN', Monitor, _, _, _} when is_map_key(Monitor, Monitors) -> stopped
    after ?STOP_TIME ->
        running
    end.

-spec idle_with_ticks(map()) -> [stopped | running].
idle_with_ticks(Options) ->
    [idle_ticker(Style, Options) || Style <- [interval, timer, timeout]].

-spec idle_with_slow_ticks(map()) -> stopped | running.
idle_with_slow_ticks(Options) ->
    idle_ticker(slow, Options).

-spec idle_with_late_ticks(map()) -> stopped | running.
idle_with_late_ticks(Options) ->
    idle_ticker(late, Options).

idle_ticker(Style, Options) ->
    Kind = host({ticking_entity, start_link, [Style]}, Options#{idle => 300}),
    {ok, Ticker} = paxos_kv_entity:start(Kind, ?ID, ?PATIENCE),
    await_stop(Ticker).

-spec move_with_ticks(map()) -> [stopped | running].
move_with_ticks(Options) ->
    [move_tickers(Style, Options) || Style <- [interval, timer, timeout]].

-spec move_with_slow_ticks(map()) -> stopped | running.
move_with_slow_ticks(Options) ->
    move_tickers(slow, Options).

-spec move_with_late_ticks(map()) -> stopped | running.
move_with_late_ticks(Options) ->
    move_tickers(late, Options).

-spec move_job_of_messages(map()) -> stopped | running.
move_job_of_messages(Options) ->
    move_tickers(job, Options).

%% Returns whether any instance stops after a host on the node of the flag -peer has joined.
move_tickers(Style, Options) ->
    Child = {ticking_entity, start_link, [Style]},
    Kind = host(Child, Options),
    Tickers = [element(2, {ok, _} = paxos_kv_entity:start(Kind, integer_to_binary(N), ?PATIENCE))
               || N <- lists:seq(1, 20)],
    {ok, [[Peer]]} = init:get_argument(peer),
    Program = self(),
    spawn_link(list_to_atom(Peer), fun() ->
        {ok, _} = paxos_kv_entity:start_link(Kind, Child, #{}),
        {ok, _} = paxos_kv_entity:start(Kind, ?ID, ?PATIENCE),
        Program ! joined,
        timer:sleep(infinity)
    end),
    receive joined -> await_any_stop(Tickers) after ?PATIENCE -> exit(not_joined) end.

%% Returns what becomes of an acknowledged cast behind a callback that outlasts a delete's timeout.
-spec delete_behind_long_callback(map()) -> handled | dropped.
delete_behind_long_callback(Options) ->
    delete_behind_long_callback(3000, Options).

-spec forced_delete_behind_long_callback(map()) -> handled | dropped.
forced_delete_behind_long_callback(Options) ->
    delete_behind_long_callback(#{timeout => 3000, force => true}, Options).

delete_behind_long_callback(TimeoutOrOptions, Options) ->
    Kind = host(scripted_entity, Options#{shutdown => 100}),
    Server = block(Kind, fun(Notes) -> {noreply, Notes} end),
    Program = self(),
    cast_all(Kind, [fun(Notes) -> Program ! handled, {noreply, Notes} end]),
    _ = paxos_kv_entity:delete(Kind, ?ID, TimeoutOrOptions),
    Monitor = monitor(process, Server),
    Server ! proceed,
    receive handled -> handled; {'DOWN', Monitor, _, _, _} -> dropped end.

%% Backlogs

-spec singleton_outpaces_entity(map()) -> slowed | not_slowed.
singleton_outpaces_entity(Options) ->
    Start = fun(Kind, Send) ->
        Spec = #{id => sender, start => {?MODULE, start_task, [Send]}, restart => temporary},
        {ok, _} = paxos_kv_singleton:start_link(Kind, Spec)
    end,
    outpace(Start, Options).

-spec entity_outpaces_entity(map()) -> slowed | not_slowed.
entity_outpaces_entity(Options) ->
    Start = fun(Kind, Send) ->
        Callback = fun(Notes) -> Send(), {noreply, Notes} end,
        ok = paxos_kv_entity:cast(Kind, <<"sender">>, Callback, ?PATIENCE)
    end,
    outpace(Start, Options).

%% A caller waits for the sender.
-spec awaited_entity_outpaces_entity(map()) -> slowed | not_slowed.
awaited_entity_outpaces_entity(Options) ->
    Start = fun(Kind, Send) ->
        Callback = fun(Notes) -> Send(), {noreply, Notes} end,
        {ok, ok} = paxos_kv_entity:call(Kind, <<"sender">>, Callback, ?PATIENCE)
    end,
    outpace(Start, Options).

%% Returns whether a sender of slow casts is slowed down, so that its backlog stays short.
outpace(Start, Options) ->
    Kind = host(scripted_entity, Options#{shutdown => 200}),
    Handled = counters:new(1, []),
    Job = fun(Notes) -> timer:sleep(50), counters:add(Handled, 1, 1), {noreply, Notes} end,
    [{ok, ok} = paxos_kv_entity:call(Kind, ?ID, Job, ?PATIENCE) || _ <- lists:seq(1, 5)],
    Program = self(),
    Start(Kind, fun() ->
        [ok = paxos_kv_entity:cast(Kind, ?ID, Job, ?PATIENCE) || _ <- lists:seq(1, 25)],
        Program ! {backlog, 30 - counters:get(Handled, 1)}
    end),
    receive
        {backlog, Casts} when Casts =< 5 -> slowed;
        {backlog, _} -> not_slowed
    after ?PATIENCE ->
        exit(not_sent)
    end.

-spec start_task(fun(() -> term())) -> {ok, pid()}.
start_task(Work) ->
    {ok, proc_lib:spawn_link(Work)}.

%% Steps

host(Server, Options) ->
    Kind = list_to_atom(lists:concat([node(), erlang:unique_integer()])),
    {ok, _} = paxos_kv_entity:start_link(Kind, Server, Options),
    Kind.

%% Returns the instance once it waits in a cast. After the message proceed, it calls Then.
block(Kind, Then) ->
    Program = self(),
    Wait = fun(Notes) ->
        Program ! {blocked, self()},
        receive proceed -> ok end,
        Result = Then(Notes),
        Program ! {continued, self()},
        Result
    end,
    cast_all(Kind, [Wait]),
    receive {blocked, Server} -> Server after ?PATIENCE -> exit(not_blocked) end.

%% The reply to the lookup shows that the host has finished with the casts.
cast_all(Kind, Casts) ->
    [ok = paxos_kv_entity:cast(Kind, ?ID, Cast, ?PATIENCE) || Cast <- Casts],
    {ok, _} = paxos_kv_entity:start(Kind, ?ID, ?PATIENCE).

%% Waits until the callback of block/2 has ended, so that it cannot see the read. A read that
%% arrives during the exit of an instance is repeated.
notes_after_callback(Kind, Server) ->
    Monitor = monitor(process, Server),
    receive
        {continued, Server} -> notes(Kind);
        {'DOWN', Monitor, _, _, _} -> notes(Kind)
    after ?PATIENCE ->
        exit(not_continued)
    end.

notes(Kind) ->
    case paxos_kv_entity:call(Kind, ?ID, notes, ?PATIENCE) of
        {ok, Notes} -> Notes;
        {error, indeterminate} -> notes(Kind)
    end.

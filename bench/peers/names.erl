%% Many processes of one Erlang node ask for a name each, all at once, as when it boots with
%% many servers. Meanwhile others register names one after the other.
-module(names).
-export([at_once/4, agents/4, beside/2, connect/1]).

%% By is paxos_kv_names or global. Prints how long it took, Most at the most, and how long the
%% others waited, in microseconds, and how many processes got no name.
at_once(By, Count, Most, Others) ->
    lists:foreach(fun connect/1, Others),
    Self = self(),
    Besides = [spawn_link(Node, ?MODULE, beside, [By, Self]) || Node <- Others],
    [receive {B, ready} -> ok end || B <- Besides],
    Began = now_us(),
    _ = erlang:send_after(Most div 1000, Self, over),
    start(By),
    _ = [spawn_link(fun() -> Self ! {name, ask(By, N)}, hold() end) || N <- lists:seq(1, Count)],
    Failed = without(Count, 0),
    Took = now_us() - Began,
    _ = [B ! {stop, Self} || B <- Besides],
    Waits = lists:append([receive {B, Times} -> Times end || B <- Besides]),
    report(Took, Failed, Waits).

%% Like at_once/4, but starts Elixir agents under via names, from Task.async_stream with its default
%% concurrency. The other nodes are idle, and the waits are those of the starts.
-spec agents(module(), pos_integer(), pos_integer(), [node()]) -> no_return().
agents(By, Count, Most, Others) ->
    lists:foreach(fun connect/1, Others),
    {ok, _} = application:ensure_all_started(elixir),
    Began = now_us(),
    start(By),
    Start = fun(N) -> now_us() - Began < Most andalso start_agent({via, By, {node(), N}}) end,
    Stream = 'Elixir.Task':async_stream(lists:seq(1, Count), Start, [{timeout, infinity}]),
    Waits = [Wait || {ok, {started, Wait}} <- 'Elixir.Enum':to_list(Stream)],
    report(now_us() - Began, Count - length(Waits), Waits).

start_agent(Name) ->
    case timer:tc('Elixir.Agent', start, [fun() -> 0 end, [{name, Name}]]) of
        {Wait, {ok, _}} -> {started, Wait};
        {_, Error} -> Error
    end.

report(Took, Failed, Waits) ->
    io:format("{\"Took\":~w,\"Failed\":~w,\"Waits\":~w}~n", [Took, Failed, Waits]),
    halt().

without(0, Failed) -> Failed;
without(Left, Failed) ->
    receive
        {name, yes} -> without(Left - 1, Failed);
        {name, _} -> without(Left - 1, Failed + 1);
        over -> Left + Failed
    end.

%% The other node may still be starting.
connect(Node) ->
    net_kernel:connect_node(Node) orelse begin timer:sleep(20), connect(Node) end.

beside(By, Main) ->
    start(By),
    Main ! {self(), ready},
    beside(By, Main, 1, []).

beside(By, Main, N, Times) ->
    Self = self(),
    Began = now_us(),
    _ = spawn_link(fun() -> Self ! {name, N, ask(By, N)}, hold() end),
    receive
        {name, N, _} ->
            Took = now_us() - Began,
            timer:sleep(1),
            beside(By, Main, N + 1, [Took | Times]);
        {stop, Main} -> Main ! {self(), [now_us() - Began | Times]}
    end.

start(global) -> global:sync();
start(paxos_kv_names) -> {ok, _} = application:ensure_all_started(paxos_kv).

ask(By, Name) ->
    try By:register_name({node(), Name}, self())
    catch exit:Reason -> Reason
    end.

hold() -> receive after infinity -> ok end.

now_us() -> erlang:monotonic_time(microsecond).

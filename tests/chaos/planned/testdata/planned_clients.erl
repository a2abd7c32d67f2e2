%% The clients of ../app/clients.go in Erlang. The library repeats a refused call on another node,
%% so every error is a failure, except for a refusal by this node's own hosts during their stop.
-module(planned_clients).

-export([start/0,
         transfer/1]).

-define(TIMEOUT, 20000).
-define(OPTIONS, [{timeout, ?TIMEOUT}]).
-define(MEAN_PAUSE, 400).
-define(OVERLOAD_POLL, 400).
-define(MAX_OVERLOAD_POLLS, 10).
-define(ID_COUNT, 12).

-spec start() -> [pid()].
start() ->
    Activities = [{"transactions", fun increment/0},
                  {"sessions", fun use_process/0},
                  {"locks", fun take_turn/0},
                  {"singleton", fun find_singleton/0},
                  {"calls", fun() -> send(call, any_id("front"), #{work => 20}) end},
                  {"casts", fun cast_several/0},
                  {"chains", fun() -> send(call, any_id("inbox"), #{work => 40, steps => 3}) end},
                  {"notes", fun cast_note/0},
                  {"agents", fun update_agent/0},
                  {"watch", fun watch/0},
                  {"holder", fun hold/0},
                  {"waiter", fun wait/0}],
    Transfers = spawn(fun send_transfers/0),
    persistent_term:put(planned_transfers, Transfers),
    [Transfers | [spawn(fun() -> repeat(Activity, Round) end) || {Activity, Round} <- Activities]].

%% Passes an order to the process that the calls are linked to, so that they end with the clients.
-spec transfer(string()) -> ok.
transfer(Order) ->
    persistent_term:get(planned_transfers) ! Order,
    ok.

send_transfers() ->
    receive
        Order ->
            ok = chaos_account:send(Order),
            send_transfers()
    end.

repeat(Activity, Round) ->
    process_flag(trap_exit, true),
    try Round() of
        ok ->
            planned_journal:note(progressed, Activity)
    catch
        throw:refused ->
            ok;
        _:Reason:Stack ->
            planned_journal:fail(Activity, {Reason, hd(Stack)})
    end,
    timer:sleep(rand:uniform(2 * ?MEAN_PAUSE)),
    await_capacity(?MAX_OVERLOAD_POLLS),
    repeat(Activity, Round).

%% AwaitCapacity of ../overload.go. A node that stops keeps its calls in flight.
await_capacity(Polls) ->
    IsOverloaded = filelib:is_file(planned_journal:path("overload")),
    case IsOverloaded andalso Polls > 0 andalso not planned_app:is_stopping() of
        true ->
            timer:sleep(?OVERLOAD_POLL div 2 + rand:uniform(?OVERLOAD_POLL)),
            await_capacity(Polls - 1);
        false ->
            ok
    end.

increment() ->
    Key = <<"counter/", (atom_to_binary(node()))/binary>>,
    {Count, Condition} =
        case paxos_kv:get(Key, [rev | ?OPTIONS]) of
            {ok, Value, Rev} ->
                {binary_to_integer(Value), {if_rev, Key, Rev}};
            {error, not_found} ->
                {0, {if_absent, Key}}
        end,
    planned_journal:add(read, Key, Count, ""),
    Next = integer_to_binary(Count + 1),
    Steps = [Condition, {set, Key, Next}, {set, <<Key/binary, "/copy">>, Next}],
    ok = paxos_kv:commit(Steps, ?OPTIONS),
    planned_journal:add(wrote, Key, Count + 1, "").

%% A process is the session of an Erlang client.
use_process() ->
    Key = {tied, make_ref()},
    Session = spawn_link(timer, sleep, [infinity]),
    try
        {ok, first, Rev} = paxos_kv:put(Key, first, [rev, {pid, Session} | ?OPTIONS]),
        {ok, second, _} = paxos_kv:swap(Key, Rev, second, ?OPTIONS),
        ok
    after
        unlink(Session),
        exit(Session, kill)
    end.

take_turn() ->
    {ok, Lock, {Token, _, _}} = paxos_kv:lock(<<"turn">>, [rev, {on_loss, notify} | ?OPTIONS]),
    planned_journal:add(locked, "turn", Token, ""),
    Steps = [{if_held, <<"turn">>, Token}, {set, <<"guarded">>, atom_to_binary(node())}],
    Committed = paxos_kv:commit(Steps, ?OPTIONS),
    WasHeld = is_process_alive(Lock),
    planned_journal:add(unlocking, "turn", Token, ""),
    {ok, true, ok} = {Committed, WasHeld, paxos_kv:unlock(Lock, ?TIMEOUT)},
    ok.

find_singleton() ->
    case paxos_kv_singleton:whereis_name(clock) of
        undefined ->
            timer:sleep(20),
            find_singleton();
        _ ->
            ok
    end.

cast_several() ->
    Id = any_id("inbox"),
    MayBeFull = filelib:is_file(planned_journal:path("full")),
    First = #{work => 30, exit => rand:uniform(4) =:= 1 andalso not MayBeFull},
    lists:foreach(fun(Options) -> send(cast, Id, Options) end, [First, #{}, #{}]).

cast_note() ->
    Id = numbered(["notes/"]),
    check(Id, planned_notes:cast(Id, ?TIMEOUT)).

update_agent() ->
    Id = numbered(["agents/"]),
    check(Id, planned_agent:update(Id, ?TIMEOUT)).

send(Operation, Id, Options) ->
    check(Id, planned_counter:send(Operation, Id, Options, ?TIMEOUT)).

check(Id, Result) ->
    case {Result, planned_app:is_stopping()} of
        {ok, _} ->
            ok;
        {{error, Reason}, true} when Reason =:= not_started; Reason =:= unavailable ->
            throw(refused);
        {{error, Reason}, _} ->
            error({Id, Reason})
    end.

any_id(Role) ->
    Kind = element(rand:uniform(2), {left, right}),
    numbered([Kind, "/", Role, "-"]).

numbered(Prefix) ->
    list_to_binary(lists:concat(Prefix ++ [rand:uniform(?ID_COUNT) - 1])).

watch() ->
    {ok, Watch} = paxos_kv:watch(<<"beat">>, ?OPTIONS),
    follow(Watch, 0).

follow(Watch, Last) ->
    receive
        {paxos_kv, Watch, {chosen, _, _, Value, _}} ->
            Beat = binary_to_integer(Value),
            Beat >= Last orelse error({watch_went_back, Last, Beat}),
            planned_journal:note(progressed, "watch"),
            follow(Watch, Beat);
        {paxos_kv, Watch, closed} ->
            error(watch_closed);
        {paxos_kv, Watch, _} ->
            follow(Watch, Last)
    end.

hold() ->
    {ok, Lock} = paxos_kv:lock({held, make_ref()}, [{on_loss, notify} | ?OPTIONS]),
    receive
        {paxos_kv, Lock, Reason} ->
            error({holder_was_notified, Reason})
    end.

wait() ->
    error({wait_has_ended, paxos_kv:lock(<<"taken">>, [{timeout, infinity}])}).

%% Concurrent callers of the entities of tally.erl.
-module(readers).

-export([read/3, read_beside_saves/2]).

-define(CALLERS, 64).
-define(TIMEOUT, 60000).

%% Each caller reads one of Entities entities Rounds times. Returns the number of replies.
read(Kind, Entities, Rounds) ->
    Read = fun(Caller) ->
        Id = integer_to_binary(Caller rem Entities),
        length([{ok, _} = paxos_kv_entity:call(Kind, Id, count, ?TIMEOUT) || _ <- lists:seq(1, Rounds)])
    end,
    lists:sum(concurrently(Read)).

%% Every eighth caller adds, half of them with keyed calls, and the others read. A caller crashes if
%% it gets an error, or a count below one that any caller has had before its call.
read_beside_saves(Kind, Rounds) ->
    Latest = atomics:new(1, []),
    Call = fun({Fun, Once}) ->
        Floor = atomics:get(Latest, 1),
        {ok, Count} = paxos_kv_entity:call(Kind, <<"a">>, {run, Fun}, #{once => Once, timeout => ?TIMEOUT}),
        true = Count >= Floor,
        atomics:compare_exchange(Latest, 1, Floor, Count)
    end,
    concurrently(fun(Caller) -> [Call(request(Caller)) || _ <- lists:seq(1, Rounds)] end),
    paxos_kv_entity:call(Kind, <<"a">>, {run, fun count/0}, ?TIMEOUT).

request(Caller) when Caller rem 8 =:= 0 -> {fun add/0, Caller rem 16 =:= 0};
request(_) -> {fun count/0, false}.

count() -> paxos_kv_entity:load(0).

add() ->
    Count = count() + 1,
    ok = paxos_kv_entity:save(Count, #{reply => Count}),
    Count.

concurrently(Fun) ->
    Calls = [erpc:send_request(node(), fun() -> Fun(Caller) end) || Caller <- lists:seq(1, ?CALLERS)],
    lists:map(fun erpc:receive_response/1, Calls).

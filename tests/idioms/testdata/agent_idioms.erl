%% The functions of Elixir's Agent, on a counter. They reach an entity through its via name. An
%% agent has no terminate/2, so each update saves.
-module(agent_idioms).

-export([server/0, idioms/0]).
-export([start_link/1, read/2, increment/2, take_next/2]).

-import(idiom, [name/1, pid/1, midway/1, moved/1, pause/1, release/1, reported/0, watch/1,
                exit_reason/1, patience/0, save/1]).

-define(AGENT, 'Elixir.Agent').

-spec server() -> paxos_kv_entity:child().
server() ->
    {?MODULE, start_link, []}.

-spec idioms() -> [idiom_runner:idiom()].
idioms() ->
    requests() ++ lifecycle().

requests() ->
    [#{name => "get with a function",
       want => {0, 0},
       run => fun(S) ->
           with_count(S, ?AGENT:get(name(S), fun(N) -> read(N, S) end, patience()))
       end},
     #{name => "get with a module",
       want => {0, 0},
       run => fun(S) ->
           with_count(S, ?AGENT:get(name(S), ?MODULE, read, [S], patience()))
       end},
     #{name => "update with a function",
       want => {ok, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:update(name(S), fun(N) -> increment(N, S) end, patience()))
       end},
     #{name => "update with a module",
       want => {ok, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:update(name(S), ?MODULE, increment, [S], patience()))
       end},
     #{name => "get_and_update with a function",
       want => {0, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:get_and_update(name(S), fun(N) -> take_next(N, S) end, patience()))
       end},
     #{name => "get_and_update with a module",
       want => {0, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:get_and_update(name(S), ?MODULE, take_next, [S], patience()))
       end},
     #{name => "cast with a function",
       want => {ok, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:cast(name(S), fun(N) -> increment(N, S) end))
       end},
     #{name => "cast with a module",
       want => {ok, 1},
       run => fun(S) ->
           with_count(S, ?AGENT:cast(name(S), ?MODULE, increment, [S]))
       end},
     #{name => "queued casts",
       want => {ok, 10},
       run => fun(S) ->
           ?AGENT:cast(name(S), fun(N) ->
               pause(S),
               N
           end),
           paused = reported(),
           [?AGENT:cast(name(S), fun(N) -> save(N + 1) end) || _ <- lists:seq(1, 10)],
           midway(S),
           release(S),
           with_count(S, ok)
       end}].

lifecycle() ->
    [#{name => "stop",
       want => {ok, normal},
       run => fun(S) ->
           moved(S),
           Monitor = watch(S#{pid := pid(S)}),
           Result = ?AGENT:stop(name(S)),
           {Result, exit_reason(Monitor)}
       end},
     #{name => "a crash reaches the caller",
       want => failure,
       run => fun(S) ->
           Crash = fun(_) ->
               midway(S),
               exit(failure)
           end,
           try
               ?AGENT:get(name(S), Crash, patience())
           catch
               exit:{Reason, _Call} -> Reason
           end
       end},
     #{name => "change_code",
       want => {ok, 1},
       run => fun(S) ->
           Pid = pid(S),
           ok = sys:suspend(Pid),
           Result = sys:change_code(Pid, ?MODULE, old, {?MODULE, increment, [S]}, patience()),
           _ = spawn(sys, resume, [Pid]), % fails if the entity has moved
           with_count(S, Result)
       end}].

%% Returns a result together with the count after the move.
with_count(S, Result) ->
    idiom_runner:await_move(S),
    {Result, ?AGENT:get(name(S), fun(N) -> N end, patience())}.

-spec start_link(binary()) -> gen_server:start_ret().
start_link(_Id) ->
    ?AGENT:start_link(idiom, load, [0]).

%% The move begins inside each of the following callbacks.

-spec read(integer(), idiom_runner:subject()) -> integer().
read(N, S) ->
    midway(S),
    N.

-spec increment(integer(), idiom_runner:subject()) -> integer().
increment(N, S) ->
    save(read(N, S) + 1).

-spec take_next(integer(), idiom_runner:subject()) -> {integer(), integer()}.
take_next(N, S) ->
    {N, increment(N, S)}.

%% The idioms of sys, on a gen_server. They reach an entity through its via name.
-module(sys_idioms).

-export([server/0, idioms/0]).

-import(idiom, [call/2, cast/2, async_call/2, name/1, notes/1, midway/1, moved/1, report/2,
                reported/0, watch/1, exit_reason/1, patience/0, while_moving/2]).

-spec server() -> module().
server() ->
    scripted_server.

-spec idioms() -> [idiom_runner:idiom()].
idioms() ->
    states() ++ suspensions() ++ debugging().

states() ->
    [#{name => "get_state and replace_state",
       want => {[first], [first, replaced]},
       run => fun(S) ->
           ok = call(S, first),
           Before = sys:get_state(name(S)),
           Replace = fun(Notes) ->
               midway(S),
               Notes ++ [replaced]
           end,
           sys:replace_state(name(S), Replace, patience()),
           {Before, notes(S)}
       end},
     #{name => "get_state follows earlier casts",
       want => [1, 2, 3],
       options => #{mailbox => all},
       run => fun(S) ->
           while_moving(S, fun() ->
               idiom:hold(S),
               [cast(S, N) || N <- [1, 2, 3]],
               Pid = idiom:pid(S),
               idiom:release(S),
               sys:get_state(Pid, patience())
           end)
       end},
     #{name => "get_status uses format_status",
       want => {gen_server, running, [[public]]},
       run => fun(S) ->
           while_moving(S, fun() ->
               ok = call(S, public),
               ok = call(S, secret),
               {status, _, {module, Module}, [_, Status, _, _, Items]} = sys:get_status(name(S)),
               {Module, Status, [State || {data, Data} <- Items, {"State", State} <- Data]}
           end)
       end},
     #{name => "terminate",
       want => {shutdown, done},
       run => fun(S) ->
           Monitor = watch(S),
           ok = sys:suspend(name(S)),
           cast(S, queued),
           midway(S),
           ok = sys:terminate(name(S), {shutdown, done}),
           exit_reason(Monitor)
       end}].

suspensions() ->
    [#{name => "requests wait for resume",
       want => {[], ok, [cast, call]},
       run => fun(S) ->
           ok = sys:suspend(name(S)),
           cast(S, cast),
           Await = async_call(S, call),
           midway(S),
           Suspended = sys:get_state(name(S)),
           ok = sys:resume(name(S)),
           Reply = Await(),
           {Suspended, Reply, notes(S)}
       end},
     #{name => "change_code",
       want => [{code_change, old, extra}, queued],
       run => fun(S) ->
           ok = sys:suspend(name(S)),
           cast(S, queued),
           midway(S),
           ok = sys:change_code(name(S), scripted_server, old, extra),
           ok = sys:resume(name(S)),
           notes(S)
       end},
     #{name => "a suspension and debug options last",
       want => {suspended, true},
       differs => {moving, "Settings of `sys`", {running, false}},
       run => fun(S) ->
           ok = sys:statistics(name(S), true),
           ok = sys:suspend(name(S)),
           moved(S),
           {status, _, _, [_, Status, _, Debug, _]} = sys:get_status(name(S)),
           {Status, lists:keymember(statistics, 1, Debug)}
       end}].

debugging() ->
    [#{name => "statistics",
       want => [{messages_in, 2}, {messages_out, 1}],
       run => fun(S) ->
           while_moving(S, fun() ->
               ok = sys:statistics(name(S), true),
               cast_and_call(S),
               {ok, Statistics} = sys:statistics(name(S), get),
               [lists:keyfind(Key, 1, Statistics) || Key <- [messages_in, messages_out]]
           end)
       end},
     #{name => "log",
       want => [{cast, first}, noreply, {call, second}, {out, ok}],
       run => fun(S) ->
           while_moving(S, fun() ->
               ok = sys:log(name(S), true),
               cast_and_call(S),
               {ok, Events} = sys:log(name(S), get),
               lists:map(fun summary/1, Events)
           end)
       end},
     #{name => "install and remove",
       want => [{cast, first}, noreply, {call, second}, {out, ok}, removed],
       run => fun(S) ->
           while_moving(S, fun() ->
               Report = fun(ok, Event, _) -> report(S, summary(Event)) end,
               ok = sys:install(name(S), {Report, ok}),
               cast_and_call(S),
               ok = sys:remove(name(S), Report),
               ok = call(S, fun(_, Notes) -> {reply, report(S, removed), Notes} end),
               [reported() || _ <- lists:seq(1, 5)]
           end)
       end},
     #{name => "no_debug between requests",
       want => {{ok, no_statistics}, [first, second]},
       run => fun(S) ->
           Statistics = while_moving(S, fun() ->
               ok = sys:statistics(name(S), true),
               ok = sys:no_debug(name(S)),
               cast_and_call(S),
               sys:statistics(name(S), get)
           end),
           {Statistics, notes(S)}
       end},
     #{name => "no_debug with queued requests",
       want => [1, 2, 3],
       run => fun(S) ->
           ok = sys:suspend(name(S)),
           [cast(S, N) || N <- [1, 2, 3]],
           ok = sys:no_debug(name(S)),
           midway(S),
           ok = sys:resume(name(S)),
           notes(S)
       end}].

cast_and_call(S) ->
    cast(S, first),
    ok = call(S, second).

%% Returns a debug event without its pids, references and state.
summary({in, {'$gen_cast', Message}}) -> {cast, Message};
summary({in, {'$gen_call', _, Request}}) -> {call, Request};
summary({out, Reply, _, _}) -> {out, Reply};
summary({noreply, _}) -> noreply;
summary(Event) -> Event.

%% The idioms of gen_statem. The module also has the state functions for one of them.
-module(gen_statem_idioms).

-export([server/0, idioms/0]).
-export([callback_mode/0, locked/3]).

-import(idiom, [call/2, cast/2, async_call/2, name/1, notes/1, midway/1, moved/1, hold/1, release/1,
                report/2, reported/0, watch/1, exit_reason/1]).

-spec server() -> module().
server() ->
    scripted_statem.

-spec idioms() -> [idiom_runner:idiom()].
idioms() ->
    transitions() ++ postponements() ++ timeouts().

transitions() ->
    [#{name => "actions of init",
       want => [{internal, setup}, {cast, request}],
       run => fun(S) ->
           Init = fun() -> {ok, open, [], [{next_event, internal, setup}]} end,
           {ok, New} = idiom_runner:start(S, Init),
           cast(New, request),
           midway(New),
           notes(New)
       end},
     #{name => "state enter calls and repeat_state",
       want => [{enter, open}, {enter, open}],
       run => fun(S) ->
           cast(S, fun open/3),
           ok = call(S, fun({call, From}, open, _) ->
               midway(S),
               {repeat_state_and_data, {reply, From, ok}}
           end),
           notes(S)
       end},
     #{name => "inserted events precede queued requests",
       want => [{internal, first}, {cast, same}, {cast, same}, {cast, last}],
       run => fun(S) ->
           hold(S),
           cast(S, acting([{next_event, internal, first}, {next_event, cast, same}])),
           cast(S, same),
           cast(S, last),
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "an inserted event after the reply casts to its own server",
       want => [{cast, next}],
       run => fun(S) ->
           Inserted = fun(internal, _, _) ->
               midway(S),
               report(S, cast(S, next)),
               keep_state_and_data
           end,
           ok = call(S, fun({call, From}, _, _) ->
               {keep_state_and_data, [{reply, From, ok}, {next_event, internal, Inserted}]}
           end),
           ok = reported(),
           notes(S)
       end},
     #{name => "a thrown result of a call through the name",
       want => {thrown, [{enter, open}]},
       run => fun(S) ->
           Reply = gen_statem:call(name(S), fun({call, From}, _, Notes) ->
               midway(S),
               throw({next_state, open, Notes, {reply, From, thrown}})
           end),
           {Reply, notes(S)}
       end},
     #{name => "hibernate",
       want => cast,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Await = async_call(S, fun({call, From}, _, _) ->
               report(S, From),
               {keep_state_and_data, hibernate}
           end),
           From = reported(),
           idiom:await_hibernation(S),
           midway(S),
           cast(S, replying(From)),
           Await()
       end},
     #{name => "state functions of a pushed module",
       want => {state_function, []},
       run => fun(S) ->
           cast(S, acting({push_callback_module, ?MODULE})),
           Reply = call(S, {pop, S}),
           {Reply, notes(S)}
       end},
     #{name => "stop_and_reply",
       want => {bye, {shutdown, done}},
       run => fun(S) ->
           Monitor = watch(S),
           Reply = call(S, fun({call, From}, _, _) ->
               midway(S),
               {stop_and_reply, {shutdown, done}, {reply, From, bye}}
           end),
           {Reply, exit_reason(Monitor)}
       end},
     #{name => "replace_state and change_code",
       want => [replaced, {code_change, old, extra}, {cast, queued}],
       run => fun(S) ->
           ok = sys:suspend(name(S)),
           cast(S, queued),
           midway(S),
           sys:replace_state(name(S), fun({locked, []}) -> {open, [replaced]} end),
           ok = sys:change_code(name(S), scripted_statem, old, extra),
           ok = sys:resume(name(S)),
           notes(S)
       end}].

postponements() ->
    [#{name => "a postponed call",
       want => opened,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Await = async_call(S, fun
               ({call, _}, locked, _) ->
                   report(S, postponed),
                   {keep_state_and_data, postpone};
               ({call, From}, open, _) ->
                   {keep_state_and_data, {reply, From, opened}}
           end),
           postponed = reported(),
           midway(S),
           cast(S, fun open/3),
           Await()
       end},
     #{name => "postponed casts precede queued requests",
       want => [{enter, open}, 1, 2, 3],
       run => fun(S) ->
           hold(S),
           [cast(S, Event) || Event <- [once_open(1), once_open(2), fun open/3, once_open(3)]],
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "a postponed cast waits for a later request",
       want => [{enter, open}, postponed],
       run => fun(S) ->
           cast(S, once_open(postponed)),
           moved(S),
           cast(S, fun open/3),
           notes(S)
       end}].

timeouts() ->
    [#{name => "an event timeout ends a call",
       want => timeout,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           await_timeout(S, timeout)
       end},
     #{name => "a state timeout ends a call",
       want => state_timeout,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           await_timeout(S, state_timeout)
       end},
     #{name => "a generic timeout ends a call",
       want => {timeout, retry},
       repeatable => idiom:deferred(),
       run => fun(S) ->
           await_timeout(S, {timeout, retry})
       end},
     #{name => "a timeout of 0 precedes queued requests",
       want => [{state_timeout, now}, {cast, queued}],
       run => fun(S) ->
           hold(S),
           cast(S, acting({state_timeout, 0, now})),
           cast(S, queued),
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "a change of state cancels all but generic timeouts",
       want => [{enter, open}, {timeout, not_running}, {state_timeout, not_running}],
       run => fun(S) ->
           Types = [timeout, state_timeout, {timeout, retry}],
           hold(S),
           cast(S, acting([{Type, timer:hours(1), expired} || Type <- Types])),
           cast(S, fun open/3),
           [cast(S, probing(Type)) || Type <- Types],
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "timeouts outlast their request",
       want => [],
       differs => {moving, "Timers", [{state_timeout, not_running}, {{timeout, a}, not_running}]},
       run => fun(S) ->
           Types = [state_timeout, {timeout, a}],
           cast(S, acting([{Type, timer:hours(1), expired} || Type <- Types])),
           moved(S),
           [cast(S, probing(Type)) || Type <- Types],
           notes(S)
       end}].

await_timeout(S, Type) ->
    call(S, fun({call, From}, _, _) ->
        midway(S),
        {keep_state_and_data, {Type, 20, replying(From)}}
    end).

%% Events

open(_, locked, Notes) ->
    {next_state, open, Notes}.

acting(Actions) ->
    fun(_, _, _) -> {keep_state_and_data, Actions} end.

%% The reply is the type of the event.
replying(From) ->
    fun(Type, _, _) -> {keep_state_and_data, {reply, From, Type}} end.

%% The update of a timeout that is not running makes it expire at once.
probing(Type) ->
    acting({Type, update, not_running}).

once_open(Note) ->
    fun
        (_, locked, _) -> {keep_state_and_data, postpone};
        (_, open, Notes) -> {keep_state, Notes ++ [Note]}
    end.

%% State functions

-spec callback_mode() -> state_functions.
callback_mode() ->
    state_functions.

-spec locked(gen_statem:event_type(), {pop, idiom_runner:subject()}, term()) -> term().
locked({call, From}, {pop, S}, _) ->
    midway(S),
    {keep_state_and_data, [{reply, From, state_function}, pop_callback_module]}.

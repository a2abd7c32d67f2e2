%% The idioms of gen_server. Those with a queue of requests are in backlog_idioms.
-module(gen_server_idioms).

-export([server/0, idioms/0]).

-import(idiom, [call/2, cast/2, async_call/2, name/1, pid/1, notes/1, midway/1, moved/1, pause/1,
                hold/1, release/1, report/2, reported/0, watch/1, exit_reason/1, patience/0]).
-import(scripted_server, [replying/2]).

-spec server() -> module().
server() ->
    scripted_server.

-spec idioms() -> [idiom_runner:idiom()].
idioms() ->
    starts() ++ replies() ++ actions() ++ messages() ++ signals() ++ stops().

starts() ->
    [#{name => "init continues before the first request",
       want => [init, continued, request],
       run => fun(S) ->
           Init = fun() -> {ok, [init], {continue, continued}} end,
           {ok, New} = idiom_runner:start(S, Init),
           cast(New, request),
           midway(New),
           notes(New)
       end},
     #{name => "init sets a timeout",
       want => [timeout],
       run => fun(S) ->
           {ok, New} = idiom_runner:start(S, fun() -> {ok, [], 0} end),
           idiom:eventually(timeout, fun() -> sys:get_state(name(New)) =/= [] end),
           midway(New),
           notes(New)
       end},
     #{name => "init throws its result and hibernates",
       want => [thrown],
       run => fun(S) ->
           {ok, New} = idiom_runner:start(S, fun() -> throw({ok, [thrown], hibernate}) end),
           idiom:await_hibernation(New),
           midway(New),
           notes(New)
       end},
     #{name => "init declines or fails",
       want => {ignore, no_config},
       differs => {always, "Failed init", {{error, ignore}, start_failed}},
       run => fun(S) ->
           midway(S),
           Ignored = idiom_runner:start(S, fun() -> ignore end),
           case idiom_runner:start(S, fun() -> {stop, no_config} end) of
               {error, {Reason, _Text}} -> {Ignored, Reason};
               {error, Reason} -> {Ignored, Reason}
           end
       end}].

replies() ->
    [#{name => "reply",
       want => {done, [called]},
       run => fun(S) ->
           Reply = call(S, fun(_, []) ->
               midway(S),
               {reply, done, [called]}
           end),
           {Reply, notes(S)}
       end},
     #{name => "reply before the callback returns",
       want => {early, [finished]},
       repeatable => {[keyed], "Early reply", [{timeout, [finished]}]},
       run => fun(#{mode := Mode} = S) ->
           Callback = fun(From, []) ->
               gen_server:reply(From, early),
               pause(S),
               {noreply, [finished]}
           end,
           Reply =
               case Mode of
                   keyed -> gen_server:wait_response(idiom:send_request(S, Callback), 100);
                   _ -> call(S, Callback)
               end,
           paused = reported(),
           midway(S),
           release(S),
           {Reply, notes(S)}
       end},
     #{name => "save before the reply",
       want => done,
       repeatable => {[keyed], "Save in a call", [{error, indeterminate}]},
       run => fun(S) ->
           call(S, fun(_, []) ->
               midway(S),
               {reply, done, idiom:save([])}
           end)
       end},
     #{name => "deferred reply from a worker",
       want => from_worker,
       repeatable => idiom:deferred([keyed, message], [from_worker]),
       run => fun(S) ->
           call(S, fun(From, []) ->
               spawn_link(fun() ->
                   midway(S),
                   gen_server:reply(From, from_worker)
               end),
               {noreply, []}
           end)
       end},
     #{name => "deferred reply from a later cast",
       want => later,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Await = async_call(S, deferring(S)),
           From = reported(),
           midway(S),
           cast(S, replying(From, later)),
           Await()
       end},
     #{name => "deferred reply from a later call",
       want => {second, first},
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Await = async_call(S, deferring(S)),
           From = reported(),
           midway(S),
           Second = call(S, fun(_, []) ->
               gen_server:reply(From, first),
               {reply, second, []}
           end),
           {Second, Await()}
       end},
     #{name => "call through the name",
       want => {done, [called]},
       run => fun(S) ->
           Callback = fun(_, []) ->
               midway(S),
               {reply, done, [called]}
           end,
           Reply = gen_server:call(name(S), Callback, patience()),
           {Reply, notes(S)}
       end},
     #{name => "deferred reply to a call through the name",
       want => later,
       differs => {moving, "Direct messages", {exit, shutdown}},
       run => fun(S) ->
           Request = gen_server:send_request(name(S), deferring(S)),
           From = reported(),
           moved(S),
           cast(S, replying(From, later)),
           case gen_server:receive_response(Request, patience()) of
               {reply, Reply} -> Reply;
               {error, {Reason, _}} -> {exit, Reason}
           end
       end},
     #{name => "thrown results",
       want => {thrown, [cast, call]},
       run => fun(S) ->
           cast(S, fun([]) -> throw({noreply, [cast]}) end),
           Reply = call(S, fun(_, Notes) ->
               midway(S),
               throw({reply, thrown, Notes ++ [call]})
           end),
           {Reply, notes(S)}
       end},
     #{name => "send_request and wait_response",
       want => {timeout, later},
       repeatable => idiom:deferred([keyed], []),
       run => fun(S) ->
           Request = idiom:send_request(S, deferring(S)),
           From = reported(),
           midway(S),
           Early = gen_server:wait_response(Request, 0),
           gen_server:reply(From, later),
           {Early, idiom:response(S, gen_server:wait_response(Request, patience()))}
       end},
     #{name => "a collection of requests",
       want => [{second, 2}, {first, 1}],
       repeatable => idiom:deferred([keyed], []),
       run => fun(S) ->
           One = gen_server:reqids_add(idiom:send_request(S, deferring(S)), first,
                                       gen_server:reqids_new()),
           First = reported(),
           Both = gen_server:reqids_add(idiom:send_request(S, deferring(S)), second, One),
           Second = reported(),
           midway(S),
           Complete = fun({From, Reply}, Pending) ->
               gen_server:reply(From, Reply),
               {Response, Label, Rest} = gen_server:receive_response(Pending, patience(), true),
               {{Label, idiom:response(S, Response)}, Rest}
           end,
           element(1, lists:mapfoldl(Complete, Both, [{Second, 2}, {First, 1}]))
       end},
     #{name => "the pid in From is the caller",
       want => true,
       differs => {always, "The caller's pid", false},
       run => fun(S) ->
           self() =:= call(S, fun({Pid, _}, []) ->
               midway(S),
               {reply, Pid, []}
           end)
       end},
     #{name => "a callee casts back to its caller",
       want => {done, [progress]},
       run => fun(S) ->
           {ok, Callee} = idiom_runner:start(S, none),
           Work = fun(_, []) ->
               midway(S),
               cast(S, progress),
               {reply, done, []}
           end,
           Reply = call(S, fun(_, []) -> {reply, call(Callee, Work), []} end),
           {Reply, notes(S)}
       end},
     #{name => "a call to itself fails",
       want => calling_self,
       differs => {always, "Calling itself", timed_out},
       run => fun(S) ->
           call(S, fun(_, []) ->
               midway(S),
               case idiom:call(S, notes, 50) of
                   {exit, Reason} -> {reply, Reason, []};
                   {error, R} when R =:= unavailable; R =:= indeterminate -> {reply, timed_out, []}
               end
           end)
       end}].

actions() ->
    [#{name => "timeout",
       want => {timeout, 1},
       repeatable => idiom:deferred(),
       run => fun(S) ->
           call(S, fun(From, []) ->
               midway(S),
               {noreply, [{waiting, From}], 20}
           end)
       end},
     #{name => "hibernate",
       want => awake,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Await = async_call(S, fun(From, []) ->
               report(S, From),
               {noreply, [], hibernate}
           end),
           From = reported(),
           idiom:await_hibernation(S),
           midway(S),
           cast(S, replying(From, awake)),
           Await()
       end},
     #{name => "continue after a reply",
       want => [first, second, request],
       run => fun(S) ->
           First = fun([]) ->
               midway(S),
               {noreply, [first], {continue, second}}
           end,
           ok = call(S, fun(_, []) -> {reply, ok, [], {continue, First}} end),
           ok = call(S, request),
           notes(S)
       end},
     #{name => "continue casts to its own server",
       want => [next],
       run => fun(S) ->
           Continue = fun([]) ->
               midway(S),
               report(S, cast(S, next)),
               {noreply, []}
           end,
           ok = call(S, fun(_, []) -> {reply, ok, [], {continue, Continue}} end),
           ok = reported(),
           notes(S)
       end}].

messages() ->
    [#{name => "a message to itself precedes the next call",
       want => [info, cast, call],
       run => fun(S) ->
           ok = call(S, fun(_, []) ->
               midway(S),
               self() ! info,
               gen_server:cast(self(), cast),
               {reply, ok, []}
           end),
           ok = call(S, call),
           notes(S)
       end},
     #{name => "handle_info casts to its own server",
       want => [next],
       run => fun(S) ->
           pid(S) ! fun([]) ->
               midway(S),
               report(S, cast(S, next)),
               {noreply, []}
           end,
           ok = reported(),
           notes(S)
       end},
     #{name => "a timer ends a call",
       want => {tick, 1},
       repeatable => idiom:deferred(),
       run => fun(S) ->
           call(S, fun(From, []) ->
               midway(S),
               erlang:send_after(20, self(), tick),
               {noreply, [{waiting, From}]}
           end)
       end},
     #{name => "a timer outlasts its request",
       want => true,
       differs => {moving, "Timers", false},
       run => fun(S) ->
           Timer = call(S, fun(_, []) ->
               {reply, erlang:send_after(timer:hours(1), self(), tick), []}
           end),
           moved(S),
           is_integer(erpc:call(node(Timer), erlang, cancel_timer, [Timer]))
       end},
     #{name => "the process dictionary and an ETS table",
       want => {value, 1},
       differs => {moving, "The process", {undefined, 0}},
       run => fun(S) ->
           ok = call(S, fun(_, []) ->
               put(key, value),
               _ = ets:new(cache, []),
               {reply, ok, []}
           end),
           moved(S),
           call(S, fun(_, []) ->
               Owned = [Table || Table <- ets:all(), ets:info(Table, owner) =:= self()],
               {reply, {get(key), length(Owned)}, []}
           end)
       end}].

signals() ->
    [#{name => "monitor a worker",
       want => result,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           {{'DOWN', _, process, _, Reason}, 1} = call(S, fun(From, []) ->
               spawn_monitor(exiting(S, result)),
               {noreply, [{waiting, From}]}
           end),
           Reason
       end},
     #{name => "trap the exit of a worker",
       want => failure,
       repeatable => idiom:deferred(),
       run => fun(S) ->
           {{'EXIT', _, Reason}, 1} = call(S, fun(From, []) ->
               process_flag(trap_exit, true),
               spawn_link(exiting(S, failure)),
               {noreply, [{waiting, From}]}
           end),
           Reason
       end},
     #{name => "exit with a linked worker",
       want => failure,
       repeatable => idiom:deferred([keyed, message], [failure]),
       run => fun(S) ->
           Monitor = watch(S),
           _ = call(S, fun(_, []) ->
               spawn_link(exiting(S, failure)),
               {noreply, []}
           end),
           exit_reason(Monitor)
       end},
     #{name => "a linked worker outlasts its request",
       want => true,
       differs => {moving, "The process", false},
       run => fun(S) ->
           Worker = call(S, fun(_, []) -> {reply, spawn_link(timer, sleep, [infinity]), []} end),
           moved(S),
           erpc:call(node(Worker), erlang, is_process_alive, [Worker])
       end},
     #{name => "a client monitors the server",
       want => {normal, normal},
       differs => {moving, "The process", {shutdown, shutdown}},
       run => fun(S) ->
           Monitor = watch_terminate(S),
           moved(S),
           ok = gen_server:stop(name(S)),
           {reported(), exit_reason(Monitor)}
       end}].

stops() ->
    [#{name => "stop with a reply",
       want => {bye, normal, normal},
       repeatable => {[keyed, message], "Save after a stop", [killed]},
       run => fun(S) ->
           Monitor = watch_terminate(S),
           Reply = call(S, fun(_, []) ->
               midway(S),
               {stop, normal, bye, []}
           end),
           {Reply, reported(), exit_reason(Monitor)}
       end},
     #{name => "reply, and then stop",
       want => bye,
       repeatable => {[keyed, message], "Stop after an early reply", [killed]},
       run => fun(S) ->
           call(S, fun(From, []) ->
               midway(S),
               gen_server:reply(From, bye),
               {stop, normal, []}
           end)
       end},
     #{name => "stop in a cast",
       want => {{shutdown, done}, {shutdown, done}},
       run => fun(S) ->
           Monitor = watch_terminate(S),
           cast(S, fun([]) ->
               midway(S),
               {stop, {shutdown, done}, []}
           end),
           {reported(), exit_reason(Monitor)}
       end},
     #{name => "a bad return value",
       want => {bad_return_value, nonsense},
       run => fun(S) ->
           Monitor = watch(S),
           cast(S, fun([]) ->
               midway(S),
               nonsense
           end),
           exit_reason(Monitor)
       end},
     #{name => "gen_server:stop waits for terminate",
       want => {ok, {shutdown, done}},
       run => fun(S) ->
           ok = call(S, fun(_, []) ->
               scripted_server:on_terminate(fun(Reason) ->
                   midway(S),
                   report(S, Reason)
               end),
               {reply, ok, []}
           end),
           Result = gen_server:stop(name(S), {shutdown, done}, patience()),
           {Result, reported()}
       end},
     #{name => "a crash in a call",
       want => {{exit, failure}, failure, failure},
       differs => {always, "Failed call", {{error, indeterminate}, failure, failure}},
       run => fun(S) ->
           Monitor = watch_terminate(S),
           Result = call(S, fun(_, []) ->
               midway(S),
               exit(failure)
           end),
           {Result, reported(), exit_reason(Monitor)}
       end},
     #{name => "a save after a crash",
       want => [outdated],
       differs => {always, "Save after a crash", refused},
       run => fun(S) ->
           cast(S, fun([]) ->
               scripted_server:on_terminate(fun(_) -> report(S, idiom:save([outdated])) end),
               midway(S),
               exit(failure)
           end),
           reported()
       end},
     #{name => "requests behind a stop",
       want => {exit, noproc},
       differs => {always, "After an exit", [stopped, queued]},
       run => fun(S) ->
           Monitor = watch(S),
           hold(S),
           cast(S, fun([]) -> {stop, normal, [stopped]} end),
           cast(S, queued),
           midway(S),
           release(S),
           normal = exit_reason(Monitor),
           notes(S)
       end}].

%% Returns a call that reports its From, and does not reply.
deferring(S) ->
    fun(From, Notes) ->
        report(S, From),
        {noreply, Notes}
    end.

%% Returns a worker that exits once the move has begun.
exiting(S, Reason) ->
    fun() ->
        midway(S),
        exit(Reason)
    end.

%% Like watch/1, and makes terminate/2 report its reason.
watch_terminate(S) ->
    ok = call(S, fun(_, Notes) ->
        scripted_server:on_terminate(fun(Reason) -> report(S, Reason) end),
        {reply, ok, Notes}
    end),
    watch(S).

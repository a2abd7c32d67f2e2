%% The idioms of a gen_server with a queue of requests.
-module(backlog_idioms).

-export([server/0, idioms/0]).

-import(idiom, [call/2, cast/2, async_call/2, pid/1, notes/1, midway/1, pause/1, hold/1, release/1,
                report/2, reported/0, patience/0, save/1]).

%% The size of a burst. At the pace of work_slowly/1 it would take over half of the shutdown time.
-define(JOBS, 400).
%% The number of steps of a job.
-define(STEPS, 20).

-spec server() -> module().
server() ->
    scripted_server.

-spec idioms() -> [idiom_runner:idiom()].
idioms() ->
    Queued = order() ++ batches(),
    Queued ++ bursts() ++ lists:map(fun with_whole_mailbox/1, Queued).

%% The option mailbox removes the differences in what a server finds in its mailbox.
with_whole_mailbox(#{differs := {_, "Queued requests", _}} = Idiom) ->
    with_mailbox(selective, maps:remove(differs, Idiom));
with_whole_mailbox(#{differs := {_, "Order of direct messages", _}} = Idiom) ->
    with_mailbox(all, maps:remove(differs, Idiom));
with_whole_mailbox(Idiom) ->
    with_mailbox(all, Idiom).

with_mailbox(Which, #{name := Name} = Idiom) ->
    Idiom#{name := lists:concat([Name, " with mailbox ", Which]), options => #{mailbox => Which}}.

order() ->
    [#{name => "casts and calls keep their order",
       want => {4, in_order},
       repeatable => {[message], "Order of messages", [{4, in_order}, {4, reordered}]},
       run => fun(S) ->
           hold(S),
           cast(S, 1),
           Await = async_call(S, 2),
           cast(S, 3),
           midway(S),
           cast(S, 4),
           release(S),
           ok = Await(),
           summary(notes(S))
       end},
     #{name => "send_request keeps its order",
       want => {?STEPS, in_order},
       differs => {sometimes, "Order of `send_request`", {?STEPS, reordered}},
       run => fun(S) ->
           idiom:while_moving(S, fun() ->
               Requests = [idiom:send_request(S, N) || N <- lists:seq(1, ?STEPS)],
               [{reply, _} = gen_server:receive_response(R, patience()) || R <- Requests]
           end),
           summary(notes(S))
       end},
     #{name => "a direct message follows earlier casts",
       want => [1, 2, 3, direct],
       differs => {always, "Order of direct messages", [direct, 1, 2, 3]},
       run => fun(S) ->
           hold(S),
           [cast(S, N) || N <- [1, 2, 3]],
           pid(S) ! direct,
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "continue precedes queued requests",
       want => [continued, queued],
       run => fun(S) ->
           hold(S),
           cast(S, fun([]) -> {noreply, [], {continue, continued}} end),
           cast(S, queued),
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "a queued request cancels a timeout",
       want => [queued],
       run => fun(S) ->
           hold(S),
           cast(S, fun([]) -> {noreply, [], 0} end),
           cast(S, queued),
           midway(S),
           release(S),
           notes(S)
       end},
     #{name => "a call is handled after its timeout",
       want => [expired],
       differs => {always, "Expired call", []},
       run => fun(S) ->
           hold(S),
           [cast(S, fun(Notes) -> {noreply, Notes} end) || _ <- [1, 2, 3]],
           {_, _} = idiom:call(S, expired, 20),
           _ = pid(S), % the call has arrived
           timer:sleep(25), % its time has run out on the host too
           midway(S),
           release(S),
           notes(S)
       end}].

batches() ->
    [#{name => "calls are batched with the timeout 0",
       want => {[{timeout, 21}], [timeout]},
       repeatable => idiom:deferred(),
       run => fun(S) ->
           Add = fun(From, Notes) -> {noreply, [{waiting, From} | Notes], 0} end,
           First = async_call(S, fun(From, []) ->
               pause(S),
               Add(From, [])
           end),
           paused = reported(),
           Others = [async_call(S, Add) || _ <- lists:seq(1, 20)],
           midway(S),
           release(S),
           Replies = lists:usort([Await() || Await <- [First | Others]]),
           {Replies, notes(S)}
       end},
     #{name => "casts are batched with the timeout 0",
       want => [1, 2, 3, 4, 5, timeout],
       run => fun(S) ->
           hold(S),
           [cast(S, fun(Notes) -> {noreply, Notes ++ [N], 0} end) || N <- lists:seq(1, 5)],
           midway(S),
           release(S),
           idiom_runner:await_move(S),
           idiom:eventually(flush, fun() -> length(sys:get_state(pid(S))) > 5 end),
           notes(S)
       end},
     #{name => "casts are batched with a message to itself",
       want => [1, 2, 3, 4, flush],
       differs => {always, "Order of direct messages", [1, flush, 2, 3, 4]},
       run => fun(S) ->
           hold(S),
           cast(S, fun([]) ->
               self() ! flush,
               report(S, scheduled),
               {noreply, [1]}
           end),
           [cast(S, N) || N <- [2, 3, 4]],
           midway(S),
           release(S),
           scheduled = reported(),
           notes(S)
       end},
     #{name => "a callback receives queued casts itself",
       want => [{batch, [1, 2, 3]}],
       differs => {always, "Queued requests", [{batch, []}, 1, 2, 3]},
       run => fun(S) ->
           hold(S),
           cast(S, fun([]) -> {noreply, [{batch, receive_casts()}]} end),
           [cast(S, N) || N <- [1, 2, 3]],
           midway(S),
           release(S),
           notes(S)
       end}].

bursts() ->
    [#{name => "instant reads behind a slow call",
       want => [[]],
       run => fun(S) ->
           work_slowly(S),
           hold(S),
           Reads = [async_call(S, notes) || _ <- lists:seq(1, 200)],
           midway(S),
           release(S),
           lists:usort([Await() || Await <- Reads])
       end},
     #{name => "a burst of gen_server casts",
       want => {?JOBS, in_order},
       run => fun(S) ->
           work_slowly(S),
           hold(S),
           cast_without_client(S, lists:seq(1, ?JOBS)),
           midway(S),
           release(S),
           summary(notes(S))
       end},
     #{name => "a server casts jobs to itself",
       want => {?JOBS, in_order},
       run => fun(S) ->
           work_slowly(S),
           ok = call(S, fun(_, []) ->
               midway(S),
               [cast(S, N) || N <- lists:seq(1, ?JOBS)],
               {reply, ok, []}
           end),
           summary(notes(S))
       end},
     #{name => "a job casts its next step",
       want => {?STEPS, in_order},
       run => fun(S) ->
           run_job(S, fun(Step) -> cast(S, Step) end)
       end},
     #{name => "a job sends its next step to its own pid",
       want => {?STEPS, in_order},
       run => fun(S) ->
           run_job(S, fun(Step) -> gen_server:cast(self(), Step) end)
       end}].

receive_casts() ->
    receive
        {'$gen_cast', N} when is_integer(N) -> [N | receive_casts()]
    after 0 ->
        []
    end.

%% Makes slow calls, from which a host must not conclude that later requests are slow.
work_slowly(S) ->
    [ok = call(S, fun(_, []) -> {reply, timer:sleep(100), []} end) || _ <- lists:seq(1, 5)].

%% Sends casts that have no acknowledgement, and waits until they have arrived.
cast_without_client(#{mode := plain} = S, Messages) ->
    [cast(S, Message) || Message <- Messages];
cast_without_client(#{kind := Kind, id := Id}, Messages) ->
    [gen_server:cast(Kind, {cast, Id, Message}) || Message <- Messages],
    {ok, _} = gen_server:call(Kind, {start, Id}, patience()).

%% Runs a job whose steps each save, and pass the next step to Send.
run_job(S, Send) ->
    Step = fun
        Step(Notes) when length(Notes) < ?STEPS ->
            _ = Notes =:= [] andalso midway(S),
            Send(Step),
            {noreply, save(Notes ++ [length(Notes) + 1])};
        Step(Notes) ->
            report(S, finished),
            {noreply, Notes}
    end,
    cast(S, Step),
    finished = reported(),
    summary(notes(S)).

summary(Numbers) ->
    case lists:usort(Numbers) of
        Numbers -> {length(Numbers), in_order};
        _ -> {length(Numbers), reordered}
    end.

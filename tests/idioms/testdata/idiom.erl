%% The steps of an idiom, which work alike for a plain process and an entity.
-module(idiom).

-export([call/2, call/3, cast/2, async_call/2, send_request/2, response/2, name/1, pid/1, notes/1]).
-export([midway/1, moved/1, while_moving/2, pause/1, hold/1, release/1, report/2, reported/0]).
-export([watch/1, exit_reason/1, await_hibernation/1, eventually/2, patience/0]).
-export([load/1, save/1, deferred/0, deferred/2]).

-type subject() :: idiom_runner:subject().

%% How long a step waits for something that must happen, in milliseconds.
-spec patience() -> pos_integer().
patience() ->
    20000.

%% Requests

-spec call(subject(), term()) -> term().
call(#{mode := message} = S, Request) ->
    idiom_mail:call(S, Request);
call(S, Request) ->
    call(S, Request, patience()).

%% Returns the reply, {exit, Reason} or an entity's {error, Reason}. A message has no timeout, so
%% that mode sends a plain call.
-spec call(subject(), term(), timeout()) -> term().
call(#{mode := plain, pid := Pid}, Request, Timeout) ->
    try
        gen_server:call(Pid, Request, Timeout)
    catch
        exit:{Reason, {gen_server, call, _}} -> {exit, Reason}
    end;
%% With a given end, a keyed call needs no request for the time, which async_call/2 would mistake
%% for the call.
call(#{mode := keyed, kind := Kind, id := Id}, Request, Timeout) ->
    Key = {term_to_binary(make_ref()), os:system_time(millisecond) + timer:hours(1)},
    unwrap(paxos_kv_entity:call(Kind, Id, Request, #{once => Key, timeout => Timeout}));
call(#{kind := Kind, id := Id}, Request, Timeout) ->
    unwrap(paxos_kv_entity:call(Kind, Id, Request, Timeout)).

unwrap({ok, Reply}) -> Reply;
unwrap({error, _} = Error) -> Error.

-spec cast(subject(), term()) -> ok.
cast(#{mode := plain, pid := Pid}, Message) ->
    gen_server:cast(Pid, Message);
cast(#{kind := Kind, id := Id}, Message) ->
    ok = paxos_kv_entity:cast(Kind, Id, Message, patience()).

%% Calls from a new process. Once the call has arrived, it returns a function that awaits the reply.
-spec async_call(subject(), term()) -> fun(() -> term()).
async_call(S, Request) ->
    {Caller, Monitor} = spawn_monitor(fun() -> exit(call(S, Request)) end),
    erlang:yield(),
    eventually(call_sent, fun() ->
        lists:member(process_info(Caller, status), [{status, waiting}, undefined])
    end),
    _ = pid(S), % the lookup takes the same path as the call
    fun() -> exit_reason(Monitor) end.

-spec send_request(subject(), term()) -> gen_server:request_id().
send_request(#{mode := plain, pid := Pid}, Request) ->
    gen_server:send_request(Pid, Request);
send_request(#{mode := keyed, kind := Kind, id := Id}, Request) ->
    gen_server:send_request(Kind, {once, Id, Request, #{timeout => patience()}});
send_request(#{kind := Kind, id := Id}, Request) ->
    gen_server:send_request(Kind, {call, Id, Request, patience()}).

%% Returns the server's reply in the response to send_request/2.
-spec response(subject(), {reply, term()}) -> term().
response(#{mode := plain}, {reply, Reply}) -> Reply;
response(_, {reply, Result}) -> unwrap(Result).

%% Returns the server for the functions of OTP: the via name of an entity.
-spec name(subject()) -> gen_server:server_ref().
name(#{mode := plain, pid := Pid}) -> Pid;
name(#{kind := Kind, id := Id}) -> {via, paxos_kv_entity, {Kind, Id}}.

-spec pid(subject()) -> pid().
pid(#{mode := plain, pid := Pid}) -> Pid;
pid(#{kind := Kind, id := Id}) -> paxos_kv_entity:whereis_name({Kind, Id}).

%% Returns the notes of a scripted server, after the end of its move.
-spec notes(subject()) -> [term()].
notes(S) ->
    idiom_runner:await_move(S),
    call(S, notes, patience()).

%% Progress

%% Begins the move or the clean stop, if the mode has one. Each idiom calls it once, from any
%% process.
-spec midway(subject()) -> ok.
midway(#{driver := Driver} = S) ->
    erpc:call(node(Driver), idiom_runner, begin_move, [S], patience()).

%% Like midway/1, but also waits for the end of the move.
-spec moved(subject()) -> ok.
moved(S) ->
    midway(S),
    idiom_runner:await_move(S).

%% Calls Fun after the move has begun. An unanswered call keeps a scripted_server running meanwhile.
-spec while_moving(subject(), fun(() -> Result)) -> Result.
while_moving(#{mode := Mode}, Fun) when Mode =:= keyed; Mode =:= message ->
    Fun();
while_moving(S, Fun) ->
    Await = async_call(S, fun(From, Notes) ->
        report(S, From),
        {noreply, Notes}
    end),
    From = reported(),
    midway(S),
    Result = Fun(),
    gen_server:reply(From, ok),
    ok = Await(),
    Result.

%% Reports `paused', and blocks the calling callback until release/1.
-spec pause(subject()) -> ok.
pause(S) ->
    report(S, paused),
    receive release -> ok end.

%% Blocks a scripted server in a cast until release/1, so that further requests queue up.
-spec hold(subject()) -> paused.
hold(S) ->
    cast(S, {pause, S}),
    paused = reported().

-spec release(subject()) -> release.
release(S) ->
    pid(S) ! release. % the lookup follows all earlier requests

%% Sends a term to the idiom, which receives it with reported/0.
-spec report(subject(), term()) -> ok.
report(#{driver := Driver}, Term) ->
    Driver ! {report, Term},
    ok.

-spec reported() -> term().
reported() ->
    receive
        {report, Term} -> Term
    after patience() ->
        exit(nothing_reported)
    end.

%% Monitors the first process of the server, and waits until the monitor is in place.
-spec watch(subject()) -> reference().
watch(#{pid := Pid}) ->
    Monitor = monitor(process, Pid),
    _ = sys:get_state(Pid, patience()),
    Monitor.

-spec exit_reason(reference()) -> term().
exit_reason(Monitor) ->
    receive
        {'DOWN', Monitor, _, _, Reason} -> Reason
    after patience() ->
        exit(still_running)
    end.

%% The function in which a behaviour hibernates depends on the release of OTP.
-spec await_hibernation(subject()) -> ok.
await_hibernation(#{pid := Pid}) ->
    eventually(hibernation, fun() ->
        {_, {_, Function, _}} = erpc:call(node(Pid), erlang, process_info, [Pid, current_function]),
        lists:member(Function, [hibernate, loop_hibernate])
    end).

-spec eventually(atom(), fun(() -> boolean())) -> ok.
eventually(What, Condition) ->
    poll(What, Condition, erlang:monotonic_time(millisecond) + patience()).

poll(What, Condition, Deadline) ->
    case {Condition(), erlang:monotonic_time(millisecond) < Deadline} of
        {true, _} ->
            ok;
        {false, true} ->
            timer:sleep(1),
            poll(What, Condition, Deadline);
        {false, false} ->
            exit({timeout, What})
    end.

%% The difference of an idiom whose call returns from its callback without a reply

-spec deferred() -> idiom_runner:repeatable().
deferred() ->
    deferred([keyed, message], []).

%% Others has the results of a run that ends before the host has noticed the missing reply.
-spec deferred([keyed | message], Others :: [term()]) -> idiom_runner:repeatable().
deferred(Modes, Others) ->
    {Modes, "Deferred reply", [killed | Others]}.

%% State, which a plain process keeps only in memory

-spec load(term()) -> term().
load(Default) ->
    try
        paxos_kv_entity:load(Default)
    catch
        error:not_an_entity -> Default
    end.

-spec save(State) -> State.
save(State) ->
    try paxos_kv_entity:save(State) of
        ok -> State
    catch
        error:not_an_entity -> State;
        error:{save_after_crash, _} -> refused
    end.

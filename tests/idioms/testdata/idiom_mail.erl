%% Sends the call of an idiom as a message. A host discards the reply to a message, so a tracer of
%% the instance passes it to the caller.
-module(idiom_mail).

-export([start_tracer/0, call/2, await_all/1]).

-spec start_tracer() -> pid().
start_tracer() ->
    spawn_link(fun() -> relay([], #{}) end).

%% Expected has the requests that have not begun, and Callers the tags of those that have.
relay(Expected, Callers) ->
    receive
        {expect, Request, Caller} ->
            relay(Expected ++ [{Request, Caller}], Callers);
        {trace, Pid, send, {'$gen_call', {_, Tag}, Request}, Pid} ->
            case lists:keytake(Request, 1, Expected) of
                {value, {_, Caller}, Others} -> relay(Others, Callers#{Tag => Caller});
                false -> relay(Expected, Callers)
            end;
        {trace, _, send, {Tag, Reply}, _} when is_map_key(Tag, Callers) ->
            maps:get(Tag, Callers) ! {maps:get(Tag, Callers), Reply},
            relay(Expected, Callers);
        _ ->
            relay(Expected, Callers)
    end.

%% Returns the reply. After a failed attempt it drops the message, and returns the error of a call.
-spec call(idiom_runner:subject(), term()) -> term().
call(#{kind := Kind, id := Id, tracer := Tracer, witness := Sender} = S, Request) ->
    Alias = alias(),
    Tracer ! {expect, Request, Alias},
    1 = erlang:trace(idiom:pid(S), true, [send, set_on_spawn, {tracer, Tracer}]),
    Post = fun() ->
        {Ticket, Message} = paxos_kv_entity:message(Kind, Id, Request),
        ok = paxos_kv_entity:save(paxos_kv_entity:load([]), #{post => [Message]}),
        Ticket
    end,
    await_reply(Alias, paxos_kv_entity_ticket:decode(run_in(Sender, Post))).

%% A function of sys works with every behaviour.
run_in(Server, Fun) ->
    Caller = alias([reply]),
    Run = fun(State) ->
        Caller ! {Caller, paxos_kv_entity_posts:as_callback(Fun)},
        State
    end,
    _ = sys:replace_state(idiom:name(Server), Run, idiom:patience()),
    receive {Caller, Result} -> Result end.

await_reply(Alias, Key) ->
    receive
        {Alias, Reply} -> Reply
    after 200 ->
        case paxos_kv_entity_message:read(Key) of
            {ok, #{failures := Failures}, _} when Failures > 0 ->
                ok = paxos_kv:commit([{delete, Key}]),
                {error, indeterminate};
            _ ->
                await_reply(Alias, Key)
        end
    end.

%% Waits until the server has consumed all its messages.
-spec await_all(idiom_runner:subject()) -> ok.
await_all(#{kind := Kind, id := Id}) ->
    idiom:eventually(consumed, fun() -> paxos_kv_entity_testing:pending(Kind, Id) =:= {ok, []} end).

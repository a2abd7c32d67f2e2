%% @private A slot's view of the keyed call or the message that its instance is attempting: see
%% paxos_kv_entity_handling. The attempt lasts until its outcome, even if its caller has timed out.
%%
%% The slot passes each message `{{attempt, _}, _}' to handle/2.
-module(paxos_kv_entity_attempt).

-export([start/3,
         handle/2,
         request/1,
         callback/1]).

-export_type([attempt/0,
              tag/0,
              outcome/0]).

-type tag() :: {attempt, reference()}.
-type request() :: paxos_kv_entity_request:request().
%% What the sender of the request for a message gets, as `{ok, Outcome}'.
-type outcome() ::
    handled | {rejected | failed, Reason :: term()} | paxos_kv_entity_message:obstacle().

-record(attempt, {
    tag :: tag(),
    server :: pid(),
    subject :: paxos_kv_entity_report:subject(),
    request :: request(),
    type :: once | message,
    phase = offered :: offered | running | committed
}).

-opaque attempt() :: #attempt{}.

-spec start(request(), Server :: pid(), paxos_kv_entity_report:subject()) -> attempt().
start(Request, Server, Subject) ->
    Tag = {attempt, make_ref()},
    Task = paxos_kv_entity_request:task(Request),
    ok = paxos_kv_entity_handling:offer(Server, Tag, Task),
    #attempt{tag = Tag, server = Server, subject = Subject, request = Request,
             type = element(1, Task)}.

%% @doc Handles a message of the instance, or an event of the slot. ended: the request has its
%% reply. returned: it has not begun, and can go to the next instance.
-spec handle(term(), attempt()) -> {began | continues, attempt()} | {ended | returned, request()}.
handle({Tag, Event}, #attempt{tag = Tag} = A) ->
    on_event(Event, A);
%% The message rested follows all that the instance has sent before it came to rest.
handle(tick, #attempt{tag = Tag, server = Server} = A) ->
    _ = [self() ! {Tag, rested} || paxos_kv_entity_process:is_at_rest(Server)],
    {continues, A};
handle(abandoned, A) ->
    {continues, answer({error, indeterminate}, A)};
handle({save_failed, Reason}, #attempt{phase = running} = A) ->
    {continues, answer(failure({store, Reason}, A), A)};
handle({exited, _}, #attempt{phase = offered, request = Request}) ->
    case paxos_kv_entity_request:from(Request) of
        answered ->
            {ended, Request};
        _ ->
            {returned, Request}
    end;
handle({exited, Reason}, #attempt{phase = committed, type = message} = A) ->
    finish({ok, handled}, count(paxos_kv_entity_meter:exit_result(Reason), A));
handle({exited, Reason}, #attempt{type = message} = A) ->
    finish(failure(Reason, A), count(failed, A));
%% A repetition would exceed the limit again.
handle({exited, {{too_large, transaction}, _Stack}}, #attempt{phase = running} = A) ->
    finish({error, too_large}, count(failed, A));
handle({exited, _}, A) ->
    finish({error, indeterminate}, count(failed, A));
handle(_, A) ->
    {continues, A}.

on_event({skipped, Result}, #attempt{subject = Subject} = A) ->
    _ = Result =:= {error, busy} andalso paxos_kv_entity_report:event(Subject, refused, receipts),
    finish(Result, A);
on_event({began, Span}, #attempt{request = Request} = A) ->
    {began, A#attempt{phase = running, request = paxos_kv_entity_request:begun(Span, Request)}};
on_event(committed, A) ->
    {continues, A#attempt{phase = committed}};
on_event({replied, Reply}, A) ->
    finish(success(Reply, A), count(paxos_kv_entity_meter:reply_result({ok, Reply}), A));
on_event({rejected, _} = Rejection, A) ->
    finish({ok, Rejection}, count(rejected, A));
on_event({refused, Reply}, A) ->
    finish({refused, term_to_binary(Reply)}, count(failed, A));
on_event({failed, Reply}, #attempt{type = message} = A) ->
    finish(failure(Reply, A), count(failed, A));
%% A receive in another callback has taken the messages of the attempt.
on_event(rested, A) ->
    finish(failure({store, attempt_taken}, A), A).

success(Reply, #attempt{type = once}) ->
    {ok, term_to_binary(Reply)};
success(_, _) ->
    {ok, handled}.

failure(Reason, #attempt{type = message}) ->
    {ok, {failed, Reason}};
failure({store, full}, _) ->
    {error, full};
failure({store, {too_large, _}}, _) ->
    {error, too_large};
failure(_, _) ->
    {error, indeterminate}.

count(Result, #attempt{request = Request, subject = Subject} = A) ->
    ok = paxos_kv_entity_meter:stop(paxos_kv_entity_request:span(Request), Result, Subject),
    A.

finish(Reply, A) ->
    {ended, request(answer(Reply, A))}.

answer(Reply, #attempt{request = Request} = A) ->
    A#attempt{request = paxos_kv_entity_request:answer(Reply, Request)}.

-spec request(attempt()) -> request().
request(#attempt{request = Request}) ->
    Request.

%% @doc Returns the callback while it runs.
-spec callback(attempt()) -> paxos_kv_entity_callback:callback() | none.
callback(#attempt{phase = offered}) ->
    none;
callback(#attempt{type = Type, request = Request}) ->
    {Type, paxos_kv_entity_request:span(Request)}.

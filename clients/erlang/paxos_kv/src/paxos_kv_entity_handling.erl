%% @private The part of a keyed call or a message that runs in the instance.
%%
%% Between two callbacks, the instance reads the receipt or the message, and then sends the call to
%% itself. It has one attempt at a time, from that read until the commit, so a duplicate finds the
%% result of its original. A debug function marks the callback, whose first save commits the
%% attempt. After a reply without a save, that function commits it with the stored state.
%%
%% The reply goes to an alias of the instance, because OTP sends it before that commit. The slot
%% gets `{Tag, Event}': see paxos_kv_entity_attempt.
-module(paxos_kv_entity_handling).

-export([offer/3,
         steps/2,
         note_commit/1,
         withdraw/1,
         message_time/0]).

-export([step/1,
         on_event/3]).

-export_type([task/0]).

%% The tag of a call with an alias is an improper list.
-dialyzer(no_improper_lists).

-type key() :: paxos_kv_entity_ticket:key().
-type task() ::
    {once, paxos_kv_entity_receipt:receipt(), Request :: binary()} |
    {message, key(), paxos_kv_entity_message:ended()}.
-type slot() :: {pid(), paxos_kv_entity_attempt:tag()}.

%% The attempt in progress, in the process dictionary.
-record(handling, {
    slot :: slot(),
    alias :: reference(),
    method :: atom(),
    subject :: {once, paxos_kv_entity_receipt:receipt()} | {message, key(), paxos_kv:rev()},
    %% The options are those of the save that has committed the attempt.
    phase = sent :: sent | running | {committed, Options :: map()}
}).

%% @doc Makes Server attempt a task for the calling slot.
-spec offer(Server :: pid(), paxos_kv_entity_attempt:tag(), task()) -> ok.
offer(Server, Tag, Task) ->
    paxos_kv_entity_step:send(Server, ?MODULE, {{self(), Tag}, Task}).

%% Admission

-spec step({slot(), task()}) -> ok.
step({Slot, Task}) ->
    case get(?MODULE) of
        undefined ->
            admit(Task, Slot);
        #handling{} ->
            paxos_kv_entity_instance:fail_save(attempt_taken)
    end.

admit({once, Receipt, Request}, Slot) ->
    case paxos_kv_entity_receipt:admit(Receipt) of
        new ->
            call_self(Request, {once, Receipt}, Slot);
        Result ->
            notify(Slot, {skipped, Result})
    end;
admit({message, Key, Ended}, Slot) ->
    case paxos_kv_entity_message:check(Key, Ended) of
        {ok, #{request := Request}, Rev} ->
            call_self(Request, {message, Key, Rev}, Slot);
        Obstacle ->
            notify(Slot, {skipped, {ok, Obstacle}})
    end.

call_self(Encoded, Subject, {Pid, _} = Slot) ->
    try binary_to_term(Encoded) of
        Request ->
            Alias = alias(),
            ok = store(#handling{slot = Slot, alias = Alias, subject = Subject,
                                 method = paxos_kv_entity_meter:method(Request)}),
            ok = paxos_kv_entity_delivery:install(self(), Alias, fun ?MODULE:on_event/3, Alias),
            self() ! {'$gen_call', {Pid, [alias | Alias]}, Request},
            ok
    catch
        error:badarg ->
            notify(Slot, {skipped, {error, bad_request}})
    end.

%% @doc Drops the attempt for a message that an earlier callback has just canceled.
-spec withdraw(key()) -> ok.
withdraw(Key) ->
    case get(?MODULE) of
        #handling{phase = sent, subject = {message, Key, _}, alias = Alias} = H ->
            receive
                {'$gen_call', {_, [alias | Alias]}, _} ->
                    finish({skipped, {ok, absent}}, H)
            after 0 ->
                ok
            end;
        _ ->
            ok
    end.

%% The callback

%% @doc Returns the time of the message whose callback is running.
-spec message_time() -> paxos_kv_entity:time() | none.
message_time() ->
    case get(?MODULE) of
        #handling{phase = Phase, subject = {message, Key, _}} when Phase =/= sent ->
            paxos_kv_entity_ticket:time(Key);
        _ ->
            none
    end.

%% @doc Returns the steps by which a save commits the current attempt, if it has to.
-spec steps(paxos_kv_entity_record:state(), paxos_kv_entity_save:options()) -> [paxos_kv:step()].
steps(State, Options) ->
    case get(?MODULE) of
        #handling{phase = running, subject = Subject} ->
            case paxos_kv_entity_process:is_terminating() of
                true ->
                    require(changes_nothing(State, Options), attempt_in_terminate);
                false ->
                    commit_steps(Subject, Options)
            end;
        #handling{phase = sent, alias = Alias} ->
            require(is_in_mailbox([alias | Alias]), attempt_taken);
        _ ->
            []
    end.

%% A state that may or may not have the effect of the attempt can be saved neither with its commit
%% nor without.
require(true, _) ->
    [];
require(false, Reason) ->
    paxos_kv_entity_instance:fail_save(Reason).

changes_nothing(State, Options) ->
    State =:= paxos_kv_entity_instance:load() andalso
        maps:remove(reply, Options) =:= #{alarm => keep, post => [], cancel => []}.

is_in_mailbox(Tag) ->
    {messages, Messages} = process_info(self(), messages),
    lists:member(Tag, [Found || {'$gen_call', {_, Found}, _} <- Messages]).

commit_steps({once, Receipt}, Options) ->
    Reply = paxos_kv_entity_receipt:encode_reply(Options),
    [paxos_kv_entity_receipt:step(Reply, paxos_kv_clock:now(), Receipt)];
commit_steps({message, Key, Rev}, _) ->
    [{if_rev, Key, Rev}, {delete, Key}].

%% @doc Notes that a save with these options has committed the result of steps/2.
-spec note_commit(map()) -> ok.
note_commit(Options) ->
    #handling{slot = Slot, subject = Subject} = H = get(?MODULE),
    _ = [paxos_kv_entity_receipt:count(Receipt) || {once, Receipt} <- [Subject]],
    ok = notify(Slot, committed),
    store(H#handling{phase = {committed, Options}}).

%% @doc The debug function that follows the call, as in paxos_kv_entity_delivery.
-spec on_event(Alias :: reference(), Event :: term(), Name :: term()) -> reference() | done.
on_event(Alias, Event, _) ->
    case get(?MODULE) of
        #handling{alias = Alias, phase = sent} = H ->
            _ = paxos_kv_entity_delivery:is_call(Event, [alias | Alias]) andalso begin_callback(H),
            Alias;
        #handling{alias = Alias} = H ->
            _ = ends_callback(Event, Alias) andalso
                    paxos_kv_entity_step:protect(fun() -> end_callback(H) end),
            Alias;
        _ ->
            done
    end.

begin_callback(#handling{slot = Slot, method = Method} = H) ->
    ok = paxos_kv_entity_posts:begin_callback(),
    ok = notify(Slot, {began, paxos_kv_entity_meter:start(Method)}),
    store(H#handling{phase = running}).

%% A gen_statem that stops with a reply has no further event.
ends_callback({out, _Reply, {_, [alias | Alias]}}, Alias) ->
    true;
ends_callback(Event, _) ->
    paxos_kv_entity_delivery:is_return(Event).

%% The outcome

end_callback(#handling{alias = Alias} = H) ->
    finish(conclude(take_reply(Alias), H), H).

take_reply(Alias) ->
    receive
        {[alias | Alias], Reply} ->
            {ok, Reply}
    after 0 ->
        deferred
    end.

%% The first caller gets the saved reply too, so that all attempts have the same result.
conclude(_, #handling{phase = {committed, #{reply := Saved}}, subject = {once, _}}) ->
    {replied, Saved};
conclude({ok, Reply}, #handling{phase = {committed, _}}) ->
    {replied, Reply};
conclude(deferred, #handling{phase = {committed, _}}) ->
    {replied, ok};
conclude(deferred, _) ->
    paxos_kv_entity_instance:fail_save(attempt_deferred);
conclude({ok, Reply}, #handling{subject = {once, _} = Subject}) ->
    commit_reply(Reply, Subject);
conclude({ok, Reply}, #handling{subject = Subject}) ->
    case paxos_kv_entity_meter:reply_result({ok, Reply}) of
        failed ->
            {failed, Reply};
        _ ->
            commit_reply(Reply, Subject)
    end.

commit_reply(Reply, Subject) ->
    try paxos_kv_entity_instance:commit(commit_steps(Subject, #{reply => Reply})) of
        ok ->
            ok = note_commit(#{reply => Reply}),
            {replied, Reply}
    catch
        error:{too_large, {reply_bytes, _, _}} = Reason ->
            commit_reply({error, {failed, paxos_kv_entity_report:describe(Reason)}}, Subject);
        error:{Refusal, _} = Reason when Refusal =:= too_large; Refusal =:= refused ->
            {failed, Reason}
    end.

finish(Event, #handling{slot = Slot, alias = Alias}) ->
    _ = unalias(Alias),
    ok = flush_replies(Alias),
    _ = erase(?MODULE),
    notify(Slot, Event).

flush_replies(Alias) ->
    case take_reply(Alias) of
        {ok, _} ->
            flush_replies(Alias);
        deferred ->
            ok
    end.

store(Handling) ->
    _ = put(?MODULE, Handling),
    ok.

notify({Pid, Tag}, Event) ->
    Pid ! {Tag, Event},
    ok.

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
         steps/3,
         note_save/2,
         note_rejection/1,
         withdraw/1,
         message_time/0]).

-export([step/1,
         check_until/1,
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
    subject ::
        {once, paxos_kv_entity_receipt:receipt()} |
        {message, key(), {paxos_kv_entity_message:value(), paxos_kv:rev()}},
    %% The last monotonic time at which a keyed call may begin, in milliseconds, and its timer.
    until = none :: {integer(), reference()} | none,
    %% The options are those of the save that has committed the attempt.
    phase = sent :: sent | running | {committed, Options :: map()},
    %% The options of the last save that has returned old_hosts.
    unsaved = none :: map() | none,
    %% The results of paxos_kv_entity:reject/1 in the callback.
    rejections = #{} :: #{{error, term()} => true}
}).

%% The longest time that a timer accepts on every platform, in milliseconds.
-define(MAX_TIME, 16#ffffffff).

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
        {new, Left} ->
            call_self(Request, {once, Receipt}, Left, Slot);
        Result ->
            notify(Slot, {skipped, Result})
    end;
admit({message, Key, Ended}, Slot) ->
    case paxos_kv_entity_message:check(Key, Ended) of
        {ok, #{request := Request} = Value, Rev} ->
            call_self(Request, {message, Key, {Value, Rev}}, infinity, Slot);
        Obstacle ->
            notify(Slot, {skipped, {ok, Obstacle}})
    end.

call_self(Encoded, Subject, Left, {Pid, _} = Slot) ->
    try binary_to_term(Encoded) of
        Request ->
            Alias = alias(),
            ok = paxos_kv_entity_delivery:install(self(), Alias, fun ?MODULE:on_event/3, Alias),
            ok = store(#handling{slot = Slot, alias = Alias, subject = Subject,
                                 method = paxos_kv_entity_meter:method(Request),
                                 until = watch_until(Left)}),
            self() ! {'$gen_call', {Pid, [alias | Alias]}, Request},
            ok
    catch
        error:badarg ->
            notify(Slot, {skipped, {error, bad_request}})
    end.

%% A debug function cannot refuse a callback, so a late call must leave the mailbox before its turn.
%% The first check follows the messages that are ahead of it. The timer is for a suspended instance.
watch_until(infinity) ->
    none;
watch_until(Left) ->
    Check = paxos_kv_entity_process:system_message({replace_state, fun ?MODULE:check_until/1}),
    self() ! Check,
    Until = erlang:monotonic_time(millisecond) + Left,
    {Until, erlang:send_after(min(Left + 1, ?MAX_TIME), self(), Check)}.

cancel_timer(#handling{until = Until}) ->
    _ = [erlang:cancel_timer(Timer) || {_, Timer} <- [Until]],
    ok.

%% @doc Drops the attempt for a keyed call that has not begun in time. It returns its argument, as a
%% function of sys:replace_state/2.
-spec check_until(State) -> State.
check_until(State) ->
    Now = erlang:monotonic_time(millisecond),
    _ = [skip({error, expired}, H)
         || #handling{phase = sent, until = {Until, _}} = H <- [get(?MODULE)], Now > Until],
    State.

%% @doc Drops the attempt for a message that an earlier callback has just canceled.
-spec withdraw(key()) -> ok.
withdraw(Key) ->
    case get(?MODULE) of
        #handling{phase = sent, subject = {message, Key, _}} = H ->
            skip({ok, absent}, H);
        _ ->
            ok
    end.

skip(Result, #handling{alias = Alias} = H) ->
    receive
        {'$gen_call', {_, [alias | Alias]}, _} ->
            ok = cancel_timer(H),
            finish({skipped, Result}, H)
    after 0 ->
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
-spec steps(running | stopping, paxos_kv_entity_record:state(), paxos_kv_entity_save:options()) ->
    [paxos_kv:step()].
steps(Stage, State, Options) ->
    case get(?MODULE) of
        #handling{phase = running, subject = Subject} when Stage =:= running ->
            commit_steps(Subject, Options);
        %% The outcome is unknown, because a gen_server sends its reply only after terminate.
        #handling{phase = running} ->
            require(changes_nothing(State, Options), attempt_in_terminate);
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
    paxos_kv_entity_receipt:steps(Reply, paxos_kv_clock:now(), Receipt);
commit_steps({message, Key, {_, Rev}}, _) ->
    [{if_rev, Key, Rev}, {delete, Key}].

%% @doc Notes that the reply `{error, Reason}' rejects the message whose callback is running.
-spec note_rejection(Reason :: term()) -> ok.
note_rejection(Reason) ->
    case get(?MODULE) of
        #handling{phase = running, rejections = Rejections} = H ->
            store(H#handling{rejections = Rejections#{{error, Reason} => true}});
        _ ->
            ok
    end.

%% @doc Notes the result of a save with these options and the steps of steps/3.
-spec note_save(ok | {error, old_hosts}, map()) -> ok.
note_save(ok, Options) ->
    note_commit(Options);
note_save({error, old_hosts}, Options) ->
    store((get(?MODULE))#handling{unsaved = Options}).

note_commit(Options) ->
    #handling{slot = Slot, subject = Subject} = H = get(?MODULE),
    _ = [paxos_kv_entity_receipt:count(Receipt) || {once, Receipt} <- [Subject]],
    _ = [paxos_kv_entity_timers:note_ended(Key)
         || {message, Key, {Value, _}} <- [Subject], may_be_indexed(Key, Value)],
    ok = notify(Slot, committed),
    store(H#handling{phase = {committed, Options}}).

%% A timer that a test has fired early has lost its flag.
may_be_indexed(Key, #{timer := IsTimer}) ->
    IsTimer orelse paxos_kv_entity_ticket:time(Key) > paxos_kv_clock:now().

%% @doc The debug function that follows the call, as in paxos_kv_entity_delivery.
-spec on_event(Alias :: reference(), Event :: term(), Name :: term()) -> reference() | done.
on_event(Alias, Event, _) ->
    case get(?MODULE) of
        #handling{alias = Alias, phase = sent} = H ->
            _ = paxos_kv_entity_delivery:is_call(Event, [alias | Alias]) andalso begin_callback(H),
            %% The message of another process can enter the mailbox just before the call.
            _ = paxos_kv_entity_delivery:is_return(Event) andalso check_until(ok),
            Alias;
        #handling{alias = Alias} = H ->
            _ = ends_callback(Event, Alias) andalso
                    paxos_kv_entity_step:protect(fun() -> end_callback(H) end),
            Alias;
        _ ->
            done
    end.

begin_callback(#handling{slot = Slot, method = Method} = H) ->
    ok = cancel_timer(H),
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
    Reply = take_reply(Alias),
    ok = require_saved(Reply, H),
    finish(conclude(Reply, H), H).

%% After old_hosts the effect is not saved, but may be in the memory of the instance. A keyed call
%% can report that with another reply than that of its save.
require_saved(_, #handling{phase = running, unsaved = #{}, subject = {message, _, _}}) ->
    paxos_kv_entity_instance:fail_save(old_hosts);
require_saved({ok, Reply}, #handling{phase = running, unsaved = #{reply := Reply}}) ->
    paxos_kv_entity_instance:fail_save(old_hosts);
require_saved(_, _) ->
    ok.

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
conclude({ok, Reply}, #handling{subject = {once, Receipt} = Subject}) ->
    case paxos_kv_entity_receipt:keeps(Reply, Receipt) of
        true ->
            commit_reply(Reply, Subject);
        %% No commit shows that the instance is current.
        false ->
            ok = paxos_kv_entity_instance:with_record(fun paxos_kv_entity_record:confirm/1),
            {refused, Reply}
    end;
conclude({ok, {error, Reason} = Reply}, #handling{subject = Subject, rejections = Rejections})
  when is_map_key(Reply, Rejections) ->
    commit_rejection([complete, compact], Reason, Subject);
%% The callback may only have passed on the error of another request, such as busy.
conclude({ok, Reply}, _) when Reply =:= error; element(1, Reply) =:= error ->
    {failed, Reply};
conclude({ok, Reply}, #handling{subject = Subject}) ->
    commit_reply(Reply, Subject).

commit_rejection([Form | Smaller], Reason, {message, Key, {Value, _}} = Subject) ->
    Steps = [paxos_kv_entity_rejection:step(Form, Key, Value, Reason) | commit_steps(Subject, #{})],
    Commit = fun(Record) -> paxos_kv_entity_record:commit(Steps, Record) end,
    case paxos_kv_entity_instance:with_record(Commit) of
        ok ->
            ok = note_commit(#{}),
            {rejected, Reason};
        full ->
            commit_rejection(Smaller, Reason, Subject)
    end;
commit_rejection([], _, _) ->
    paxos_kv_entity_instance:fail_save(full).

%% A refusal kills the instance, because its memory may have an effect that a repetition adds again.
commit_reply(Reply, Subject) ->
    try paxos_kv_entity_instance:commit(commit_steps(Subject, #{reply => Reply})) of
        ok ->
            ok = note_commit(#{reply => Reply}),
            {replied, Reply}
    catch
        error:{too_large, {reply_bytes, _, _}} = Reason ->
            commit_reply({error, {failed, paxos_kv_entity_report:describe(Reason)}}, Subject);
        error:{too_large, _} = Reason ->
            paxos_kv_entity_instance:fail_save(Reason);
        error:{refused, transaction} ->
            paxos_kv_entity_instance:fail_save(refused)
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

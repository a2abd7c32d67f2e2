%% @private The log lines and telemetry events of entities and singletons.
-module(paxos_kv_entity_report).

-include_lib("kernel/include/logger.hrl").

-export([started/2,
         stopped/2,
         event/3,
         delivery_error/4,
         log/3,
         log/4,
         lock_lost/4,
         describe/1]).

-export_type([subject/0,
              origin/0]).

-type subject() :: {paxos_kv_entity_sup:kind(), Id :: binary()} | {singleton, Name :: term()}.

%% The process of a failure, by which OTP's own report is found, and the stack of a call of exit/1,
%% which the exit reason lacks.
-type origin() :: {pid(), Stack :: [tuple()]} | none.

%% The length at which the description of a reason is cut, in characters.
-define(MAX_TEXT, 1000).

%% The minimum time between two log lines about the refusals of a kind, in milliseconds.
-define(FULL_LOG_INTERVAL, 10000).

%% Whether a start, a save or an alarm has failed because the cluster is full.
-define(IS_FULL(Reason), (Reason =:= {store, full} orelse Reason =:= {store, no_room_for_record})).

%% @doc Reports an instance that begins to serve.
-spec started(subject(), paxos_kv:rev() | undefined) -> ok.
started({singleton, Name}, Rev) ->
    ?LOG_INFO("paxos_kv: singleton ~0tp has started on this node", [Name]),
    paxos_kv_telemetry:event([singleton, start], #{}, #{name => Name, rev => Rev});
started({#{name := Kind, running := Running}, Id}, _) ->
    paxos_kv_telemetry:event([entity, start], #{running => atomics:add_get(Running, 1, 1)},
                             #{kind => Kind, id => Id}).

%% @doc Reports the end of an instance that has served.
-spec stopped(subject(), Reason :: term()) -> ok.
stopped({singleton, Name}, Reason) ->
    paxos_kv_telemetry:event([singleton, stop], #{}, #{name => Name, reason => Reason});
stopped({#{name := Kind, running := Running}, Id}, Reason) ->
    paxos_kv_telemetry:event([entity, stop], #{running => atomics:sub_get(Running, 1, 1)},
                             #{kind => Kind, id => Id, reason => Reason}).

-spec event(subject(), What :: atom(), Reason :: term()) -> ok.
event({#{name := Kind}, Id}, moved, _) ->
    paxos_kv_telemetry:event([entity, move], #{}, #{kind => Kind, id => Id});
event(Subject, failed, Reason) ->
    ok = paxos_kv_entity_meter:count_failure(Subject),
    failure_event(Subject, start_failed, unwrap(Reason));
event(Subject, What, Reason)
  when What =:= save_failed; What =:= refused; What =:= message_failed ->
    failure_event(Subject, What, Reason);
event(Subject, alarm_failed, {alarm, Reason}) ->
    failure_event(Subject, alarm_failed, Reason);
event(Subject, alarm_failed, Reason) ->
    failure_event(Subject, alarm_failed, unwrap(Reason));
event({#{name := Kind}, Id}, What, Measurements) when What =:= alarm; What =:= alarm_late ->
    paxos_kv_telemetry:event([entity, What], Measurements, #{kind => Kind, id => Id});
event(_, _, _) ->
    ok.

failure_event({singleton, Name}, Event, Reason) ->
    paxos_kv_telemetry:event([singleton, Event], #{}, #{name => Name, reason => Reason});
failure_event({#{name := Kind}, Id}, Event, Reason) ->
    paxos_kv_telemetry:event([entity, Event], #{}, #{kind => Kind, id => Id, reason => Reason}).

%% @doc Reports an error that a caller on this node gets instead of a reply of its entity.
-spec delivery_error(Kind :: atom(), binary(), paxos_kv_entity:reason(),
                     paxos_kv_entity:cause() | none) -> ok.
delivery_error(Kind, Id, Reason, Cause) ->
    paxos_kv_telemetry:event([entity, delivery_error], #{count => 1},
                             #{kind => Kind, id => Id, reason => tag(Reason), cause => Cause}).

tag(Reason) when is_tuple(Reason) ->
    element(1, Reason);
tag(Reason) ->
    Reason.

%% @doc Like log/3, and also logs the failures of the user's code, with their stacks.
-spec log(subject(), What :: atom(), Reason :: term(), origin()) -> ok.
log({#{}, _} = Subject, What, Reason, _)
  when What =:= failed orelse What =:= crashed, ?IS_FULL(Reason) ->
    log_refusal(Subject);
log(Subject, failed, Reason, Origin) ->
    ?LOG_ERROR("paxos_kv: backing off, because ~ts failed to start on this node: ~ts",
               [name(Subject), explain(Reason, Origin)]);
log(Subject, crashed, Reason, Origin) ->
    ?LOG_ERROR("paxos_kv: ~ts has exited on this node: ~ts",
               [name(Subject), explain(Reason, Origin)]);
log(Subject, stopped, Reason, Origin) ->
    _ = is_failure(Reason) andalso
            ?LOG_ERROR("paxos_kv: ~ts has failed while it was stopping: ~ts",
                       [name(Subject), explain(Reason, Origin)]),
    ok;
log(Subject, What, Reason, _) ->
    log(Subject, What, Reason).

is_failure({shutdown, {Tag, Reason}})
  when Tag =:= init; Tag =:= permanent; Tag =:= transient; Tag =:= temporary ->
    is_failure(Reason);
is_failure({shutdown, _}) ->
    false;
is_failure(Reason) ->
    not lists:member(Reason, [normal, shutdown, killed, noproc]).

%% The stack is formatted apart, because the text of a large reason is cut.
explain(Reason, none) ->
    describe(Reason);
explain(Reason, {Pid, ExitStack}) ->
    {Summary, Stack} =
        case unwrap(Reason) of
            {Exception, [{_, _, _, _} = Top | _] = Frames} when length(Frames) > 0 ->
                {{Exception, [Top]}, Frames};
            _ ->
                {Reason, ExitStack}
        end,
    [describe(Summary), io_lib:format("~n  in process ~p", [Pid])
     | [["\n  at ", format_frame(Frame)] || Frame <- Stack]].

format_frame({Module, Function, Arguments, Location}) when length(Arguments) >= 0 ->
    format_frame({Module, Function, length(Arguments), Location});
format_frame({Module, Function, Arity, [{file, File}, {line, Line} | _]}) ->
    io_lib:format("~tw:~tw/~w (~0tp, line ~w)", [Module, Function, Arity, File, Line]);
format_frame(Frame) ->
    format_term(Frame).

-spec log(subject(), What :: atom(), Reason :: term()) -> ok.
log({#{}, _} = Subject, save_failed, full) ->
    log_refusal(Subject);
log({#{}, _} = Subject, alarm_failed, Reason) when ?IS_FULL(Reason) ->
    log_refusal(Subject);
log(Subject, save_failed, Reason) ->
    ?LOG_ERROR("paxos_kv: killing ~ts on this node, because it cannot save its state: ~ts",
               [name(Subject), describe({store, Reason})]);
log(Subject, alarm_failed, Reason) ->
    ?LOG_ERROR("paxos_kv: the alarm of ~ts has failed, and is repeated after a backoff: ~ts",
               [name(Subject), describe(Reason)]);
log(Subject, message_failed, {Ticket, Reason}) ->
    ?LOG_ERROR("paxos_kv: a message to ~ts has failed, and is repeated after a backoff: ~ts; "
               "its ticket is ~ts~ts",
               [name(Subject), describe({message, Reason}), Ticket, advice(Reason)]);
log(Subject, message_rejected, {Ticket, Reason}) ->
    ?LOG_WARNING("paxos_kv: ~ts has rejected a message, which is kept for 30 days: ~ts; "
                 "retry or drop it with paxoskv entity; its ticket is ~ts",
                 [name(Subject), format_term(Reason), Ticket]);
log(Subject, delete_failed, Reason) ->
    ?LOG_ERROR("paxos_kv: cannot delete ~ts: ~ts", [name(Subject), describe(Reason)]);
log(Subject, not_a_server, _) ->
    ?LOG_WARNING("paxos_kv: a request to ~ts has timed out, because its process is blocked or is "
                 "neither a gen_server nor a gen_statem; use the via name for other processes",
                 [name(Subject)]);
log(Subject, overdue, Ms) ->
    ?LOG_WARNING("paxos_kv: killing ~ts, because its process tree has not stopped within ~b ms",
                 [name(Subject), Ms]);
log(Subject, slow_stop, Ms) ->
    ?LOG_WARNING("paxos_kv: ~ts has not stopped within ~b ms, and its requests wait for it; "
                 "check its callbacks and terminate/2",
                 [name(Subject), Ms]);
log(Subject, long_callback, Callback) ->
    ?LOG_WARNING("paxos_kv: a callback is still running, and the entity's requests wait for it: "
                 "~ts; give its work a timeout; a delete with force => true ends it, "
                 "but discards the state and the casts",
                 [describe_callback(Subject, Callback)]);
log(Subject, killed, {deadline, Callback}) ->
    ?LOG_ERROR("paxos_kv: killing an instance, because its callback has exceeded the deadline: "
               "~ts; give its work a timeout, or raise the option deadline",
               [describe_callback(Subject, Callback)]);
log(Subject, killed, {delete, Callback}) ->
    ?LOG_WARNING("paxos_kv: killing an instance, because a delete cannot wait any longer: ~ts",
                 [describe_callback(Subject, Callback)]);
log(Subject, killed, stale) ->
    ?LOG_ERROR("paxos_kv: killing ~ts on this node, and discarding its replies: ~ts",
               [name(Subject), describe({store, changed})]);
log(Subject, deleted_casts, Casts) when Casts > 0 ->
    ?LOG_WARNING("paxos_kv: ~b acknowledged casts to ~ts are lost, "
                 "because a delete has killed its instance",
                 [Casts, name(Subject)]);
log(Subject, lost_casts, Casts) ->
    ?LOG_WARNING("paxos_kv: ~b acknowledged casts to ~ts are lost, "
                 "because the host has lost its key, the cluster is full, "
                 "or no instance can handle them",
                 [Casts, name(Subject)]);
log(Subject, uncertain_casts, Casts) ->
    ?LOG_WARNING("paxos_kv: up to ~b acknowledged casts to ~ts are lost, because it has exited "
                 "after its own receive may have taken them; batch with the timeout 0 instead",
                 [Casts, name(Subject)]);
log(Subject, undecodable_casts, Casts) when Casts > 0 ->
    ?LOG_ERROR("paxos_kv: this host cannot decode ~b acknowledged casts to ~ts, so it skips them, "
               "and keeps them for a host that can; start such a host, or delete the entity",
               [Casts, name(Subject)]);
log(Subject, direct_messages, true) ->
    ?LOG_WARNING("paxos_kv: ~ts has to stop, so messages to its pid are lost; "
                 "send them with paxos_kv_entity:cast/3, which survives a move",
                 [name(Subject)]);
log(Subject, unordered_casts, Casts) ->
    ?LOG_WARNING("paxos_kv: newer requests may have overtaken ~b acknowledged casts to ~ts, "
                 "because its next host has release 0.5 or earlier; upgrade that host",
                 [Casts, name(Subject)]);
log({#{table := Table}, _} = Subject, postponed_by_init, _) ->
    _ = ets:insert_new(Table, {{logged, postponed_by_init}}) andalso
            ?LOG_WARNING("paxos_kv: ~ts is idle, but init has postponed the alarm, so the instance "
                         "keeps running until it fires; "
                         "set the alarm in init only if none is saved",
                         [name(Subject)]),
    ok;
log({singleton, _} = Subject, ignored, _) ->
    ?LOG_NOTICE("paxos_kv: ~ts returned ignore on this node; other nodes may start it",
                [name(Subject)]);
log(_, _, _) ->
    ok.

advice(Reply) when Reply =:= error; element(1, Reply) =:= error ->
    "; to end a message instead, reply with paxos_kv_entity:reject/1";
advice(_) ->
    "".

%% A full cluster refuses all entities for the same cause, so each line has the number of refusals
%% since the last one. The row has that number, and the earliest time of the next line.
-spec log_refusal(subject()) -> ok.
log_refusal({#{table := Table}, _} = Subject) ->
    Key = {logged, full},
    Now = erlang:monotonic_time(millisecond),
    [Count, Due] = ets:update_counter(Table, Key, [{2, 1}, {3, 0}], {Key, 0, Now}),
    Next = {{{const, Key}, {'-', '$1', Count}, Now + ?FULL_LOG_INTERVAL}},
    Restart = [{{Key, '$1', Due}, [], [Next]}],
    _ = Now >= Due andalso ets:select_replace(Table, Restart) =:= 1 andalso
            ?LOG_ERROR("paxos_kv: the cluster has no room for the writes of entities, such as ~ts; "
                       "refusals since the last such line: ~b; delete data or add capacity",
                       [name(Subject), Count]),
    ok.

%% @doc Logs the loss of a lock that was held, or a failed attempt unless it repeats Logged. Returns
%% the reason that was logged last.
-spec lock_lost({singleton | kind, term()}, WasHeld :: boolean(), term(), Logged :: term()) ->
    term().
lock_lost({singleton, Name}, true, Reason, _) ->
    ?LOG_WARNING(
      "paxos_kv: stopping singleton ~0tp on this node, because another node may start it: ~0tp",
      [Name, Reason]),
    Reason;
lock_lost({kind, Name}, true, Reason, _) ->
    ?LOG_WARNING("paxos_kv: stopping the entities of ~0tp on this node, "
                 "because other nodes may start them: ~0tp",
                 [Name, Reason]),
    Reason;
lock_lost(_, false, Reason, Logged)
  when Reason =:= erased; Reason =:= indeterminate; Reason =:= killed; Reason =:= Logged ->
    Logged;
lock_lost({singleton, Name}, false, Reason, _) ->
    ?LOG_WARNING("paxos_kv: cannot determine which node runs singleton ~0tp: ~0tp; retrying",
                 [Name, Reason]),
    Reason;
lock_lost({kind, Name}, false, Reason, _) ->
    ?LOG_WARNING("paxos_kv: cannot acquire the host key of ~0tp: ~0tp; retrying", [Name, Reason]),
    Reason.

%% @doc Returns the text for the exit reason of an instance, or for `{store, Error}'.
-spec describe(term()) -> binary().
describe({store, {Reason, Text}}) when Reason =:= bad_request; Reason =:= damaged ->
    Text;
describe({store, refused}) ->
    <<"the store refuses to change its record: the key is permanent, "
      "or a member is older than release 0.3; upgrade the members">>;
describe({store, Reason}) when Reason =:= full; Reason =:= no_room_for_record ->
    <<"the cluster is full; delete data or add capacity">>;
describe({store, changed}) ->
    <<"a later instance or another client has changed its record">>;
describe({store, not_a_record}) ->
    <<"its key has a value that is not the record of an entity; correct or delete the key">>;
describe({store, later_release}) ->
    <<"its record was written by a later release; upgrade this host">>;
describe({store, {version, OfRecord, OfHost}}) ->
    text("its state has version ~b, but this host has version ~b; "
         "start a host with version ~b or higher",
         [OfRecord, OfHost, OfRecord]);
describe({store, old_hosts}) ->
    <<"the kind has a host of release 0.4, which cannot read alarms; upgrade that host">>;
describe({store, {too_large, _} = Reason}) ->
    describe(Reason);
describe({store, attempt_deferred}) ->
    <<"the callback of a keyed call or a message has neither replied nor saved; "
      "reply in that callback, or save with the option reply">>;
describe({store, attempt_in_terminate}) ->
    <<"terminate cannot change the state after a keyed call or a message has stopped the instance "
      "without a save; save in that callback, before it returns stop">>;
describe({{save_after_crash, Text}, [_ | _]}) when is_binary(Text) ->
    text("~s", [Text]);
describe({store, attempt_taken}) ->
    <<"a receive in another callback has taken a keyed call or a message; "
      "leave calls in the mailbox">>;
describe({store, Reason}) ->
    <<"the store returned ", (describe(Reason))/binary>>;
describe({shutdown, {init, stale_fun}}) ->
    <<"the module that defines its child function has been recompiled; "
      "restart the application, or pass an external function such as fun my_app:child/1">>;
describe({shutdown, {init, {not_a_server, Module}}}) ->
    text("the module ~0tp is neither a gen_server nor a gen_statem; pass its start function "
         "instead, such as {~0tp, start_link, []}, or the option :start in Elixir",
         [Module, Module]);
describe({shutdown, {init, {migration_failed, From, _} = Failure}}) when is_integer(From) ->
    paxos_kv_entity_migration:describe(Failure);
describe({shutdown, {init, remote_child}}) ->
    <<"its start function returned a process of another node; start the process locally">>;
describe({message, {start_failed, Text}}) when is_binary(Text) ->
    <<"the entity failed to start: ", Text/binary>>;
describe({message, Reason}) ->
    describe(Reason);
describe({too_large, transaction}) ->
    <<"the save exceeds the size limit of a transaction, which includes the stored state; "
      "shrink that state with a plain call, or post less">>;
describe({too_large, {state_bytes, Amount, Maximum}})
  when is_integer(Amount), is_integer(Maximum) ->
    text("~b exceeds the limit state_bytes of ~b; grow the state only in a save without a receipt "
         "or a message",
         [Amount, Maximum]);
describe({too_large, {Limit, Amount, Maximum}})
  when is_atom(Limit), is_integer(Amount), is_integer(Maximum) ->
    text("~b exceeds the limit ~ts of ~b", [Amount, Limit, Maximum]);
%% A callback has not caught the error of its save.
describe({{too_large, Limit} = Reason, [{_, _, _, _} | _]})
  when Limit =:= transaction; element(1, Limit) =:= state_bytes ->
    describe(Reason);
describe({alarm, {reply, Reply}}) ->
    text("the reply to {paxos_kv, alarm} was ~ts instead of ok", [format_term(Reply)]);
describe({paxos_kv, save_failed, Reason}) ->
    <<"cannot save the state: ", (describe({store, Reason}))/binary>>;
describe({paxos_kv, killed, deadline}) ->
    <<"the callback has exceeded the deadline; give its work a timeout, or raise that option">>;
describe({paxos_kv, killed, stale}) ->
    describe({store, changed});
describe({alarm, no_reply}) ->
    <<"the call {paxos_kv, alarm} has had no reply; reply ok to end the alarm">>;
describe(Reason) ->
    text("~ts", [format(unwrap(Reason))]).

text(Format, Arguments) ->
    <<<<Char/utf8>> || Char <- lists:flatten(io_lib:format(Format, Arguments))>>.

%% Elixir logs no crash report by default, so this text may be all that its user sees of an error.
format({Exception, [{_Module, _Function, _Arity, _Location} | _] = Stack} = Reason) ->
    try
        Text = apply('Elixir.Exception', format, [error, Exception, Stack]),
        unicode:characters_to_list(string:trim(string:slice(Text, 0, ?MAX_TEXT)))
    catch
        error:_ ->
            format_term(Reason) % without Elixir, or not valid UTF-8
    end;
format(Reason) ->
    format_term(Reason).

format_term(Term) ->
    io_lib:format("~0tp", [Term], [{chars_limit, ?MAX_TEXT}]).

unwrap({shutdown, {init, Reason}}) ->
    Reason;
unwrap(Reason) ->
    Reason.

describe_callback(Subject, Callback) ->
    io_lib:format("~ts has been in ~0tp for ~b ms",
                  [name(Subject), paxos_kv_entity_callback:method(Callback),
                   paxos_kv_entity_callback:age(Callback)]).

name({singleton, Name}) ->
    io_lib:format("singleton ~0tp", [Name]);
name({#{name := Kind}, Id}) ->
    io_lib:format("entity ~0tp of ~0tp", [Id, Kind]).

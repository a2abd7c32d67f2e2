%% @private The running callback of one entity, as its slot has last sampled it. The slot samples at
%% each tick, so short callbacks cost nothing here.
%%
%% A table of the kind has these callbacks, for paxos_kv_entity_watchdog and the causes of errors.
-module(paxos_kv_entity_callback).

-export([sample/4,
         verdict/4,
         method/1,
         age/1]).

-export([new_table/0,
         publish/3,
         all/1,
         add_cause/2]).

-export_type([callback/0,
              table/0]).

%% What distinguishes a callback from the next one, and its method and start.
-type callback() :: {call | once | cast | alarm | message | paxos_kv_entity_supervision:stage(),
                     paxos_kv_entity_meter:span()}.
-type table() :: ets:tid().
-type subject() :: paxos_kv_entity_report:subject().

%% The age from which a callback is given as the cause of an error, in milliseconds.
-define(MIN_CAUSE_AGE, 1000).

%% @doc Returns the current callback. Only requests and alarms report their start, so the age of any
%% other callback counts from its first sample.
-spec sample(paxos_kv_entity_inbox:inbox(), paxos_kv_entity_alarm:alarm(),
             paxos_kv_entity_supervision:supervision(), Previous :: callback() | none) ->
    callback() | none.
sample(Inbox, Alarm, Supervision, Previous) ->
    case {paxos_kv_entity_inbox:callback(Inbox), paxos_kv_entity_alarm:callback(Alarm)} of
        {none, none} ->
            continue(paxos_kv_entity_supervision:stages(Supervision), Previous);
        {none, OfAlarm} ->
            OfAlarm;
        {OfRequest, _} ->
            OfRequest
    end.

continue([], _) ->
    none;
continue([{Method, _} = Likeliest | _] = Stages, Previous) ->
    case Previous =/= none andalso lists:member(element(1, Previous), Stages) of
        true ->
            Previous;
        false ->
            {Likeliest, paxos_kv_entity_meter:start(Method)}
    end.

%% @doc Returns why the instance has to be killed, if it has to.
-spec verdict(callback() | none, paxos_kv_entity_orders:orders(), paxos_kv_entity_inbox:inbox(),
              subject()) -> delete | deadline | none.
verdict(none, _, _, _) ->
    none;
verdict({Type, _} = Callback, Orders, Inbox, {#{shutdown := Shutdown, deadline := Deadline}, _}) ->
    Age = age(Callback),
    Delete = paxos_kv_entity_orders:urgent_delete(Orders),
    case Age >= Shutdown andalso may_kill(Delete, Deadline, Inbox) of
        true ->
            delete;
        false when Type =:= cast orelse Type =:= alarm orelse Type =:= message,
                   Deadline =/= infinity, Age >= Deadline ->
            deadline;
        false ->
            none
    end.

%% A kill loses the acknowledged casts. Only a forced delete or a kind with a deadline accepts that.
may_kill(unforced, infinity, Inbox) ->
    not paxos_kv_entity_inbox:has_unfinished_casts(Inbox);
may_kill(Delete, _, _) ->
    Delete =/= none.

-spec method(callback()) -> atom().
method({_, {Method, _}}) ->
    Method.

%% @doc In milliseconds.
-spec age(callback()) -> non_neg_integer().
age({_, {_, BeganAt}}) ->
    erlang:convert_time_unit(erlang:monotonic_time() - BeganAt, native, millisecond).

%% The table

-spec new_table() -> table().
new_table() ->
    ets:new(?MODULE, [public]).

-spec publish(callback() | none, Previous :: callback() | none, subject()) -> ok.
publish(Unchanged, Unchanged, _) ->
    ok;
publish(none, _, {#{callbacks := Table}, Id}) ->
    true = ets:delete(Table, Id),
    ok;
publish(Callback, _, {#{callbacks := Table}, Id}) ->
    true = ets:insert(Table, {Id, Callback}),
    ok.

%% @doc Returns the callbacks of a kind, the oldest first.
-spec all(table()) -> [{Id :: binary(), callback()}].
all(Table) ->
    ByStart = [{BeganAt, Row} || {_, {_, {_, BeganAt}}} = Row <- ets:tab2list(Table)],
    [Row || {_, Row} <- lists:sort(ByStart)].

%% @doc Adds the entity's long callback to an error that it may have caused.
-spec add_cause(Reply, subject() | none) -> Reply | {error, atom(), paxos_kv_entity:cause()}.
add_cause({error, Reason} = Error, {#{callbacks := Table}, Id})
  when Reason =:= unavailable; Reason =:= busy; Reason =:= indeterminate ->
    try [{method(Callback), age(Callback)} || {_, Callback} <- ets:lookup(Table, Id)] of
        [{Method, Age}] when Age >= ?MIN_CAUSE_AGE ->
            {error, Reason, {long_callback, atom_to_binary(Method), Age}};
        _ ->
            Error
    catch
        error:badarg ->
            Error % after a crash of the host, a slot can outlast the table
    end;
add_cause(Reply, _) ->
    Reply.

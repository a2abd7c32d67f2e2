%% @doc Functions for the tests of entities.
%%
%% run/2 tests callbacks without a cluster:
%% ```
%% Visit = fun() ->
%%             {ok, Visits} = account:init(<<"alice">>),
%%             account:handle_call(visit, {self(), make_ref()}, Visits)
%%         end,
%% {{reply, 8, 8}, #{state := 8}} = paxos_kv_entity_testing:run(#{state => 7}, Visit).
%% '''
%% With a cluster, stop/2, fire_alarm/2 and fire_message/1 replace the wait for an idle stop, an
%% alarm and a timer.
-module(paxos_kv_entity_testing).

-export([run/2,
         migrate/3,
         stop/2,
         stop/3,
         fire_alarm/2,
         fire_alarm/3,
         pending/2,
         rejected/2,
         fire_message/1,
         fire_message/2,
         retry_rejected/1,
         retry_rejected/2]).

-export_type([entity/0,
              pending/0]).

%% A simulated entity. It has no state or no alarm if that key is absent.
-type entity() :: #{
    %% With these two, an erase drops the timers that the entity has posted to itself.
    kind => atom(),
    id => paxos_kv_entity:id(),
    state => term(),
    alarm => paxos_kv_entity:time(),
    %% What the entity has posted and not canceled, in the order of its saves.
    messages => [pending()],
    %% Simulates a keyed call. The first save replaces this key with its option reply.
    once => boolean(),
    reply => term(),
    %% The result of paxos_kv_entity:now/0 (default: the local clock).
    now => paxos_kv_entity:time(),
    %% The result of paxos_kv_entity:token/0 (default 1).
    token => pos_integer(),
    %% The store's limit value, in bytes (default 16 MiB).
    value_limit => pos_integer()
}.

%% A pending or a rejected message. The kind and the id are those of its receiver.
-type pending() :: #{
    ticket := paxos_kv_entity:ticket(),
    kind := atom(),
    id := paxos_kv_entity:id(),
    request := term(),
    at := paxos_kv_entity:time(),
    follows := [paxos_kv_entity:ticket()],
    %% It was built with the option at.
    timer := boolean(),
    failures := non_neg_integer(),
    %% The text of the last failure or of the rejection, or <<>>.
    error := binary()
}.

-type fire_error() ::
    no_message | {failed, binary()} | paxos_kv_entity:reason() | paxos_kv:reason().

%% The interval at which a fired message is read, in milliseconds.
-define(POLL_INTERVAL, 10).
%% The default timeout of a request, in milliseconds.
-define(TIMEOUT, 5000).

%% @doc Calls Fun in the calling process, where the functions load, save, erase, message, alarm, now
%% and token of paxos_kv_entity use Entity instead of the store. It returns the result of Fun, and
%% the entity after its saves. To test an alarm, pass `{paxos_kv, alarm}' to the callback. To test a
%% message, pass its request. A save that the store would refuse raises `{too_large, _}'.
-spec run(entity(), fun(() -> Result)) -> {Result, entity()}.
run(Entity, Fun) ->
    Keys = [kind, id, state, alarm, messages, once, reply, now, token, value_limit],
    case maps:to_list(maps:without(Keys, Entity)) of
        [] ->
            paxos_kv_entity_instance:simulate(Entity, Fun);
        [Unknown | _] ->
            error({bad_option, Unknown})
    end.

%% @doc Returns what paxos_kv_entity:load/1 returns for a state that was saved with an earlier
%% version, on a host with these options. Use the result as the state of run/2. It raises
%% `{start_failed, Text}' if a migration fails, or the host's version is too low.
-spec migrate(State :: term(), Version :: non_neg_integer(), paxos_kv_entity:options()) -> term().
migrate(State, Version, HostOptions) when is_integer(Version), Version >= 0 ->
    #{start := {_, _, [_, _, #{version := OfHost, migrations := Migrations}]}} =
        paxos_kv_entity:child_spec(?MODULE, undefined, HostOptions),
    case Version =< OfHost andalso paxos_kv_entity_migration:run(State, Version, Migrations) of
        {ok, Migrated} ->
            Migrated;
        {error, Failure} ->
            error({start_failed, paxos_kv_entity_migration:describe(Failure)});
        false ->
            error({start_failed,
                   paxos_kv_entity_report:describe({store, {version, Version, OfHost}})})
    end.

%% @equiv stop(Name, Id, 5000)
-spec stop(atom(), paxos_kv_entity:id()) -> ok | {error, paxos_kv_entity:reason()}.
stop(Name, Id) ->
    stop(Name, Id, ?TIMEOUT).

%% @doc Stops an entity as if it were idle, and returns when its host has released it. The state and
%% the alarm remain, so the next request shows what the entity has saved.
-spec stop(atom(), paxos_kv_entity:id(), timeout()) -> ok | {error, paxos_kv_entity:reason()}.
stop(Name, Id, Timeout) when is_binary(Id) ->
    paxos_kv_entity_caller:command(Name, stop, Id, [], Timeout).

%% @equiv fire_alarm(Name, Id, 5000)
-spec fire_alarm(atom(), paxos_kv_entity:id()) ->
    ok | {error, no_alarm | {failed, binary()} | paxos_kv_entity:reason()}.
fire_alarm(Name, Id) ->
    fire_alarm(Name, Id, ?TIMEOUT).

%% @doc Fires the pending alarm of an entity now, after the requests that are queued, and returns
%% when the outcome is saved. It starts the entity if necessary. In the callback,
%% paxos_kv_entity:now/0 returns at least the alarm's time.
%%
%% The error is `{failed, Text}' after a reply other than ok, and `indeterminate' after a crash.
-spec fire_alarm(atom(), paxos_kv_entity:id(), timeout()) ->
    ok | {error, no_alarm | {failed, binary()} | paxos_kv_entity:reason()}.
fire_alarm(Name, Id, Timeout) when is_binary(Id) ->
    case paxos_kv_entity_caller:request(Name, fire, Id, [], Timeout) of
        {ok, ok} ->
            ok;
        {_, Reason} ->
            {error, Reason}
    end.

%% @doc Returns the messages to an entity that have not ended, including timers, the earliest first.
-spec pending(atom(), paxos_kv_entity:id()) -> {ok, [pending()]} | {error, paxos_kv:reason()}.
pending(Name, Id) when is_binary(Id) ->
    Collect = fun(Keys, Found) -> lists:reverse([K || K <- Keys, element(4, K) =:= Id], Found) end,
    case paxos_kv_entity_message:fold(Name, 1, infinity, Collect, []) of
        {ok, LatestFirst} ->
            read_all(fun paxos_kv_entity_message:read/1, LatestFirst, []);
        Error ->
            Error
    end.

%% @doc Returns the messages that an entity has rejected, the earliest first: see
%% paxos_kv_entity:reject/1.
-spec rejected(atom(), paxos_kv_entity:id()) -> {ok, [pending()]} | {error, paxos_kv:reason()}.
rejected(Name, Id) when is_binary(Id) ->
    case paxos_kv_entity_rejection:list(Name, Id) of
        {ok, LatestFirst} ->
            read_all(fun paxos_kv_entity_rejection:read/1, LatestFirst, []);
        Error ->
            Error
    end.

read_all(_, [], Found) ->
    {ok, Found};
read_all(Read, [Key | Keys], Found) ->
    case Read(Key) of
        {ok, Value, _} ->
            read_all(Read, Keys, [paxos_kv_entity_simulation:describe({Key, Value}) | Found]);
        {error, Reason} when Reason =/= unparsable ->
            {error, Reason};
        _ ->
            read_all(Read, Keys, Found)
    end.

%% @equiv fire_message(Ticket, 5000)
-spec fire_message(paxos_kv_entity:ticket()) -> ok | {error, fire_error()}.
fire_message(Ticket) ->
    fire_message(Ticket, ?TIMEOUT).

%% @doc Ends the wait of a message for its time or its backoff, and returns when the outcome is
%% saved. The message still waits for its predecessors. In the callback, paxos_kv_entity:now/0
%% returns at least the message's time.
%%
%% The error is `{failed, Text}' if the attempt has failed, and `no_message' if the message had
%% ended before. A rejection is an outcome too: see rejected/2.
-spec fire_message(paxos_kv_entity:ticket(), timeout()) -> ok | {error, fire_error()}.
fire_message(Ticket, Timeout) ->
    Key = paxos_kv_entity_ticket:decode(Ticket),
    case paxos_kv_entity_message:make_due(Key) of
        {ok, Failures} ->
            await_outcome(Key, Failures, paxos_kv_retry:deadline(Timeout));
        absent ->
            {error, no_message};
        Error ->
            Error
    end.

%% @equiv retry_rejected(Ticket, 5000)
-spec retry_rejected(paxos_kv_entity:ticket()) -> ok | {error, fire_error()}.
retry_rejected(Ticket) ->
    retry_rejected(Ticket, ?TIMEOUT).

%% @doc Makes a rejected message pending again, and continues like fire_message/2. The error is
%% `no_message' if no rejected message has the ticket.
-spec retry_rejected(paxos_kv_entity:ticket(), timeout()) -> ok | {error, fire_error()}.
retry_rejected(Ticket, Timeout) ->
    Key = paxos_kv_entity_ticket:decode(Ticket),
    case paxos_kv_entity_rejection:retry(Key) of
        {ok, Failures} ->
            await_outcome(Key, Failures, paxos_kv_retry:deadline(Timeout));
        absent ->
            {error, no_message};
        Error ->
            Error
    end.

%% The notification is repeated, because no poll finds a message before its time.
await_outcome(Key, Before, Deadline) ->
    case paxos_kv_entity_notification:send([Key], paxos_kv_retry:left(Deadline)) of
        ok ->
            HasTime = paxos_kv_retry:pause(?POLL_INTERVAL, Deadline),
            case paxos_kv_entity_message:read(Key) of
                absent ->
                    ok;
                {ok, #{failures := Failures, error := Text}, _} when Failures > Before ->
                    {error, {failed, Text}};
                _ when HasTime ->
                    await_outcome(Key, Before, Deadline);
                _ ->
                    {error, indeterminate}
            end;
        {error, bad_request} ->
            {error, not_repeatable};
        Error ->
            Error
    end.

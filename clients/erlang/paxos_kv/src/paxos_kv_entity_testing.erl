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
%% With a cluster, stop/2 and fire_alarm/2 replace the wait for an idle stop and for an alarm.
-module(paxos_kv_entity_testing).

-export([run/2,
         stop/2,
         stop/3,
         fire_alarm/2,
         fire_alarm/3]).

-export_type([entity/0]).

%% A simulated entity. It has no state or no alarm if that key is absent.
-type entity() :: #{
    state => term(),
    alarm => paxos_kv_entity:time(),
    %% The result of paxos_kv_entity:now/0 (default: the local clock).
    now => paxos_kv_entity:time(),
    %% The result of paxos_kv_entity:token/0 (default 1).
    token => pos_integer()
}.

%% The default timeout of a request, in milliseconds.
-define(TIMEOUT, 5000).

%% @doc Calls Fun in the calling process, where the functions load, save, erase, alarm, now and
%% token of paxos_kv_entity use Entity instead of the store. It returns the result of Fun, and the
%% entity after its saves. To test an alarm, pass `{paxos_kv, alarm}' to the callback.
-spec run(entity(), fun(() -> Result)) -> {Result, entity()}.
run(Entity, Fun) ->
    case maps:to_list(maps:without([state, alarm, now, token], Entity)) of
        [] ->
            paxos_kv_entity_instance:simulate(Entity, Fun);
        [Unknown | _] ->
            error({bad_option, Unknown})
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

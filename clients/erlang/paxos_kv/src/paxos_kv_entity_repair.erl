%% @private The state of a kind's index, and the scan that derives its hints from the records.
%%
%% Hints are missing after a restore, and for the remembered entities of a host of release 0.4. The
%% index is then stale. A scan makes it complete, or partial while such a host runs.
-module(paxos_kv_entity_repair).

-export([mark_stale/1,
         mark_stale_if_old/2,
         run/2]).

%% The number of hints that a scan renews at a time.
-define(MAX_CONCURRENT, 32).

%% @doc Requests a scan. The new rev invalidates one that is in progress.
-spec mark_stale(atom()) -> ok | {error, term()}.
mark_stale(Name) ->
    case paxos_kv_entity_store:overwrite(paxos_kv_entity_store:index_key(Name), stale, unknown) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

-spec mark_stale_if_old(atom(), Host :: pid()) -> ok | {error, term()}.
mark_stale_if_old(Name, Host) ->
    case paxos_kv_entity_members:is_any_old(Name, [Host]) of
        true ->
            mark_stale(Name);
        false ->
            ok;
        Error ->
            Error
    end.

%% @doc Scans the records, unless the index is complete. The caller must not trap exits.
-spec run(atom(), Remember :: boolean()) -> ok | {error, term()}.
run(Name, Remember) ->
    Key = paxos_kv_entity_store:index_key(Name),
    try
        case check(paxos_kv:put(Key, stale, [mutable, rev])) of
            {ok, complete, _} ->
                ok;
            {ok, _, Rev} ->
                {ok, _, _} = check(paxos_kv:swap(Key, Rev, scan(Name, Remember))),
                ok
        end
    catch
        throw:{error, {changed, _, _}} ->
            run(Name, Remember);
        throw:{error, _} = Error ->
            Error
    end.

scan(Name, Remember) ->
    HadOldHost = Remember andalso has_old_host(Name),
    Visit = fun(Id, Value, {Running, HasLost}) ->
                Hints = hints(paxos_kv_entity_value:decode(Value), Remember),
                _ = [start_renewal(Name, Id, Hint) || Hint <- Hints],
                {await_renewals(Running + length(Hints), ?MAX_CONCURRENT),
                 HasLost orelse Value =:= damaged}
            end,
    {ok, {Remaining, HadLost}} = check(paxos_kv_entity_store:fold_records(Name, Visit, {0, false})),
    0 = await_renewals(Remaining, 0),
    case HadLost orelse HadOldHost orelse (Remember andalso has_old_host(Name)) of
        true ->
            partial;
        false ->
            complete
    end.

hints({ok, Owner, _, Meta}, Remember) ->
    [remembered || Remember, Owner =/= idle] ++ ([paxos_kv_entity_hint:of_alarm(Meta)] -- [none]);
hints({error, _}, _) ->
    [].

%% An existing hint needs a new rev, because a host may have found it obsolete before a restore.
start_renewal(Name, Id, Hint) ->
    Scanner = self(),
    Renew = fun() -> paxos_kv_entity_hint:renew_with_failure(Name, Id, Hint) end,
    spawn_link(fun() -> Scanner ! {renewed, paxos_kv_entity_store:retry(Renew)} end).

await_renewals(Running, Limit) when Running =< Limit ->
    Running;
await_renewals(Running, Limit) ->
    receive
        {renewed, Result} ->
            {ok, _} = check(Result),
            await_renewals(Running - 1, Limit)
    end.

has_old_host(Name) ->
    {ok, Members} = check(paxos_kv_entity_members:read(Name)),
    Hosts = [Pid || {Pid, _} <- paxos_kv_entity_members:without_info(Members)],
    check(paxos_kv_entity_members:is_any_old(Name, Hosts)).

check({error, _} = Error) ->
    throw(Error);
check(Result) ->
    Result.

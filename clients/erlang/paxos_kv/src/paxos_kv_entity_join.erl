%% @private What a host does before it locks its key: it checks for hosts of release 0.4, and puts
%% the info key that distinguishes it from them.
-module(paxos_kv_entity_join).

-export([prepare/3,
         put_info/2]).

%% @doc Returns ok if the host may lock its key. The error is old_hosts if it has a version, whose
%% records a serving host could not read.
-spec prepare(paxos_kv_entity_sup:kind(), pid(), IsFirstLock :: boolean()) -> ok | {error, term()}.
prepare(#{name := Name, version := Version, remember := Remember} = Kind, Host, IsFirstLock) ->
    Steps = [fun() -> refuse_old_hosts(Name) end || Version > 0] ++
        [fun() -> mark_stale_if_alone(Name) end || Remember, IsFirstLock] ++
        [fun() -> put_info(Kind, Host) end],
    {ok, Result} = paxos_kv_gate:run(fun() -> run_steps(Steps) end, infinity),
    Result.

run_steps([]) ->
    ok;
run_steps([Step | Steps]) ->
    case Step() of
        ok ->
            run_steps(Steps);
        %% The store is too old for entities. The claims report that to the callers.
        {error, Reason} when Reason =:= refused; element(1, Reason) =:= bad_request ->
            run_steps(Steps);
        Error ->
            Error
    end.

refuse_old_hosts(Name) ->
    case has_serving_old_host(Name, paxos_kv_entity_members:read(Name)) of
        true ->
            {error, old_hosts};
        false ->
            ok;
        Error ->
            Error
    end.

has_serving_old_host(Name, {ok, Members}) ->
    Hosts = [Pid || {{Pid, _}, unknown} <- paxos_kv_entity_members:versions(Members)],
    paxos_kv_entity_members:is_any_old(Name, Hosts);
has_serving_old_host(_, Error) ->
    Error.

%% Without a later host to notice them, hosts of release 0.4 may have run since the last repair.
mark_stale_if_alone(Name) ->
    case paxos_kv_entity_members:read(Name) of
        {ok, Members} ->
            Owners = paxos_kv_entity_members:owners(Members),
            case Owners -- paxos_kv_entity_members:without_info(Members) of
                [] ->
                    paxos_kv_entity_repair:mark_stale(Name);
                _ ->
                    ok
            end;
        Error ->
            Error
    end.

%% @doc Puts the info key. It is tied to the host, which outlives its lock in a clean stop.
-spec put_info(paxos_kv_entity_sup:kind(), pid()) -> ok | {error, term()}.
put_info(#{name := Name, version := Version, remember := Remember} = Kind, Host) ->
    UsesIndex = Remember orelse maps:get(alarms, Kind),
    Info = maps:from_list([{version, Version}, {index, UsesIndex}, {options, true}, {casts, true}
                           | [{repeatable, true} || #{repeatable := true} <- [Kind]]]),
    case paxos_kv:put(paxos_kv_entity_store:info_key(Name, Host), Info, [{pid, Host}]) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

%% @private The jobs that find the hints of this host, and start their entities.
-module(paxos_kv_entity_wakeup).

-export([poll/3,
         pass/2,
         follow/5,
         start/2]).

%% The timeout of one request to start an entity, in milliseconds.
-define(START_TIMEOUT, 5000).

%% @doc Returns the hints of alarms since From that this host has to follow, and the quorum's time.
-spec poll(paxos_kv_entity_sup:kind(), pid(), From :: pos_integer()) ->
    {ok, [paxos_kv_entity_hint:entry()], Now :: integer()} | {error, term()}.
poll(Kind, Host, From) ->
    poll(Kind, Host, From, paxos_kv_clock:await_estimate()).

poll(_, _, _, unknown) ->
    {error, unknown_time};
poll(#{name := Name, table := Table}, Host, From, Now) ->
    To = paxos_kv_entity_poll_plan:last_time(Now),
    case paxos_kv_entity_hint:due(Name, min(From, Now), To, filter(Table, Host)) of
        {ok, Hints} ->
            {ok, Hints, Now};
        Error ->
            Error
    end.

%% @doc Returns the hints of remembered entities that this host has to follow.
-spec pass(paxos_kv_entity_sup:kind(), pid()) ->
    {ok, [paxos_kv_entity_hint:entry()]} | {error, term()}.
pass(#{name := Name, table := Table}, Host) ->
    paxos_kv_entity_hint:remembered(Name, filter(Table, Host)).

filter(Table, Host) ->
    fun(Id, Hint) ->
        case paxos_kv_entity_table:hint_status(Table, Id, Hint) of
            no_slot ->
                paxos_kv_entity_table:place(Table, Id) =:= Host;
            Status ->
                Status =/= handled
        end
    end.

%% @doc Deletes a hint if it is obsolete, and otherwise starts its entity, unless the owner of that
%% is in Skipped. It also notes whether the entity is stranded.
-spec follow(atom(), paxos_kv_entity_table:table(), paxos_kv_entity_stranded:table(),
             paxos_kv_entity_hint:entry(), Skipped :: [paxos_kv_entity_record:owner()]) ->
    ok | retry.
follow(Name, Table, Stranded, {Id, Hint, HintRev}, Skipped) ->
    Status = paxos_kv_entity_table:hint_status(Table, Id, Hint),
    Checked = Status =:= handled orelse paxos_kv_entity_hint:check(Name, Id, Hint, HintRev),
    IsTransient = paxos_kv_entity_store:is_transient(Checked),
    _ = IsTransient orelse note_stranded(Table, Stranded, Id, Hint, version(Checked)),
    case {Checked, Status, IsTransient} of
        {{ok, Value, _}, {unknown_to, Slot}, _} ->
            stop_if_restored(Slot, Hint, paxos_kv_entity_value:decode(Value));
        {{ok, Value, Rev}, no_slot, _} ->
            case needs_start(Table, Id, paxos_kv_entity_value:decode(Value), Skipped) of
                true ->
                    start_prefetched(Name, Table, Id, {Value, Rev, #{Hint => HintRev}});
                false ->
                    ok
            end;
        {_, _, true} ->
            retry;
        _ ->
            ok
    end.

%% Returns the version that a host needs to follow a checked hint.
version({ok, Value, _}) ->
    case paxos_kv_entity_value:decode(Value) of
        {ok, _, _, Meta} ->
            paxos_kv_entity_value:version(Meta);
        {error, _} ->
            0
    end;
version(_) ->
    0.

%% Any host with a slot checks the hint, but only the one on which the hint belongs counts it.
note_stranded(Table, Stranded, Id, Hint, Version) ->
    IsStranded = Version > 0 andalso is_due(Hint) andalso
        paxos_kv_entity_table:place(Table, Id, Version) =:= none,
    case IsStranded andalso paxos_kv_entity_table:place(Table, Id) of
        Host when node(Host) =:= node() ->
            paxos_kv_entity_stranded:add(Stranded, Id, Hint, Version);
        _ ->
            paxos_kv_entity_stranded:remove(Stranded, Id, Hint)
    end.

is_due(remembered) ->
    true;
is_due({Wake, _}) ->
    Wake =< paxos_kv_clock:now().

%% A slot knows each of its own hints from before the put until after the swap that drops it. So a
%% record that names another has been replaced, and the next poll starts an instance that loads it.
stop_if_restored(Slot, Hint, {ok, _, _, Meta}) ->
    case paxos_kv_entity_hint:of_alarm(Meta) of
        Hint ->
            paxos_kv_entity_slot:move(Slot, move);
        _ ->
            ok
    end;
stop_if_restored(_, _, {error, _}) ->
    ok.

needs_start(Table, Id, {ok, Owner, _, Meta}, Skipped) ->
    not lists:member(Owner, Skipped) andalso
        paxos_kv_entity_table:place(Table, Id, paxos_kv_entity_value:version(Meta)) =/= none;
needs_start(_, _, {error, _}, _) ->
    false.

start_prefetched(Name, Table, Id, Prefetched) ->
    ok = paxos_kv_entity_table:set_prefetched(Table, Id, Prefetched),
    Result = start(Name, Id),
    _ = paxos_kv_entity_table:take_prefetched(Table, Id),
    Result.

%% @doc Starts an entity. The host that has replied start_failed repeats the start itself.
-spec start(atom(), binary()) -> ok | retry.
start(Name, Id) ->
    Options = #{pid => false},
    case paxos_kv_entity_route:request(self(), Name, start, Id, [], Options, ?START_TIMEOUT) of
        {error, _, {long_callback, _, _}} ->
            retry;
        {error, Reason} when Reason =:= unavailable; Reason =:= indeterminate; Reason =:= busy ->
            retry;
        _ ->
            ok
    end.

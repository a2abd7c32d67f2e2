%% @private The requests of a slot to the store. Each runs as a paxos_kv_job, while the entity has
%% no instance.
-module(paxos_kv_entity_jobs).

-export([run/5]).

%% How long a claim waits at the gate, in milliseconds. It bounds the slots of an overloaded host.
-define(GATE_TIMEOUT, 5000).

%% @doc Writes the outcome of the last instance's alarm, and performs an action of the lifecycle.
-spec run(claim | inspect | {release, idle | wanted | casts} | delete | delete_with_messages,
          paxos_kv_entity_record:mandate(), Id :: binary(),
          paxos_kv_entity_record:claim() | unclaimed, paxos_kv_entity_alarm:unwritten()) ->
    {ok, paxos_kv_entity_record:claim()} |
    {ok, paxos_kv_entity_record:claim(), StoredCasts :: [binary()]} |
    {owned, pid()} | unclaimed | released | {error, term()}.
run(Action, Mandate, Id, Record, Unwritten) ->
    Run = fun() -> perform(Action, Mandate, Id, paxos_kv_entity_alarm:write(Unwritten, Record)) end,
    case paxos_kv_gate:run(Run, gate_timeout(Action, Unwritten)) of
        {ok, Result} ->
            Result;
        timeout ->
            unclaimed
    end.

gate_timeout(Action, none) when Action =:= claim; Action =:= inspect ->
    ?GATE_TIMEOUT;
gate_timeout(_, _) ->
    infinity.

perform(claim, Mandate, Id, _) ->
    case paxos_kv_entity_record:claim(Mandate, Id) of
        {ok, Record} ->
            with_stored_casts(drop_void_timers(Record, Mandate, Id), Mandate, Id);
        Refusal ->
            Refusal
    end;
perform(inspect, Mandate, Id, _) ->
    paxos_kv_entity_record:inspect(Mandate, Id);
perform({release, To}, _, _, Record) ->
    ok = paxos_kv_entity_record:release(To, Record),
    released;
perform(delete, Mandate, Id, Record) ->
    released_unless_failed(delete(Mandate, Id, Record));
%% No instance runs before the release, so none can replace a timer with the next one.
perform(delete_with_messages, #{kind := Kind} = Mandate, Id, Record) ->
    case delete(Mandate, Id, Record) of
        ok ->
            released_unless_failed(paxos_kv_entity_message:drop_all(Kind, Id));
        Error ->
            Error
    end.

drop_void_timers(Record, Mandate, Id) ->
    Result = paxos_kv_entity_timers:drop_void(Record, Mandate, Id),
    _ = [paxos_kv_entity_record:release(idle, Record) || {error, _} <- [Result]],
    Result.

with_stored_casts({ok, Record} = Claimed, #{kind := Kind, table := Table}, Id) ->
    IsExpected = paxos_kv_entity_table:take_expected_casts(Table, Id),
    case IsExpected andalso paxos_kv_entity_stored_casts:take(Kind, Id, Record) of
        false ->
            Claimed;
        {ok, Casts} ->
            {ok, Record, Casts};
        {error, Reason} ->
            ok = paxos_kv_entity_table:expect_casts(Table, Id), % the claim has replaced the mark
            {error, {stored_casts, Reason}}
    end;
with_stored_casts(Refusal, _, _) ->
    Refusal.

released_unless_failed(ok) ->
    released;
released_unless_failed(Error) ->
    Error.

delete(Mandate, Id, Record) ->
    Delete = fun() -> delete_record(Mandate, Id, Record) end,
    paxos_kv_entity_timers:delete_with(Delete, Mandate, Id).

%% Only a record whose value is lost is deleted without a claim.
delete_record(Mandate, Id, unclaimed) ->
    paxos_kv_entity_record:delete_lost(Mandate, Id);
delete_record(_, _, Record) ->
    paxos_kv_entity_record:delete(Record).

%% @private Writes a record in one transaction with receipts and messages.
-module(paxos_kv_entity_commit).

-export([check_state/2,
         run/4]).

%% @doc Raises an error if a transaction would grow a state beyond its limit.
-spec check_state(paxos_kv_entity_record:state(), Stored :: paxos_kv_entity_record:state()) -> ok.
check_state(State, Stored) ->
    Bytes = state_bytes(State),
    _ = Bytes > state_bytes(Stored) andalso paxos_kv_entity_limits:check(state_bytes, Bytes),
    ok.

state_bytes(none) ->
    0;
state_bytes({ok, State}) ->
    erlang:external_size(State).

%% @doc Returns the new rev of the record. After `{rejected, _}' the store has not begun the
%% transaction, so Rev is still valid. After any other error the instance must not continue.
-spec run(paxos_kv:key(), paxos_kv:rev(), Value :: tuple(), [paxos_kv:step()]) ->
    {ok, paxos_kv:rev()} | {error, {rejected, too_large | refused} | term()}.
run(Key, Rev, Value, Steps) ->
    case commit([{if_rev, Key, Rev}, {set, Key, Value} | Steps], first) of
        ok ->
            Posts = [{Created, Message}
                     || {create, {paxos_kv_entity_mail, _, _, _} = Created, Message, _} <- Steps],
            ok = paxos_kv_entity_notification:send_all(Posts),
            read_rev(Key, Value);
        Error ->
            Error
    end.

%% The rev lets at most one attempt take effect. Only a success proves that one has: an abort also
%% changes the rev, and the record may have had the same value before.
commit(Steps, Attempt) ->
    Result = paxos_kv:commit(Steps),
    case {Result, paxos_kv_entity_store:is_transient(Result)} of
        {ok, _} ->
            ok;
        {{error, Reason}, true} ->
            ok = paxos_kv_entity_store:pause(),
            commit(Steps, next_attempt(Reason, Attempt));
        _ when Attempt =:= uncertain ->
            {error, indeterminate};
        {{error, Reason}, _}
          when Attempt =:= first, Reason =:= too_large orelse Reason =:= refused ->
            {error, {rejected, Reason}};
        {{error, {changed, {paxos_kv_entity, _, _}}}, _} ->
            {error, changed};
        _ ->
            Result
    end.

next_attempt(Reason, Attempt) when Reason =:= indeterminate; Attempt =:= uncertain ->
    uncertain;
next_attempt(_, _) ->
    repeated.

%% The rev cannot be that of a successor: another host writes another owner, and this host starts no
%% successor while the instance runs.
read_rev(Key, Value) ->
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:get(Key, [rev]) end) of
        {ok, Value, Rev} ->
            {ok, Rev};
        _ ->
            {error, changed}
    end.

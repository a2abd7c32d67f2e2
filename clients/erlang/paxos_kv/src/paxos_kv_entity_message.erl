%% @private A durable message in the store: its value, the conditions for its delivery, and its
%% backoff. See "Keyed calls and messages" in docs/internals/entities.md.
-module(paxos_kv_entity_message).

-export([new/4,
         read/1,
         check/2,
         back_off/2,
         drop/1,
         drop_all/2,
         make_due/1,
         fold/5]).

-export_type([value/0,
              ended/0,
              obstacle/0]).

-type key() :: paxos_kv_entity_ticket:key().
%% A change keeps the keys that a later release has added.
-type value() :: #{
    request := binary(),
    follows := [paxos_kv_entity:ticket()],
    timer := boolean(),
    failures := non_neg_integer(),
    retry_at := integer(),
    error := binary(),
    term() => term()
}.
%% The predecessors that are known to have ended, and need no read.
-type ended() :: none | sequence | all.
%% Why a message cannot run now.
-type obstacle() ::
    absent | {early, At :: integer()} | {delayed, Ms :: non_neg_integer()} | {blocked, key()} |
    {error, term()}.

%% The highest number of failures whose encoding has one byte.
-define(MAX_SMALL_INTEGER, 255).
%% The longest delay before a message is read again, in milliseconds.
-define(MAX_DELAY, 60000).

-spec new(Request :: binary(), [paxos_kv_entity:ticket()], IsTimer :: boolean(), At :: integer()) ->
    value().
new(Request, Follows, IsTimer, At) ->
    #{request => Request, follows => Follows, timer => IsTimer, failures => 0, retry_at => At,
      error => <<>>, trace => <<>>}.

%% @doc Reads a pending or a rejected message linearizably.
-spec read({atom(), atom(), paxos_kv_entity_ticket:position(), binary()}) ->
    {ok, value(), paxos_kv:rev()} | absent | {error, unparsable | term()}.
read({_, Kind, Position, Id} = Key) ->
    case paxos_kv:get(Key, [rev]) of
        {ok, #{request := Request} = Stored, Rev} when is_binary(Request) ->
            At = paxos_kv_entity_ticket:time(paxos_kv_entity_ticket:key(Kind, Position, Id)),
            validate(maps:merge(new(Request, [], false, At), Stored), Rev);
        {ok, _, _} ->
            {error, unparsable};
        {error, not_found} ->
            absent;
        {error, _} = Error ->
            Error
    end.

validate(#{follows := Follows, timer := IsTimer, failures := Failures, retry_at := RetryAt,
           error := Text} = Value, Rev)
  when length(Follows) >= 0, is_boolean(IsTimer), is_integer(Failures), Failures >= 0,
       is_integer(RetryAt), is_binary(Text) ->
    case lists:all(fun paxos_kv_entity_ticket:is_valid/1, Follows) of
        true ->
            {ok, Value, Rev};
        false ->
            {error, unparsable}
    end;
validate(_, _) ->
    {error, unparsable}.

%% @doc Returns a message if it may run. The message is read before its predecessors, which the same
%% transaction may have created.
-spec check(key(), ended()) -> {ok, value(), paxos_kv:rev()} | obstacle().
check(Key, Ended) ->
    case read(Key) of
        {ok, Value, _} = Found ->
            case check_time(paxos_kv_entity_ticket:time(Key), Value) of
                due ->
                    unless_blocked(predecessors(Key, Value, Ended), Found);
                Obstacle ->
                    Obstacle
            end;
        {error, Reason} when Reason =:= unparsable; element(1, Reason) =:= damaged ->
            {delayed, ?MAX_DELAY};
        Obstacle ->
            Obstacle
    end.

check_time(At, #{timer := IsTimer} = Value) ->
    case {IsTimer andalso paxos_kv_clock:time_until(At) > 0, backoff_left(Value)} of
        {true, _} ->
            {early, At};
        {false, 0} ->
            due;
        {false, Ms} ->
            {delayed, min(Ms, ?MAX_DELAY)}
    end.

backoff_left(#{failures := 0}) ->
    0;
backoff_left(#{retry_at := RetryAt}) ->
    max(0, RetryAt - paxos_kv_clock:now()).

predecessors(_, _, all) ->
    [];
predecessors(_, #{follows := Follows}, sequence) ->
    lists:map(fun paxos_kv_entity_ticket:decode/1, Follows);
predecessors(Key, Value, none) ->
    paxos_kv_entity_ticket:earlier(Key) ++ predecessors(Key, Value, sequence).

unless_blocked([], Found) ->
    Found;
unless_blocked([Predecessor | Others], Found) ->
    case paxos_kv:get(Predecessor) of
        {error, not_found} ->
            unless_blocked(Others, Found);
        {ok, _} ->
            {blocked, Predecessor};
        {error, {damaged, _}} ->
            {blocked, Predecessor};
        Error ->
            Error
    end.

%% @doc Records a failed attempt. The delay applies on this host even if the swap fails.
-spec back_off(key(), Text :: binary()) -> obstacle().
back_off(Key, Text) ->
    case read(Key) of
        {ok, #{failures := Failures} = Value, Rev} ->
            Delay = paxos_kv_entity_record:alarm_backoff(Failures),
            Now = paxos_kv_clock:now(),
            Delayed = Value#{failures := Failures + 1, retry_at := Now + Delay},
            Cause = #{error => paxos_kv_entity_failure:shorten(Text),
                      failed => paxos_kv_entity_failure:origin(Failures + 1, Now)},
            case write_backoff(Key, Rev, Delayed, Cause) of
                %% The abort of a failed commit can change the rev.
                {error, {changed, _, _}} ->
                    back_off(Key, Text);
                _ ->
                    {delayed, Delay}
            end;
        Obstacle ->
            Obstacle
    end.

write_backoff(Key, Rev, Delayed, Cause) ->
    case paxos_kv:swap(Key, Rev, maps:merge(Delayed, Cause)) of
        {error, Reason} when Reason =:= full; Reason =:= too_large ->
            paxos_kv:swap(Key, Rev, without_growth(Delayed));
        Result ->
            Result
    end.

without_growth(#{failures := Failures} = Value) when Failures =:= ?MAX_SMALL_INTEGER + 1 ->
    Value#{failures := ?MAX_SMALL_INTEGER};
without_growth(Value) ->
    Value.

%% @doc Deletes the messages to an entity. It lists the keys of all messages of the kind.
-spec drop_all(atom(), binary()) -> ok | {error, term()}.
drop_all(Kind, Id) ->
    Select = fun(Keys, Found) -> [Key || Key <- Keys, element(4, Key) =:= Id] ++ Found end,
    case paxos_kv_entity_store:retry(fun() -> fold(Kind, 1, infinity, Select, []) end) of
        {ok, Keys} ->
            paxos_kv_entity_parallel:each(fun drop/1, Keys);
        Error ->
            Error
    end.

%% @doc Deletes a message or its index key, if that exists.
-spec drop(paxos_kv:key()) -> ok | {error, term()}.
drop(Key) ->
    case paxos_kv_entity_store:retry(fun() -> paxos_kv:delete_key(Key) end) of
        {error, not_found} ->
            ok;
        Result ->
            Result
    end.

%% @doc Ends the wait for the time and the backoff, in a test. A due message is not changed, because
%% that would fail the commit of a running attempt.
-spec make_due(key()) -> {ok, Failures :: non_neg_integer()} | absent | {error, term()}.
make_due(Key) ->
    case read(Key) of
        {ok, #{failures := Failures} = Value, Rev} ->
            IsDue = check_time(paxos_kv_entity_ticket:time(Key), Value) =:= due,
            case IsDue orelse paxos_kv:swap(Key, Rev, Value#{timer := false, retry_at := 1}) of
                {error, Reason} when Reason =:= not_found; element(1, Reason) =:= changed ->
                    make_due(Key);
                {error, _} = Error ->
                    Error;
                _ ->
                    {ok, Failures}
            end;
        Other ->
            Other
    end.

%% @doc Folds over pages with the keys of the messages whose time is in From..To, the earliest
%% first. It reads no requests.
-spec fold(atom(), pos_integer(), integer() | infinity, fun(([key()], Acc) -> Acc), Acc) ->
    {ok, Acc} | {error, paxos_kv:reason()}.
fold(Kind, From, To, Fun, Initial) ->
    Visit = fun(Listed, Acc) ->
                Keys = [Key || {_, _, <<_:192>>, Id} = Key <- Listed, is_binary(Id)],
                Due = [Key || Key <- Keys, paxos_kv_entity_ticket:time(Key) =< To],
                {Due =:= Keys, Fun(Due, Acc)}
            end,
    Before = paxos_kv_entity_ticket:before(Kind, From),
    Options = [{prefix, {paxos_kv_entity_mail, Kind}}, {start_after, Before}],
    paxos_kv_entity_store:fold_pages(Options, Visit, Initial).

%% @private Counts the requests and alarms that the instances of a kind have begun, and emits a
%% telemetry event for each.
-module(paxos_kv_entity_meter).

-export([new/0,
         method/1,
         start/1,
         stop/3,
         reply_result/1,
         exit_result/1,
         count_failure/1,
         totals/1]).

-export_type([meter/0,
              result/0,
              span/0]).

-opaque meter() :: atomics:atomics_ref().

-type result() :: ok | rejected | failed.
%% The time is monotonic, in the native unit.
-type span() :: {Method :: atom(), BeganAt :: integer()}.

%% The indexes of a meter.
-define(REQUESTS, 1).
-define(FAILURES, 2).

-spec new() -> meter().
new() ->
    atomics:new(2, []).

-spec method(Request :: term()) -> atom().
method(Request) when is_atom(Request) ->
    Request;
method(Request) when is_atom(element(1, Request)) ->
    element(1, Request);
method(_) ->
    other.

-spec start(Method :: atom()) -> span().
start(Method) ->
    {Method, erlang:monotonic_time()}.

-spec stop(span(), result(), paxos_kv_entity_report:subject()) -> ok.
stop({Method, BeganAt}, Result, {#{name := Kind, meter := Meter}, Id} = Subject) ->
    ok = atomics:add(Meter, ?REQUESTS, 1),
    _ = Result =:= failed andalso count_failure(Subject),
    paxos_kv_telemetry:event([entity, request], #{duration => erlang:monotonic_time() - BeganAt},
                             #{kind => Kind, id => Id, method => Method, result => Result}).

%% @doc Classifies what the caller of a begun call gets: the instance's reply, or the host's error.
-spec reply_result({ok | error, term()}) -> result().
reply_result({ok, {error, {Tag, _}}}) when Tag =:= failed; Tag =:= bad_request ->
    failed;
reply_result({ok, {error, Reason}})
  when Reason =:= unknown_request; Reason =:= bad_request; Reason =:= old_hosts ->
    failed;
reply_result({ok, {error, _}}) ->
    rejected;
reply_result({ok, _}) ->
    ok;
reply_result({error, _}) ->
    failed.

%% @doc Classifies a cast during which the instance has exited.
-spec exit_result(Reason :: term()) -> result().
exit_result(Reason) when Reason =:= normal; Reason =:= shutdown; element(1, Reason) =:= shutdown ->
    ok;
exit_result(_) ->
    failed.

-spec count_failure(paxos_kv_entity_report:subject()) -> ok.
count_failure({#{meter := Meter}, _}) ->
    atomics:add(Meter, ?FAILURES, 1);
count_failure({singleton, _}) ->
    ok.

%% @doc The failures include the failed starts.
-spec totals(meter()) -> #{requests := non_neg_integer(), failures := non_neg_integer()}.
totals(Meter) ->
    #{requests => atomics:get(Meter, ?REQUESTS), failures => atomics:get(Meter, ?FAILURES)}.

%% @private The callers that wait for the delete or the stop of an entity. All get the same result.
-module(paxos_kv_entity_orders).

-export([new/0,
         add/4,
         has_urgent_delete/1,
         answer/2]).

-export_type([orders/0]).

-opaque orders() :: [{gen_server:from(), delete | stop, paxos_kv_retry:deadline()}].

%% The maximum number of callers that wait.
-define(MAX_ORDERS, 4096).
%% The time that a delete reserves for killing the instance and for the store, in milliseconds.
-define(DELETE_RESERVE, 2000).

-spec new() -> orders().
new() ->
    [].

-spec add(gen_server:from(), delete | stop, timeout(), orders()) -> {ok, orders()} | full.
add(From, Op, Timeout, Orders) when length(Orders) < ?MAX_ORDERS ->
    {ok, [{From, Op, paxos_kv_retry:deadline(Timeout)} | Orders]};
add(_, _, _, _) ->
    full.

%% @doc Whether the caller of a delete still waits, but will soon time out.
-spec has_urgent_delete(orders()) -> boolean().
has_urgent_delete(Orders) ->
    lists:any(fun(Left) -> Left > 0 andalso Left < ?DELETE_RESERVE end,
              [paxos_kv_retry:left(Deadline) || {_, delete, Deadline} <- Orders]).

-spec answer({ok | moved | error, term()}, orders()) -> orders().
answer(Result, Orders) ->
    _ = [paxos_kv_entity_reply:send(From, Op, Result) || {From, Op, _} <- Orders],
    new().

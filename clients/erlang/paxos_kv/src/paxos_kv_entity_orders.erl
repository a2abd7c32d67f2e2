%% @private The callers that wait for the delete or the stop of an entity. All get the same result.
-module(paxos_kv_entity_orders).

-export([new/0,
         add/3,
         answer/2]).

-export_type([orders/0]).

-opaque orders() :: [{gen_server:from(), delete | stop}].

%% The maximum number of callers that wait.
-define(MAX_ORDERS, 4096).

-spec new() -> orders().
new() ->
    [].

-spec add(gen_server:from(), delete | stop, orders()) -> {ok, orders()} | full.
add(From, Op, Orders) when length(Orders) < ?MAX_ORDERS ->
    {ok, [{From, Op} | Orders]};
add(_, _, _) ->
    full.

-spec answer({ok | moved | error, term()}, orders()) -> orders().
answer(Result, Orders) ->
    _ = [paxos_kv_entity_reply:send(From, Op, Result) || {From, Op} <- Orders],
    new().

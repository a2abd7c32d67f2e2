%% @private The callers that wait for the delete or the stop of an entity. All get the same result.
-module(paxos_kv_entity_orders).

-export([new/0,
         add/2,
         urgent_delete/1,
         drops_messages/1,
         answer/2]).

-export_type([orders/0]).

-opaque orders() :: [{paxos_kv_entity_request:request(), paxos_kv_retry:deadline()}].

%% The maximum number of callers that wait. It is twice as high for a forced delete, which the
%% deletes that wait behind casts must not keep out.
-define(MAX_ORDERS, 4096).
%% The time that a delete reserves for killing the instance and for the store, in milliseconds.
-define(DELETE_RESERVE, 2000).

-spec new() -> orders().
new() ->
    [].

-spec add(paxos_kv_entity_request:request(), orders()) -> {ok, orders()} | full.
add(Request, Orders) ->
    case length(Orders) < limit(paxos_kv_entity_request:is_forced(Request)) of
        true ->
            Deadline = paxos_kv_retry:deadline(paxos_kv_entity_request:timeout(Request)),
            {ok, [{Request, Deadline} | Orders]};
        false ->
            full
    end.

limit(_IsForced = true) ->
    2 * ?MAX_ORDERS;
limit(false) ->
    ?MAX_ORDERS.

%% @doc Returns the strongest delete whose caller still waits, but will soon time out.
-spec urgent_delete(orders()) -> forced | unforced | none.
urgent_delete(Orders) ->
    Urgent = [Request || {Request, Deadline} <- Orders,
                         paxos_kv_entity_request:type(Request) =:= delete,
                         Left <- [paxos_kv_retry:left(Deadline)],
                         Left > 0, Left < ?DELETE_RESERVE],
    case lists:any(fun paxos_kv_entity_request:is_forced/1, Urgent) of
        true ->
            forced;
        false when Urgent =/= [] ->
            unforced;
        false ->
            none
    end.

%% @doc Whether a delete has the option messages.
-spec drops_messages(orders()) -> boolean().
drops_messages(Orders) ->
    lists:any(fun({Request, _}) -> paxos_kv_entity_request:drops_messages(Request) end, Orders).

-spec answer({ok | moved | error, term()}, orders()) -> orders().
answer(Result, Orders) ->
    _ = [paxos_kv_entity_reply:send(paxos_kv_entity_request:from(Request),
                                    paxos_kv_entity_request:type(Request), Result)
         || {Request, _} <- Orders],
    new().

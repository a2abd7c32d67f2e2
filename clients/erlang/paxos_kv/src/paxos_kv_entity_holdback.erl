%% @private Keeps the queued requests of an instance out of its mailbox, so that a receive in the
%% callback of one request cannot consume another.
%%
%% The slot puts them into a table of the kind. When the callback of a request returns, the instance
%% passes the next one to itself. It thus never waits for the slot, and a queued request still
%% cancels a timeout of 0. If no request is in progress, the slot passes it instead. An atomic state
%% decides which of the two does.
%%
%% With the holdback none, all requests enter the mailbox at once.
-module(paxos_kv_entity_holdback).

-export([new_table/0,
         new/2]).

-export([send/2,
         add/3,
         pass/1,
         is_held/2,
         take/2,
         forget/2,
         reset/1]).

-export([begin_callback/2,
         end_callback/1,
         is_missing/1]).

-export_type([holdback/0,
              table/0]).

-type key() :: paxos_kv_entity_request:key().
-type table() :: ets:tid().

-record(holdback, {
    table :: table(),
    server :: pid(),
    state :: atomics:atomics_ref()
}).

-type holdback() :: #holdback{} | none.

%% The states. A positive one identifies the request that is in the mailbox.
-define(OPEN, 0).
-define(PASSING, -1).
-define(RUNNING, -2).

-spec new_table() -> table().
new_table() ->
    ets:new(?MODULE, [ordered_set, public, {write_concurrency, true}]).

-spec new(Server :: pid(), table()) -> holdback().
new(Server, Table) ->
    #holdback{table = Table, server = Server, state = atomics:new(1, [])}.

%% In the slot

%% @doc Sends a request to an instance that has no other.
-spec send(Message :: tuple(), #holdback{}) -> ok.
send(Message, #holdback{server = Server, state = State}) ->
    ok = atomics:put(State, 1, identify(paxos_kv_entity_delivery:receipt(Message))),
    Server ! Message,
    ok.

%% @doc Holds a request until pass/1.
-spec add(key(), Message :: tuple(), #holdback{}) -> ok.
add(Key, Message, #holdback{table = Table, server = Server}) ->
    true = ets:insert(Table, {{Server, Key}, Message}),
    ok.

%% @doc Sends the first held request, unless another is in the mailbox or in its callback. Returns
%% whether it has sent one.
-spec pass(holdback()) -> boolean().
pass(none) ->
    false;
pass(#holdback{state = State} = H) ->
    atomics:get(State, 1) =:= ?OPEN andalso first(H) =/= none andalso
        change(?OPEN, ?PASSING, H) andalso pass_first(H).

%% The other process may have withdrawn or passed that request, and may have added another one.
pass_first(H) ->
    case take(first(H), H) of
        {ok, Message} ->
            ok = send(Message, H),
            true;
        error ->
            ok = reset(H),
            pass(H)
    end.

%% An atom precedes all keys.
first(#holdback{table = Table, server = Server}) ->
    case unless_deleted(fun() -> ets:next(Table, {Server, first}) end, none) of
        {Server, Key} ->
            Key;
        _ ->
            none
    end.

-spec is_held(key(), holdback()) -> boolean().
is_held(_, none) ->
    false;
is_held(Key, #holdback{table = Table, server = Server}) ->
    unless_deleted(fun() -> ets:member(Table, {Server, Key}) end, false).

%% @doc Removes a request if it is still held. The instance then never gets it.
-spec take(key() | none, holdback()) -> {ok, Message :: tuple()} | error.
take(_, none) ->
    error;
take(Key, #holdback{table = Table, server = Server}) ->
    case unless_deleted(fun() -> ets:take(Table, {Server, Key}) end, []) of
        [{_, Message}] ->
            {ok, Message};
        [] ->
            error
    end.

%% After a crash of the host, a slot and its instance can outlast the table.
unless_deleted(Access, Default) ->
    try
        Access()
    catch
        error:badarg ->
            Default
    end.

%% @doc Notes that a request leaves the mailbox without a callback of its own.
-spec forget(Message :: tuple(), holdback()) -> ok.
forget(_, none) ->
    ok;
forget(Message, H) ->
    _ = change(identify(paxos_kv_entity_delivery:receipt(Message)), ?OPEN, H),
    ok.

%% @doc Notes that the instance has no request.
-spec reset(holdback()) -> ok.
reset(none) ->
    ok;
reset(#holdback{state = State}) ->
    atomics:put(State, 1, ?OPEN).

%% In the instance

%% @doc Returns false if a callback is certainly not for a request of the slot.
-spec begin_callback(paxos_kv_entity_delivery:receipt(), holdback()) -> boolean().
begin_callback(_, none) ->
    true;
begin_callback(Receipt, H) ->
    Receipt =/= other andalso change(identify(Receipt), ?RUNNING, H).

%% @doc Passes the next request after the callback of a request. After any other, it returns missing
%% if is_missing/1 holds.
-spec end_callback(holdback()) -> ok | missing.
end_callback(none) ->
    ok;
end_callback(H) ->
    WasRequest = change(?RUNNING, ?OPEN, H),
    _ = WasRequest andalso pass(H),
    case not WasRequest andalso is_missing(H) of
        true ->
            missing;
        false ->
            ok
    end.

%% @doc Whether the mailbox is empty between two callbacks, although it should have a request. The
%% callback of another message has then probably received that request.
-spec is_missing(holdback()) -> boolean().
is_missing(none) ->
    false;
is_missing(#holdback{server = Server, state = State}) ->
    atomics:get(State, 1) > ?OPEN andalso not paxos_kv_entity_process:has_messages(Server).

identify(Receipt) ->
    1 + erlang:phash2(Receipt, 1 bsl 32).

change(From, To, #holdback{state = State}) ->
    atomics:compare_exchange(State, 1, From, To) =:= ok.

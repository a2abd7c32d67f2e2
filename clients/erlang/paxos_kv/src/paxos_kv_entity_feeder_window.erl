%% @private Limits the messages that the feeder has passed to each slot, and queues the others. A
%% slot has one queue for all requests, so a call would otherwise wait behind a whole backlog.
-module(paxos_kv_entity_feeder_window).

-export([new/0,
         add/3,
         ended/2]).

-export_type([window/0]).

-type key() :: paxos_kv_entity_ticket:key().
-type run() :: {key(), paxos_kv_entity_message:ended()}.
-opaque window() :: #{Id :: binary() => {InSlot :: pos_integer(), queue:queue(run())}}.

%% The maximum number of messages in a slot. The second one keeps the instance busy.
-define(SIZE, 2).

-spec new() -> window().
new() ->
    #{}.

%% @doc Adds a message, and returns it if its slot may get it now.
-spec add(key(), paxos_kv_entity_message:ended(), window()) -> {run() | none, window()}.
add({_, _, _, Id} = Key, Ended, Window) ->
    case maps:get(Id, Window, {0, queue:new()}) of
        {?SIZE, Queue} ->
            {none, Window#{Id := {?SIZE, queue:in({Key, Ended}, Queue)}}};
        {InSlot, Queue} ->
            {{Key, Ended}, Window#{Id => {InSlot + 1, Queue}}}
    end.

%% @doc Notes the slot's reply for a message, and returns the next message for that slot.
-spec ended(key(), window()) -> {run() | none, window()}.
ended({_, _, _, Id}, Window) ->
    {InSlot, Queue} = maps:get(Id, Window),
    case queue:out(Queue) of
        {{value, Next}, Later} ->
            {Next, Window#{Id := {InSlot, Later}}};
        {empty, _} when InSlot =:= 1 ->
            {none, maps:remove(Id, Window)};
        {empty, _} ->
            {none, Window#{Id := {InSlot - 1, Queue}}}
    end.

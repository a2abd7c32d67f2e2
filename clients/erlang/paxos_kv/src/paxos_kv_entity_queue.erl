%% @private Requests in the order of their keys, from which any one can be removed.
-module(paxos_kv_entity_queue).

-export([new/0,
         put/2,
         take/2,
         remove/2,
         first/1,
         last/1,
         next/2,
         count/1,
         to_list/1]).

-export_type([queue/0]).

-type key() :: paxos_kv_entity_request:key().
-type request() :: paxos_kv_entity_request:request().

-opaque queue() :: gb_trees:tree(key(), request()).

-spec new() -> queue().
new() ->
    gb_trees:empty().

%% @doc Adds a request, or replaces the one with its key.
-spec put(request(), queue()) -> queue().
put(Request, Queue) ->
    gb_trees:enter(paxos_kv_entity_request:key(Request), Request, Queue).

-spec take(key(), queue()) -> {request(), queue()} | error.
take(Key, Queue) ->
    gb_trees:take_any(Key, Queue).

%% @doc Removes a request if it is in the queue.
-spec remove(request(), queue()) -> queue().
remove(Request, Queue) ->
    gb_trees:delete_any(paxos_kv_entity_request:key(Request), Queue).

-spec first(queue()) -> {key(), request()} | none.
first(Queue) ->
    unless_empty(fun gb_trees:smallest/1, Queue).

-spec last(queue()) -> {key(), request()} | none.
last(Queue) ->
    unless_empty(fun gb_trees:largest/1, Queue).

unless_empty(Get, Queue) ->
    case gb_trees:is_empty(Queue) of
        true ->
            none;
        false ->
            Get(Queue)
    end.

%% @doc Returns the first request of two queues.
-spec next(queue(), queue()) -> {key(), request()} | none.
next(Queue, Other) ->
    case {first(Queue), first(Other)} of
        {{Key, _}, {OtherKey, _} = Earlier} when OtherKey < Key ->
            Earlier;
        {none, Only} ->
            Only;
        {Earlier, _} ->
            Earlier
    end.

-spec count(queue()) -> non_neg_integer().
count(Queue) ->
    gb_trees:size(Queue).

-spec to_list(queue()) -> [request()].
to_list(Queue) ->
    gb_trees:values(Queue).

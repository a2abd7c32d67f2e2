%% @private The acknowledged casts of a slot that are not in its inbox: those that a gen_statem has
%% postponed, and those that this node cannot decode. They neither delay a stop nor cause a start.
%% The next claim of the slot queues them again, and its release passes them on.
%%
%% The slot passes each message `{postponed, _}' and `{mailbox, _}' to handle/2.
-module(paxos_kv_entity_leftovers).

-export([new/0,
         handle/2,
         casts/1,
         requeue/4]).

-export_type([leftovers/0]).

-record(leftovers, {
    undecodable = [] :: [binary()],
    postponed = paxos_kv_entity_postponed:new() :: paxos_kv_entity_postponed:postponed()
}).

-opaque leftovers() :: #leftovers{}.

-type requests() :: paxos_kv_entity_requests:requests().

-spec new() -> leftovers().
new() ->
    #leftovers{}.

-spec handle(term(), leftovers()) -> leftovers().
handle(Message, #leftovers{postponed = Postponed} = L) ->
    L#leftovers{postponed = paxos_kv_entity_postponed:handle(Message, Postponed)}.

%% @doc Returns the encoded casts, in order.
-spec casts(leftovers()) -> [binary()].
casts(#leftovers{undecodable = Undecodable, postponed = Postponed}) ->
    Undecodable ++ paxos_kv_entity_postponed:casts(Postponed).

%% @doc Follows a claim. It places the postponed casts before the queued ones, and the casts that
%% the claim has taken from the store after them. All precede the other requests.
-spec requeue(Stored :: [binary()], paxos_kv_entity_report:subject(), requests(), leftovers()) ->
    {requests(), leftovers()}.
requeue(Stored, Subject, Requests, #leftovers{undecodable = Earlier, postponed = Postponed}) ->
    {Decodable, Undecodable} = lists:partition(fun is_decodable/1, Stored),
    paxos_kv_entity_report:log(Subject, undecodable_casts, length(Undecodable)),
    {surround(paxos_kv_entity_postponed:casts(Postponed), Decodable, Requests),
     #leftovers{undecodable = Earlier ++ Undecodable}}.

surround([], [], Requests) ->
    Requests;
surround(Before, After, Requests) ->
    {Queued, Inbox} = paxos_kv_entity_inbox:take_casts(paxos_kv_entity_requests:inbox(Requests)),
    Casts = Before ++ lists:map(fun paxos_kv_entity_request:payload/1, Queued) ++ After,
    Batch = paxos_kv_entity_request:new(answered, adopt, term_to_binary(Casts), 0),
    paxos_kv_entity_requests:adopt(Batch, paxos_kv_entity_requests:set_inbox(Inbox, Requests)).

is_decodable(Cast) ->
    try binary_to_term(Cast) of
        _ ->
            true
    catch
        error:badarg ->
            false
    end.

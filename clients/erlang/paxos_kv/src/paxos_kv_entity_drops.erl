%% @private Counts the gen_server casts that a host drops, whose senders cannot get an error. One
%% log line covers all casts with the same reason, so that a flood of them cannot flood the log.
-module(paxos_kv_entity_drops).

-include_lib("kernel/include/logger.hrl").

-export([add/4,
         log/2]).

-export_type([drops/0]).

-type drops() :: #{Reason :: atom() => {Count :: pos_integer(), LastId :: term()}}.

%% The depth at which an id is cut in the log. That of a malformed cast can be any term.
-define(MAX_DEPTH, 30).

-spec add(paxos_kv_entity:reason() | malformed | stopped, Id :: term(), pos_integer(), drops()) ->
    drops().
add({Reason, _Text}, Id, Count, Drops) ->
    count(Reason, Id, Count, Drops);
add(Reason, Id, Count, Drops) ->
    count(Reason, Id, Count, Drops).

count(Reason, Id, Count, Drops) ->
    {Before, _} = maps:get(Reason, Drops, {0, none}),
    Drops#{Reason => {Before + Count, Id}}.

-spec log(Kind :: atom(), drops()) -> ok.
log(Kind, Drops) ->
    Log = fun(Reason, {Count, Id}) ->
              ?LOG_WARNING("paxos_kv: ~b gen_server casts are dropped by the host of ~0tp, "
                           "such as one for ~0tP, because ~ts",
                           [Count, Kind, Id, ?MAX_DEPTH, explain(Reason)])
          end,
    maps:foreach(Log, Drops).

explain(malformed) ->
    "they are malformed; send {cast, Id, Message} with a binary id";
explain(stopped) ->
    "it has stopped before a host acknowledged them; stop their senders first";
explain(indeterminate) ->
    "the entity's host did not reply; they may have been handled";
explain(Reason) ->
    io_lib:format("of the error ~tw; use paxos_kv_entity:cast/3 to get each error", [Reason]).

%% @private The limits of a save that is a transaction, which has at most 128 steps. The store
%% itself checks the size of the whole save.
-module(paxos_kv_entity_limits).

-export([check/2]).

-type limit() ::
    state_bytes | message_bytes | reply_bytes | id_bytes | posts_and_cancellations | predecessors.

%% @doc Raises an error that names the limit if Amount exceeds it.
-spec check(limit(), Amount :: non_neg_integer()) -> ok.
check(Limit, Amount) ->
    case maximum(Limit) of
        Maximum when Amount > Maximum ->
            error({too_large, {Limit, Amount, Maximum}});
        _ ->
            ok
    end.

maximum(state_bytes) ->
    900 * 1024;
maximum(Limit) when Limit =:= message_bytes; Limit =:= reply_bytes ->
    64 * 1024;
maximum(id_bytes) ->
    1024;
maximum(posts_and_cancellations) ->
    120;
maximum(predecessors) ->
    16.

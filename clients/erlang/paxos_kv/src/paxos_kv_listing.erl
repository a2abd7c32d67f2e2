%% @private Reads the pages of a listing, and continues after keys whose values are lost.
-module(paxos_kv_listing).

-export([new/0,
         next/2]).

-export_type([listing/0]).

%% How many further keys the error of a listing names.
-define(MAX_NAMED, 9).

-record(listing, {
    cursor = <<>> :: binary() | done,
    %% The node's text for the first lost key, and the following lost keys, the latest first.
    text = none :: binary() | none,
    others = [] :: [paxos_kv:key()]
}).

-opaque listing() :: #listing{}.

-spec new() -> listing().
new() ->
    #listing{}.

%% @doc Returns the next page. If values are lost, the error damaged follows the last page.
-spec next(listing(), paxos_kv:options()) ->
    {ok, [term()], listing()} | done | {error, paxos_kv:reason()}.
next(#listing{cursor = done, text = none}, _) ->
    done;
next(#listing{cursor = done, text = Text, others = Others}, _) ->
    {error, {damaged, unicode:characters_to_binary([Text | describe(lists:reverse(Others))])}};
next(#listing{cursor = Cursor, text = First, others = Others} = L, Options) ->
    case paxos_kv:keys_after(Cursor, Options) of
        {ok, Keys, Next} ->
            {ok, Keys, L#listing{cursor = Next}};
        {error, {damaged, Text, _, Next}} when First =:= none ->
            next(L#listing{cursor = Next, text = Text}, Options);
        {error, {damaged, _, Key, Next}} ->
            next(L#listing{cursor = Next, others = [Key | Others]}, Options);
        {error, _} = Error ->
            Error
    end.

describe([]) ->
    [];
describe(Keys) ->
    Named = [io_lib:format("~0tp", [Key], [{chars_limit, 300}])
             || Key <- lists:sublist(Keys, ?MAX_NAMED)],
    More = [io_lib:format(" and ~b more keys", [N]) || N <- [length(Keys) - ?MAX_NAMED], N > 0],
    ["; also damaged: ", lists:join(", ", Named), More].

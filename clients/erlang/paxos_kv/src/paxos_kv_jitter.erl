%% @private Spreads the retries of many processes over time.
-module(paxos_kv_jitter).

-export([apply_to/1,
         between/2]).

%% @doc Returns a random delay from half of Ms to Ms.
-spec apply_to(non_neg_integer()) -> non_neg_integer().
apply_to(Ms) ->
    between(Ms - Ms div 2, Ms).

%% @doc Returns a random delay from Min to Max. It leaves the caller's state of rand alone.
-spec between(non_neg_integer(), non_neg_integer()) -> non_neg_integer().
between(Min, Max) ->
    Min + erlang:phash2(make_ref(), Max - Min + 1).

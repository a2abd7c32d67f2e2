%% @private Reads the revs of records linearizably, without their values.
-module(paxos_kv_entity_revs).

-export([max_keys/0,
         read/1,
         read_one/1]).

-export_type([result/0]).

-type result() :: {ok, paxos_kv:rev()} | {error, not_found | term()}.

%% The maximum number of keys in a request revs.
-define(MAX_KEYS, 1024).
%% The time after which a request is repeated, in milliseconds.
-define(TIMEOUT, 5000).

-spec max_keys() -> pos_integer().
max_keys() ->
    ?MAX_KEYS.

%% @doc Returns a result for each key. It waits for a quorum.
-spec read([paxos_kv:key()]) -> [result()].
read(Keys) ->
    case request(query, {revs, Keys, []}, []) of
        {ok, Revs} ->
            lists:map(fun to_result/1, Revs);
        %% Nodes of release 0.7 lack the request. Any other error may concern only one key.
        {error, _} ->
            paxos_kv_entity_parallel:map(fun read_one/1, Keys)
    end.

to_result(none) ->
    {error, not_found};
to_result(Rev) ->
    {ok, Rev}.

%% @doc Like read/1. It also succeeds if the value of the key is lost.
-spec read_one(paxos_kv:key()) -> result().
read_one(Key) ->
    case get_rev(Key, [no_value]) of
        %% Nodes before release 0.6 lack that option.
        {error, {bad_request, _}} ->
            get_rev(Key, []);
        Result ->
            Result
    end.

get_rev(Key, Options) ->
    case request(read, {get, Key, []}, [rev | Options]) of
        {ok, _, Rev} ->
            {ok, Rev};
        Error ->
            Error
    end.

request(Kind, Request, Options) ->
    Send = fun() ->
               Call = paxos_kv_options:default(Options, paxos_kv_retry:deadline(?TIMEOUT)),
               paxos_kv_retry:call(Kind, Request, Call)
           end,
    paxos_kv_entity_store:retry(Send).

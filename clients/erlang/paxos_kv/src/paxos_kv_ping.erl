%% @private Whether a node of the store answers. One question serves all processes
%% that want to know it within a while: there may be thousands, one for each name.
-module(paxos_kv_ping).

-export([new/0, last_reply/2]).

-define(SERVICE, 'PaxosKV.Cluster').
%% How long an answer is good for others.
-define(CACHE_TTL, 150).

%% @doc Makes the table of answers, which goes with the calling process.
-spec new() -> ok.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public, {read_concurrency, true}]),
    ok.

%% @doc When the last question was asked that the node answered, in monotonic
%% milliseconds, or none if it gives no answer in so many.
-spec last_reply(node(), timeout()) -> integer() | none.
last_reply(Node, Timeout) ->
    Now = erlang:monotonic_time(millisecond),
    case ets:lookup(?MODULE, Node) of
        [{_, SentAt}] when Now - SentAt < ?CACHE_TTL -> SentAt;
        _ -> ping(Node, Now, Timeout)
    end.

ping(Node, Now, Timeout) ->
    case paxos_kv_call:request({?SERVICE, Node}, ping, Timeout) of
        {reply, pong} ->
            true = ets:insert(?MODULE, {Node, Now}),
            Now;
        _ -> none
    end.

%% @private Checks that a store node is responding. A reply is cached briefly and shared, because
%% thousands of processes may check, one for each registered name.
-module(paxos_kv_ping).

-export([new/0, last_reply/2]).

-define(SERVICE, 'PaxosKV.Cluster').
%% How long a reply is cached, in milliseconds.
-define(CACHE_TTL, 150).

%% @doc Creates the table of replies, which is owned by the calling process.
-spec new() -> ok.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public, {read_concurrency, true}]),
    ok.

%% @doc Returns the send time of the last ping that Node replied to, in monotonic milliseconds.
%% Returns none if there is no cached reply and Node does not reply within Timeout.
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

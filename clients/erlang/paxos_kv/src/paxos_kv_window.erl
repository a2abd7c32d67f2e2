%% @private Chooses the ballot window of an attempt of a put.
%%
%% A node creates the entry of an attempt only at a ballot within the attempt's window, so a later
%% attempt can fence it: see "Retries" in docs/internals/protocol.md. Ballot counters follow the
%% nodes' time of day in microseconds. This module samples a node's counter and clock, and
%% extrapolates from the sample with monotonic time. A wrong estimate costs a round trip, never
%% safety.
-module(paxos_kv_window).

-export([next/3,
         forget/1]).

-export_type([window/0]).

%% The counters above From, up to and including To.
-type window() :: {From :: non_neg_integer(), To :: pos_integer()}.

%% How long a sample is used, in microseconds. It bounds the effect of clock drift.
-define(MAX_AGE, 30000000).
%% The smallest window, in counters. It applies while the counter is ahead of the clock.
-define(MIN_WIDTH, 1000000).

%% @doc Returns a window above the counter Above for an attempt of Ms milliseconds on Node.
%% unsupported: the node runs release 0.1 or 0.2. Any other result is the outcome of the request for
%% a sample.
-spec next(node(), non_neg_integer(), pos_integer()) ->
    {ok, window()} | unsupported | paxos_kv_call:outcome().
next(Node, Above, Ms) ->
    case sample(Node, Ms) of
        {ok, Counter, Offset} ->
            Clock = now_us() + Offset,
            From = lists:max([Counter, Clock, Above]),
            {ok, {From, max(Clock + Ms * 1000, From + ?MIN_WIDTH)}};
        Other ->
            Other
    end.

%% @doc Discards the sample of a node, after the node has rejected a window.
-spec forget(node()) -> true | no_table.
forget(Node) ->
    cached(fun() -> ets:delete(?MODULE, Node) end).

sample(Node, Timeout) ->
    Now = now_us(),
    case cached(fun() -> ets:lookup(?MODULE, Node) end) of
        [{_, Taken, Sample}] when Now - Taken < ?MAX_AGE ->
            Sample;
        _ ->
            case paxos_kv_call:request({'PaxosKV.Proposer', Node}, {ballot_clock, []}, Timeout) of
                {reply, {ok, Counter, Clock}} ->
                    keep(Node, {ok, Counter, Clock - now_us()});
                {reply, {error, {bad_request, _}}} ->
                    keep(Node, unsupported);
                Outcome ->
                    Outcome
            end
    end.

keep(Node, Sample) ->
    _ = cached(fun() -> ets:insert(?MODULE, {Node, now_us(), Sample}) end),
    Sample.

%% A call with the option at works without the application, and then there is no table.
cached(Access) ->
    try
        Access()
    catch
        error:badarg ->
            no_table
    end.

now_us() ->
    erlang:monotonic_time(microsecond).

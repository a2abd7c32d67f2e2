%% @private The time of the store's quorum, in Unix milliseconds. Callers read the last sample from
%% a table. The server takes a new one when they need it, one at a time for the whole node.
-module(paxos_kv_clock).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-compile({no_auto_import, [now/0]}).

-export([start_link/0,
         now/0,
         estimate/0,
         await_estimate/0,
         latest/0,
         read_latest/1,
         time_until/1]).

-export([request/0]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

%% The age at which the use of a sample requests the next one, in milliseconds.
-define(REFRESH_AGE, 500).
%% The age up to which a sample is current, in milliseconds. The members' clocks may be set back.
-define(MAX_AGE, 3000).
%% The minimum delay between requests, after a success and after a failure, in milliseconds.
-define(REQUEST_DELAY, 4).
-define(RETRY_DELAY, 250).
%% In milliseconds.
-define(REQUEST_TIMEOUT, 2000).
%% The bounds of time_until/1 once the estimate has reached the time, in milliseconds.
-define(MIN_RECHECK, 2).
-define(MAX_RECHECK, 1000).
%% Its bound before then, in milliseconds. This node's timers drift from the quorum's clocks.
-define(MAX_WAIT, 60000).

-record(state, {
    %% The job of the request in progress, or the delay that follows it.
    activity = idle :: idle | pid() | delayed,
    waiters = [] :: [gen_server:from()],
    %% The refusal by an old store node has been logged.
    logged = false :: boolean()
}).

-spec start_link() -> {ok, pid()} | {error, term()} | ignore.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

%% @doc Like await_estimate/0, but returns this node's time if that of the quorum is unknown.
-spec now() -> integer().
now() ->
    case await_estimate() of
        unknown ->
            os:system_time(millisecond);
        Time ->
            Time
    end.

%% @doc Returns the estimated time without blocking.
-spec estimate() -> integer() | unknown.
estimate() ->
    case sample() of
        {_, Upper, Age} ->
            Upper + Age;
        none ->
            unknown
    end.

%% @doc Returns the estimated time. Without a current sample, it waits for one request.
-spec await_estimate() -> integer() | unknown.
await_estimate() ->
    case sample() of
        {_, Upper, Age} when Age =< ?MAX_AGE ->
            Upper + Age;
        _ ->
            await_request(),
            estimate()
    end.

await_request() ->
    try
        gen_server:call(?MODULE, await, 2 * ?REQUEST_TIMEOUT)
    catch
        exit:_ ->
            ok
    end.

%% @doc Returns the latest time that the quorum may have reached, if the sample is current.
-spec latest() -> integer() | unknown.
latest() ->
    case sample() of
        {Lower, Upper, Age} when Lower > 0, Age =< ?MAX_AGE ->
            Upper + Age;
        _ ->
            unknown
    end.

%% @doc Like latest/0, but by a request of its own, so that it includes a jump of the clocks.
-spec read_latest(timeout()) -> integer() | unknown.
read_latest(Timeout) ->
    case request(Timeout) of
        {ok, LowerUs, UpperUs} when LowerUs > 0 ->
            UpperUs div 1000;
        _ ->
            unknown
    end.

%% @doc Returns 0 if the quorum has reached Time, and otherwise the milliseconds after which to call
%% again. Only a lower bound from the store yields 0, so no clock of this node can make it early.
-spec time_until(integer()) -> non_neg_integer().
time_until(Time) ->
    case sample() of
        {Lower, _, Age} when Lower >= Time, Age =< ?MAX_AGE ->
            0;
        {_, Upper, Age} when Upper + Age < Time ->
            min(Time - Upper - Age, ?MAX_WAIT);
        {Lower, _, Age} when Lower + Age < Time ->
            min(Time - Lower - Age, ?MAX_RECHECK);
        %% The delay grows while the store does not reply.
        {Lower, _, Age} ->
            refresh(),
            Overdue = min(Lower + Age - Time, Age),
            min(?MIN_RECHECK + Overdue div 8, ?MAX_RECHECK);
        none ->
            ?RETRY_DELAY
    end.

sample() ->
    try ets:lookup_element(?MODULE, sample, 2) of
        {Lower, Upper, TakenAt} ->
            Age = erlang:monotonic_time(millisecond) - TakenAt,
            _ = Age >= ?REFRESH_AGE andalso refresh(),
            {Lower, Upper, Age}
    catch
        error:badarg ->
            refresh(),
            none
    end.

refresh() ->
    gen_server:cast(?MODULE, refresh).

-spec request() -> {ok, LowerUs :: integer(), UpperUs :: integer()} | {error, paxos_kv:reason()}.
request() ->
    request(?REQUEST_TIMEOUT).

request(Timeout) ->
    Call = paxos_kv_options:default([], paxos_kv_retry:deadline(Timeout)),
    paxos_kv_retry:run(query, {quorum_time, []}, Call).

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    ?MODULE = ets:new(?MODULE, [named_table, {read_concurrency, true}]),
    {ok, #state{}}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}}.
handle_call(await, From, #state{activity = Job, waiters = Waiters} = S) when is_pid(Job) ->
    {noreply, S#state{waiters = [From | Waiters]}};
handle_call(await, _, S) ->
    {reply, ok, S};
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(refresh, #state{activity = idle} = S) ->
    {noreply, S#state{activity = paxos_kv_job:start_link(?MODULE, request, [])}};
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Job, Reason}, #state{activity = Job, waiters = Waiters} = S) ->
    Next = on_result(Reason, S),
    _ = [gen_server:reply(From, ok) || From <- Waiters],
    {noreply, Next#state{waiters = []}};
handle_info(delay_over, #state{activity = delayed} = S) ->
    {noreply, S#state{activity = idle}};
handle_info(_, S) ->
    {noreply, S}.

on_result({done, {ok, LowerUs, UpperUs}}, S) ->
    Sample = {LowerUs div 1000, UpperUs div 1000, erlang:monotonic_time(millisecond)},
    true = ets:insert(?MODULE, {sample, Sample}),
    delay(?REQUEST_DELAY, S#state{logged = false});
on_result({done, {error, {bad_request, _}}}, #state{logged = false} = S) ->
    ?LOG_WARNING("paxos_kv: the alarms of entities wait, because a store node of release 0.4 or "
                 "earlier cannot report the time of the quorum; upgrade the store", []),
    delay(?RETRY_DELAY, S#state{logged = true});
on_result(_, S) ->
    delay(?RETRY_DELAY, S).

delay(Ms, S) ->
    _ = erlang:send_after(Ms, self(), delay_over),
    S#state{activity = delayed}.

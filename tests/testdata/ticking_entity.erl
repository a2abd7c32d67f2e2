%% An entity that has no requests, but keeps running callbacks in the given style.
-module(ticking_entity).

-export([start_link/2]).
-export([init/1, handle_call/3, handle_info/2]).

%% slow: the instance rests only for a moment. late: each tick is due before its callback can begin.
%% job: it sends each tick directly.
-type style() :: interval | timer | timeout | slow | late | job.

-spec start_link(style(), binary()) -> {ok, pid()}.
start_link(Style, _) ->
    gen_server:start_link(?MODULE, Style, []).

-spec init(style()) -> {ok, style()}.
init(interval) ->
    {ok, _} = timer:send_interval(50, tick),
    {ok, interval};
init(Style) ->
    self() ! tick,
    {ok, Style}.

-spec handle_call(term(), gen_server:from(), style()) -> {reply, ok, style()}.
handle_call(_, _, Style) ->
    {reply, ok, Style}.

-spec handle_info(tick | timeout, style()) -> {noreply, style()} | {noreply, style(), timeout()}.
handle_info(_, interval) ->
    {noreply, interval};
handle_info(_, timer) ->
    erlang:send_after(50, self(), tick),
    {noreply, timer};
handle_info(_, timeout) ->
    {noreply, timeout, 50};
handle_info(_, slow) ->
    timer:sleep(300),
    erlang:send_after(5, self(), tick),
    {noreply, slow};
handle_info(_, late) ->
    erlang:send_after(10, self(), tick),
    timer:sleep(100),
    {noreply, late};
handle_info(_, job) ->
    self() ! tick,
    timer:sleep(100),
    {noreply, job}.

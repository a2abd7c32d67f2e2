%% A server with a via name, which it holds. It sends its other messages to the process that started
%% it.
-module(held).
-behaviour(gen_server).
-export([start/2, token/1, next/2, init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% Starts and monitors the server. With the option trap it ignores exit signals.
start(Name, Options) ->
    case gen_server:start({via, paxos_kv_names, Name}, ?MODULE, {self(), Name, Options}, []) of
        {ok, Pid} -> monitor(process, Pid, [{tag, {exit, Name}}]), {ok, Pid};
        Error -> Error
    end.

token(Pid) -> gen_server:call(Pid, token).

%% Returns the next event of a name, or the exit of its server.
next(Name, Timeout) ->
    receive
        {paxos_kv_names, Name, Event} -> Event;
        {{exit, Name}, _, process, _, Reason} -> {exit, Reason}
    after Timeout -> nothing
    end.

init({Parent, Name, Options}) ->
    process_flag(trap_exit, lists:member(trap, Options)),
    {ok, {Token, _, _}} = paxos_kv_names:hold(Name, [{timeout, 30000} | Options -- [trap, fail]]),
    case lists:member(fail, Options) of
        true -> {stop, asked};
        false -> {ok, {Parent, Token}}
    end.

handle_call(token, _, {_, Token} = S) -> {reply, Token, S}.

handle_cast(_, S) -> {noreply, S}.

handle_info({paxos_kv_names, _, _} = Event, {Parent, _} = S) -> Parent ! Event, {noreply, S};
handle_info(_, S) -> {noreply, S}.

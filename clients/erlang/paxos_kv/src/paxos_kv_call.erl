%% @private One gen_server request, which never blocks the caller longer than it wants to wait.
%%
%% This is what gen_server:call does, with three differences: it makes no connection, the outcome
%% says whether the server may have got the request, and a process of its own sends it. For a node
%% that is suspended takes nothing, and when the buffer of its connection is full, whoever begins or
%% ends a monitor there waits until the connection breaks.
-module(paxos_kv_call).

-export([ask/3]).

-export_type([outcome/0]).

%% unsent: no server got the request. unknown: one may have.
-type outcome() :: {reply, term()} | unsent | unknown.

%% The largest request that is sent, in bytes: twice what the highest limits of a store admit. A node
%% closes the connection on a message above 128 MiB, and this node would lose its locks and names.
-define(MAX_REQUEST, 64 * 1024 * 1024).

-spec ask({atom(), node()}, term(), timeout()) -> outcome().
ask(To, Request, Timeout) ->
    case erlang:external_size(Request) > ?MAX_REQUEST of
        true -> {reply, {error, too_large}};
        false -> call(To, Request, Timeout)
    end.

call({_, Node} = To, Request, Timeout) ->
    %% A connection that is made only now could not be told from one that was lost.
    case Node =:= node() orelse lists:member(Node, nodes(connected)) of
        true ->
            {Pid, Ref} = spawn_monitor(fun() -> exit({?MODULE, send(To, Request)}) end),
            receive
                {'DOWN', Ref, process, Pid, {?MODULE, Outcome}} -> Outcome;
                {'DOWN', Ref, process, Pid, _} -> unknown
            after Timeout ->
                true = erlang:demonitor(Ref, [flush]),
                true = exit(Pid, kill),
                unknown
            end;
        false -> unsent
    end.

send(To, Request) ->
    Ref = erlang:monitor(process, To),
    %% noconnect: on the connection that the monitor is on, or not at all.
    case erlang:send(To, {'$gen_call', {self(), Ref}, Request}, [noconnect, nosuspend]) of
        ok ->
            receive
                {Ref, Reply} -> {reply, Reply};
                {'DOWN', Ref, process, _, noproc} -> unsent;
                {'DOWN', Ref, process, _, _} -> unknown
            end;
        _ -> unsent
    end.

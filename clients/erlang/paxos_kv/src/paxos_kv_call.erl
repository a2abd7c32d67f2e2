%% @private Sends one gen_server request without blocking the caller beyond its timeout.
%%
%% It differs from gen_server:call in three ways: it never opens a connection, the outcome shows
%% whether the server may have received the request, and a separate process sends the request. That
%% process is needed because a suspended node stops reading: once the connection's buffer is full,
%% creating or removing a monitor on that node blocks until the connection closes.
-module(paxos_kv_call).

-export([request/3,
         probe/2,
         call/4,
         send/3,
         is_connected/1]).

-export_type([outcome/0]).

%% unsent: the request did not leave this node, because the connection is missing or full.
%% noproc: the monitored process did not exist. unknown: a server may have received the request.
-type outcome() :: {reply, term()} | unsent | noproc | unknown.

%% The maximum request size in bytes: twice what the highest limits of a store allow. A node closes
%% the connection on a message above 128 MiB, and this node would lose its locks and names.
-define(MAX_REQUEST, 64 * 1024 * 1024).

-spec request({atom(), node()}, term(), timeout()) -> outcome().
request({_, Node} = To, Request, Timeout) ->
    %% Only an existing connection is used: a failure to connect would look like a lost connection.
    case is_connected(Node) of
        true ->
            Deadline = paxos_kv_retry:deadline(Timeout),
            Exchange = fun() -> exchange(To, Request, paxos_kv_retry:left(Deadline)) end,
            case paxos_kv_spawn:attempt(Exchange, Deadline) of
                {ok, Outcome} ->
                    Outcome;
                {error, busy} = Refusal ->
                    {reply, Refusal}
            end;
        false ->
            unsent
    end.

%% With the spawn in the same function, the receive skips the caller's earlier messages.
exchange(To, Request, Timeout) ->
    {Pid, Ref} =
        spawn_monitor(
          fun() ->
              exit({?MODULE, call(To, Request, {erlang:monitor(process, To), none}, infinity)})
          end),
    receive
        {'DOWN', Ref, process, Pid, {?MODULE, Outcome}} ->
            Outcome;
        {'DOWN', Ref, process, Pid, _} ->
            unknown
    after Timeout ->
        true = erlang:demonitor(Ref, [flush]),
        true = exit(Pid, kill),
        unknown
    end.

%% @doc Sends a request without an effect, to find out whether a server exists.
-spec probe({atom(), node()}, timeout()) -> outcome().
probe(To, Timeout) ->
    request(To, {ballot_clock, []}, Timeout).

-spec is_connected(node()) -> boolean().
is_connected(Node) ->
    Node =:= node() orelse lists:member(Node, nodes(connected)).

%% @doc Sends a request from the calling process, and waits for its reply or for the monitor Ref.
%% The process exits when the monitor Owner fires.
-spec call({atom(), node()},
           term(),
           {Ref :: reference(), Owner :: reference() | none},
           timeout()) -> outcome().
call(To, Request, {Ref, Owner}, Timeout) ->
    case send(To, Ref, Request) of
        sent ->
            receive
                {Ref, Reply} ->
                    {reply, Reply};
                {'DOWN', Ref, process, _, Why} when Why =:= noproc; Why =:= {shutdown, noproc} ->
                    noproc;
                {'DOWN', Ref, process, _, _} ->
                    unknown;
                {'DOWN', Owner, process, _, _} ->
                    exit(shutdown)
            after Timeout ->
                unknown
            end;
        Outcome ->
            Outcome
    end.

%% @doc Sends a request without blocking, on the existing connection or not at all. The reply is
%% {Tag, Reply}.
-spec send({atom(), node()}, reference(), term()) -> sent | outcome().
send(To, Tag, Request) ->
    Call = {'$gen_call', {self(), Tag}, Request},
    case erlang:external_size(Request) =< ?MAX_REQUEST andalso
             erlang:send(To, Call, [noconnect, nosuspend]) of
        ok ->
            sent;
        false ->
            {reply, {error, too_large}};
        _ ->
            unsent
    end.

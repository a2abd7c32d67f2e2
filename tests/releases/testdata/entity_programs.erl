%% Programs whose results have differed between releases of the client. Each gets further options
%% for its host.
-module(entity_programs).

-export([run/2]).
-export([casts_after_exit_signal/1, catch_all_receive/1, message_to_self/1, direct_read/1,
         batch_by_timeout/1, queue_length/1, selective_receive/1, exit_signal_after_receive/1]).

%% How long a program waits for something that must happen, in milliseconds.
-define(PATIENCE, 30000).
-define(ID, <<"a">>).

%% Runs a program in a process of its own, whose exit stops its host.
-spec run(atom(), map()) -> term().
run(Program, Options) ->
    {_, Monitor} = spawn_monitor(fun() -> exit({shutdown, ?MODULE:Program(Options)}) end),
    receive
        {'DOWN', Monitor, _, _, {shutdown, Result}} -> Result;
        {'DOWN', Monitor, _, _, Reason} -> {failed, Reason}
    end.

%% The mailbox

-spec casts_after_exit_signal(map()) -> [term()].
casts_after_exit_signal(Options) ->
    Kind = host(scripted_entity, Options),
    Server = block(Kind, fun(Notes) -> {noreply, Notes} end),
    cast_all(Kind, [1, 2, 3]),
    exit(Server, failure),
    notes_after_callback(Kind, Server).

%% A callback skips all messages until the one that it waits for.
-spec catch_all_receive(map()) -> [term()].
catch_all_receive(Options) ->
    Kind = host(scripted_entity, Options),
    Skip = fun Skip(Notes) -> receive done -> {noreply, Notes}; _ -> Skip(Notes) end end,
    Server = block(Kind, Skip),
    cast_all(Kind, [1, 2, 3]),
    Server ! proceed,
    Server ! done,
    notes_after_callback(Kind, Server).

-spec message_to_self(map()) -> [term()].
message_to_self(Options) ->
    behind_callback(fun(Notes) -> self() ! own, {noreply, Notes} end, Options).

-spec direct_read(map()) -> [term()].
direct_read(Options) ->
    Kind = host(scripted_entity, Options),
    Server = block(Kind, fun(Notes) -> {noreply, Notes} end),
    cast_all(Kind, [1, 2, 3]),
    Read = gen_server:send_request(Server, notes),
    Server ! proceed,
    {reply, Notes} = gen_server:receive_response(Read, ?PATIENCE),
    Notes.

%% Returns whether the timeout 0 has interrupted a backlog.
-spec batch_by_timeout(map()) -> boolean().
batch_by_timeout(Options) ->
    lists:member(timeout, behind_callback(fun(Notes) -> {noreply, Notes, 0} end, Options)).

-spec queue_length(map()) -> [term()].
queue_length(Options) ->
    behind_callback(fun(_) -> {noreply, [process_info(self(), message_queue_len)]} end, Options).

-spec selective_receive(map()) -> [term()].
selective_receive(Options) ->
    behind_callback(fun(_) -> {noreply, [take(2)]} end, Options).

%% The callback saves the cast that it has taken, so its successor must not get that again.
-spec exit_signal_after_receive(map()) -> [term()].
exit_signal_after_receive(Options) ->
    Fail = fun(_) ->
        ok = paxos_kv_entity:save([take(2)]),
        exit(self(), kill)
    end,
    behind_callback(Fail, Options).

take(Cast) ->
    receive {'$gen_cast', Cast} -> {took, Cast} after 0 -> nothing end.

%% Runs a callback while three casts are queued, and returns the notes after them.
behind_callback(Callback, Options) ->
    Kind = host(scripted_entity, Options),
    Server = block(Kind, Callback),
    cast_all(Kind, [1, 2, 3]),
    Server ! proceed,
    notes_after_callback(Kind, Server).

%% Steps

host(Server, Options) ->
    Kind = list_to_atom(lists:concat([node(), erlang:unique_integer()])),
    {ok, _} = paxos_kv_entity:start_link(Kind, Server, Options),
    Kind.

%% Returns the instance once it waits in a cast. After the message proceed, it calls Then.
block(Kind, Then) ->
    Program = self(),
    Wait = fun(Notes) ->
        Program ! {blocked, self()},
        receive proceed -> ok end,
        Result = Then(Notes),
        Program ! {continued, self()},
        Result
    end,
    cast_all(Kind, [Wait]),
    receive {blocked, Server} -> Server after ?PATIENCE -> exit(not_blocked) end.

%% The reply to the lookup shows that the host has finished with the casts.
cast_all(Kind, Casts) ->
    [ok = paxos_kv_entity:cast(Kind, ?ID, Cast, ?PATIENCE) || Cast <- Casts],
    {ok, _} = paxos_kv_entity:start(Kind, ?ID, ?PATIENCE).

%% Waits until the callback of block/2 has ended, so that it cannot see the read. A read that
%% arrives during the exit of an instance is repeated.
notes_after_callback(Kind, Server) ->
    Monitor = monitor(process, Server),
    receive
        {continued, Server} -> notes(Kind);
        {'DOWN', Monitor, _, _, _} -> notes(Kind)
    after ?PATIENCE ->
        exit(not_continued)
    end.

notes(Kind) ->
    case paxos_kv_entity:call(Kind, ?ID, notes, ?PATIENCE) of
        {ok, Notes} -> Notes;
        {error, indeterminate} -> notes(Kind)
    end.

%% @private Finds and kills the process tree of a holder.
%%
%% A child is a process that its parent has spawned and is linked to. A link alone does not show
%% which process belongs to which, and a spawn alone also starts processes that are meant to outlive
%% their parent. Only process_info is used, because a supervisor does not reply while it starts or
%% stops a child, and another node may not have this client.
-module(paxos_kv_tree).

-export([members/1,
         survivors/1,
         orphans/1,
         kill/1]).

%% A process, and the condition under which it is a member.
-type candidate() :: {pid(), root | traps_exits | {parent, pid()}}.

%% How long the caller waits for the members on other nodes, in milliseconds.
-define(REMOTE_WAIT, 150).
%% The timeout of one request to another node, in milliseconds.
-define(REMOTE_TIMEOUT, 5000).

%% @doc Returns Roots and their descendants.
-spec members([pid()]) -> [pid()].
members(Roots) ->
    lists:usort(Roots ++ walk([{Pid, root} || Pid <- Roots], list)).

%% @doc Returns the former members of a tree that outlast an exit signal, and their descendants.
-spec survivors([pid()]) -> [pid()].
survivors(Former) ->
    walk([{Pid, traps_exits} || Pid <- Former], list).

%% @doc Returns the local processes among Pids that the exit of their parent is stopping, and their
%% descendants.
-spec orphans([pid()]) -> [pid()].
orphans(Pids) ->
    lists:append([members([Pid]) || Pid <- Pids, is_orphan(Pid)]).

%% @doc Kills Roots and their descendants, and returns them.
-spec kill([pid()]) -> [pid()].
kill(Roots) ->
    Killed = walk([{Pid, root} || Pid <- Roots], kill),
    %% The walk may still be waiting for an unresponsive node.
    _ = [paxos_kv_spawn:attempt(fun() -> spawn(erlang, exit, [Pid, kill]) end)
         || Pid <- Roots, node(Pid) =/= node()],
    lists:usort(Roots ++ Killed).

%% Even a signal to an unresponsive node can block, so a worker continues on other nodes.
-spec walk([candidate()], list | kill) -> [pid()].
walk(Candidates, Action) ->
    {Seen, Remote} = visit(Candidates, local, #{}, []),
    act(Action, Seen),
    maps:keys(Seen) ++ walk_remote(Remote, Action).

walk_remote([], _) ->
    [];
walk_remote(Candidates, Action) ->
    Walk = fun() ->
               {Seen, []} = visit(Candidates, anywhere, #{}, []),
               act(Action, Seen),
               maps:keys(Seen)
           end,
    await_walk(paxos_kv_spawn:attempt(fun() -> paxos_kv_reload:start_worker(Walk) end)).

await_walk({error, busy}) ->
    [];
await_walk({ok, {_, Ref}}) ->
    receive
        {'DOWN', Ref, process, _, {done, Members}} ->
            Members
    after ?REMOTE_WAIT ->
        true = erlang:demonitor(Ref, [flush]),
        []
    end.

%% Seen maps each member to its children. The kills follow the walk, because an exit removes links.
act(list, _) ->
    ok;
act(kill, Seen) ->
    kill_downwards(maps:keys(maps:without(lists:append(maps:values(Seen)), Seen)), Seen).

%% A supervisor is killed before its children, or else it would restart them.
kill_downwards(Pids, Seen) ->
    Kill = fun(Pid) ->
               true = exit(Pid, kill),
               kill_downwards(maps:get(Pid, Seen), Seen)
           end,
    lists:foreach(Kill, Pids).

visit([], _, Seen, Remote) ->
    {Seen, Remote};
visit([{Pid, _} = Candidate | Rest], local, Seen, Remote) when node(Pid) =/= node() ->
    visit(Rest, local, Seen, [Candidate | Remote]);
visit([{Pid, Condition} | Rest], Scope, Seen, Remote) ->
    case is_member(Pid, Condition) of
        true when is_map_key(Pid, Seen) ->
            visit(Rest, Scope, add_child(Pid, Condition, Seen), Remote);
        true ->
            Next = [{Other, {parent, Pid}} || Other <- attached(Pid)],
            visit(Next ++ Rest, Scope, add_child(Pid, Condition, Seen#{Pid => []}), Remote);
        false ->
            visit(Rest, Scope, Seen, Remote)
    end.

add_child(Pid, {parent, Parent}, Seen) when is_map_key(Parent, Seen) ->
    Seen#{Parent := [Pid | maps:get(Parent, Seen)]};
add_child(_, _, Seen) ->
    Seen.

is_member(_, root) ->
    true;
is_member(Pid, traps_exits) ->
    info(Pid, trap_exit, false);
is_member(Pid, {parent, Parent}) ->
    info(Pid, parent, undefined) =:= Parent.

%% Elixir's DynamicSupervisor replaces its links with monitors when it stops its children.
attached(Pid) ->
    Linked = lists:filter(fun is_pid/1, info(Pid, links, [])),
    Monitored = [Other || {process, Other} <- info(Pid, monitors, []), is_pid(Other)],
    case Monitored =/= [] andalso lists:keyfind('$initial_call', 1, info(Pid, dictionary, [])) of
        {_, {supervisor, _, _}} ->
            lists:usort(Linked ++ Monitored);
        _ ->
            Linked
    end.

is_orphan(Pid) ->
    case info(Pid, parent, undefined) of
        Parent when is_pid(Parent), node(Parent) =:= node() ->
            not is_process_alive(Parent) andalso was_linked(Pid, Parent);
        _ ->
            false
    end.

%% The link becomes a message, and the message makes a behaviour terminate. The checks have the same
%% order, because the process advances meanwhile.
was_linked(Pid, Parent) ->
    lists:member(Parent, info(Pid, links, [])) orelse
        info(Pid, trap_exit, false) andalso (has_exit(Pid, Parent) orelse is_terminating(Pid)).

has_exit(Pid, Parent) ->
    lists:member(Parent, [From || {'EXIT', From, _} <- info(Pid, messages, [])]).

%% current_stacktrace has only the innermost calls.
is_terminating(Pid) ->
    Calls = [<<"(gen_server:terminate/">>,
             <<"(gen_statem:terminate/">>,
             <<"(gen_event:terminate_server/">>],
    binary:match(info(Pid, backtrace, <<>>), Calls) =/= nomatch.

%% Returns Default if the process has exited, or its node is unreachable or not a BEAM.
info(Pid, Item, Default) ->
    case read_info(Pid, Item) of
        {Item, Value} ->
            Value;
        _ ->
            Default
    end.

read_info(Pid, Item) when node(Pid) =:= node() ->
    process_info(Pid, Item);
read_info(Pid, Item) ->
    try
        erpc:call(node(Pid), erlang, process_info, [Pid, Item], ?REMOTE_TIMEOUT)
    catch
        _:_ ->
            undefined
    end.

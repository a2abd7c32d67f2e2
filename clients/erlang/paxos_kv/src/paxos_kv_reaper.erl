%% @private Stops the process tree of a holder, and exits when all of it is gone. Singletons,
%% entities, names and paxos_kv:once/3 use it.
%%
%% It lists the tree before it signals the root, because a root may exit before its descendants.
%% After a crash or a loss that list may be incomplete, so it ends with a scan for orphans. It has
%% no supervisor and no link, because it must outlast both its owner and the application.
-module(paxos_kv_reaper).

-behaviour(gen_server).

-export([start_monitor/3,
         add/2,
         abort/1,
         shut_down/2,
         shut_down/3,
         guard/2]).

-export([enter/4,
         init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2]).

-export_type([signal/0]).

%% How the root is stopped. terminate runs the terminate/2 of a gen_server, even if that does not
%% trap exits.
-type signal() :: {exit, Reason :: term()} | terminate | none.

%% How long a tree has to exit after its key may be lost, in milliseconds. A partitioned node
%% detects the loss 0.7 s before another node may take over: see
%% docs/reference/timeouts.md#failure-timing.
-define(LOSS_TIMEOUT, 500).
%% How long the rest of a tree has to exit after its root, in milliseconds. It is the default
%% shutdown time of a supervisor's worker.
-define(ORPHAN_TIMEOUT, 5000).
%% How long a tree may run while the VM has no process for its reaper, in milliseconds. Together
%% with LOSS_TIMEOUT, it is below those 0.7 s.
-define(SPAWN_TIMEOUT, 100).

-record(state, {
    root :: pid(),
    owner = none :: pid() | none,
    %% The monitor of the lock of guard/2.
    lock :: reference() | undefined,
    %% The monitors of the members that run, and all members so far.
    running = #{} :: #{reference() => pid()},
    seen = #{} :: #{pid() => true},
    needs_scan = false :: boolean(),
    scan :: gen_server:request_id() | undefined,
    %% The time is over, so each further member is killed at once.
    overdue = false :: boolean()
}).

%% @doc Signals the first of Roots, and follows the trees of all. If it has exited already, Former
%% is an earlier list of the members. The caller gets `{overdue, Ms}' if any have to be killed.
-spec start_monitor(Roots :: [pid(), ...], Former :: [pid()], signal()) -> pid().
start_monitor(Roots, Former, Signal) ->
    {Reaper, _} = start(self(), Roots, Former, Signal, [monitor]),
    Reaper.

start(Owner, Roots, Former, Signal, Options) ->
    case paxos_kv_spawn:attempt(spawner([Owner, Roots, Former, Signal], Options)) of
        {ok, Started} ->
            Started;
        {error, busy} ->
            Members = paxos_kv_tree:members(Roots) ++ paxos_kv_tree:survivors(Former),
            signal(hd(Roots), Signal),
            start_at_limit(spawner([Owner, Roots, Members, none], Options), Owner, Members)
    end.

spawner(Arguments, Options) ->
    fun() -> proc_lib:spawn_opt(?MODULE, enter, Arguments, Options) end.

%% The exit of the root usually frees a process. The caller cannot notice the loss of its key while
%% it waits, so the tree must not outlast a long wait.
start_at_limit(Spawn, Owner, Members) ->
    case paxos_kv_spawn:attempt(Spawn, paxos_kv_retry:deadline(?SPAWN_TIMEOUT)) of
        {ok, Started} ->
            Started;
        {error, busy} ->
            _ = paxos_kv_tree:kill(Members),
            _ = [Owner ! {overdue, ?SPAWN_TIMEOUT} || is_pid(Owner)],
            paxos_kv_spawn:await(Spawn)
    end.

%% @doc Adds members to the tree.
-spec add(pid(), [pid()]) -> ok.
add(Reaper, Members) ->
    gen_server:cast(Reaper, {add, Members}).

%% @doc Limits the time of the tree, because its key may be lost.
-spec abort(pid()) -> ok.
abort(Reaper) ->
    abort(Reaper, ?LOSS_TIMEOUT).

abort(Reaper, Timeout) ->
    kill_after(Timeout, Reaper),
    gen_server:cast(Reaper, scan).

%% @doc Like shut_down/3, for a holder whose key may be lost.
-spec shut_down(pid(), Reason :: term()) -> ok.
shut_down(Root, Reason) ->
    shut_down(Root, Reason, ?LOSS_TIMEOUT).

%% @doc Sends a process an exit signal, and kills what remains of its tree after Timeout.
-spec shut_down(pid(), Reason :: term(), pos_integer()) -> ok.
shut_down(Root, Reason, Timeout) ->
    abort(start(none, [Root], [], {exit, Reason}, []), Timeout).

%% @doc Kills the tree of a process that is linked to Lock, if it outlasts the loss of that lock.
-spec guard(pid(), Lock :: pid()) -> ok.
guard(Root, Lock) ->
    {ok, _} = gen_server:start(?MODULE, {Root, Lock}, []),
    ok.

-spec enter(pid() | none, [pid(), ...], [pid()], signal()) -> no_return().
enter(Owner, [Root | _] = Roots, Former, Signal) ->
    leave_application(),
    _ = is_pid(Owner) andalso erlang:monitor(process, Owner),
    Members = paxos_kv_tree:members(Roots),
    HasExited = node(Root) =:= node() andalso not is_process_alive(Root),
    Survivors = [Pid || HasExited, Pid <- paxos_kv_tree:survivors(Former)],
    S = #state{root = Root, owner = Owner, needs_scan = HasExited orelse Owner =:= none},
    signal(Root, Signal),
    gen_server:enter_loop(?MODULE, [], follow(Members ++ Survivors, S)).

-spec init({pid(), pid()}) -> {ok, #state{}}.
init({Root, Lock}) ->
    leave_application(),
    {ok, #state{root = Root, lock = erlang:monitor(process, Lock), needs_scan = true}}.

%% An application that stops kills all processes that have its group leader.
leave_application() ->
    true = group_leader(whereis(init), self()),
    ok.

signal(Root, {exit, Reason}) ->
    true = exit(Root, Reason),
    ok;
signal(Root, terminate) ->
    paxos_kv_entity_terminate:stop(Root);
signal(_, none) ->
    ok.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({add, Members}, S) ->
    {noreply, follow(Members, S)};
handle_cast(scan, S) ->
    {noreply, S#state{needs_scan = true}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_info({'DOWN', Lock, process, _, normal}, #state{lock = Lock} = S) ->
    {stop, normal, S};
handle_info({'DOWN', Lock, process, _, _}, #state{lock = Lock, root = Root} = S) ->
    abort(self()),
    {noreply, follow(paxos_kv_tree:members([Root]), S)};
handle_info({'DOWN', Ref, process, _, _}, #state{running = Running} = S)
  when is_map_key(Ref, Running) ->
    {Pid, Others} = maps:take(Ref, Running),
    _ = Pid =:= S#state.root andalso kill_after(?ORPHAN_TIMEOUT, self()),
    continue(S#state{running = Others});
handle_info({'DOWN', _, process, Owner, _}, #state{owner = Owner} = S) ->
    abort(self()),
    {noreply, S};
handle_info({kill, After}, #state{overdue = false, running = Running, owner = Owner} = S) ->
    Local = maps:filter(fun(_, Pid) -> node(Pid) =:= node() end, Running),
    _ = [Owner ! {overdue, After} || is_pid(Owner), map_size(Running) > 0],
    Overdue = S#state{overdue = true, needs_scan = true, running = Local},
    continue(follow(maps:values(Running), Overdue));
handle_info(_, #state{scan = undefined} = S) ->
    {noreply, S};
handle_info(Message, #state{scan = Scan} = S) ->
    case gen_server:check_response(Message, Scan) of
        {reply, Descendants} ->
            Orphans = paxos_kv_tree:orphans(Descendants),
            continue(follow(Orphans, S#state{scan = undefined, needs_scan = Orphans =/= []}));
        {error, _} ->
            continue(S#state{scan = undefined});
        no_reply ->
            {noreply, S}
    end.

continue(#state{running = Running, scan = Scan} = S)
  when map_size(Running) > 0; Scan =/= undefined ->
    {noreply, S};
continue(#state{needs_scan = true, seen = Seen} = S) ->
    {noreply, S#state{scan = paxos_kv_tree_scanner:send_request(maps:keys(Seen))}};
continue(S) ->
    {stop, normal, S}.

%% A killed process on another node is not awaited, because that node may be unreachable.
follow(Members, #state{overdue = true} = S) ->
    Local = [Pid || Pid <- paxos_kv_tree:kill(Members), node(Pid) =:= node()],
    lists:foldl(fun await/2, S, Local);
follow(Members, S) ->
    lists:foldl(fun await/2, S, Members).

await(Pid, #state{seen = Seen} = S) when is_map_key(Pid, Seen) ->
    S;
await(Pid, #state{running = Running, seen = Seen} = S) ->
    S#state{running = Running#{monitor_member(Pid) => Pid}, seen = Seen#{Pid => true}}.

monitor_member(Pid) when node(Pid) =:= node() ->
    erlang:monitor(process, Pid);
%% Creating a monitor blocks if the other node has stopped reading: see paxos_kv_call.
monitor_member(Pid) ->
    Await = fun() ->
                Ref = erlang:monitor(process, Pid),
                receive
                    {'DOWN', Ref, process, _, _} ->
                        ok
                end
            end,
    element(2, spawn_monitor(Await)).

kill_after(Timeout, Reaper) ->
    _ = erlang:send_after(Timeout, Reaper, {kill, Timeout}),
    ok.

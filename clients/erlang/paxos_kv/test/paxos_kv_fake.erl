%% @private Servers that stand for those of a node of the store.
-module(paxos_kv_fake).

-behaviour(gen_server).

-export([start/2, stop/1, asked/1, play/2, start_store/0, start_node/1, start_peer/1, await/1]).
-export([start_vm/0, join/2, leave/1, stop_node/0, pause/1, resume/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% How long another VM may take to boot or to reply, in milliseconds.
-define(TIMEOUT, 60000).

%% What a server does with a request; the last step of a script is repeated.
-type step() :: {reply, term()} | silent | die | windows.

-record(script, {steps :: [step()], asked = [] :: [term()]}).

%% The store: what keys hold, the monitors of what they are tied to, and their revs; who
%% watches; and what the next puts answer without doing anything.
-record(store, {keys = #{} :: #{term() => {term(), [reference()], tuple()}}, watchers = [] :: [pid()], next = [] :: [term()]}).

-record(cluster, {id, quorum = true, nodes, subscribers = [], notified = []}).

%% @doc Starts a server with a script.
-spec start(atom(), [step()]) -> pid().
start(Name, Steps) ->
    {ok, Pid} = gen_server:start({local, Name}, ?MODULE, #script{steps = Steps}, []),
    Pid.

-spec stop(pid()) -> ok.
stop(Pid) ->
    Ref = monitor(process, Pid),
    exit(Pid, kill),
    receive {'DOWN', Ref, process, _, _} -> ok end.

%% @doc What a server with a script was asked.
-spec asked(pid()) -> [term()].
asked(Pid) -> gen_server:call(Pid, '$asked').

%% @doc Gives a server another script, or tells a cluster service of its quorum.
-spec play(gen_server:server_ref(), term()) -> term().
play(Server, What) -> gen_server:call(Server, {'$play', What}).

%% @doc Starts a store in memory.
-spec start_store() -> pid().
start_store() ->
    {ok, Store} = gen_server:start(?MODULE, #store{}, []),
    Store.

%% @doc Starts the servers of a node of the store, on this node.
-spec start_node(pid()) -> ok.
start_node(Store) ->
    {ok, _} = gen_server:start({local, 'PaxosKV.Proposer'}, ?MODULE, {relay, Store}, []),
    {ok, _} = gen_server:start({local, 'PaxosKV.Learner'}, ?MODULE, {relay, Store}, []),
    {ok, _} = gen_server:start({local, 'PaxosKV.Cluster'}, ?MODULE, #cluster{id = id(Store), nodes = [node()]}, []),
    ok.

%% The nodes of one store report the same cluster ID.
id(Store) -> integer_to_list(erlang:phash2(Store)).

%% @doc Stops the distribution of this node, and then the servers that a test has started on it.
-spec stop_node() -> ok.
stop_node() ->
    ok = net_kernel:stop(),
    await(fun() -> not is_alive() end),
    Names = ['PaxosKV.Proposer', 'PaxosKV.Learner', 'PaxosKV.Cluster', paxos_kv_registrations],
    lists:foreach(fun stop/1, [Pid || Pid <- lists:map(fun erlang:whereis/1, Names), is_pid(Pid)]).

%% @doc Starts a node with these servers.
-spec start_peer(pid()) -> {pid(), node()}.
start_peer(Store) ->
    join(start_vm(), Store).

%% @doc Starts a VM without distribution. Tests can share it, which saves the CPU time of a boot.
-spec start_vm() -> pid().
start_vm() ->
    true = is_alive() orelse error("these tests need a name: erl -sname, rebar3 eunit --sname"),
    Paths = [filename:dirname(code:which(M)) || M <- [paxos_kv, ?MODULE]],
    Args = ["-hidden", "-setcookie", atom_to_list(erlang:get_cookie()), "-pa" | Paths],
    {ok, Peer, _} = peer:start(#{connection => standard_io, wait_boot => ?TIMEOUT, args => Args}),
    Peer.

%% @doc Makes a VM a connected node of the store, with a new name and new servers.
-spec join(Peer :: pid(), Store :: pid()) -> {pid(), node()}.
join(Peer, Store) ->
    [_, Host] = string:split(atom_to_list(node()), "@"),
    Node = list_to_atom(peer:random_name() ++ "@" ++ Host),
    Options = maps:with([name_domain], net_kernel:get_state()),
    {ok, _} = peer:call(Peer, net_kernel, start, [Node, Options], ?TIMEOUT),
    true = net_kernel:connect_node(Node),
    ok = erpc:call(Node, ?MODULE, start_node, [Store]),
    {Peer, Node}.

%% @doc Undoes join/2, if necessary. To other nodes this looks like the exit of the VM.
-spec leave(Peer :: pid()) -> ok.
leave(Peer) ->
    case peer:call(Peer, erlang, node, [], ?TIMEOUT) of
        nonode@nohost ->
            ok;
        Node ->
            ok = peer:call(Peer, ?MODULE, stop_node, [], ?TIMEOUT),
            await(fun() -> not lists:member(Node, nodes(connected)) end)
    end.

%% @doc Suspends the VM of a node, and returns its OS pid. SIGSTOP is asynchronous: on a busy
%% machine, threads still reply after kill has returned. So it waits for those that /proc lists.
-spec pause(node()) -> OsPid :: string().
pause(Node) ->
    OsPid = erpc:call(Node, os, getpid, []),
    "" = os:cmd("kill -STOP " ++ OsPid),
    Threads = filelib:wildcard("/proc/" ++ OsPid ++ "/task/*/status"),
    await(fun() -> lists:all(fun is_stopped/1, Threads) end),
    OsPid.

is_stopped(StatusFile) ->
    {ok, Status} = file:read_file(StatusFile),
    string:find(Status, "State:\tT") =/= nomatch.

-spec resume(OsPid :: string()) -> ok.
resume(OsPid) ->
    "" = os:cmd("kill -CONT " ++ OsPid),
    ok.

%% @doc Waits until a function returns true.
-spec await(fun(() -> boolean())) -> ok.
await(Done) -> await(Done, erlang:monotonic_time(second) + 30).

await(Done, Deadline) ->
    case Done() of
        true -> ok;
        false ->
            true = erlang:monotonic_time(second) < Deadline,
            receive after 10 -> await(Done, Deadline) end
    end.

-spec init(term()) -> {ok, term()}.
init(State) -> {ok, State}.

-spec handle_call(term(), gen_server:from(), term()) ->
    {reply, term(), term()} | {noreply, term()} | {stop, asked, term()}.
handle_call('$asked', _, #script{asked = Asked} = S) ->
    {reply, lists:reverse(Asked), S};
%% A script is that of a node without ballot windows, unless it begins with the step windows.
handle_call({ballot_clock, _}, _, #script{steps = [windows | _]} = S) ->
    {reply, ballot_clock(), S};
handle_call({ballot_clock, _}, _, #script{} = S) ->
    {reply, {error, {bad_request, <<"expected">>}}, S};
handle_call({ballot_clock, _}, _, #store{} = S) ->
    {reply, ballot_clock(), S};
handle_call({'$play', Steps}, _, #script{} = S) ->
    {reply, ok, S#script{steps = Steps}};
handle_call(Request, From, #script{steps = [windows | Steps]} = S) ->
    Result = handle_call(Request, From, S#script{steps = Steps}),
    Next = element(tuple_size(Result), Result),
    setelement(tuple_size(Result), Result, Next#script{steps = [windows | Next#script.steps]});
handle_call(Request, _, #script{steps = [Step | Rest], asked = Asked} = S) ->
    Next = S#script{asked = [Request | Asked], steps = if Rest =:= [] -> [Step]; true -> Rest end},
    case Step of
        {reply, Reply} -> {reply, Reply, Next};
        silent -> {noreply, Next};
        die -> {stop, asked, Next}
    end;
handle_call({put, _, _, _}, _, #store{next = [Reply | Next]} = S) ->
    {reply, Reply, S#store{next = Next}};
handle_call({put, Key, Value, Options}, _, #store{keys = Keys} = S) ->
    case Keys of
        #{Key := {Held, _, Rev}} -> {reply, with_rev(Held, Rev, Options), S};
        #{} ->
            Refs = [erlang:monitor(process, Pid) || {pid, Pid} <- Options],
            Rev = rev(),
            {reply, created(with_rev(Value, Rev, Options), Rev, Options), S#store{keys = Keys#{Key => {Value, Refs, Rev}}}}
    end;
%% A key is erased though all that it is tied to lives, as after a lost connection, and
%% may hold something else at once.
handle_call({'$play', {lose, Key, Values}}, _, #store{keys = Keys, watchers = Pids} = S) ->
    #{Key := {_, _, Rev}} = Keys,
    _ = [Pid ! {paxos_kv, 'PaxosKV', {lost, Key, Rev, erased}} || Pid <- Pids],
    Now = [{Key, {Value, [], rev()}} || Value <- Values],
    {reply, ok, S#store{keys = maps:merge(maps:remove(Key, Keys), maps:from_list(Now))}};
handle_call({'$play', {next, Replies}}, _, #store{} = S) -> {reply, ok, S#store{next = Replies}};
handle_call({'$play', replies_left}, _, #store{next = Replies} = S) -> {reply, length(Replies), S};
handle_call({get, Key, Options}, _, #store{keys = Keys} = S) ->
    case Keys of
        #{Key := {Value, _, Rev}} -> {reply, with_rev(Value, Rev, Options), S};
        #{} -> {reply, {error, not_found}, S}
    end;
handle_call({quorum_time, _}, _, #store{} = S) ->
    {reply, {ok, os:system_time(microsecond), os:system_time(microsecond)}, S};
handle_call({time_left, _, _, _}, _, #store{} = S) ->
    {reply, {ok, infinity}, S};
handle_call({watch, Pid}, _, #store{watchers = Pids} = S) ->
    Pid ! {paxos_kv, 'PaxosKV', current},
    {reply, ok, S#store{watchers = [Pid | Pids]}};
handle_call({watch, Pid, Key}, _, #store{watchers = Pids} = S) ->
    Pid ! {paxos_kv, 'PaxosKV', {current, Key}},
    {reply, ok, S#store{watchers = [Pid | Pids]}};
handle_call({lost, Pid, Key, Rev}, _, #store{keys = Keys, watchers = Pids} = S) ->
    case Keys of
        #{Key := {_, _, Rev}} -> ok;
        #{} -> Pid ! {paxos_kv, 'PaxosKV', {lost, Key, Rev, erased}}
    end,
    {reply, ok, S#store{watchers = [Pid | Pids]}};
handle_call({'$play', {tell, Event}}, _, #store{watchers = Pids} = S) ->
    _ = [Pid ! {paxos_kv, 'PaxosKV', Event} || Pid <- Pids],
    {reply, length(Pids), S};
handle_call({from, _, {register, Name, Pid, Options}}, From, #store{} = S) ->
    Holder = proplists:get_value(registration, Options),
    case claim(paxos_kv_names:key(Name), {Pid, Holder}, [Holder, Pid], From, S) of
        {reply, {error, {locked, {Other, _}}}, Next} -> {reply, {error, {taken, Other}}, Next};
        {reply, {error, {locked, _}}, Next} -> {reply, {error, invalid_value}, Next};
        Result -> Result
    end;
handle_call({from, Holder, {Lock, Key, Options}}, From, #store{} = S) when Lock =:= lock; Lock =:= try_lock ->
    case claim(Key, proplists:get_value(value, Options, Holder), [Holder], From, S) of
        {reply, {error, {locked, _}}, Next} when Lock =:= lock -> {reply, {error, timeout}, Next};
        Result -> Result
    end;
handle_call({from, _, Request}, From, #store{} = S) -> handle_call(Request, From, S);
handle_call({unlock, Key, _, _}, _, #store{keys = Keys} = S) -> {reply, ok, S#store{keys = maps:remove(Key, Keys)}};
handle_call({unregister, Name, _}, From, #store{} = S) -> handle_call({unlock, paxos_kv_names:key(Name), any, []}, From, S);
handle_call(Request, {Caller, _}, {relay, Store} = S) ->
    {reply, gen_server:call(Store, {from, Caller, Request}, infinity), S};
handle_call({'$play', {quorum, Quorum}}, _, #cluster{subscribers = Pids} = S) ->
    tell(Pids, Quorum),
    {reply, ok, S#cluster{quorum = Quorum}};
handle_call({'$play', stopping}, _, #cluster{notified = Pids} = S) ->
    {reply, length([Pid ! stopping || Pid <- Pids]), S#cluster{quorum = Pids =:= []}};
handle_call({'$play', {nodes, Nodes}}, _, #cluster{} = S) -> {reply, ok, S#cluster{nodes = Nodes}};
handle_call({'$play', {id, Id}}, _, #cluster{} = S) -> {reply, ok, S#cluster{id = Id}};
handle_call(report, _, #cluster{id = Id} = S) -> {reply, #{cluster => Id, former => "", seats => []}, S};
handle_call(quorum, _, #cluster{quorum = Quorum} = S) -> {reply, Quorum, S};
handle_call(nodes, _, #cluster{nodes = Nodes} = S) -> {reply, Nodes, S};
handle_call(ping, _, #cluster{} = S) -> {reply, pong, S}.

%% Puts a key that is tied to processes, and subscribes the first one to its loss. An entry whose
%% process has exited is erased first, because its DOWN may still be in the mailbox.
claim(Key, Value, [Holder | _] = Pids, From, #store{keys = Keys, watchers = Watchers} = S) ->
    Live = case Keys of
        #{Key := {{Pid, _}, _, _}} when node(Pid) =:= node() -> maps:without([Key || not is_process_alive(Pid)], Keys);
        #{} -> Keys
    end,
    case handle_call({put, Key, Value, [rev | [{pid, P} || P <- Pids]]}, From, S#store{keys = Live}) of
        {reply, {ok, Value, Rev}, Next} -> {reply, {ok, Rev}, Next#store{watchers = [Holder | Watchers]}};
        {reply, {ok, Other, _}, Next} -> {reply, {error, {locked, Other}}, Next};
        Error -> Error
    end.

ballot_clock() -> {ok, 0, os:system_time(microsecond)}.

rev() -> {erlang:unique_integer([monotonic, positive]), <<"n">>, 1}.

created(Reply, Rev, Options) ->
    case lists:member(created, Options) of
        true -> {ok, element(2, Reply), Rev, true};
        false -> Reply
    end.

with_rev(Value, Rev, Options) ->
    case lists:member(rev, Options) of
        true -> {ok, Value, Rev};
        false -> {ok, Value}
    end.

-spec handle_cast(term(), term()) -> {noreply, term()}.
handle_cast({subscribe, Pid}, #cluster{subscribers = Pids, quorum = Quorum} = S) ->
    tell([Pid], Quorum),
    {noreply, S#cluster{subscribers = [Pid | Pids]}};
handle_cast({notify_stop, Pid}, #cluster{notified = Pids} = S) ->
    {noreply, S#cluster{notified = [Pid | Pids]}}.

tell(Pids, true) -> [Pid ! quorum_reached || Pid <- Pids];
tell(Pids, false) -> [Pid ! quorum_lost || Pid <- Pids].

-spec handle_info(term(), term()) -> {noreply, term()}.
handle_info({'DOWN', Ref, process, _, _}, #store{keys = Keys} = S) ->
    {noreply, S#store{keys = maps:filter(fun(_, {_, Refs, _}) -> not lists:member(Ref, Refs) end, Keys)}}.

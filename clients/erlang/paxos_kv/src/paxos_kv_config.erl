%% @doc Deprecated: a replicated value whose versions use memory for the lifetime of the cluster. Use a mutable
%% key with paxos_kv:update/2 and paxos_kv:watch/1 instead; docs/recipes.md has the migration.
%%
%% Each version is a permanent key, `{config, Key, Version}'. The highest version is the latest, and
%% all nodes see the same versions in the same order. Go programs share the value through `kv.Config'.
%% If the store loses versions, because the cluster was restored from a backup or the bucket was
%% emptied, the process reverts to the latest version in the store, or to none.
-module(paxos_kv_config).

-behaviour(gen_server).
-deprecated([{'_', '_', "use paxos_kv:update/2 and paxos_kv:watch/1"}]).

-export([start_link/1, start_link/2, start_link/3, child_spec/2, latest/1, set/2, update/2, subscribe/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% The delay before the follower retries after an error, in milliseconds.
-define(RETRY_DELAY, 500).

%% The maximum number of missing versions that a search fills.
-define(MAX_GAPS, 10000).

%% The timeout of each request of a search after the start, in milliseconds.
-define(REQUEST_TIMEOUT, 5000).

%% One version of the value. The defaults mean that there is no version yet.
-record(version, {
    number = 0 :: non_neg_integer(),
    rev = none :: paxos_kv:rev() | none,
    latest = {error, not_found} :: latest()
}).

-record(state, {
    key :: paxos_kv:key(),
    location :: paxos_kv:options(),
    version :: #version{},
    %% Whether this process has added a version after a search for gaps. Until then a restore may
    %% have put versions beyond a gap, so an update searches first.
    contiguous = false :: boolean(),
    follower :: pid(),
    subscribers = #{} :: #{pid() => reference()}
}).

-type latest() :: {ok, paxos_kv:value()} | {error, not_found}.

%% @equiv start_link(Key, [])
-spec start_link(paxos_kv:key()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key) -> start_link(Key, []).

%% @doc Starts a process that caches the latest version, and returns once it has read that version.
%% The options are bucket, at, and timeout. The start lists the keys of the bucket in pages, so the
%% timeout limits each of its requests rather than their sum.
-spec start_link(paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key, Options) -> gen_server:start_link(?MODULE, {Key, Options}, []).

%% @doc Like start_link/2, and registers the process as gen_server:start_link/4 does.
-spec start_link(gen_server:server_name(), paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Name, Key, Options) -> gen_server:start_link(Name, ?MODULE, {Key, Options}, []).

%% @doc Returns a child spec for a process that is registered locally as Name.
-spec child_spec(atom(), paxos_kv:key()) -> supervisor:child_spec().
child_spec(Name, Key) -> #{id => Name, start => {?MODULE, start_link, [{local, Name}, Key, []]}}.

%% @doc Returns the latest version cached on this node, without contacting another node.
-spec latest(gen_server:server_ref()) -> latest().
latest(Config) ->
    {#version{latest = Latest}, _, _, _} = gen_server:call(Config, latest),
    Latest.

%% @doc Stores Value as the next version.
-spec set(gen_server:server_ref(), Value) -> {ok, Value} | {error, paxos_kv:reason()}.
set(Config, Value) ->
    case update(Config, fun(_) -> Value end) of
        {error, indeterminate} ->
            case set(Config, Value) of
                {ok, _} = Result -> Result;
                %% The first attempt may still take effect.
                {error, _} -> {error, indeterminate}
            end;
        Result -> Result
    end.

%% @doc Calls Change with the result of latest/1, and stores its result as the next version. If a
%% concurrent update wins, Change is called again with that version, so no update is lost. After
%% indeterminate, the update has been applied at most once.
-spec update(gen_server:server_ref(), fun((latest()) -> Value)) -> {ok, Value} | {error, paxos_kv:reason()}.
update(Config, Change) ->
    {Known, Contiguous, Key, Location} = gen_server:call(Config, latest),
    IsLatest = Contiguous andalso is_stored(Known, Key, Location),
    catching(fun() -> update(Config, Change, if IsLatest -> Known; true -> search(Config, Known, Key, Location) end, Key, Location) end).

update(Config, Change, #version{number = Number, latest = Latest} = Known, Key, Location) ->
    {ok, Value, Rev, Created} = ok(paxos_kv:put({config, Key, Number + 1}, Change(Latest), [created | Location])),
    Next = #version{number = Number + 1, rev = Rev, latest = {ok, Value}},
    case {is_stored(Known, Key, Location), Created} of
        {true, true} -> ok = gen_server:call(Config, {added, Known, Next}), {ok, Value};
        {true, false} -> ok = gen_server:call(Config, {learned, Known, Next}), update(Config, Change, Next, Key, Location);
        %% The store may have lost Known during the put, which may leave a gap. If the search fails, the follower repeats it.
        {false, true} -> _ = catching(fun() -> search(Config, Known, Key, Location) end), {ok, Value};
        {false, false} -> update(Config, Change, search(Config, Known, Key, Location), Key, Location)
    end.

%% ok/1 throws the error of a request, and catching/1 returns it.
ok({error, Reason}) -> throw({?MODULE, Reason});
ok(Result) -> Result.

catching(Fun) -> try Fun() catch throw:{?MODULE, Reason} -> {error, Reason} end.

%% Returns true if a read confirms that the store still has this version.
is_stored(#version{number = 0}, _, _) -> true;
is_stored(#version{number = Number, rev = Rev}, Key, Location) ->
    case paxos_kv:get({config, Key, Number}, [rev | Location]) of
        {ok, _, Rev} -> true;
        _ -> false
    end.

%% Fills the gaps, and returns the version to continue from. It returns Known if that is still stored
%% and there were no gaps, so that subscribers receive each later version.
search(Config, Known, Key, Location) ->
    {Highest, Gaps} = find(Key, Location, ?REQUEST_TIMEOUT),
    case Gaps =:= 0 andalso is_stored(Known, Key, Location) of
        true -> Known;
        false -> ok = gen_server:call(Config, {found, Known, Highest}, infinity), Highest
    end.

%% @doc Subscribes the calling process. It receives `{paxos_kv_config, Key, Value}' for the current
%% value, if there is one, and on each change.
-spec subscribe(gen_server:server_ref()) -> ok.
subscribe(Config) -> gen_server:call(Config, {subscribe, self()}).

-spec init({paxos_kv:key(), paxos_kv:options()}) -> {ok, #state{}} | {stop, paxos_kv:reason()}.
init({Key, Options}) ->
    try
        {ok, #{timeout := Timeout} = Call} = ok(paxos_kv_options:read(watch, Options)),
        {Self, Location} = {self(), paxos_kv_options:location(Call)},
        {Highest, _} = find(Key, Location, Timeout),
        Follower = spawn_link(fun() -> _ = erlang:monitor(process, Self), follow(Self) end),
        {ok, #state{key = Key, location = Location, version = Highest, follower = Follower}}
    catch throw:{?MODULE, Reason} -> {stop, Reason}
    end.

%% Returns the highest version in the store and the number of versions that were missing below it.
find(Key, Location, Timeout) ->
    Collect = fun({config, K, N}, Numbers) when K =:= Key, is_integer(N), N > 0 -> [N | Numbers]; (_, Numbers) -> Numbers end,
    List = fun(Prefix) -> paxos_kv:fold_keys(Collect, [], [{timeout, Timeout} | Prefix ++ Location]) end,
    {ok, Listed} = ok(case List([{prefix, {config, Key}}]) of
        {error, {bad_request, _}} -> List([]); % nodes of 9fe3901 have no prefixes
        Result -> Result
    end),
    highest(lists:reverse(lists:usort(Listed)), Key, Location, Timeout).

highest([], _, _, _) -> {#version{}, 0};
highest([Number | Lower], Key, Location, Timeout) ->
    case ok(paxos_kv:get({config, Key, Number}, [rev, {default, none} | Location], Timeout)) of
        {ok, Value, Rev} ->
            Gaps = Number - 1 - length(Lower),
            %% Followers wait for the version after their own, so they would never pass a gap. Filling from the top
            %% lets them pass all gaps at once.
            _ = [fill({config, Key, N}, Value, Location, Timeout) || Gaps =< ?MAX_GAPS, N <- lists:seq(Number - 1, 1, -1) -- Lower],
            {#version{number = Number, rev = Rev, latest = {ok, Value}}, Gaps};
        {ok, none} -> highest(Lower, Key, Location, Timeout)
    end.

%% Gives a missing version the value of the highest one, so the value is the same whether the put is chosen or not.
fill(Key, Value, Location, Timeout) ->
    ok(case paxos_kv:put(Key, Value, Location, Timeout) of {error, indeterminate} -> {error, timeout}; Result -> Result end).

%% Runs the follower, which waits for each next version. It monitors the server, because a normal exit
%% does not propagate through the link.
follow(Server) ->
    flush_changes(),
    {Known, _, Key, Location} = gen_server:call(Server, latest, infinity),
    case catching(fun() -> await_change(Server, Known, Key, Location) end) of
        {error, _} -> receive after ?RETRY_DELAY -> ok end;
        _ -> ok
    end,
    follow(Server).

flush_changes() -> receive changed -> flush_changes() after 0 -> ok end.

%% Watches the latest version and the next one. Returns when the latest may be lost or the next is
%% chosen.
await_change(Server, #version{number = 0} = Known, Key, Location) -> await_next(Server, none, Known, Key, Location);
await_change(Server, #version{number = Number, rev = Rev} = Known, Key, Location) ->
    with_watch({config, Key, Number}, Location, fun(Own) ->
        case current_rev(Server, Own, none) of
            Rev -> await_next(Server, Own, Known, Key, Location);
            %% If the search returns Known, the node that was read and the node that is watched disagree.
            _ -> search(Server, Known, Key, Location) =/= Known orelse {error, stale}
        end
    end).

await_next(Server, Own, #version{number = Number} = Known, Key, Location) ->
    with_watch({config, Key, Number + 1}, Location, fun Await(Next) ->
        case event(Server, Own, Next) of
            {Next, {chosen, _, Rev, Value, _}} ->
                gen_server:call(Server, {learned, Known, #version{number = Number + 1, rev = Rev, latest = {ok, Value}}}, infinity);
            {_, {behind, _}} -> Await(Next);
            {_, {current, _}} -> Await(Next);
            _ -> ok
        end
    end).

with_watch(Key, Location, Fun) ->
    {ok, Watch} = ok(paxos_kv:watch(Key, Location)),
    try Fun(Watch) after paxos_kv:unwatch(Watch) end.

%% Reads a watch of one key up to current, and returns the rev of its entry, or none.
current_rev(Server, Watch, Rev) ->
    case event(Server, Watch, Watch) of
        {_, {current, _}} -> Rev;
        {_, {chosen, _, Chosen, _, _}} -> current_rev(Server, Watch, Chosen);
        {_, {behind, _}} -> current_rev(Server, Watch, Rev);
        _ -> current_rev(Server, Watch, none)
    end.

%% Returns the next event of either watch. With two distinct watches, it returns changed if the server
%% has moved to another version.
event(Server, A, B) ->
    receive
        {paxos_kv, Watch, closed} when Watch =:= A; Watch =:= B -> exit(closed);
        {paxos_kv, Watch, Event} when Watch =:= A; Watch =:= B -> {Watch, Event};
        changed when A =/= B -> changed;
        {'DOWN', _, process, Server, _} -> exit(normal)
    end.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(latest, _, #state{version = Version, contiguous = Contiguous, key = Key, location = Location} = S) ->
    {reply, {Version, Contiguous, Key, Location}, S};
handle_call({learned, Known, Next}, _, S) -> {reply, ok, replace(Known, Next, S)};
handle_call({found, Known, Highest}, _, S) -> {reply, ok, replace(Known, Highest, S#state{contiguous = false})};
handle_call({added, Known, Next}, _, S) -> {reply, ok, replace(Known, Next, S#state{contiguous = true})};
handle_call({subscribe, Pid}, _, #state{subscribers = Subscribers} = S) ->
    notify([Pid], (S#state.version)#version.latest, S),
    case is_map_key(Pid, Subscribers) of
        true -> {reply, ok, S};
        false -> {reply, ok, S#state{subscribers = Subscribers#{Pid => erlang:monitor(process, Pid)}}}
    end;
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

%% Makes Next the latest version, unless another process has replaced Known already.
replace(#version{number = Number, rev = Rev} = Known, Next, #state{version = #version{number = Number, rev = Rev}} = S) when Next =/= Known ->
    notify(maps:keys(S#state.subscribers), Next#version.latest, S),
    S#state.follower ! changed,
    S#state{version = Next};
replace(_, _, S) -> S.

notify(Pids, {ok, Value}, #state{key = Key}) -> lists:foreach(fun(Pid) -> Pid ! {?MODULE, Key, Value} end, Pids);
notify(_, {error, not_found}, _) -> ok.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'DOWN', _, process, Pid, _}, S) ->
    {noreply, S#state{subscribers = maps:remove(Pid, S#state.subscribers)}};
handle_info(_, S) -> {noreply, S}.

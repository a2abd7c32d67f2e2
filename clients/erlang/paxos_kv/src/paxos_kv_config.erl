%% @doc A value that changes, such as a configuration, the same for all nodes.
%%
%% Each version is a key of its own, `{config, Key, Version}', that is never erased. The highest
%% version is the latest, and all nodes see the same versions in the same order. Programs in Go
%% share it by `kv.Config'.
%% ```
%% {ok, Limits} = paxos_kv_config:start_link(limits),
%% {ok, 100} = paxos_kv_config:set(Limits, 100),
%% {ok, 200} = paxos_kv_config:update(Limits, fun({ok, Users}) -> 2 * Users end),
%% {ok, 200} = paxos_kv_config:latest(Limits).
%% '''
%% Use it for what changes only now and then: old versions take memory as long as the cluster exists.
%%
%% If the store loses versions, because the cluster was restored from a backup or the bucket was
%% emptied, the process goes back to the latest version in the store, or to none.
-module(paxos_kv_config).

-behaviour(gen_server).

-export([start_link/1, start_link/2, start_link/3, child_spec/2, latest/1, set/2, update/2, subscribe/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% The pause before the store is asked again, if it gave no answer.
-define(RETRY_DELAY, 500).

%% How many missing versions are filled at most.
-define(MAX_GAPS, 10000).

%% The timeout of each request of a search that has no deadline, in milliseconds.
-define(REQUEST_TIMEOUT, 5000).

%% The defaults stand for no version.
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
    subscribers = [] :: [{pid(), reference()}]
}).

-type latest() :: {ok, paxos_kv:value()} | {error, not_found}.

%% @equiv start_link(Key, [])
-spec start_link(paxos_kv:key()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key) -> start_link(Key, []).

%% @doc Starts a process that knows the latest version, once it does. Options are bucket, at, and
%% timeout, for the start.
-spec start_link(paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key, Options) -> gen_server:start_link(?MODULE, {Key, Options}, []).

%% @doc The same with a name, as gen_server:start_link/4 takes it.
-spec start_link(gen_server:server_name(), paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Name, Key, Options) -> gen_server:start_link(Name, ?MODULE, {Key, Options}, []).

%% @doc A child for a supervisor, which is registered on its node by Name.
-spec child_spec(atom(), paxos_kv:key()) -> supervisor:child_spec().
child_spec(Name, Key) -> #{id => Name, start => {?MODULE, start_link, [{local, Name}, Key, []]}}.

%% @doc The latest version that this node knows. It asks no other node.
-spec latest(gen_server:server_ref()) -> latest().
latest(Config) ->
    {#version{latest = Latest}, _, _, _} = gen_server:call(Config, latest),
    Latest.

%% @doc Makes Value the next version.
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

%% @doc Calls Change with what latest/1 returns, and makes its result the next version. If another
%% update was faster, it calls Change again with that version, so no update is lost. After
%% indeterminate the update may have been made, once.
-spec update(gen_server:server_ref(), fun((latest()) -> Value)) -> {ok, Value} | {error, paxos_kv:reason()}.
update(Config, Change) ->
    {Known, Contiguous, Key, Location} = gen_server:call(Config, latest),
    case Contiguous andalso is_stored(Known, Key, Location) of
        true -> update(Config, Change, Known, Key, Location);
        false -> search_and_update(Config, Change, Known, Key, Location)
    end.

search_and_update(Config, Change, Known, Key, Location) ->
    case search(Config, Known, Key, Location) of
        {ok, Base} -> update(Config, Change, Base, Key, Location);
        {error, _} = Error -> Error
    end.

update(Config, Change, #version{number = Number, latest = Latest} = Known, Key, Location) ->
    case paxos_kv:put({config, Key, Number + 1}, Change(Latest), [created | Location]) of
        {ok, Value, Rev, Created} ->
            Next = #version{number = Number + 1, rev = Rev, latest = {ok, Value}},
            case {is_stored(Known, Key, Location), Created} of
                {true, true} ->
                    ok = gen_server:call(Config, {added, Known, Next}),
                    {ok, Value};
                {true, false} ->
                    ok = gen_server:call(Config, {learned, Known, Next}),
                    update(Config, Change, Next, Key, Location);
                %% The put has outlasted the cluster, and may have left a gap in the next one. If the
                %% search fails, the follower searches again.
                {false, true} ->
                    _ = search(Config, Known, Key, Location),
                    {ok, Value};
                {false, false} -> search_and_update(Config, Change, Known, Key, Location)
            end;
        {error, _} = Error -> Error
    end.

%% Whether the store is known to still have a version.
is_stored(#version{number = 0}, _, _) -> true;
is_stored(#version{number = Number, rev = Rev}, Key, Location) ->
    case paxos_kv:get({config, Key, Number}, [rev | Location]) of
        {ok, _, Rev} -> true;
        _ -> false
    end.

%% Fills the gaps, and returns the version to continue from. That stays Known if the versions after it
%% were all there, so that subscribers get each of them.
search(Config, Known, Key, Location) ->
    case find(Key, Location, none) of
        {ok, Highest, Gaps} ->
            case Gaps =:= 0 andalso is_stored(Known, Key, Location) of
                true -> {ok, Known};
                false ->
                    ok = gen_server:call(Config, {found, Known, Highest}, infinity),
                    {ok, Highest}
            end;
        {error, _} = Error -> Error
    end.

%% @doc Sends the calling process `{paxos_kv_config, Key, Value}', now if there is a value, and at
%% each change.
-spec subscribe(gen_server:server_ref()) -> ok.
subscribe(Config) -> gen_server:call(Config, {subscribe, self()}).

-spec init({paxos_kv:key(), paxos_kv:options()}) -> {ok, #state{}} | {stop, paxos_kv:reason()}.
init({Key, Options}) ->
    case paxos_kv_options:read(watch, Options) of
        {ok, #{timeout := Timeout} = Call} ->
            Location = paxos_kv_options:location(Call),
            case find(Key, Location, paxos_kv_retry:deadline(Timeout)) of
                {ok, Highest, _} ->
                    Self = self(),
                    Follower = spawn_link(fun() ->
                        _ = erlang:monitor(process, Self),
                        follow(Self)
                    end),
                    {ok, #state{key = Key, location = Location, version = Highest, follower = Follower}};
                {error, Reason} -> {stop, Reason}
            end;
        {error, Reason} -> {stop, Reason}
    end.

%% Returns the highest version in the store, and how many were missing below it.
find(Key, Location, Deadline) ->
    case list(Key, [{prefix, {config, Key}}], Location, Deadline) of
        {ok, Numbers} -> highest(lists:reverse(lists:usort(Numbers)), Key, Location, Deadline);
        {error, _} = Error -> Error
    end.

timeout(none) -> ?REQUEST_TIMEOUT;
timeout(Deadline) -> paxos_kv_retry:left(Deadline).

list(Key, Prefix, Location, Deadline) -> list(Key, Prefix, Location, Deadline, <<>>, []).

list(_, _, _, _, done, Numbers) -> {ok, Numbers};
list(Key, Prefix, Location, Deadline, Cursor, Numbers) ->
    case paxos_kv:keys_after(Cursor, [{timeout, timeout(Deadline)} | Prefix ++ Location]) of
        {ok, Keys, Next} ->
            list(Key, Prefix, Location, Deadline, Next, [N || {config, K, N} <- Keys, K =:= Key, is_integer(N), N > 0] ++ Numbers);
        %% Nodes of 9fe3901 have no prefixes.
        {error, {bad_request, _}} when Prefix =/= [] -> list(Key, [], Location, Deadline);
        {error, _} = Error -> Error
    end.

highest([], _, _, _) -> {ok, #version{}, 0};
highest([Number | Lower], Key, Location, Deadline) ->
    case paxos_kv:get({config, Key, Number}, [rev | Location], timeout(Deadline)) of
        {ok, Value, Rev} ->
            Gaps = Number - 1 - length(Lower),
            Missing = case Gaps =< ?MAX_GAPS of
                true -> lists:seq(Number - 1, 1, -1) -- Lower;
                false -> []
            end,
            case fill(Missing, Value, Key, Location, Deadline) of
                ok -> {ok, #version{number = Number, rev = Rev, latest = {ok, Value}}, Gaps};
                {error, _} = Error -> Error
            end;
        {error, not_found} -> highest(Lower, Key, Location, Deadline);
        {error, _} = Error -> Error
    end.

%% Gives the missing versions the value of the highest one. Running programs wait for the version
%% after their own, so they would never pass a gap. It fills from the top, so that they pass all gaps
%% at once.
fill([], _, _, _, _) -> ok;
fill([Number | Lower], Value, Key, Location, Deadline) ->
    case paxos_kv:put({config, Key, Number}, Value, Location, timeout(Deadline)) of
        {ok, _} -> fill(Lower, Value, Key, Location, Deadline);
        %% A filler does not change the value, whether it was chosen or not.
        {error, indeterminate} -> {error, timeout};
        {error, _} = Error -> Error
    end.

%% Waits for one version after the other. A server that is stopped does not end it by the link.
follow(Server) ->
    flush_changes(),
    {Known, _, Key, Location} = gen_server:call(Server, latest, infinity),
    case await_change(Server, Known, Key, Location) of
        {error, _} -> receive after ?RETRY_DELAY -> ok end;
        _ -> ok
    end,
    follow(Server).

flush_changes() -> receive changed -> flush_changes() after 0 -> ok end.

%% Watches the latest version and the next one, and returns when the former may be lost or the latter
%% is there.
await_change(Server, #version{number = 0} = Known, Key, Location) -> await_next(Server, none, Known, Key, Location);
await_change(Server, #version{number = Number, rev = Rev} = Known, Key, Location) ->
    with_watch({config, Key, Number}, Location, fun(Own) ->
        case current_rev(Server, Own, none) of
            Rev -> await_next(Server, Own, Known, Key, Location);
            _ ->
                case search(Server, Known, Key, Location) of
                    %% The node that was read and the node that is watched disagree.
                    {ok, Known} -> {error, stale};
                    Result -> Result
                end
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
    case paxos_kv:watch(Key, Location) of
        {ok, Watch} ->
            Result = Fun(Watch),
            ok = paxos_kv:unwatch(Watch),
            Result;
        {error, _} = Error -> Error
    end.

%% Reads a watch of one key up to current, and returns the rev of its entry, or none.
current_rev(Server, Watch, Rev) ->
    case event(Server, Watch, Watch) of
        {_, {current, _}} -> Rev;
        {_, {chosen, _, Chosen, _, _}} -> current_rev(Server, Watch, Chosen);
        {_, {behind, _}} -> current_rev(Server, Watch, Rev);
        _ -> current_rev(Server, Watch, none)
    end.

%% The next event of either watch, or, with two watches, changed if the server has gone to another version.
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
    case lists:keymember(Pid, 1, Subscribers) of
        true -> {reply, ok, S};
        false -> {reply, ok, S#state{subscribers = [{Pid, erlang:monitor(process, Pid)} | Subscribers]}}
    end;
handle_call(_, _, S) -> {reply, {error, bad_request}, S}.

%% Makes Next the latest version, unless another process has replaced Known already.
replace(#version{number = Number, rev = Rev} = Known, Next, #state{version = #version{number = Number, rev = Rev}} = S) when Next =/= Known ->
    notify([Pid || {Pid, _} <- S#state.subscribers], Next#version.latest, S),
    S#state.follower ! changed,
    S#state{version = Next};
replace(_, _, S) -> S.

notify(Pids, {ok, Value}, #state{key = Key}) -> lists:foreach(fun(Pid) -> Pid ! {?MODULE, Key, Value} end, Pids);
notify(_, {error, not_found}, _) -> ok.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) -> {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'DOWN', Ref, process, _, _}, S) ->
    {noreply, S#state{subscribers = lists:keydelete(Ref, 2, S#state.subscribers)}};
handle_info(_, S) -> {noreply, S}.

%% @doc Deprecated: a replicated value whose versions use memory for the lifetime of the cluster.
%% Use a mutable key with paxos_kv:update/2 and paxos_kv:watch/1 instead;
%% docs/operating/upgrading.md has the migration.
%%
%% Each version is a permanent key, `{config, Key, Version}'. The highest version is the latest, and
%% all nodes see the same versions in the same order. Go programs share the value through
%% `kv.Config'. If the store loses versions, because the cluster was restored from a backup or the
%% bucket was emptied, the process reverts to the latest version in the store, or to none.
-module(paxos_kv_config).

-behaviour(gen_server).
-dialyzer({no_return, start_follower/0}). % the follower runs until it is killed
-deprecated([{'_', '_', "use paxos_kv:update/2 and paxos_kv:watch/1"}]).

-export([start_link/1,
         start_link/2,
         start_link/3,
         child_spec/2,
         latest/1,
         set/2,
         update/2,
         subscribe/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

%% The delay before the follower retries after an error, in milliseconds.
-define(RETRY_DELAY, 500).

%% One version of the value under a key. The defaults mean that there is no version yet.
-record(version, {
    key :: paxos_kv:key(),
    location :: [paxos_kv:option()],
    id = none :: {Number :: pos_integer(), paxos_kv:rev()} | none,
    latest = {error, not_found} :: latest(),
    %% Whether an update has had the store fill the gaps. Until then a restore may have put versions
    %% beyond a gap.
    contiguous = false :: boolean()
}).

-record(state, {
    version :: #version{},
    follower :: paxos_kv_reload:worker(),
    subscribers = #{} :: #{pid() => reference()}
}).

-type latest() :: {ok, paxos_kv:value()} | {error, not_found}.

%% @equiv start_link(Key, [])
-spec start_link(paxos_kv:key()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key) ->
    start_link(Key, []).

%% @doc Starts a process that caches the latest version, and returns once it has read that version.
%% The options are bucket, at, and timeout. The store scans the keys of the bucket in steps, so the
%% timeout limits each request of the start rather than their sum.
-spec start_link(paxos_kv:key(), paxos_kv:options()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Key, Options) ->
    gen_server:start_link(?MODULE, {Key, Options}, []).

%% @doc Like start_link/2, and registers the process as gen_server:start_link/4 does.
-spec start_link(gen_server:server_name(), paxos_kv:key(), paxos_kv:options()) ->
    {ok, pid()} | {error, term()} | ignore.
start_link(Name, Key, Options) ->
    gen_server:start_link(Name, ?MODULE, {Key, Options}, []).

%% @doc Returns a child spec for a process that is registered locally as Name.
-spec child_spec(atom(), paxos_kv:key()) -> supervisor:child_spec().
child_spec(Name, Key) ->
    #{id => Name, start => {?MODULE, start_link, [{local, Name}, Key, []]}}.

%% @doc Returns the latest version cached on this node, without contacting another node.
-spec latest(gen_server:server_ref()) -> latest().
latest(Config) ->
    (gen_server:call(Config, version))#version.latest.

%% @doc Stores Value as the next version.
-spec set(gen_server:server_ref(), Value) -> {ok, Value} | {error, paxos_kv:reason()}.
set(Config, Value) ->
    paxos_kv_retry:until_decided(fun() -> update(Config, fun(_) -> Value end) end).

%% @doc Calls Change with the result of latest/1, and stores its result as the next version. If a
%% concurrent update wins, Change is called again with that version, so no update is lost. After
%% indeterminate, the update has been applied at most once.
-spec update(gen_server:server_ref(), fun((latest()) -> Value)) ->
    {ok, Value} | {error, paxos_kv:reason()}.
update(Config, Change) ->
    #version{key = Key, location = Location, contiguous = Contiguous} = Known =
        gen_server:call(Config, version),
    case advance(Config, Known#version{contiguous = true}, [search || not Contiguous]) of
        #version{id = Id, latest = Latest} = Base ->
            case paxos_kv:put({config, Key, number(Id) + 1}, Change(Latest),
                              [created | Location]) of
                {ok, Value, _, true} ->
                    _ = advance(Config, Base, []),
                    {ok, Value};
                {ok, _, _, false} ->
                    update(Config, Change);
                Error ->
                    Error
            end;
        Error ->
            Error
    end.

number(none) ->
    0;
number({Number, _}) ->
    Number.

%% Gives the server the version that follows Known.
advance(Config, Known, Options) ->
    case next(Known, Options, 5000) of
        #version{} = Next ->
            gen_server:call(Config, {replace, Known, Next}, infinity);
        Error ->
            Error
    end.

%% Requests the successor of Known, or the highest version if the store has lost Known or has filled
%% gaps.
next(#version{key = Key, location = Location, id = Id} = Known, Options, Timeout) ->
    Send = fun(To, Request, Ms) ->
               paxos_kv_compat:fall_back(paxos_kv_call:request(To, Request, Ms), To, Request)
           end,
    Run = fun(Call) ->
              paxos_kv_retry:run(query, {config, Key, Id, Options}, Call#{send => Send})
          end,
    case paxos_kv_options:with(watch, [{timeout, Timeout} | Location], Run) of
        {ok, unchanged} ->
            Known;
        {ok, none} ->
            Known#version{id = none, latest = {error, not_found}};
        {ok, Next, Value} ->
            Known#version{id = Next, latest = {ok, Value}};
        {more, Cursor} ->
            next(Known, lists:keystore(page, 1, Options, {page, Cursor}), Timeout);
        Error ->
            Error
    end.

%% @doc Subscribes the calling process. It receives `{paxos_kv_config, Key, Value}' for the current
%% value, if there is one, and on each change.
-spec subscribe(gen_server:server_ref()) -> ok.
subscribe(Config) ->
    gen_server:call(Config, {subscribe, self()}).

-spec init({paxos_kv:key(), paxos_kv:options()}) -> {ok, #state{}} | {stop, paxos_kv:reason()}.
init({Key, Options}) ->
    Load =
        fun(#{timeout := Timeout} = Call) ->
            next(#version{key = Key, location = paxos_kv_options:location(Call)}, [latest], Timeout)
        end,
    case paxos_kv_options:with(watch, Options, Load) of
        #version{} = Latest ->
            {ok, #state{version = Latest, follower = start_follower()}};
        {error, Reason} ->
            {stop, Reason}
    end.

start_follower() ->
    Config = self(),
    paxos_kv_reload:start_worker(fun() -> follow(Config) end).

%% Runs the follower, which waits for each next version. It exits when it cannot call the server.
-spec follow(pid()) -> no_return().
follow(Config) ->
    case advance(Config, gen_server:call(Config, version, infinity), [wait]) of
        #version{} ->
            follow(Config);
        {error, _} ->
            receive
            after ?RETRY_DELAY ->
                follow(Config)
            end
    end.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(version, _, S) ->
    {reply, S#state.version, S};
handle_call({replace, #version{id = Id}, #version{id = NextId} = Next},
            _,
            #state{version = #version{id = Id} = Known} = S) ->
    notify([Pid || NextId =/= Id, Pid <- maps:keys(S#state.subscribers)], Next),
    Reverts = NextId =/= Id andalso number(NextId) =< number(Id),
    Contiguous = not Reverts andalso (Known#version.contiguous orelse Next#version.contiguous),
    {reply, Next, S#state{version = Next#version{contiguous = Contiguous}}};
handle_call({replace, _, Next}, _, S) ->
    {reply, Next, S}; % another process has replaced the version already
handle_call({subscribe, Pid}, _, #state{subscribers = Subscribers} = S) ->
    notify([Pid], S#state.version),
    case is_map_key(Pid, Subscribers) of
        true ->
            {reply, ok, S};
        false ->
            {reply, ok, S#state{subscribers = Subscribers#{Pid => erlang:monitor(process, Pid)}}}
    end;
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

notify(Pids, #version{key = Key, latest = {ok, Value}}) ->
    lists:foreach(fun(Pid) -> Pid ! {?MODULE, Key, Value} end, Pids);
notify(_, _) ->
    ok.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_info({'DOWN', Ref, process, _, killed}, #state{follower = {_, Ref}} = S) ->
    {noreply, S#state{follower = start_follower()}};
handle_info({'DOWN', Ref, process, _, Reason}, #state{follower = {_, Ref}} = S) ->
    {stop, Reason, S};
handle_info({'DOWN', _, process, Pid, _}, S) ->
    {noreply, S#state{subscribers = maps:remove(Pid, S#state.subscribers)}};
handle_info(_, S) ->
    {noreply, S}.

-spec terminate(term(), #state{}) -> term().
terminate(_, #state{follower = {Follower, _}}) ->
    paxos_kv_sup:stop(Follower, kill, infinity).

%% @doc Runs one gen_server per id in the cluster, with state that survives its node.
%%
%% An entity is a plain gen_server module, whose `init/1' receives the id:
%% ```
%% init(_Id) ->
%%     {ok, paxos_kv_entity:load(0)}.
%%
%% handle_call(visit, _From, Visits) ->
%%     ok = paxos_kv_entity:save(Visits + 1),
%%     {reply, Visits + 1, Visits + 1}.
%% '''
%% Add `paxos_kv_entity:child_spec(accounts, account, #{})', the host of the kind `accounts', to a
%% supervisor on every node. Then `paxos_kv_entity:call(accounts, <<"alice">>, visit)' works on any
%% of them. An entity starts on its first request. The entities spread evenly over the hosts, and
%% move when a host joins, stops or fails. Go programs can host and call the same kind.
%%
%% == Guarantees ==
%%
%% A stale instance can never overwrite the state of its successor, and a request is delivered at
%% most once. Two instances of an entity can overlap briefly, for example when a suspended machine
%% resumes, so a reply without a save can be stale. Pass token/0 to other resources.
%%
%% A host that is partitioned from the store stops its instances and their supervision trees within
%% 500 ms, and unsaved state is lost. docs/entities.md has the lifecycle and the limits.
%%
%% == Stopping ==
%%
%% An instance that moves or is idle first handles its casts, and replies to the calls that it has
%% begun. Its `terminate/2' then runs with the reason `shutdown', even if it does not trap exits,
%% and may save. A host that its supervisor stops moves all its entities in this way, within the
%% option `shutdown'. Other moves have no deadline. The kind stays callable from that node.
%%
%% The pid in the `From' of `handle_call/3' is that of a local process, not of the caller.
-module(paxos_kv_entity).

-compile({no_auto_import, [erase/0]}).

-export([child_spec/3,
         start_link/3]).

-export([call/3,
         call/4,
         cast/3,
         cast/4,
         start/2,
         start/3,
         hosts/1]).

-export([load/1,
         save/1,
         erase/0,
         token/0]).

-export_type([id/0,
              options/0,
              reason/0]).

%% At most 1,024 bytes.
-type id() :: binary().

-type options() :: [{idle | remember | alarms | version | shutdown, term()}] | #{
    %% Stops an instance that has had no request for this many milliseconds (default infinity).
    idle => timeout(),
    %% Restarts an entity without a request, until it exits with the reason normal or is idle.
    remember => boolean(),
    %% The entities handle the call {paxos_kv, alarm}: see save/2 (default false).
    alarms => boolean(),
    %% A host does not start an entity whose state was saved with a higher version (default 0).
    version => non_neg_integer(),
    %% The milliseconds for a stopping host to move all its entities (default 10,000).
    shutdown => pos_integer()
}.

%% Only after indeterminate may an instance have received the request.
-type reason() ::
    %% The instance or its host exited, a save failed, or the time ran out.
    indeterminate |
    %% No host accepted the request in time.
    unavailable |
    %% Too many requests are waiting.
    busy |
    %% The last start failed, or init/1 returned ignore.
    {start_failed, binary()} | ignore |
    %% The id or the request is too large.
    too_large |
    %% This node has started no host of the kind, or it has stopped and no node has one.
    not_started.

%% The default timeout of a request, in milliseconds.
-define(TIMEOUT, 5000).
%% The default of the option shutdown, in milliseconds.
-define(SHUTDOWN, 10000).
%% The longest time that a timer accepts on every platform, in milliseconds.
-define(MAX_TIME, 16#ffffffff).
%% The highest version that a Go host can read.
-define(MAX_VERSION, 16#ffffffffffffffff).

%% @doc Returns the child spec of this node's host of the kind Name. The host is registered locally
%% as Name. If Module is `undefined', it runs no entities and only routes requests. Give all hosts
%% of a kind the same options. An invalid option raises `{bad_option, Option}'.
-spec child_spec(Name :: atom(), module() | undefined, options()) -> supervisor:child_spec().
child_spec(Name, Module, Options) when is_atom(Name), is_atom(Module) ->
    #{id => {?MODULE, Name},
      start => {?MODULE, start_link, [Name, Module, with_defaults(Options)]},
      type => supervisor,
      modules => [paxos_kv_entity_sup]}.

%% @doc Starts the host that child_spec/3 describes. It does not wait for the store.
-spec start_link(Name :: atom(), module() | undefined, options()) -> supervisor:startlink_ret().
start_link(Name, Module, Options) when is_atom(Name), is_atom(Module) ->
    paxos_kv_entity_sup:start_link((with_defaults(Options))#{name => Name, module => Module}).

with_defaults(Options) when is_map(Options) ->
    with_defaults(maps:to_list(Options));
with_defaults(Options) ->
    Defaults = #{idle => infinity, remember => false, alarms => false, version => 0,
                 shutdown => ?SHUTDOWN},
    maps:merge(Defaults, maps:from_list(lists:map(fun check_option/1, Options))).

check_option({idle, infinity} = Option) ->
    Option;
check_option({Name, Ms} = Option)
  when Name =:= idle orelse Name =:= shutdown, is_integer(Ms), Ms > 0, Ms =< ?MAX_TIME ->
    Option;
check_option({Name, Flag} = Option)
  when Name =:= remember orelse Name =:= alarms, is_boolean(Flag) ->
    Option;
check_option({version, N} = Option) when is_integer(N), N >= 0, N =< ?MAX_VERSION ->
    Option;
check_option(Option) ->
    error({bad_option, Option}).

%% @equiv call(Name, Id, Request, 5000)
-spec call(atom(), id(), term()) -> {ok, term()} | {error, reason()}.
call(Name, Id, Request) ->
    call(Name, Id, Request, ?TIMEOUT).

%% @doc Sends a gen_server call to an entity, and starts the entity if necessary. The call waits
%% while the entity moves. After `indeterminate' one instance may have handled the request, and
%% after any other error none has.
-spec call(atom(), id(), term(), timeout()) -> {ok, term()} | {error, reason()}.
call(Name, Id, Request, Timeout) when is_binary(Id) ->
    paxos_kv_entity_route:request(Name, call, Id, Request, Timeout).

%% @equiv cast(Name, Id, Message, 5000)
-spec cast(atom(), id(), term()) -> ok | {error, reason()}.
cast(Name, Id, Message) ->
    cast(Name, Id, Message, ?TIMEOUT).

%% @doc Like call/4, but sends a gen_server cast. It returns when the entity's host has queued the
%% message. The instance or its successor handles the casts of one process once and in order, unless
%% that host fails or its drain runs out of time.
-spec cast(atom(), id(), term(), timeout()) -> ok | {error, reason()}.
cast(Name, Id, Message, Timeout) when is_binary(Id) ->
    case paxos_kv_entity_route:request(Name, cast, Id, Message, Timeout) of
        {ok, _} ->
            ok;
        Error ->
            Error
    end.

%% @equiv start(Name, Id, 5000)
-spec start(atom(), id()) -> {ok, pid()} | {error, reason()}.
start(Name, Id) ->
    start(Name, Id, ?TIMEOUT).

%% @doc Starts an entity unless it is running, and returns its current instance.
-spec start(atom(), id(), timeout()) -> {ok, pid()} | {error, reason()}.
start(Name, Id, Timeout) when is_binary(Id) ->
    paxos_kv_entity_route:request(Name, start, Id, [], Timeout).

%% @doc Returns the nodes that accept entities of the kind, as far as this node knows.
-spec hosts(atom()) -> [node()].
hosts(Name) ->
    paxos_kv_entity_table:nodes(Name).

%% @doc Returns the state that the calling entity saved last, or Default if there is none. It needs
%% no request to the store.
%%
%% This function, save/1, erase/0 and token/0 also work in the child of a singleton. In any other
%% process they raise `not_an_entity'.
-spec load(Default :: term()) -> term().
load(Default) ->
    case paxos_kv_entity_instance:load() of
        {ok, State} ->
            State;
        none ->
            Default
    end.

%% @doc Replaces the state of the calling entity, with one swap. It also works in `init/1' and
%% `terminate/2'. If the save fails, the instance is killed before it can reply, because its memory
%% may differ from the store. The host logs the cause.
-spec save(State :: term()) -> ok.
save(State) ->
    paxos_kv_entity_instance:save({ok, State}).

%% @doc Like save/1, but removes the state. The entity's key is erased when the instance stops.
-spec erase() -> ok.
erase() ->
    paxos_kv_entity_instance:save(none).

%% @doc Returns the fencing token of the calling instance, which is higher than that of every
%% earlier instance of the entity. It is the counter of a rev, as in Go.
-spec token() -> pos_integer().
token() ->
    paxos_kv_entity_instance:token().

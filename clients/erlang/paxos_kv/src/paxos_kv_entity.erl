%% @doc Runs one process per id in the cluster, with state that survives its node.
%%
%% An entity is a plain gen_server or gen_statem module, whose `init/1' receives the id:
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
%% == Alarms ==
%%
%% With the option `alarms', each entity has one durable alarm, which save/2 sets. It arrives as a
%% call, at least once and never early, and starts the entity if necessary:
%% ```
%% handle_call({paxos_kv, alarm}, _From, _Visits) ->
%%     ok = paxos_kv_entity:save(0),
%%     {reply, ok, 0}.
%% '''
%% The reply `ok' ends the alarm, unless the callback has set another. After any other reply or a
%% crash, the alarm repeats with a backoff.
%%
%% == Keyed calls and messages ==
%%
%% With the option `repeatable', a kind accepts keyed calls and durable messages, which take effect
%% once through crashes: see call/4 and message/4. Both arrive as calls, and commit with the first
%% save of their callback. The callback may run again until then.
%% ```
%% handle_call({transfer, To, Amount}, _From, Balance) ->
%%     {_Ticket, Deposit} = paxos_kv_entity:message(accounts, To, {deposit, Amount}),
%%     ok = paxos_kv_entity:save(Balance - Amount, #{reply => ok, post => [Deposit]}),
%%     {reply, ok, Balance - Amount}.
%% '''
%% A reply without a save commits with the stored state. A callback that neither replies nor saves
%% kills its instance.
%%
%% == Versions ==
%%
%% When the shape of the state changes, raise the option `version', and give the option `migrations'
%% a function for the previous version. load/1 then returns the state in its new shape:
%% ```
%% #{version => 1, migrations => #{0 => fun account:from_version_0/1}}
%% '''
%%
%% == Other processes ==
%%
%% Instead of a module, pass a start function such as `{room, start_link, []}', which gets the id as
%% its last argument. It may start any OTP child, and that child is stopped as by a supervisor.
%% `{via, paxos_kv_entity, {Name, Id}}' is the name of an entity's process: see whereis_name/1.
%%
%% == Guarantees ==
%%
%% A stale instance can never overwrite the state of its successor, and a plain request is delivered
%% at most once. Every reply is linearizable: one without a save leaves only after a quorum has
%% confirmed that the instance has no successor. Two instances of an entity can still overlap
%% briefly, for example when a suspended machine resumes, so pass token/0 to other resources.
%%
%% A host that is partitioned from the store stops its instances and their supervision trees within
%% 500 ms, and unsaved state is lost. docs/reference/entities.md has the guarantees and the limits.
%%
%% == Stopping ==
%%
%% An instance that moves or is idle serves until it has no callback, cast or unanswered call in
%% progress. Its `terminate/2' then runs with the reason `shutdown', even if it does not trap exits,
%% and may save. A host that its supervisor stops moves all its entities within the option
%% `shutdown', and hands the casts that are left to their next hosts. Other moves have no deadline.
%% The kind stays callable from that node.
%%
%% The pid in the `From' of `handle_call/3' is that of a local process, not of the caller.
-module(paxos_kv_entity).

-compile({no_auto_import, [erase/0, erase/1, now/0]}).

-export([child_spec/3,
         start_link/3]).

-export([call/3,
         call/4,
         cast/3,
         cast/4,
         start/2,
         start/3,
         delete/2,
         delete/3,
         list/1,
         fold/3,
         hosts/1]).

-export([whereis_name/1,
         send/2,
         register_name/2,
         unregister_name/1]).

-export([load/1,
         save/1,
         save/2,
         erase/0,
         erase/1,
         message/3,
         message/4,
         reject/1,
         alarm/0,
         now/0,
         token/0]).

-export_type([id/0,
              child/0,
              time/0,
              options/0,
              request_options/0,
              once/0,
              ticket/0,
              tickets/0,
              message/0,
              message_options/0,
              save_options/0,
              reason/0,
              cause/0,
              error/0]).

%% At most 1,024 bytes.
-type id() :: binary().

%% A start function or a child spec, to whose arguments the id is appended, or a function that
%% returns the child spec for an id. The `id' and `restart' of a spec have no effect. An anonymous
%% function becomes invalid when its module is reloaded twice, so prefer `fun room:child_spec/1'.
-type child() ::
    {module(), atom(), [term()]} |
    #{start := {module(), atom(), [term()]}, atom() => term()} |
    fun((id()) -> supervisor:child_spec()).

%% Unix time in milliseconds.
-type time() :: integer().

-type option_name() ::
    idle | remember | alarms | repeatable | version | migrations | shutdown | deadline | mailbox |
    interruptible.
-type options() :: [{option_name(), term()}] | #{
    %% Stops an instance that has had no request for this many milliseconds (default infinity).
    idle => timeout(),
    %% Restarts an entity without a request, until it exits with the reason normal or is idle.
    remember => boolean(),
    %% The entities handle the call {paxos_kv, alarm}: see save/2 (default false).
    alarms => boolean(),
    %% The entities accept keyed calls and messages, whose callbacks may run again (default false).
    repeatable => boolean(),
    %% A host does not start an entity whose state was saved with a higher version (default 0).
    version => non_neg_integer(),
    %% For earlier versions, a function from such a state to that of the next version. They run
    %% before init/1 in each start, until the entity saves. A version without one keeps the state.
    %% An anonymous function becomes invalid when its module is reloaded twice.
    migrations => #{From :: non_neg_integer() => fun((State :: term()) -> term())},
    %% The milliseconds for a stopping host to move all its entities (default 10,000).
    shutdown => pos_integer(),
    %% Kills an instance whose callback for a cast, an alarm or a message has run for this many
    %% milliseconds, which counts as a crash (default infinity).
    deadline => timeout(),
    %% The queued requests that are in the mailbox of an instance. next: each enters it when the
    %% callback of the previous one has returned. all: they enter it at once. selective: as with
    %% all, and callbacks may take them with a receive, so an exit signal loses them
    %% (default next).
    mailbox => next | all | selective,
    %% An idle stop or a move does not wait until the mailbox is empty, so it also ends an endless
    %% chain of messages to self(). The messages that are left are lost (default false).
    interruptible => boolean()
}.

-type request_options() :: [{timeout | cause | once | stale | force, term()}] | #{
    %% Only for a call (default false).
    once => once(),
    %% Only for a call without a key (default false): see call/4.
    stale => boolean(),
    %% Only for a delete (default false): see delete/3.
    force => boolean(),
    %% In milliseconds (default 5,000, and 15,000 for a keyed call).
    timeout => timeout(),
    %% Returns {error, {Reason, Cause}} if the cause of an error is known (default false).
    cause => boolean()
}.

%% The key of a call, of 1 to 256 bytes. With true, it is generated and lasts for the timeout, or at
%% most an hour. Pass the same time in each repetition. With a retention of at most 366 days, a
%% repetition is safe if its timeout ends within that many milliseconds of the start of the first
%% call.
-type once() :: boolean() | {Key :: binary(), Until :: time() | {retention, pos_integer()}}.

%% The name of a message, which a state can hold.
-type ticket() :: binary().
%% nil, undefined and the empty binary are ignored.
-type tickets() :: ticket() | nil | undefined | [ticket() | nil | undefined].

-type message() :: paxos_kv_entity_posts:message().

-type message_options() :: [{at | follows, term()}] | #{
    %% The message does not arrive before this time, which precedes the year 10000.
    at => time(),
    %% It waits until these, at most 16, have been handled, rejected, canceled or dropped.
    follows => tickets()
}.

-type save_options() :: [{alarm | reply | post | cancel, term()}] | #{
    alarm => time() | cancel,
    %% The result of a keyed call, whatever its callback replies. Other callbacks ignore it.
    reply => term(),
    post => [message()],
    %% Messages to the calling entity. One that has ended is ignored.
    cancel => tickets()
}.

%% Only after indeterminate, expired or full may an instance have received the request.
-type reason() ::
    %% The instance or its host exited, the instance was stale, a save failed, or the time ran out.
    indeterminate |
    %% The time of the call's key has passed, so the outcome of earlier attempts is unknown.
    expired |
    %% The entity's host does not accept keyed calls: set its option repeatable.
    not_repeatable |
    %% The key of the call has the receipt of another request.
    key_reused |
    %% The cluster has no room for the state. The request has not changed the saved state.
    full |
    %% No host accepted the request in time.
    unavailable |
    %% The entity is overloaded, too many requests are waiting, or the VM is near its process limit.
    busy |
    %% The last start failed, or init/1 returned ignore.
    {start_failed, binary()} | ignore |
    %% The id or the request is too large, or the state is too large for a keyed call.
    too_large |
    %% The entity's host does not support the request: release 0.4 has no delete.
    bad_request |
    %% The cast does not fit its Go handler, for the reason in the text.
    {bad_request, binary()} |
    %% The entity's host has no handler for the cast.
    unknown_request |
    %% This node has started no host of the kind, or it has stopped and no node has one.
    not_started.

-type cause() ::
    %% For unavailable, busy and indeterminate: a callback of the entity has run for 1 s or more.
    {long_callback, Method :: binary(), AgeMs :: non_neg_integer()} |
    %% For not_started: the source text of the child that this node has to add to a supervisor.
    {missing_child, binary()}.

%% Only a request with the option cause returns a cause.
-type error() :: {error, reason() | {reason(), cause()}}.

%% The default of the option shutdown, in milliseconds.
-define(SHUTDOWN, 10000).
%% The longest time that a timer accepts on every platform, in milliseconds.
-define(MAX_TIME, 16#ffffffff).
%% The highest version that a Go host can read.
-define(MAX_VERSION, 16#ffffffffffffffff).

%% @doc Returns the child spec of this node's host of the kind Name. The host is registered locally
%% as Name. If Module is `undefined', it runs no entities and only routes requests. Give all hosts
%% of a kind the same options. An invalid option raises `{bad_option, Option}' or
%% `{bad_option, Option, Text}', and an invalid child raises `{bad_child, Reason}'.
-spec child_spec(Name :: atom(), module() | child() | undefined, options()) ->
    supervisor:child_spec().
child_spec(Name, Module, Options) when is_atom(Name) ->
    _ = check_child(Module),
    #{id => {?MODULE, Name},
      start => {?MODULE, start_link, [Name, Module, with_defaults(Options)]},
      type => supervisor,
      modules => [paxos_kv_entity_sup]}.

%% @doc Starts the host that child_spec/3 describes. It does not wait for the store.
-spec start_link(Name :: atom(), module() | child() | undefined, options()) ->
    supervisor:startlink_ret().
start_link(Name, Module, Options) when is_atom(Name) ->
    Kind = (with_defaults(Options))#{name => Name, module => Module, row => check_child(Module)},
    paxos_kv_entity_sup:start_link(Kind).

%% Returns the type and the modules of the instances, for supervisor:which_children/1.
check_child(Module) when is_atom(Module) ->
    {worker, [Module]};
check_child(Fun) when is_function(Fun, 1) ->
    {module, Module} = erlang:fun_info(Fun, module),
    {worker, [Module]};
check_child(#{} = Spec) ->
    case supervisor:check_childspecs([Spec#{id => entity}]) of
        ok ->
            #{start := {Module, _, _}} = Spec,
            {maps:get(type, Spec, worker), maps:get(modules, Spec, [Module])};
        {error, Reason} ->
            error({bad_child, Reason})
    end;
check_child(Start) ->
    check_child(#{start => Start}).

with_defaults(Options) when is_map(Options) ->
    with_defaults(maps:to_list(Options));
with_defaults(Options) ->
    Defaults = #{idle => infinity, remember => false, alarms => false, repeatable => false,
                 version => 0, migrations => #{}, shutdown => ?SHUTDOWN, deadline => infinity,
                 mailbox => next, interruptible => false},
    All = maps:merge(Defaults, maps:from_list(lists:map(fun check_option/1, Options))),
    ok = paxos_kv_entity_migration:check(maps:get(migrations, All), maps:get(version, All)),
    All.

check_option({Name, infinity} = Option) when Name =:= idle; Name =:= deadline ->
    Option;
check_option({Name, Ms} = Option)
  when Name =:= idle orelse Name =:= shutdown orelse Name =:= deadline,
       is_integer(Ms), Ms > 0, Ms =< ?MAX_TIME ->
    Option;
check_option({Name, Flag} = Option)
  when Name =:= remember orelse Name =:= alarms orelse Name =:= repeatable orelse
       Name =:= interruptible,
       is_boolean(Flag) ->
    Option;
check_option({version, N} = Option) when is_integer(N), N >= 0, N =< ?MAX_VERSION ->
    Option;
%% Its check needs the version.
check_option({migrations, _} = Option) ->
    Option;
check_option({mailbox, Which} = Option) when Which =:= next; Which =:= all; Which =:= selective ->
    Option;
check_option(Option) ->
    error({bad_option, Option}).

%% @equiv call(Name, Id, Request, 5000)
-spec call(atom(), id(), term()) -> {ok, term()} | {error, reason()}.
call(Name, Id, Request) ->
    call(Name, Id, Request, []).

%% @doc Sends a gen_server call to an entity, and starts the entity if necessary. The call waits
%% while the entity moves. After `indeterminate' one instance may have handled the request, and
%% after any other error none has. An invalid option raises `{bad_option, Option}' or
%% `{bad_option, Option, Text}'.
%%
%% A reply without a save waits for a read of the store, which all waiting replies of the host
%% share. With `stale => true' it does not, and may come from an instance that has been replaced.
%% Use that option only for reads.
%%
%% With the option `once' it is a keyed call, which is repeated through crashes. A repetition with
%% the same key has no second effect, and returns the saved reply. A call with the same key and
%% another request returns `key_reused'. After `expired' the outcome is unknown too.
-spec call(atom(), id(), term(), timeout() | request_options()) -> {ok, term()} | error().
call(Name, Id, Request, TimeoutOrOptions) when is_binary(Id) ->
    paxos_kv_entity_caller:request(Name, call, Id, Request, TimeoutOrOptions).

%% @equiv cast(Name, Id, Message, 5000)
-spec cast(atom(), id(), term()) -> ok | {error, reason()}.
cast(Name, Id, Message) ->
    cast(Name, Id, Message, []).

%% @doc Like call/4, but sends a gen_server cast. It returns when the entity's host has queued the
%% message. The instance or its successor handles the casts of one process once and in order, unless
%% that host crashes or loses the quorum. A clean stop stores them. It slows a fast sender down
%% while the entity's queue is almost full, or would take over half of the option `shutdown'.
-spec cast(atom(), id(), term(), timeout() | request_options()) -> ok | error().
cast(Name, Id, Message, TimeoutOrOptions) when is_binary(Id) ->
    paxos_kv_entity_caller:command(Name, cast, Id, Message, TimeoutOrOptions).

%% @equiv start(Name, Id, 5000)
-spec start(atom(), id()) -> {ok, pid()} | {error, reason()}.
start(Name, Id) ->
    start(Name, Id, []).

%% @doc Starts an entity unless it is running, and returns its instance, once a quorum has confirmed
%% that it has no successor.
-spec start(atom(), id(), timeout() | request_options()) -> {ok, pid()} | error().
start(Name, Id, TimeoutOrOptions) when is_binary(Id) ->
    paxos_kv_entity_caller:request(Name, start, Id, [], TimeoutOrOptions).

%% @equiv delete(Name, Id, 5000)
-spec delete(atom(), id()) -> ok | {error, reason()}.
delete(Name, Id) ->
    delete(Name, Id, []).

%% @doc Stops an entity after its acknowledged casts, and deletes its state, its alarm and its
%% timers. A later request starts it without state. It also succeeds for an unknown id, and if
%% `init/1' fails. After `indeterminate' the delete may still take effect. An entity deletes itself
%% with erase/0.
%%
%% In the last 2 s of its timeout, it kills an instance whose current callback has run for the time
%% of the option `shutdown'. If an acknowledged cast is running or queued, it does so only with
%% `force => true', or if the kind has a `deadline'. Those casts are then dropped.
-spec delete(atom(), id(), timeout() | request_options()) -> ok | error().
delete(Name, Id, TimeoutOrOptions) when is_binary(Id) ->
    paxos_kv_entity_caller:command(Name, delete, Id, [], TimeoutOrOptions).

%% @doc Returns the sorted ids of the entities that have state, whether or not they are running. It
%% reads all records of the kind, needs no host, and is not a snapshot.
-spec list(atom()) -> {ok, [id()]} | {error, paxos_kv:reason()}.
list(Name) ->
    case fold(Name, fun(Id, Ids) -> [Id | Ids] end, []) of
        {ok, Ids} ->
            {ok, lists:sort(Ids)};
        Error ->
            Error
    end.

%% @doc Like list/1, but folds over the ids in no particular order, one page at a time.
-spec fold(atom(), fun((id(), Acc) -> Acc), Acc) -> {ok, Acc} | {error, paxos_kv:reason()}.
fold(Name, Fun, Acc) when is_atom(Name) ->
    paxos_kv_entity_record:fold_ids(Name, Fun, Acc).

%% @doc Returns the nodes that accept entities of the kind, as far as this node knows.
-spec hosts(atom()) -> [node()].
hosts(Name) ->
    paxos_kv_entity_table:nodes(Name).

%% @doc Starts an entity unless it is running, and returns its process. It returns `undefined' if
%% the start returns `ignore', and exits with `{paxos_kv, Reason}' after any other error of start/2.
%%
%% Messages to that process bypass the entity's queue. They are not refused in an overload, and are
%% lost if the instance crashes first, or is already stopping. Prefer call/4 where it applies.
-spec whereis_name({Name :: atom(), id()}) -> pid() | undefined.
whereis_name({Name, Id}) ->
    %% During the start, a request by the entity or its start function would wait for itself.
    case paxos_kv_entity_instance:role(Name, Id) of
        instance ->
            self();
        parent ->
            undefined;
        other ->
            started_pid(start(Name, Id))
    end.

started_pid({ok, Pid}) ->
    Pid;
started_pid({error, ignore}) ->
    undefined;
started_pid({error, Reason}) ->
    exit({paxos_kv, Reason}).

%% @doc Sends a message to the process that whereis_name/1 returns, and returns its pid.
-spec send({Name :: atom(), id()}, term()) -> pid().
send(Entity, Message) ->
    paxos_kv_names:deliver(whereis_name(Entity), Entity, Message).

%% @doc Lets an entity's start function pass the entity's own via name, which it has in any case.
%% It returns `no' in any other process.
-spec register_name({Name :: atom(), id()}, pid()) -> yes | no.
register_name({Name, Id}, Pid) ->
    case Pid =:= self() andalso paxos_kv_entity_instance:is_instance(Name, Id) of
        true ->
            yes;
        false ->
            no
    end.

%% @doc Has no effect: an entity keeps its name. OTP calls it after a failed start.
-spec unregister_name({Name :: atom(), id()}) -> ok.
unregister_name({_, _}) ->
    ok.

%% @doc Returns the state that the calling entity saved last, after any migrations, or Default if
%% there is none. It needs no request to the store.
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
%% may differ from the store. The host logs the cause. The entity keeps its alarm. If a full
%% cluster refuses the save, a call during which nothing was saved returns `{error, full}'.
-spec save(State :: term()) -> ok.
save(State) ->
    ok = save(State, []).

%% @doc Like save/1, and sets or cancels the entity's alarm in the same swap. Compute the time from
%% now/0. A time in the past fires at once, and one after the year 9999 raises `{bad_option, _}'.
%%
%% Setting an alarm raises `alarms_not_enabled' in a singleton, or without the option `alarms'.
%% While the kind has a host of release 0.4, a new alarm returns `{error, old_hosts}' and saves
%% nothing. Unless the callback of a message then makes another save, the instance is killed and
%% the message repeats. So does a keyed call that replies as if it had saved.
%%
%% A keyed call or a message that stops the instance must save in its callback. If it has not, a
%% change in `terminate/2' kills the instance, and the request repeats.
%%
%% The options `reply', `post' and `cancel' commit in one transaction with the state. These errors
%% are raised before anything is written:
%% <ul>
%% <li>`{save_after_crash, Text}' in `terminate/2' after the crash of a callback;</li>
%% <li>`{missing_option, reply}' in the first save of a keyed call;</li>
%% <li>`{stale_message, Ticket}' for a message that was saved already, or built in another
%% callback;</li>
%% <li>`{not_the_receiver, Ticket}' for the cancellation of a message to another entity;</li>
%% <li>`{too_large, {Limit, Amount, Maximum}}', or `{too_large, transaction}' if the messages
%% exceed 2 MiB, or the save with the stored state exceeds the store's limit value;</li>
%% <li>`{refused, transaction}' if a node of the store has release 0.3 or earlier.</li>
%% </ul>
-spec save(State :: term(), save_options()) -> ok | {error, old_hosts}.
save(State, Options) ->
    paxos_kv_entity_save:run({ok, State}, Options).

%% @doc Like save/1, but removes the state, the alarm and the timers. The entity's key is erased
%% when the instance stops.
-spec erase() -> ok.
erase() ->
    erase([]).

%% @doc Like erase/0, with the options `reply', `post' and `cancel' of save/2. The entity's receipts
%% and the messages of other senders remain. A timer in `post' is dropped too.
-spec erase(save_options()) -> ok.
erase(Options) ->
    ok = paxos_kv_entity_save:run(none, Options).

%% @equiv message(Name, Id, Request, [])
-spec message(atom(), id(), term()) -> {ticket(), message()}.
message(Name, Id, Request) ->
    message(Name, Id, Request, []).

%% @doc Builds a durable message to an entity of a repeatable kind, for the option `post' of a save
%% in the same callback. A message to the calling entity with the option `at' is a timer.
%%
%% Messages are unordered, except with `follows' or within a sequence: those that one callback
%% builds for one receiver and one time arrive in the order in which they were built.
%%
%% The receiver gets Request as a call, and consumes the message with its first save or its reply.
%% The message repeats with a backoff if, before a save, the callback crashes, or replies `error' or
%% a tuple that begins with `error'. To end a message instead, reply with reject/1.
-spec message(atom(), id(), term(), message_options()) -> {ticket(), message()}.
message(Name, Id, Request, Options) when is_map(Options) ->
    message(Name, Id, Request, maps:to_list(Options));
message(Name, Id, Request, Options) when is_atom(Name), is_binary(Id) ->
    paxos_kv_entity_posts:build(Name, Id, Request, Options).

%% @doc Returns `{error, Reason}', as the reply by which a callback rejects its message. The message
%% is not repeated and blocks no follower. It stays listed for 30 days, unless it is retried or
%% dropped. A callback that has saved has handled its message, whatever it replies.
%%
%% For any other request it is an ordinary error reply, so one clause can serve calls and messages.
-spec reject(Reason) -> {error, Reason}.
reject(Reason) ->
    ok = paxos_kv_entity_handling:note_rejection(Reason),
    {error, Reason}.

%% @doc Returns the time of the calling entity's alarm, which remains set during its callback.
-spec alarm() -> time() | none.
alarm() ->
    case paxos_kv_entity_instance:alarm() of
        #{at := At} ->
            At;
        none ->
            none
    end.

%% @doc Returns an estimate of the quorum's time, by which alarms fire. It works in any process.
%% Until the store has reported its time, the result is that of the local clock. In the callback of
%% an alarm or a message it is at least the time of that, even if a test has fired it early.
-spec now() -> time().
now() ->
    paxos_kv_entity_instance:now().

%% @doc Returns the fencing token of the calling instance, which is higher than that of every
%% earlier instance of the entity. It is the counter of a rev, as in Go.
-spec token() -> pos_integer().
token() ->
    paxos_kv_entity_instance:token().

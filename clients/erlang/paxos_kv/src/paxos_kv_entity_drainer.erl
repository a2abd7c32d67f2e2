%% @private Drains a host when its supervisor stops. It is a process of its own, because the host
%% must serve requests meanwhile, which a gen_server cannot do in terminate/2.
-module(paxos_kv_entity_drainer).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_link/1,
         announce/3,
         announce_singleton/0,
         announce_singleton/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         terminate/2]).

-type state() :: {paxos_kv_entity_sup:kind(), Host :: pid()}.

%% How long the moves of a drain wait for its announcement, in milliseconds.
-define(ANNOUNCE_WAIT, 2000).
%% How long the child of a singleton stops before that is announced, in milliseconds. Stopping
%% members wait 2 s for an announcement: see "Stop sequence" in docs/internals/operations.md.
-define(SLOW_SINGLETON, 500).
%% A drained host refuses requests until none has arrived for QUIET_TIME, for at most MAX_LINGER, in
%% milliseconds. The caller of a host that exits cannot know that its request was not delivered.
-define(QUIET_TIME, 250).
-define(MAX_LINGER, 1000).
%% How long a drain waits after the shutdown time while it stores casts, in milliseconds.
-define(STORE_WAIT, 5000).
%% In milliseconds.
-define(POLL_INTERVAL, 10).
%% The number of abandoned ids in the log.
-define(MAX_LOGGED, 10).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(Kind) ->
    gen_server:start_link(?MODULE, Kind, []).

%% @doc Sets a host key to draining, so that other hosts take the entities.
-spec announce(Key :: term(), paxos_kv:rev(), paxos_kv_retry:deadline()) -> paxos_kv:changed().
announce(Key, Rev, Deadline) ->
    paxos_kv_update:run(Key, fun(_) -> draining end, Rev, paxos_kv_options:default([], Deadline)).

%% @doc Starts a job that announces the slow stop of the calling singleton, as that of a host.
-spec announce_singleton() -> {ok, pid()} | {error, busy}.
announce_singleton() ->
    paxos_kv_job:try_start_link(?MODULE, announce_singleton, [self()]).

-spec announce_singleton(Keeper :: pid()) -> paxos_kv:answer(term()).
announce_singleton(Keeper) ->
    ok = timer:sleep(?SLOW_SINGLETON),
    Key = paxos_kv_entity_store:host_key(paxos_kv_singleton, Keeper),
    paxos_kv:put(Key, draining, [{pid, Keeper}]).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, state()}.
init(#{name := Name} = Kind) ->
    process_flag(trap_exit, true),
    {ok, {Kind, whereis(Name)}}.

-spec handle_call(term(), gen_server:from(), state()) -> {reply, term(), state()}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, S) ->
    {noreply, S}.

%% There is nothing to drain after a crash of the host.
-spec terminate(term(), state()) -> ok.
terminate(_, {Kind, Host}) ->
    _ = is_process_alive(Host) andalso drain(Kind, Host),
    ok.

drain(#{name := Name, table := Table, shutdown := Shutdown} = Kind, Host) ->
    Deadline = paxos_kv_retry:deadline(Shutdown),
    begin_announcement(paxos_kv_entity_host:drain(Host), paxos_kv_entity_store:host_key(Name, Host),
                       Deadline),
    ok = paxos_kv_entity_balancer:drain(Table),
    _ = await(fun is_empty/1, Host, Deadline - Shutdown * 2 div 3) orelse
        escalate(finish, Host, Deadline - Shutdown div 4) orelse
        escalate(hurry, Host, Deadline) orelse
        abandon(Kind, Host),
    _ = [log_casts(Outcome, paxos_kv_entity_table:add_casts(Table, Outcome, 0), Name)
         || Outcome <- [stored, lost]],
    ok = paxos_kv_entity_host:unlock(Host),
    _ = await(fun is_quiet/1, Host, paxos_kv_retry:deadline(?MAX_LINGER)),
    await(fun has_routed_all/1, Host, Deadline).

%% Without the announcement, callers retry until the unlock. So a job continues it in an overload.
begin_announcement({held, Rev}, Key, Deadline) ->
    Result = announce(Key, Rev, min(Deadline, paxos_kv_retry:deadline(?ANNOUNCE_WAIT))),
    _ = paxos_kv_entity_store:is_transient(Result) andalso
        paxos_kv_job:try_start_link(?MODULE, announce, [Key, Rev, Deadline]),
    ok;
begin_announcement(none, _, _) ->
    ok.

%% Overlapping calls would never end, so after a third of the time no further one begins. In the
%% last quarter, the chance to save matters more than the remaining requests.
escalate(Urgency, Host, Deadline) ->
    _ = [paxos_kv_entity_slot:move(Slot, Urgency)
         || {_, Slot, _} <- paxos_kv_entity_host:slots(Host)],
    await(fun is_empty/1, Host, Deadline).

log_casts(_, 0, _) ->
    ok;
log_casts(stored, Casts, Name) ->
    ?LOG_INFO("paxos_kv: ~b acknowledged casts to entities of ~0tp are stored for the next host",
              [Casts, Name]);
log_casts(lost, Casts, Name) ->
    ?LOG_WARNING("paxos_kv: ~b acknowledged casts to entities of ~0tp are lost, because the drain "
                 "cannot store them; check that the cluster has a quorum, "
                 "and is neither full nor overloaded",
                 [Casts, Name]).

abandon(#{name := Name, shutdown := Shutdown}, Host) ->
    Slots = paxos_kv_entity_host:slots(Host),
    Ids = [Id || {Id, _, _} <- Slots],
    _ = [paxos_kv_entity_slot:move(Slot, abandon) || {_, Slot, _} <- Slots],
    ?LOG_WARNING("paxos_kv: abandoning ~b entities of ~0tp, such as ~0tp, because they have not "
                 "moved within ~b ms; their unsaved state is lost; raise the option shutdown",
                 [length(Ids), Name, lists:sublist(Ids, ?MAX_LOGGED), Shutdown]),
    _ = await(fun is_empty/1, Host, paxos_kv_retry:deadline(?STORE_WAIT)),
    ok = paxos_kv_entity_host:abandon(Host),
    %% The unlock must follow the kill of the trees, even if an overload delays that.
    await(fun is_empty/1, Host, infinity).

is_empty(#{slots := Slots}) ->
    Slots =:= 0.

is_quiet(#{quiet_for := Ms}) ->
    Ms >= ?QUIET_TIME.

has_routed_all(#{routing := Routing}) ->
    Routing =:= 0.

await(IsDone, Host, Deadline) ->
    case {IsDone(paxos_kv_entity_host:activity(Host)), paxos_kv_retry:left(Deadline)} of
        {true, _} ->
            true;
        {false, 0} ->
            false;
        {false, Left} ->
            ok = timer:sleep(min(Left, ?POLL_INTERVAL)),
            await(IsDone, Host, Deadline)
    end.

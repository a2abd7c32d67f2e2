%% @private The host of one kind on this node, registered under the kind's name. It holds the host
%% key, starts a slot for each entity, and passes the requests of other nodes to the slots. It also
%% routes the requests of callers without this client: see docs/internals/entities.md.
%%
%% It never blocks, and does a constant amount of work for each request.
-module(paxos_kv_entity_host).

-behaviour(gen_server).

-include_lib("kernel/include/logger.hrl").

-export([start_link/1,
         retire/3,
         run_message/4,
         slots/1]).

-export([drain/1,
         abandon/1,
         unlock/1,
         activity/1]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

%% The timeout of a request that has none, in milliseconds.
-define(DEFAULT_TIMEOUT, 4500).

-define(IS_OP(Op),
        (Op =:= call orelse Op =:= cast orelse Op =:= start orelse Op =:= adopt orelse
         Op =:= delete orelse Op =:= stop orelse Op =:= fire orelse Op =:= casts orelse
         Op =:= once orelse Op =:= mail orelse Op =:= retry)).
-define(IS_TIMEOUT(Ms), (is_integer(Ms) andalso Ms >= 0)).

-record(state, {
    kind :: paxos_kv_entity_sup:kind(),
    status = serving :: serving | draining | closed,
    %% The job that prepares the lock, and then the process that holds it.
    lock :: pid() | undefined,
    has_locked = false :: boolean(),
    %% After a loss, the lock stays until the last slot has retired.
    hold = none :: none | {held, paxos_kv:rev()} | {lost, Reason :: term()},
    slots = 0 :: non_neg_integer(),
    router :: paxos_kv_entity_router:router(),
    %% In monotonic milliseconds.
    requested_at :: integer() | undefined,
    logged :: term(),
    has_logged_limit = false :: boolean()
}).

-spec start_link(paxos_kv_entity_sup:kind()) -> {ok, pid()} | {error, term()} | ignore.
start_link(#{name := Name} = Kind) ->
    gen_server:start_link({local, Name}, ?MODULE, Kind,
                          [{spawn_opt, [{message_queue_data, off_heap}]}]).

%% @doc Removes the calling slot. If Wanted is true, the entity is started wherever it belongs.
-spec retire(pid(), binary(), Wanted :: boolean()) -> ok.
retire(Host, Id, Wanted) ->
    gen_server:cast(Host, {retire, self(), Id, Wanted}).

%% @doc Queues a message, and starts its entity if necessary. From gets the reply of the slot.
-spec run_message(pid(), {pid(), term()}, paxos_kv_entity_ticket:key(),
                  paxos_kv_entity_message:ended()) -> ok.
run_message(Host, From, Key, Ended) ->
    gen_server:cast(Host, {run_message, From, Key, Ended}).

%% @doc Returns the slots, including all that were placed by an earlier list of hosts.
-spec slots(pid()) -> [{binary(), pid(), pid() | undefined}].
slots(Host) ->
    paxos_kv_entity_table:slots(gen_server:call(Host, table, infinity)).

%% @doc Makes the host refuse new entities, and returns the rev of its lock.
-spec drain(pid()) -> {held, paxos_kv:rev()} | none.
drain(Host) ->
    gen_server:call(Host, {drainer, drain}, infinity).

%% @doc Stops the remaining instances as after the loss of the host key.
-spec abandon(pid()) -> ok.
abandon(Host) ->
    gen_server:call(Host, {drainer, abandon}, infinity).

%% @doc Erases the host key, and makes the host refuse all requests.
-spec unlock(pid()) -> ok.
unlock(Host) ->
    gen_server:call(Host, {drainer, unlock}, infinity).

%% @doc Returns what a drain waits for.
-spec activity(pid()) ->
    #{slots := non_neg_integer(), routing := non_neg_integer(), quiet_for := timeout()}.
activity(Host) ->
    gen_server:call(Host, {drainer, activity}, infinity).

-spec init(paxos_kv_entity_sup:kind()) -> {ok, #state{}}.
init(#{name := Name} = Kind) ->
    process_flag(trap_exit, true),
    {ok, prepare_lock(#state{kind = Kind, router = paxos_kv_entity_router:new(Name)})}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
    {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({deliver, Op, Id, Payload, Timeout} = Deliver, From, S)
  when ?IS_OP(Op), is_binary(Id), is_binary(Payload), ?IS_TIMEOUT(Timeout) ->
    {noreply, deliver(Op, Id, Payload, Deliver, From, note_request(S))};
handle_call({deliver, Op, Id, Payload, Timeout, #{}} = Deliver, From, S)
  when ?IS_OP(Op), is_binary(Id), is_binary(Payload), ?IS_TIMEOUT(Timeout) ->
    {noreply, deliver(Op, Id, Payload, Deliver, From, note_request(S))};
handle_call({call, Id, Request, Timeout}, From, S) when is_binary(Id), ?IS_TIMEOUT(Timeout) ->
    {noreply, route(From, {call, Id, Request, Timeout}, note_request(S))};
handle_call({call, Id, Request, #{} = Options}, From, S) when is_binary(Id) ->
    case paxos_kv_entity_caller:read_plain_call(Options, ?DEFAULT_TIMEOUT) of
        {ok, Op, Timeout} ->
            {noreply, route(From, {Op, Id, Request, Timeout}, note_request(S))};
        Error ->
            {noreply, reply(From, Error, S)}
    end;
handle_call({once, Id, Request, #{} = Options}, From, S) when is_binary(Id) ->
    case paxos_kv_entity_keyed:read_request(Options) of
        {ok, Key, Timeout} ->
            {noreply, route(From, {{once, Key}, Id, Request, Timeout}, note_request(S))};
        Error ->
            {noreply, reply(From, Error, S)}
    end;
handle_call({Op, Id, Payload}, From, S) when Op =:= call orelse Op =:= cast, is_binary(Id) ->
    {noreply, route(From, {Op, Id, Payload, ?DEFAULT_TIMEOUT}, note_request(S))};
handle_call({Op, Id}, From, S)
  when Op =:= start orelse Op =:= delete orelse Op =:= retry, is_binary(Id) ->
    {noreply, route(From, {Op, Id, [], ?DEFAULT_TIMEOUT}, note_request(S))};
handle_call({retry, Id, Positions}, From, S) when is_binary(Id), is_binary(Positions) ->
    {noreply, route(From, {mail, Id, Positions, ?DEFAULT_TIMEOUT}, note_request(S))};
handle_call({delete, Id, #{} = Options}, From, S) when is_binary(Id) ->
    Defaults = #{force => false, messages => false},
    case maps:merge(Defaults, Options) of
        #{force := Force, messages := Messages} = All
          when is_boolean(Force), is_boolean(Messages), map_size(All) =:= map_size(Defaults) ->
            Names = [force || Force] ++ [messages || Messages],
            {noreply, route(From, {delete, Id, Names, ?DEFAULT_TIMEOUT}, note_request(S))};
        _ ->
            {noreply, reply(From, {error, bad_request}, S)}
    end;
handle_call(activity, From, #state{kind = #{table := Table}} = S) ->
    ok = paxos_kv_entity_watchdog:send_activity(Table, From),
    {noreply, S};
handle_call({drainer, Step}, {Pid, _}, S) when node(Pid) =:= node() ->
    on_drainer(Step, S);
handle_call(table, _, #state{kind = #{table := Table}} = S) ->
    {reply, Table, S};
%% Release upgrades and observer treat this process as a supervisor, and send it supervisor calls.
handle_call(which_children, _, S) ->
    {reply, children(S), S};
handle_call(count_children, _, S) ->
    Count = length(children(S)),
    {reply, [{specs, Count}, {active, Count}, {supervisors, 0}, {workers, Count}], S};
handle_call(_, From, S) ->
    {noreply, reply(From, {error, bad_request}, S)}.

children(#state{kind = #{table := Table, row := {Type, Modules}}}) ->
    [{Id, Instance, Type, Modules}
     || {Id, _, Instance} <- paxos_kv_entity_table:slots(Table), is_pid(Instance)].

on_drainer(drain, #state{hold = {held, _} = Hold} = S) ->
    {reply, Hold, S#state{status = draining}};
on_drainer(drain, S) ->
    {reply, none, S#state{status = draining}};
on_drainer(abandon, S) ->
    {reply, ok, stop_slots(shutdown, S)};
%% Callers may still have this host in their lists, so the quiet time begins after the unlock.
on_drainer(unlock, #state{hold = {held, _}} = S) ->
    {reply, Result, Unlocked} = on_drainer(unlock, S#state{hold = none}),
    {reply, Result, note_request(Unlocked)};
on_drainer(unlock, #state{lock = Lock, router = Router} = S) ->
    {reply,
     paxos_kv_entity_lock:stop(Lock),
     S#state{status = closed, lock = undefined, router = paxos_kv_entity_router:close(Router)}};
on_drainer(activity, #state{slots = Slots, router = Router} = S) ->
    Routing = paxos_kv_entity_router:pending(Router),
    {reply, #{slots => Slots, routing => Routing, quiet_for => quiet_for(S)}, S}.

note_request(S) ->
    S#state{requested_at = erlang:monotonic_time(millisecond)}.

quiet_for(#state{requested_at = undefined}) ->
    infinity;
quiet_for(#state{requested_at = RequestedAt}) ->
    erlang:monotonic_time(millisecond) - RequestedAt.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({retire, Slot, Id, Wanted}, #state{kind = #{table := Table}, slots = Slots} = S) ->
    ok = paxos_kv_entity_table:remove_slot(Table, Id),
    true = unlink(Slot),
    ok = paxos_kv_entity_slot:dismiss(Slot),
    _ = Wanted andalso paxos_kv_entity_balancer:restart(S#state.kind, Id),
    {noreply, unlock_if_lost(S#state{slots = Slots - 1})};
handle_cast({run_message, {Feeder, _} = From, {_, _, _, Id} = Key, Ended}, S)
  when node(Feeder) =:= node() ->
    {noreply, deliver(message, Id, <<>>, {message, Key, Ended}, From, S)};
handle_cast(Cast, #state{router = Router} = S) ->
    {noreply, S#state{router = paxos_kv_entity_router:cast(Cast, Router)}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_info({Lock, {held, Rev}}, #state{lock = Lock} = S) ->
    {noreply, S#state{hold = {held, Rev}, has_locked = true, logged = undefined}};
handle_info({Lock, {lost, Reason}}, #state{lock = Lock} = S) ->
    {noreply, on_loss(Reason, S)};
handle_info({'EXIT', Job, {done, Result}}, #state{lock = Job} = S) ->
    {noreply, on_prepared(Result, S#state{lock = undefined})};
handle_info({'EXIT', Lock, Reason}, #state{lock = Lock} = S) ->
    {noreply, on_loss(Reason, S)};
handle_info(lock, #state{lock = undefined} = S) ->
    {noreply, prepare_lock(S)};
handle_info(Message, #state{router = Router} = S) ->
    case paxos_kv_entity_router:handle(Message, Router) of
        {ok, Next} ->
            {noreply, S#state{router = Next}};
        unknown ->
            stop_if_slot_exited(Message, S)
    end.

%% Only a slot knows whether its record is released, so the host key has to free the record.
stop_if_slot_exited({'EXIT', Pid, Reason}, #state{kind = #{table := Table}} = S) ->
    case lists:keymember(Pid, 2, paxos_kv_entity_table:slots(Table)) of
        true ->
            {stop, {slot_exited, Reason}, S};
        false ->
            {noreply, S}
    end;
stop_if_slot_exited(_, S) ->
    {noreply, S}.

-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{lock = Lock, router = Router}) ->
    ok = paxos_kv_entity_lock:stop(Lock),
    paxos_kv_entity_router:stop(Router).

%% The host key

prepare_lock(#state{kind = #{module := Module} = Kind, status = serving} = S)
  when Module =/= undefined ->
    Arguments = [Kind, self(), not S#state.has_locked],
    case paxos_kv_job:try_start_link(paxos_kv_entity_join, prepare, Arguments) of
        {ok, Job} ->
            S#state{lock = Job};
        {error, busy} ->
            on_loss(system_limit, S)
    end;
prepare_lock(S) ->
    S.

on_prepared(_, #state{status = Status} = S) when Status =/= serving ->
    S;
on_prepared(ok, #state{kind = #{name := Name}} = S) ->
    Key = paxos_kv_entity_store:host_key(Name, self()),
    S#state{lock = paxos_kv_entity_lock:start_link(Key, serving)};
on_prepared({error, old_hosts}, #state{kind = #{name := Name, version := Version}} = S)
  when S#state.logged =/= old_hosts ->
    ?LOG_WARNING("paxos_kv: this node runs no entities of ~0tp yet, because a host of release 0.4 "
                 "cannot read the records of version ~b; upgrade or stop those hosts",
                 [Name, Version]),
    on_loss(old_hosts, S#state{logged = old_hosts});
on_prepared({error, Reason}, S) ->
    on_loss(Reason, S).

on_loss(_, #state{hold = {lost, _}} = S) ->
    S;
on_loss(Reason, #state{kind = #{name := Name}, hold = Hold, logged = Before} = S) ->
    Lost = stop_slots(Reason, S),
    Logged = paxos_kv_entity_report:lock_lost({kind, Name}, Hold =/= none, Reason, Before),
    Lost#state{logged = Logged}.

stop_slots(Reason, #state{kind = #{table := Table}} = S) ->
    _ = [paxos_kv_entity_slot:lose(Slot, Reason)
         || {_, Slot, _} <- paxos_kv_entity_table:slots(Table)],
    unlock_if_lost(S#state{hold = {lost, Reason}}).

unlock_if_lost(#state{hold = {lost, Reason}, slots = 0, lock = Lock} = S) ->
    ok = paxos_kv_entity_lock:stop(Lock),
    Delay = paxos_kv_jitter:apply_to(paxos_kv_entity_lock:retry_delay(Reason)),
    _ = erlang:send_after(Delay, self(), lock),
    S#state{hold = none, lock = undefined};
unlock_if_lost(S) ->
    S.

%% Requests

deliver(Op, Id, Payload, Deliver, From, S) ->
    IsSupported = is_supported(Op, Payload, Deliver, S#state.kind),
    case IsSupported andalso find_slot(Op, Id, check_size(Op, Id, Payload), S) of
        false ->
            reply(From, {error, bad_request}, S);
        {ok, Slot, Next} ->
            ok = paxos_kv_entity_slot:forward(Slot, From, Deliver),
            Next;
        {error, busy} = Error ->
            reply(From, Error, log_process_limit(S));
        Error ->
            reply(From, Error, S)
    end.

is_supported(once, _, {deliver, _, _, _, _, Key}, #{repeatable := true}) ->
    paxos_kv_entity_receipt:is_valid(Key);
is_supported(mail, Payload, _, #{repeatable := true}) ->
    paxos_kv_entity_notification:is_valid(Payload);
is_supported(Op, _, _, _) ->
    Op =/= once andalso Op =/= mail.

%% Adopted casts have been acknowledged, and their list is larger than the largest of them.
check_size(adopt, Id, _) ->
    paxos_kv_entity_route:check_size(Id, 0);
check_size(_, Id, Payload) ->
    paxos_kv_entity_route:check_size(Id, byte_size(Payload)).

find_slot(_, _, {error, _} = TooLarge, _) ->
    TooLarge;
find_slot(adopt, _, ok, #state{status = draining}) ->
    {error, unavailable};
find_slot(Op, Id, ok, #state{kind = #{table := Table} = Kind, hold = {held, _}} = S) ->
    case paxos_kv_entity_table:slot(Table, Id) of
        none ->
            add_slot(Op, Id, placement(Id, Kind), S);
        Slot ->
            {ok, Slot, S}
    end;
find_slot(_, _, ok, _) ->
    {error, unavailable}.

placement(Id, #{table := Table, version := Version}) ->
    case paxos_kv_entity_table:place(Table, Id, Version) =:= self() of
        true ->
            here;
        false ->
            elsewhere
    end.

add_slot(adopt, _, elsewhere, _) ->
    {error, unavailable};
add_slot(Op, Id, Placement, #state{status = serving, hold = {held, Rev}, slots = Slots} = S) ->
    Start = fun() -> start_slot(binary:copy(Id), Placement, Rev, S#state.kind) end,
    case has_room(Op, Placement) andalso paxos_kv_spawn:attempt(Start) of
        {ok, Slot} ->
            {ok, Slot, S#state{slots = Slots + 1}};
        _ ->
            {error, busy}
    end;
add_slot(_, _, _, _) ->
    {error, unavailable}.

%% The reserve also covers acknowledged casts, and the slots that start no instance.
has_room(Op, Placement) when Op =:= adopt; Op =:= delete; Op =:= stop; Placement =:= elsewhere ->
    paxos_kv_spawn:has_room(request);
has_room(_, here) ->
    paxos_kv_spawn:has_room(entity).

log_process_limit(#state{has_logged_limit = true} = S) ->
    S;
log_process_limit(#state{kind = #{name := Name}} = S) ->
    ?LOG_WARNING("paxos_kv: further entities of ~0tp get busy, because this node is near its limit "
                 "of ~b processes; set the option idle, add hosts, or raise the limit with +P",
                 [Name, erlang:system_info(process_limit)]),
    S#state{has_logged_limit = true}.

start_slot(Id, Placement, {Token, _, _}, #{name := Name, table := Table} = Kind) ->
    Options = maps:with([table, version, remember, repeatable], Kind),
    Mandate = Options#{kind => Name, owner => {self(), Token}},
    Slot = paxos_kv_entity_slot:start_link(Kind, Mandate, Id, Placement),
    ok = paxos_kv_entity_table:add_slot(Table, Id, Slot),
    Slot.

route(From, Request, #state{router = Router} = S) ->
    S#state{router = paxos_kv_entity_router:request(From, Request, Router)}.

reply(From, Reply, S) ->
    ok = paxos_kv_entity_reply:send(From, Reply),
    S.

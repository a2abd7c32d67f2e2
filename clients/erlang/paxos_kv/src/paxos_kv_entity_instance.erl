%% @private The code that runs in an instance: the start of the user's gen_server or gen_statem, and
%% the access to its record.
%%
%% The context of an instance is in its process dictionary. A child is started by the user's code,
%% so it copies the context of its parent. That of a singleton claims its record on first use. In a
%% test without a cluster, the context is `{simulated, Entity}'.
-module(paxos_kv_entity_instance).

-compile({no_auto_import, [now/0]}).

-export([start_link/2,
         init/2,
         enter_loop/1,
         run_start/2,
         offer/1,
         simulate/2,
         simulated/0,
         set_simulated/1,
         is_instance/2,
         role/2]).

-export([load/0,
         save/3,
         commit/1,
         alarm/0,
         now/0,
         quorum_time/0,
         token/0,
         with_record/1,
         fail_save/1]).

-export_type([context/0]).

-type context() :: #{
    slot := pid(),
    %% The process that is linked to the slot.
    instance => pid(),
    alarms := boolean(),
    %% The host options. A singleton has none.
    mailbox => paxos_kv_entity_mailbox:mode(),
    migrations => paxos_kv_entity_migration:migrations(),
    mandate := paxos_kv_entity_record:mandate(),
    id := binary(),
    token := pos_integer(),
    record := paxos_kv_entity_record:claim() | unclaimed
}.

%% The key under which a parent keeps the context of its child.
-define(OFFER, {?MODULE, offer}).
%% The key of the arguments of enter_loop.
-define(ARGUMENTS, {?MODULE, arguments}).
%% The behaviours whose modules need a start function.
-define(OTHER_BEHAVIOURS,
        [supervisor, supervisor_bridge, gen_event,
         'Elixir.Supervisor', 'Elixir.DynamicSupervisor']).

%% @doc Starts an instance without waiting for it. After init/1, the slot gets
%% `{started, Instance, Row, Traits, Tree}', with a row of supervisor:which_children/1 and the
%% descendants of the instance.
-spec start_link(module(), context()) -> pid().
start_link(Module, Context) ->
    paxos_kv_spawn:await(fun() -> proc_lib:spawn_link(?MODULE, init, [Module, Context]) end).

%% The process becomes a server of Module itself, so sys and code upgrades work as usual, and no
%% code of this module stays on its stack.
-spec init(module(), context()) -> no_return().
init(Module, #{id := Id} = Stored) ->
    Context = paxos_kv_entity_migration:load(Stored),
    _ = put(?MODULE, Context#{instance => self()}),
    _ = put('$initial_call', {Module, init, 1}),
    ok = paxos_kv_entity_posts:begin_callback(),
    Behaviour = behaviour(Module),
    case {Behaviour, run_start(fun() -> Module:init(Id) end, Context)} of
        {gen_server, {ok, State}} ->
            serve(Behaviour, Module, [State, self(), infinity], Context);
        {gen_server, {ok, State, Action}} ->
            serve(Behaviour, Module, [State, self(), Action], Context);
        {gen_statem, {ok, State, Data}} ->
            serve(Behaviour, Module, [State, Data, self(), []], Context);
        {gen_statem, {ok, State, Data, Actions}} ->
            serve(Behaviour, Module, [State, Data, self(), Actions], Context);
        {_, ignore} ->
            exit({shutdown, ignore});
        {_, {Failure, Reason}} when Failure =:= stop; Failure =:= error ->
            exit({shutdown, {init, Reason}});
        {_, Result} ->
            exit({bad_return_value, Result})
    end.

%% The exports decide first, because a gen_server may declare no behaviour, or several.
behaviour(Module) ->
    IsLoaded = code:ensure_loaded(Module) =:= {module, Module},
    IsServer = erlang:function_exported(Module, handle_call, 3) orelse
        erlang:function_exported(Module, handle_cast, 2),
    case erlang:function_exported(Module, callback_mode, 0) of
        false when IsServer; not IsLoaded ->
            gen_server;
        true when not IsServer ->
            gen_statem;
        _ ->
            declared_behaviour(Module)
    end.

declared_behaviour(Module) ->
    Declared = [Name || {Key, Names} <- Module:module_info(attributes),
                        Key =:= behaviour orelse Key =:= behavior,
                        Name <- Names],
    Servers = [Name || Name <- [gen_server, gen_statem], lists:member(Name, Declared)],
    Others = [Name || Name <- ?OTHER_BEHAVIOURS, lists:member(Name, Declared)],
    case {Servers, Others, erlang:function_exported(Module, init, 1)} of
        {[Behaviour | _], _, true} ->
            Behaviour;
        {[], [], true} ->
            gen_server;
        _ ->
            exit({shutdown, {init, {not_a_server, Module}}})
    end.

-spec serve(gen_server | gen_statem, module(), [term()], context()) -> no_return().
serve(Behaviour, Module, Arguments, #{slot := Slot, id := Id, mailbox := Mailbox}) ->
    Tree = paxos_kv_tree:members([self()]) -- [self()],
    Progress = paxos_kv_entity_progress:new(Slot),
    Traits = (paxos_kv_entity_process:traits(Module, Mailbox))#{progress => Progress},
    Slot ! {started, self(), {Id, self(), worker, [Module]}, Traits, Tree},
    Options = [paxos_kv_entity_progress:debug_option(Progress)],
    enter_loop(Behaviour, [Module, Options | Arguments], Slot).

%% Runs `try Behaviour:enter_loop(...) after before_exit(Slot) end'. The try is interpreted, because
%% two reloads of this client would kill a process that has its code on the stack. The arguments are
%% passed in the process dictionary, so that the try does not retain the first state.
enter_loop(Behaviour, Arguments, Slot) ->
    _ = put(?ARGUMENTS, Arguments),
    Line = erl_anno:new(0),
    Call = fun(Module, Function, Forms) ->
               {call, Line, {remote, Line, {atom, Line, Module}, {atom, Line, Function}}, Forms}
           end,
    Loop = Call(?MODULE, enter_loop, [{atom, Line, Behaviour}]),
    After = Call(paxos_kv_entity_delivery, before_exit, [{var, Line, 'Slot'}]),
    erl_eval:expr({'try', Line, [Loop], [], [], [After]}, #{'Slot' => Slot}).

-spec enter_loop(gen_server | gen_statem) -> no_return().
enter_loop(Behaviour) ->
    apply(Behaviour, enter_loop, erase(?ARGUMENTS)).

%% @doc Runs the user's code of a start. As in OTP, a thrown term is its result. After an exit, the
%% slot gets `{raised, Instance, Stack}' for its log.
-spec run_start(fun(() -> term()), context()) -> term().
run_start(Start, #{slot := Slot}) ->
    try
        Start()
    catch
        throw:Result ->
            Result;
        exit:Reason:Stack ->
            Slot ! {raised, self(), Stack},
            erlang:raise(exit, Reason, Stack)
    end.

%% @doc Makes a context available to the processes that the caller starts with proc_lib.
-spec offer(context()) -> ok.
offer(Context) ->
    _ = put(?OFFER, paxos_kv_entity_migration:load(Context#{instance => self()})),
    ok.

%% @doc Calls Fun with a context that needs no store.
-spec simulate(paxos_kv_entity_testing:entity(), fun(() -> Result)) ->
    {Result, paxos_kv_entity_testing:entity()}.
simulate(Entity, Fun) ->
    Previous = put(?MODULE, {simulated, Entity}),
    try
        Result = paxos_kv_entity_posts:as_callback(Fun),
        {simulated, Saved} = get(?MODULE),
        {Result, Saved}
    after
        put(?MODULE, Previous)
    end.

-spec simulated() -> {ok, paxos_kv_entity_testing:entity()} | none.
simulated() ->
    case context() of
        {simulated, Entity} ->
            {ok, Entity};
        _ ->
            none
    end.

-spec set_simulated(paxos_kv_entity_testing:entity()) -> ok.
set_simulated(Entity) ->
    _ = put(?MODULE, {simulated, Entity}),
    ok.

%% @doc Whether the caller is the user's process of this entity.
-spec is_instance(atom(), binary()) -> boolean().
is_instance(Kind, Id) ->
    is_context_of(Kind, Id, find_context()).

%% @doc Returns whether the caller is this entity, or starts its child. Unlike is_instance/2, it
%% reads no other process, so it misses a child that has not used its context yet.
-spec role(atom(), binary()) -> instance | parent | other.
role(Kind, Id) ->
    case {is_context_of(Kind, Id, get(?MODULE)), is_context_of(Kind, Id, get(?OFFER))} of
        {true, _} ->
            instance;
        {_, true} ->
            parent;
        _ ->
            other
    end.

is_context_of(Kind, Id, #{mandate := #{kind := Kind}, id := Id}) ->
    true;
is_context_of(_, _, _) ->
    false.

-spec load() -> paxos_kv_entity_record:state().
load() ->
    case context() of
        {simulated, #{state := State}} ->
            {ok, State};
        {simulated, _} ->
            none;
        Context ->
            paxos_kv_entity_record:state(record(Context))
    end.

%% @doc Writes the record, in one transaction with any further steps.
-spec save(paxos_kv_entity_record:state(), keep | cancel | paxos_kv_entity:time(),
           [paxos_kv:step()]) -> ok | {error, old_hosts}.
save(State, Alarm, Steps) ->
    save(State, Alarm, Steps, context()).

save(_, At, _, #{alarms := false}) when is_integer(At) ->
    error(alarms_not_enabled);
save(State, Alarm, Steps, #{mandate := Mandate, id := Id} = Context) ->
    Record = record(Context),
    Write = fun(Kept) -> paxos_kv_entity_record:save(State, distinguish(Alarm), Kept, Record) end,
    case paxos_kv_entity_timers:save(State, Steps, Write, Mandate, Id) of
        {error, old_hosts} = Refusal ->
            Refusal;
        Result ->
            _ = keep(Result, Context),
            _ = Alarm =:= keep orelse paxos_kv_entity_firing:withdraw(),
            ok
    end.

%% An alarm that a callback sets must differ from the one that has fired, which is ended afterwards.
distinguish(Alarm) ->
    case is_integer(Alarm) andalso paxos_kv_entity_firing:current() =/= none of
        true ->
            {fresh, Alarm};
        false ->
            Alarm
    end.

%% @doc Like save/3, with the record as it is stored.
-spec commit([paxos_kv:step(), ...]) -> ok.
commit(Steps) ->
    Context = context(),
    _ = keep(paxos_kv_entity_record:commit(Steps, record(Context)), Context),
    ok.

-spec alarm() -> paxos_kv_entity_record:alarm() | #{at := paxos_kv_entity:time()} | none.
alarm() ->
    case context() of
        {simulated, #{alarm := At}} ->
            #{at => At};
        {simulated, _} ->
            none;
        Context ->
            paxos_kv_entity_record:alarm(record(Context))
    end.

-spec now() -> paxos_kv_entity:time().
now() ->
    OfMessage = paxos_kv_entity_handling:message_time(),
    case {get(?MODULE), OfMessage, paxos_kv_entity_firing:current()} of
        {{simulated, _}, _, _} ->
            quorum_time();
        {_, At, _} when is_integer(At) ->
            max(At, paxos_kv_clock:now());
        {_, _, #{at := At}} ->
            max(At, paxos_kv_clock:now());
        _ ->
            paxos_kv_clock:now()
    end.

%% @doc Returns the time for a message, which a test that has fired an alarm does not affect.
-spec quorum_time() -> paxos_kv_entity:time().
quorum_time() ->
    case context() of
        {simulated, Entity} ->
            maps:get(now, Entity, os:system_time(millisecond));
        _ ->
            paxos_kv_entity_store:quorum_time()
    end.

-spec token() -> pos_integer().
token() ->
    case context() of
        {simulated, Entity} ->
            maps:get(token, Entity, 1);
        #{token := Token} ->
            Token
    end.

%% @doc Applies a function of paxos_kv_entity_record to the record. It fails like a save, except on
%% a full cluster: the function must not change the state, so the instance's memory stays valid.
-spec with_record(fun((Claim) -> {ok, Claim} | {error, term()})) -> ok | full
    when Claim :: paxos_kv_entity_record:claim().
with_record(Change) ->
    Context = context(),
    case Change(record(Context)) of
        {error, full} ->
            full;
        Result ->
            _ = keep(Result, Context),
            ok
    end.

context() ->
    case find_context() of
        undefined ->
            error(not_an_entity);
        Context ->
            Context
    end.

find_context() ->
    case get(?MODULE) of
        undefined ->
            inherit(get('$ancestors'));
        Context ->
            Context
    end.

inherit([Parent | _]) when is_pid(Parent), node(Parent) =:= node() ->
    Offers = [Context || {dictionary, Dictionary} <- [process_info(Parent, dictionary)],
                         {?OFFER, Context} <- Dictionary],
    case Offers of
        [Context] ->
            _ = put(?MODULE, Context),
            Context;
        [] ->
            undefined
    end;
inherit(_) ->
    undefined.

record(#{record := unclaimed, mandate := Mandate, id := Id} = Context) ->
    keep(paxos_kv_entity_record:claim(Mandate, Id), Context);
record(#{record := Record}) ->
    Record.

%% The slot gets a copy of the record, so that its release is one swap.
keep({ok, Record}, #{slot := Slot, instance := Instance} = Context) ->
    _ = put(?MODULE, Context#{record := Record}),
    Slot ! {saved, Instance, Record},
    Record;
keep({error, {rejected, Reason}}, _) ->
    error({Reason, transaction});
keep({error, Reason}, _) ->
    fail_save(Reason).

%% @doc Kills the calling instance, because the user's code could catch an exception and reply.
-spec fail_save(Reason :: term()) -> no_return().
fail_save(Reason) ->
    #{slot := Slot} = context(),
    Slot ! {save_failed, Reason},
    ok = paxos_kv_entity_delivery:before_exit(Slot),
    true = exit(self(), kill),
    exit(killed).

%% @private The code that runs in an instance: the start of the user's gen_server, and the access
%% to its record.
%%
%% The context of an instance is in its process dictionary. The child of a singleton is started by
%% the user's code, so it copies the context of its parent, and claims its record on first use.
-module(paxos_kv_entity_instance).

-export([start_link/2,
         init/2,
         run_start/2,
         offer/1,
         load/0,
         save/1,
         token/0]).

-export_type([context/0]).

-type context() :: #{
    slot := pid(),
    tenure := paxos_kv_entity_record:tenure(),
    id := binary(),
    token := pos_integer(),
    record := paxos_kv_entity_record:claim() | unclaimed
}.

%% The key under which a parent keeps the context of its child.
-define(OFFER, {?MODULE, offer}).

%% @doc Starts an instance without waiting for it. The slot gets `{started, Instance, Row, Tree}'
%% after init/1, with a row of supervisor:which_children/1 and the descendants of the instance.
-spec start_link(module(), context()) -> pid().
start_link(Module, Context) ->
    proc_lib:spawn_link(?MODULE, init, [Module, Context]).

%% The process becomes a gen_server of Module itself, so sys and code upgrades work as usual, and no
%% code of this module stays on its stack.
-spec init(module(), context()) -> no_return().
init(Module, #{id := Id} = Context) ->
    _ = put(?MODULE, Context),
    _ = put('$initial_call', {Module, init, 1}),
    Result = run_start(fun() -> Module:init(Id) end, Context),
    case Result of
        {ok, State} ->
            serve(Module, State, infinity, Context);
        {ok, State, Action} ->
            serve(Module, State, Action, Context);
        ignore ->
            exit({shutdown, ignore});
        {Failure, Reason} when Failure =:= stop; Failure =:= error ->
            exit({shutdown, {init, Reason}});
        _ ->
            exit({bad_return_value, Result})
    end.

-spec serve(module(), term(), term(), context()) -> no_return().
serve(Module, State, Action, #{slot := Slot, id := Id}) ->
    Tree = paxos_kv_tree:members([self()]) -- [self()],
    Slot ! {started, self(), {Id, self(), worker, [Module]}, Tree},
    gen_server:enter_loop(Module, [], State, self(), Action).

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
    _ = put(?OFFER, Context),
    ok.

-spec load() -> paxos_kv_entity_record:state().
load() ->
    paxos_kv_entity_record:state(record(context())).

-spec save(paxos_kv_entity_record:state()) -> ok.
save(State) ->
    Context = context(),
    _ = keep(paxos_kv_entity_record:save(State, record(Context)), Context),
    ok.

-spec token() -> pos_integer().
token() ->
    maps:get(token, context()).

context() ->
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
            Context;
        [] ->
            error(not_an_entity)
    end;
inherit(_) ->
    error(not_an_entity).

record(#{record := unclaimed, tenure := Tenure, id := Id} = Context) ->
    keep(paxos_kv_entity_record:claim(Tenure, Id), Context);
record(#{record := Record}) ->
    Record.

%% The slot gets a copy of the record, so that its release is one swap. A failure is a kill, because
%% the user's code could catch an exception and reply.
keep({ok, Record}, #{slot := Slot} = Context) ->
    _ = put(?MODULE, Context#{record := Record}),
    Slot ! {saved, self(), Record},
    Record;
keep({error, Reason}, #{slot := Slot}) ->
    Slot ! {save_failed, Reason},
    true = exit(self(), kill),
    exit(killed).

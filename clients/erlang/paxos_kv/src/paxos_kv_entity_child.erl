%% @private The instance of a singleton, or of an entity that has a child spec: it builds the spec,
%% starts the child and is its parent. The start may be slow, so the slot cannot do that itself.
%%
%% It exits with `{shutdown, {Restart, Reason}}' when the child does, and leaves the decision about
%% a restart to paxos_kv_entity_lifecycle.
-module(paxos_kv_entity_child).

-behaviour(gen_server).

-export([new/1,
         start_link/4,
         entity_spec/2]).

-export([init/1,
         handle_call/3,
         handle_cast/2,
         handle_info/2,
         terminate/2]).

-export_type([child/0]).

%% What the user has passed, and the spec that was built from it last.
-opaque child() :: {given(), {argument(), map()} | none}.

-type given() :: paxos_kv_singleton:child().
%% What a spec is built from: the rev of a singleton's lock, or the id of an entity.
-type argument() :: paxos_kv:rev() | paxos_kv_entity:id().
-type state() :: {Child :: pid(), Spec :: map(), paxos_kv_entity_report:subject()} | exited.

-spec new(given()) -> child().
new(Child) ->
    {Child, none}.

%% @doc Returns the child spec of one entity.
-spec entity_spec(paxos_kv_entity:child(), paxos_kv_entity:id()) -> supervisor:child_spec().
entity_spec(Fun, Id) when is_function(Fun, 1) ->
    Fun(Id);
entity_spec({_, _, _} = Start, Id) ->
    entity_spec(#{start => Start}, Id);
entity_spec(#{start := {Module, Function, Arguments}} = Spec, Id) ->
    Spec#{id => Id, start := {Module, Function, Arguments ++ [Id]}}.

%% @doc Starts the instance without waiting for it. The slot gets `{built, Instance, Child}' with
%% the argument for the next start, and then `{started, Instance, Row, Traits, Tree}'.
-spec start_link(paxos_kv_entity_report:subject(), child(), argument(),
                 paxos_kv_entity_instance:context()) -> pid().
start_link(Subject, Child, Argument, Context) ->
    Arguments = [{Subject, Child, Argument, Context}],
    paxos_kv_spawn:await(fun() -> proc_lib:spawn_link(?MODULE, init, Arguments) end).

-spec init({paxos_kv_entity_report:subject(), child(), argument(),
            paxos_kv_entity_instance:context()}) -> no_return().
init({Subject, {Given, _} = Child, Argument, #{slot := Slot} = Context}) ->
    process_flag(trap_exit, true),
    ok = paxos_kv_entity_instance:offer(Context),
    #{id := Id, start := {Module, Function, Arguments}} = Spec = spec(Child, Argument, Context),
    Slot ! {built, self(), {Given, {Argument, Spec}}},
    Start = fun() -> apply(Module, Function, Arguments) end,
    Pid = started(paxos_kv_entity_instance:run_start(Start, Context)),
    true = link(Pid),
    Tree = tree(Subject, Pid),
    Row = {Id, Pid, maps:get(type, Spec), maps:get(modules, Spec)},
    Slot ! {started, self(), Row, traits(Subject, Pid, Context), Tree},
    gen_server:enter_loop(?MODULE, [], {Pid, Spec, Subject}, self(), hibernate).

%% The slot of a singleton sends its child nothing.
traits({singleton, _}, _, _) ->
    #{module => undefined, loop => plain, mailbox => all};
traits(_, Pid, #{slot := Slot, mailbox := Mailbox}) ->
    #{module := Module} = Traits = paxos_kv_entity_process:traits(Pid, Mailbox),
    case Module =/= undefined orelse paxos_kv_entity_process:is_new_gen_server(Pid) of
        true ->
            Progress = paxos_kv_entity_progress:new(Slot),
            ok = paxos_kv_entity_progress:install(Pid, Progress),
            Traits#{progress => Progress};
        false ->
            Traits
    end.

%% An entity without descendants has an empty tree, which saves the search for orphans at its exit.
tree({singleton, _}, Pid) ->
    paxos_kv_tree:members([self(), Pid]) -- [self()];
tree(_, Pid) when node(Pid) =:= node() ->
    paxos_kv_tree:members([self(), Pid]) -- [self(), Pid];
tree(_, _) ->
    exit({shutdown, {init, remote_child}}).

started({ok, Pid}) when is_pid(Pid) ->
    Pid;
started({ok, Pid, _Info}) ->
    started({ok, Pid});
started(ignore) ->
    exit({shutdown, ignore});
started({error, Reason}) ->
    exit({shutdown, {init, Reason}});
started(Other) ->
    exit({shutdown, {init, {bad_return_value, Other}}}).

spec({_, {Argument, Spec}}, Argument, _) ->
    Spec;
spec({Given, Last}, Argument, Context) ->
    try paxos_kv_entity_instance:run_start(fun() -> build(Given, Argument) end, Context) of
        Spec ->
            with_defaults(supervisor:check_childspecs([Spec]), Spec)
    catch
        error:{badfun, Fun} when is_function(Fun) ->
            reuse(Last, Argument)
    end.

build(Fun, Argument) when is_function(Fun, 1) ->
    Fun(Argument);
build({Module, Function, Arguments}, Argument) ->
    apply(Module, Function, Arguments ++ [Argument]);
build(Spec, _) ->
    Spec.

%% An anonymous function becomes invalid when its module is recompiled twice, as in a shell. Its
%% last result then serves as a template, provided that it contains the rev itself.
reuse({Old, Spec}, Rev) ->
    case replace(Old, Rev, Spec) of
        Spec ->
            exit({shutdown, {init, stale_fun}});
        Renewed ->
            Renewed
    end;
reuse(none, _) ->
    exit({shutdown, {init, stale_fun}}).

replace(Old, New, Old) ->
    New;
replace(Old, New, [Head | Tail]) ->
    [replace(Old, New, Head) | replace(Old, New, Tail)];
replace(Old, New, Tuple) when is_tuple(Tuple) ->
    list_to_tuple(replace(Old, New, tuple_to_list(Tuple)));
replace(Old, New, Map) when is_map(Map) ->
    maps:map(fun(_, Value) -> replace(Old, New, Value) end, Map);
replace(_, _, Other) ->
    Other.

%% The defaults are those of a supervisor.
with_defaults({error, Reason}, _) ->
    exit({shutdown, {init, Reason}});
with_defaults(ok, {Id, Start, Restart, Shutdown, Type, Modules}) ->
    #{id => Id,
      start => Start,
      restart => Restart,
      shutdown => Shutdown,
      type => Type,
      modules => Modules};
with_defaults(ok, #{start := {Module, _, _}} = Spec) ->
    Shutdown =
        case Spec of
            #{type := supervisor} ->
                infinity;
            _ ->
                5000
        end,
    Defaults = #{restart => permanent, shutdown => Shutdown, type => worker, modules => [Module]},
    maps:merge(Defaults, Spec).

-spec handle_call(term(), gen_server:from(), state()) -> {reply, term(), state()}.
handle_call(_, _, S) ->
    {reply, {error, bad_request}, S}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, S) ->
    {noreply, S}.

-spec handle_info(term(), state()) -> {noreply, state()} | {stop, term(), state()}.
handle_info({'EXIT', Pid, Reason}, {Pid, #{restart := Restart}, _}) ->
    {stop, {shutdown, {Restart, Reason}}, exited};
%% From the reaper. Other processes that the start function has linked may exit with shutdown.
handle_info({'EXIT', _, {shutdown, paxos_kv_entity_slot}}, S) ->
    {stop, shutdown, S};
handle_info(_, S) ->
    {noreply, S}.

-spec terminate(term(), state()) -> ok.
terminate(_, exited) ->
    ok;
terminate(Reason, {Pid, #{shutdown := Shutdown}, Subject}) ->
    %% With any other reason the slot was killed, which has freed the key.
    _ = Reason =:= shutdown orelse
            paxos_kv_reaper:abort(paxos_kv_reaper:start_monitor([Pid], [], none)),
    stop(Pid, Shutdown, Subject).

stop(Pid, brutal_kill, _) ->
    _ = paxos_kv_tree:kill([Pid]),
    ok;
stop(Pid, Timeout, Subject) ->
    Ref = erlang:monitor(process, Pid),
    true = exit(Pid, shutdown),
    receive
        {'DOWN', Ref, process, _, Reason} ->
            paxos_kv_entity_report:log(Subject, stopped, Reason, {Pid, []})
    after Timeout ->
        stop(Pid, brutal_kill, Subject),
        paxos_kv_entity_report:log(Subject, overdue, Timeout)
    end.

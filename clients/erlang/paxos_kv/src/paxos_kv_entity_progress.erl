%% @private A debug function of sys that counts the events of an instance, for as long as it runs.
%%
%% A slot gets no report of the callbacks for timers, continuations and direct messages. The count
%% distinguishes one long callback of those from many short ones. Each event also ends the
%% sequences of the messages that the last callback has built.
-module(paxos_kv_entity_progress).

-export([new/0,
         debug_option/1,
         install/2,
         sample/2]).

-export([on_event/3]).

-export_type([progress/0]).

-type progress() :: atomics:atomics_ref().

-spec new() -> progress().
new() ->
    atomics:new(1, []).

%% @doc Returns the option of enter_loop that installs the function.
-spec debug_option(progress()) -> {debug, [sys:debug_option()]}.
debug_option(Progress) ->
    {debug, [{install, {?MODULE, fun ?MODULE:on_event/3, Progress}}]}.

%% @doc Installs the function in a server that has just started.
-spec install(Server :: pid(), progress()) -> ok.
install(Server, Progress) ->
    paxos_kv_entity_delivery:install(Server, ?MODULE, fun ?MODULE:on_event/3, Progress).

%% @doc Returns a number that identifies the current callback, or none between two callbacks.
-spec sample(Server :: pid(), progress()) -> non_neg_integer() | none.
sample(Server, Progress) ->
    case paxos_kv_entity_process:is_in_callback(Server) of
        true ->
            atomics:get(Progress, 1);
        false ->
            none
    end.

-spec on_event(progress(), Event :: term(), Name :: term()) -> progress().
on_event(Progress, _, _) ->
    ok = atomics:add(Progress, 1, 1),
    ok = paxos_kv_entity_posts:begin_callback(),
    Progress.

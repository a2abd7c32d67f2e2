%% @private A debug function of sys that counts the events of an instance, for as long as it runs.
%%
%% A slot gets no report of the callbacks for timers, continuations and direct messages. The count
%% distinguishes one long callback of those from many short ones. Each event also ends the
%% sequences of the messages that the last callback has built, and reaches
%% paxos_kv_entity_postponed.
%%
%% After report_return/1, the slot gets `{{pause, returned}, ok}' at the end of the next callback.
-module(paxos_kv_entity_progress).

-export([new/1,
         debug_option/1,
         install/2,
         sample/2,
         report_return/1]).

-export([on_event/3]).

-export_type([progress/0]).

-type progress() :: {Slot :: pid(), atomics:atomics_ref()}.

%% The indexes of the atomics.
-define(EVENTS, 1).
-define(REPORTS_RETURN, 2).

-spec new(Slot :: pid()) -> progress().
new(Slot) ->
    {Slot, atomics:new(2, [])}.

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
sample(Server, {_, Atomics}) ->
    case paxos_kv_entity_process:is_in_callback(Server) of
        true ->
            atomics:get(Atomics, ?EVENTS);
        false ->
            none
    end.

-spec report_return(progress()) -> ok.
report_return({_, Atomics}) ->
    atomics:put(Atomics, ?REPORTS_RETURN, 1).

-spec on_event(progress(), Event :: term(), Name :: term()) -> progress().
on_event({Slot, Atomics} = Progress, Event, _) ->
    ok = atomics:add(Atomics, ?EVENTS, 1),
    ok = paxos_kv_entity_posts:begin_callback(),
    ok = paxos_kv_entity_postponed:on_event(Event, Slot),
    _ = [Slot ! {{pause, returned}, ok} || paxos_kv_entity_delivery:is_return(Event),
                                           atomics:exchange(Atomics, ?REPORTS_RETURN, 0) =:= 1],
    Progress.

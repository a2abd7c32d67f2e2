%% @private The debug function of sys by which a slot follows the callbacks of its instance. An
%% instance is the user's own process, so no other code of this client runs around them.
%%
%% The slot gets `{mailbox, {began, Receipt}}' before each callback, and `{mailbox, returned}' after
%% it. If the slot has asked for a check, the instance then calls it with `{check, running}', and
%% removes the messages in the reply from its mailbox. A check adds no message to that mailbox, so
%% it affects neither a timeout nor the hibernation of a gen_server.
%%
%% The function also tells paxos_kv_entity_holdback when the callback of a request begins and ends.
-module(paxos_kv_entity_delivery).

-export([new/0,
         follow/3,
         set_mode/2,
         receipts/1,
         receipt/1]).

-export([install/4,
         is_call/2,
         is_return/1,
         on_event/3,
         before_exit/1]).

-export_type([control/0,
              receipt/0]).

%% What a slot shares with one instance: the mode, and the number of receipts.
-opaque control() :: atomics:atomics_ref().

%% A cast has no tag, and a hash saves copying it.
-type receipt() :: {call, Tag :: term()} | {cast, Hash :: non_neg_integer()} | other.
-type trace() :: {between | running, Slot :: pid(), control(), holdback()}.
-type holdback() :: paxos_kv_entity_holdback:holdback().

%% The indexes of a control.
-define(MODE, 1).
-define(RECEIPTS, 2).
%% The modes.
-define(OFF, 0).
-define(REPORT, 1).
-define(CHECK, 2).

-spec new() -> control().
new() ->
    atomics:new(2, []).

%% @doc Installs the debug function for the calling slot, unless Server has it.
-spec follow(Server :: pid(), control(), holdback()) -> ok.
follow(Server, Control, Holdback) ->
    _ = atomics:compare_exchange(Control, ?MODE, ?OFF, ?REPORT),
    install(Server, ?MODULE, fun ?MODULE:on_event/3, {between, self(), Control, Holdback}).

%% @doc With off, the debug function removes itself.
-spec set_mode(off | report | check, control()) -> ok.
set_mode(off, Control) ->
    atomics:put(Control, ?MODE, ?OFF);
set_mode(report, Control) ->
    atomics:put(Control, ?MODE, ?REPORT);
set_mode(check, Control) ->
    atomics:put(Control, ?MODE, ?CHECK).

%% @doc Returns the number of messages began, including those that the slot has not read yet.
-spec receipts(control()) -> non_neg_integer().
receipts(Control) ->
    atomics:get(Control, ?RECEIPTS).

-spec receipt(Message :: term()) -> receipt().
receipt({'$gen_call', {_, Tag}, _}) ->
    {call, Tag};
receipt({'$gen_cast', Message}) ->
    {cast, erlang:phash2(Message, 1 bsl 32)};
receipt(_) ->
    other.

%% @doc Like sys:install/2, but does not wait.
-spec install(pid(), Id :: term(), fun((State, term(), term()) -> State | done), State) -> ok.
install(Server, Id, Fun, State) ->
    paxos_kv_entity_process:send_system(Server, {debug, {install, {Id, Fun, State}}}).

%% @doc Whether a debug event is the receipt of the call with this tag.
-spec is_call(Event :: term(), Tag :: term()) -> boolean().
is_call(Event, Tag) ->
    classify(Event, between) =:= {began, {call, Tag}}.

%% @doc Whether a debug event is the end of the running callback.
-spec is_return(Event :: term()) -> boolean().
is_return(Event) ->
    classify(Event, running) =:= returned.

%% @doc The debug function, which runs in the instance.
-spec on_event(trace(), Event :: term(), Name :: term()) -> trace() | done.
on_event({Phase, _, Control, _} = Trace, Event, _) ->
    case atomics:get(Control, ?MODE) of
        ?OFF ->
            done;
        _ ->
            report(classify(Event, Phase), Trace)
    end.

%% The events of a gen_server come first. A gen_statem also logs the events that a callback inserts.
classify({in, Message}, _) ->
    {began, receipt(Message)};
classify({noreply, _State}, _) ->
    returned;
classify({out, _Reply, _To, _State}, _) ->
    returned;
classify({in, {{call, From}, Request}, _State}, between) ->
    {began, receipt({'$gen_call', From, Request})};
classify({in, {cast, Message}, _State}, between) ->
    {began, receipt({'$gen_cast', Message})};
classify({in, _Event, _State}, between) ->
    {began, other};
classify({Outcome, _Event, _State, _Next}, _) when Outcome =:= consume; Outcome =:= postpone ->
    returned;
classify(_, _) ->
    none.

report({began, Receipt}, {_, Slot, Control, Holdback}) ->
    Reported =
        case paxos_kv_entity_holdback:begin_callback(Receipt, Holdback) of
            true ->
                Receipt;
            false ->
                other
        end,
    ok = atomics:add(Control, ?RECEIPTS, 1),
    Slot ! {mailbox, {began, Reported}},
    {running, Slot, Control, Holdback};
%% The mode is read after the send. So if a check is missed, the slot already has the message.
report(returned, {_, Slot, Control, Holdback}) ->
    IsMissing = paxos_kv_entity_holdback:end_callback(Holdback) =:= missing,
    Slot ! {mailbox, returned},
    _ = (IsMissing orelse atomics:get(Control, ?MODE) =:= ?CHECK) andalso check(Slot, running),
    {between, Slot, Control, Holdback};
report(none, Trace) ->
    Trace.

%% @doc Lets the slot read the mailbox of the calling instance, which runs no further callback.
-spec before_exit(Slot :: pid()) -> ok.
before_exit(Slot) ->
    check(Slot, exiting).

check(Slot, Status) ->
    try gen_server:call(Slot, {check, Status}, infinity) of
        Withdrawn ->
            lists:foreach(fun remove/1, Withdrawn)
    catch
        exit:_ ->
            ok % the exit signal of the slot follows
    end.

remove(Message) ->
    receive
        Message ->
            ok
    after 0 ->
        ok
    end.

%% @private Sends one request to an instance, and follows its progress there.
%%
%% An instance is the user's own gen_server, so no code of this client runs around its callbacks.
%% Each request is therefore preceded by a debug function of sys, which removes itself afterwards.
%% It records that the callback has begun, which the slot can still read after the instance has
%% exited. It then sends `{handled, Tag}' to the slot, unless the callback has returned a reply.
-module(paxos_kv_entity_delivery).

-export([new/0,
         call/4,
         cast/4,
         take_begun/1,
         on_event/3]).

-export_type([progress/0,
              sequence/0]).

%% The number of the last request that an instance of the slot has begun, or 0.
-opaque progress() :: atomics:atomics_ref().

-type sequence() :: pos_integer().
-type awaited() :: {call, reference()} | {cast, term()}.
-type trace() ::
    {sent, awaited(), sequence(), progress(), Slot :: pid(), Tag :: reference()} |
    {begun, Slot :: pid(), Tag :: reference()}.

-spec new() -> progress().
new() ->
    atomics:new(1, []).

%% @doc Sends a call, whose reply is `{Tag, Reply}'.
-spec call(pid(), term(), {sequence(), Tag :: reference()}, progress()) -> ok.
call(Server, Request, {_, Tag} = Id, Progress) ->
    trace(Server, {call, Tag}, Id, Progress),
    Server ! {'$gen_call', {self(), Tag}, Request},
    ok.

-spec cast(pid(), term(), {sequence(), Tag :: reference()}, progress()) -> ok.
cast(Server, Message, Id, Progress) ->
    trace(Server, {cast, Message}, Id, Progress),
    gen_server:cast(Server, Message).

%% This is the message of sys:install/2, which would block the slot. The slot ignores the reply.
trace(Server, Awaited, {Number, Tag}, Progress) ->
    Trace = {sent, Awaited, Number, Progress, self(), Tag},
    Install = {install, {Tag, fun ?MODULE:on_event/3, Trace}},
    Server ! {system, {self(), installed}, {debug, Install}},
    ok.

%% @doc Returns the last request that an instance has begun before its exit, and forgets it.
-spec take_begun(progress()) -> sequence() | none.
take_begun(Progress) ->
    case atomics:exchange(Progress, 1, 0) of
        0 ->
            none;
        Number ->
            Number
    end.

%% @doc The debug function, which runs in the instance. Other processes may send to the instance
%% too. The first event after the receipt of a request follows the return of its callback.
-spec on_event(trace(), Event :: term(), Name :: term()) -> trace() | done.
on_event({sent, Awaited, Number, Progress, Slot, Tag} = Trace, Event, _) ->
    case is_receipt(Event, Awaited) of
        true ->
            ok = atomics:put(Progress, 1, Number),
            {begun, Slot, Tag};
        false ->
            Trace
    end;
on_event({begun, _, _}, {out, _Reply, _To, _State}, _) ->
    done;
on_event({begun, Slot, Tag}, _, _) ->
    Slot ! {handled, Tag},
    done.

is_receipt({in, {'$gen_call', {_, Tag}, _}}, {call, Tag}) ->
    true;
is_receipt({in, {'$gen_cast', Message}}, {cast, Message}) ->
    true;
is_receipt(_, _) ->
    false.
